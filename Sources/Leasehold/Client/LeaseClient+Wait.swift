internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore

extension LeaseClient {
    /// Sends an acquire, and repeats it through outages and full quotas until its wait ends.
    func acquireWithinWait(_ options: AcquireOptions, _ timeout: Duration?) async throws(LeaseholdError)
        -> AcquireRequest.Answer
    {
        // A partition worker plans its own retries.
        guard options.wait.core != .none, options.use != .partition else {
            return try await thread.perform(options.request(holder: holder), timeout: timeout)
        }
        var standby = Standby(
            options.wait.core, queuesAgain: options.budget?.core.member == nil, seed: .random(in: 0...UInt64.max),
            now: thread.now)
        let limit = Nanoseconds(timeout ?? thread.configuration.requestTimeout)
        if options.wasAccepted { standby.recordAcceptance() }
        var options = options
        while true {
            options.wait = LeaseWait(standby.beginAcquire(now: thread.now))
            let call = TypedCall(
                options.request(holder: holder), timeout: Duration(standby.timeout(limit: limit, now: thread.now)))
            do throws(LeaseholdError) {
                return try await thread.perform(call)
            } catch {
                if call.wasQueued || (error.isAboutSettings && !thread.isMisconfiguration(error)) {
                    standby.recordAcceptance()
                }
                let now = thread.now
                guard !Task.isCancelled,
                    let retry = standby.retry(after: error.errorCode, error.errorClass.core, now: now)
                else { throw error }
                if isDraining { throw .notDone(.stopped) }
                let delay = Duration(retry.time - now)
                if retry.isReported {
                    thread.callbackQueue.warn(
                        ofFailedAcquire: options.name, error, retryAfter: delay, isRare: true, now: now)
                }
                guard (try? await thread.pause(for: delay)) != nil else { throw .notDone(.cancelled) }
            }
        }
    }
}
