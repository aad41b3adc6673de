internal import LeaseholdClientCore
internal import LeaseholdWire

/// Follows the holders of a lease: reads them, and then applies the events of a watch.
///
/// It continues after disconnections and failovers. It reads the holders again if the cluster has discarded events in
/// the meantime, or if there is room for holders that the last read omitted.
struct HolderReader {
    /// The holders from some position on.
    struct Update {
        let observed: ObservedHolders
        let isStale: Bool
    }

    let client: LeaseClient
    let name: String
    /// Whether no task of the program waits for the changes.
    let isInBackground: Bool
    private var watch: WatchReader?
    private var observed: ObservedHolders?
    private var isStale = false

    init(client: LeaseClient, name: String, isInBackground: Bool = false) {
        self.client = client
        self.name = name
        self.isInBackground = isInBackground
    }

    private var update: Update? { observed.map { Update(observed: $0, isStale: isStale) } }

    /// Waits for the next change. Nil if the task is cancelled, or the client is drained.
    mutating func next() async throws(LeaseholdError) -> Update? {
        guard let watch else { return try await read() }
        while !Task.isCancelled {
            switch watch.subscription.next() {
            case .done(.failure(let error)): throw error
            case .done(.success(nil)): return nil
            case .done(.success(.changed(let change)?)):
                guard observed?.apply(change.event) == true else { break }
                return observed?.needsRead == true ? invalidate() : update
            case .done(.success(.resyncRequired?)): return invalidate()
            case .staleness(let isStale):
                self.isStale = isStale
                return update
            case .start: client.thread.watch(watch.subscription)
            case .wait: await watch.wait(isInBackground: isInBackground)
            }
        }
        return nil
    }

    /// Ends the watch, so that the next call reads the holders. They are stale until then: the read may have to wait for
    /// a leader.
    private mutating func invalidate() -> Update? {
        (watch, isStale) = (nil, true)
        return update
    }

    /// Reads the current holders, and starts a watch there. Retries until the cluster answers.
    private mutating func read() async throws(LeaseholdError) -> Update? {
        var pacer = RetryPacer(seed: .random(in: 0...UInt64.max), backoff: Standby.backoff)
        while !Task.isCancelled, !client.isDraining {
            do throws(LeaseholdError) {
                var request = CoreRequest.get(name, .linearizable)
                request.traits.endsWhenDraining = true
                let observed = ObservedHolders(try await client.thread.perform(request, timeout: nil))
                let subscription = Subscription(
                    .name(name), after: WatchPosition(observed.position), reportsStaleness: true)
                (self.observed, isStale) = (observed, false)
                watch = WatchReader(subscription, client.thread)
                return update
            } catch {
                if error.isStop || error.forCaller is CancellationError { return nil }
                if client.thread.endsNewStandby(error) { throw error }
                // Most errors arrive after the timeout. A refusal arrives at once.
                try? await client.thread.pause(for: Duration(pacer.nextDelay()))
            }
        }
        return nil
    }
}
