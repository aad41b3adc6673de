internal import LeaseholdClientCore
internal import LeaseholdSystem

/// The holders of a lease as a value that is always at hand: the current leader, or the members of a service.
///
/// ```swift
/// let scheduler = try client.observe("services/scheduler").cached()
/// let api = try client.observe("services/api").cached()
///
/// print(scheduler.leader?.valueString ?? "no leader")
/// let address = api.nextMember()?.valueString   // another member each time
/// ```
/// The values come from memory. They are kept up to date in the background while the observation has a reference, and
/// until its client is drained or stopped.
public final class LeaseObservation: Sendable {
    private struct State: Sendable {
        var holders: [LeaseHolder] = []
        var isStale = true
        /// The member that ``nextMember()`` returns next, modulo the number of members.
        var next = Int.random(in: 0..<1_000)
    }

    /// The name of the lease.
    public let name: String
    private let state: Monitor<State>
    private let task: Task<Void, Never>

    init(_ name: String, client: LeaseClient) {
        self.name = name
        let state = Monitor(State())
        self.state = state
        // The task must not retain the observation, whose end cancels it.
        task = Task {
            var pacer = RetryPacer(seed: .random(in: 0...UInt64.max))
            while !Task.isCancelled, !client.isDraining {
                var reader = HolderReader(client: client, name: name, isInBackground: true)
                while let update = try? await reader.next() {
                    let holders = update.observed.holders.map { LeaseHolder($0) }
                    state.withLock { state in (state.holders, state.isStale) = (holders, update.isStale) }
                    pacer.recordSuccess()
                }
                state.withLock { state in state.isStale = true }
                // The cluster refuses a client without the right to read, which an administrator can change.
                do { try await client.thread.pause(for: Duration(pacer.nextDelay())) } catch { return }
            }
        }
    }

    deinit { task.cancel() }

    /// The holder of an exclusive lease; nil if there is none, and before the first answer of the cluster.
    public var leader: LeaseHolder? { members.first }

    /// All holders, the oldest claim first; at most 1,000.
    public var members: [LeaseHolder] { state.withLock { state in state.holders } }

    /// Whether the values may be out of date: the cluster has not answered yet, or no node has confirmed them for three
    /// seconds, or they are being read again, or the client was drained.
    public var isStale: Bool { state.withLock { state in state.isStale } }

    /// Chooses a member for the next request. Each call returns another one in turn, and different processes begin with
    /// different members, so that the load is balanced. Nil if there is none.
    public func nextMember() -> LeaseHolder? {
        state.withLock { state in
            guard !state.holders.isEmpty else { return nil }
            state.next = (state.next + 1) % state.holders.count
            return state.holders[state.next]
        }
    }
}
