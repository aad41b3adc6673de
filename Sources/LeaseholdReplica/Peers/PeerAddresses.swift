internal import LeaseholdBase
internal import Raft

/// The addresses at which another node may be reached, and which of them is dialed next.
struct PeerAddresses: Sendable {
    /// The peer address in the membership.
    var primary: String
    /// The IP address from which the node has connected last, with its peer port, if it advertises a host name.
    var source: String?
    /// The IP addresses at which the node was seen.
    var alternatives: [String] = []

    /// The address of the open connection.
    private(set) var connected = ""
    private(set) var lastDialed = ""
    /// The address of the connection whose handshake is in progress.
    private var handshake: String?
    /// The position of the next address in ``all``, modulo their number.
    private var next = 0

    init(primary: String) { self.primary = primary }

    /// All peer addresses without duplicates, the membership's first.
    var all: [String] {
        var found = [primary]
        for other in alternatives where !found.contains(other) { found.append(other) }
        return found
    }

    // MARK: Dials

    /// The address for the next dial. Dials try all addresses in turn.
    mutating func nextToDial() -> String {
        let all = all
        let address = all[next % all.count]
        next &+= 1
        lastDialed = address
        return address
    }

    /// Dials this address next, if it is known.
    mutating func prioritize(_ address: String) { next = all.firstIndex(of: address) ?? next }

    /// Records that a dial succeeded and the handshake has begun.
    mutating func handshakeStarted(at address: String) { handshake = address }

    var isHandshakeAtPrimary: Bool { handshake == primary }

    /// Records that the connection in handshake was lost.
    mutating func handshakeFailed() { handshake = nil }

    /// Records that the handshake is complete. The next dial begins with this address.
    mutating func handshakeCompleted() {
        connected = handshake ?? connected
        handshake = nil
        next = all.firstIndex(of: connected) ?? 0
    }
}

/// Peer addresses that this node has learned beside those in the membership.
///
/// A name may still resolve to the old IP address of a node. Learned addresses are only dialed. The cluster ID, the
/// node ID and the incarnation in the handshake decide which node answers, never its address.
struct LearnedAddresses: Sendable {
    private struct Item: Hashable {
        let node: NodeID
        let address: String
    }

    /// The number of addresses kept for a node. A new one replaces the oldest.
    static let addressesPerNode = 3

    private var items: [Item] = []

    /// Adds an address.
    /// - Returns: Whether it is new and valid.
    mutating func add(_ address: String, of node: NodeID) -> Bool {
        let item = Item(node: node, address: address)
        guard !address.isEmpty, address.utf8.count <= Membership.addressBytesLimit, !items.contains(item) else {
            return false
        }
        if items.count(where: { $0.node == node }) >= Self.addressesPerNode,
            let oldest = items.firstIndex(where: { $0.node == node })
        {
            items.remove(at: oldest)
        } else if items.count >= Membership.memberLimit * Self.addressesPerNode {
            items.removeFirst()
        }
        items.append(item)
        return true
    }

    /// The addresses of a node, the newest first.
    func addresses(of node: NodeID) -> [String] { items.reversed().filter { $0.node == node }.map(\.address) }
}
