internal import LeaseholdBase
internal import LeaseholdClientCore

/// Calls that must not delay a shutdown. ``CleanupTimer`` decides how long they wait.
extension ClientEngine {
    /// When the oldest wait ends.
    var cleanupDeadline: MonotonicTime { cleanupWaits.first.map { cleanupTimer.end(ofWaitSince: $0.start) } ?? .never }

    /// Limits the wait of a call. The command may arrive before the call itself, or after its end.
    mutating func limitWait(of call: Call, releasing tenure: SharedTenure?, _ now: MonotonicTime) {
        cleanupWaits.append(CleanupWait(call: call, tenure: tenure, start: now))
        lastCleanupStart = now
        // This may be the last body that a stopping client has waited for.
        stopDeadline = stopDeadline.map { min($0, now + CleanupTimer.shortLimit) }
    }

    /// A call that records a success is no cleanup, until its caller is cancelled or a shutdown begins during the call.
    mutating func beginSuccessWait(of call: Call, _ tenure: SharedTenure, _ now: MonotonicTime) {
        successWaits.append(SuccessWait(call: call, tenure: tenure, write: FinalWrite(now: now)))
        if stopDeadline != nil { limitWait(of: call, releasing: tenure, now) }
    }

    mutating func limitSuccessWaits(_ now: MonotonicTime) {
        for wait in successWaits { limitWait(of: wait.call, releasing: wait.tenure, now) }
    }

    mutating func reportLongSuccessWaits() {
        successWaits.removeAll { $0.call.isFinished }
        for index in successWaits.indices where successWaits[index].write.nextAction(now: thread.now) == .warn {
            let tenure = successWaits[index].tenure
            thread.callbackQueue.warn(.successDelayed(name: tenure.name, token: tenure.token))
        }
    }

    mutating func recordCleanupTimeout(_ now: MonotonicTime) {
        cleanupTimer.recordTimeout(now: now)
        stopDeadline = stopDeadline.map { min($0, now) }
    }

    /// Resumes the callers that have waited long enough. Their releases continue.
    mutating func endCleanupWaits() {
        guard !cleanupWaits.isEmpty else { return }
        let now = thread.now
        var count = 0
        var unsentReleases: [ObjectIdentifier: SharedTenure] = [:]
        while count < cleanupWaits.count {
            let wait = cleanupWaits[count]
            guard wait.call.isFinished || now >= cleanupTimer.end(ofWaitSince: wait.start) else { break }
            count += 1
            guard !wait.call.isFinished else { continue }
            recordCleanupTimeout(now)
            if wait.call.handle == nil { unsentReleases[ObjectIdentifier(wait.call)] = wait.tenure }
            abandon(wait.call, now)
        }
        guard count > 0 else { return }
        cleanupWaits.removeFirst(count)
        endAbandonedWaits()
        loop.scheduleTurn(of: 0)
        guard !unsentReleases.isEmpty else { return }
        for entry in waitingCalls.remove(where: { unsentReleases[ObjectIdentifier($0.call)] != nil }) {
            if let tenure = unsentReleases[ObjectIdentifier(entry.call)] { releaseUnused(tenure, now) }
            finish(entry.call, entry.continuation, .failure(.unknown(.cancelled)))
        }
    }
}
