/// Decides which address of a name is dialed first.
///
/// A name may stand for several nodes. A node that hangs, or that is cut off from the others, still accepts connections, so
/// a successful dial proves nothing. Each dial therefore begins at the address that was dialed least recently. The rotation
/// remembers addresses, and not positions, because a name server may shuffle its answers.
///
/// Addresses are texts such as `10.0.0.1:7401` or `[::1]:7401`.
public struct AddressRotation: Sendable {
    /// The most addresses of one name that are used. Seven nodes with IPv4 and IPv6 have fourteen.
    public static var maxAddresses: Int { 16 }

    /// The addresses that were dialed, the least recent one first.
    private var dialed: [String] = []
    /// The address that goes before all others, until it is dialed again.
    private var preferred: String?
    private let seed: UInt64?

    /// - Parameter seed: Shuffles the addresses that were never dialed, so that clients spread over the nodes. Nil keeps
    ///   the order of the lookup.
    public init(seed: UInt64? = nil) { self.seed = seed }

    /// Returns the positions of the addresses, in the order in which a dial tries them.
    ///
    /// The families alternate, because a firewall may drop one of them (RFC 8305).
    /// - Parameter occupied: The addresses to which the caller is already connected. They come last in their family.
    /// - Complexity: O(n²) for n addresses.
    public func order(of addresses: [String], avoiding occupied: [String] = []) -> [Int] {
        guard let firstOfLookup = addresses.first else { return [] }
        func rank(_ position: Int) -> (Int, Int, Int, UInt64) {
            let address = addresses[position]
            let recency = address == preferred ? -2 : dialed.firstIndex(of: address) ?? -1
            // Two addresses of one family probably belong to different nodes, so one family is used up first.
            let family = isIPv6(address) == isIPv6(firstOfLookup) ? 0 : 1
            let lot = seed.map { seed in address.utf8.reduce(seed) { mix64($0 ^ UInt64($1)) } } ?? UInt64(position)
            return (occupied.contains(address) ? 1 : 0, recency, family, lot)
        }
        var remaining = addresses.indices.sorted { rank($0) < rank($1) }
        var order = [remaining.removeFirst()]
        while let previous = order.last, !remaining.isEmpty {
            let ofOtherFamily = remaining.firstIndex { isIPv6(addresses[$0]) != isIPv6(addresses[previous]) }
            order.append(remaining.remove(at: ofOtherFamily ?? 0))
        }
        return order
    }

    /// Moves an address to the end of the rotation.
    public mutating func recordDial(of address: String) {
        preferred = nil
        dialed.removeAll { $0 == address }
        dialed.append(address)
        if dialed.count > Self.maxAddresses { dialed.removeFirst() }
    }

    /// Lets the next dial begin at an address. That suits a name that stands for only one node.
    public mutating func prefer(_ address: String) { preferred = address }
}

/// Where the dial of a name has led.
public struct ResolvedName: Sendable {
    /// The address that has accepted the connection.
    public let reachedAddress: String
    /// All addresses of the name.
    public let addresses: [String]

    /// Joins the fields.
    public init(reachedAddress: String, addresses: [String]) {
        self.reachedAddress = reachedAddress
        self.addresses = addresses
    }

    /// How many nodes some addresses stand for. A node may have an IPv4 and an IPv6 address, so only the larger family counts.
    public static func nodeCount(of addresses: [String]) -> Int {
        let ipv6Count = addresses.count(where: isIPv6)
        return max(ipv6Count, addresses.count - ipv6Count)
    }
}

private func isIPv6(_ address: String) -> Bool { address.hasPrefix("[") }
