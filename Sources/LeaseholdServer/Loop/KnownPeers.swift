package import LeaseholdReplica
package import LeaseholdSystem

/// Passes addresses of other nodes from another thread to a running ``Server``.
package final class KnownPeers: Sendable {
    /// Signalled when there are new peers.
    let wakeUp: WakeUp
    private let peers = Monitor<[KnownPeer]>([])

    /// The maximum number of peers that are waiting. More than any cluster has.
    private static let maxPending = 64

    package init() throws(SystemError) { wakeUp = try WakeUp() }

    /// Adds discovered peers. Can be called from any thread.
    package func add(_ found: [KnownPeer]) {
        guard !found.isEmpty else { return }
        peers.withLock { $0 = Array(($0 + found).suffix(Self.maxPending)) }
        wakeUp.signal()
    }

    func takeAll() -> [KnownPeer] {
        wakeUp.clear()
        return peers.withLock { waiting in
            let result = waiting
            waiting = []
            return result
        }
    }
}
