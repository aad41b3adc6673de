internal import CLeaseholdSystem

/// Where a connection comes from: an IPv4 address, or the /64 network of an IPv6 address.
///
/// One party often has many sources. So a source also belongs to two larger networks: /24 and /16 for IPv4, /48 and /32
/// for IPv6.
package struct NetworkSource: Hashable, Sendable, CustomStringConvertible {
    /// The first 64 bits of an IPv6 address. An IPv4 address follows 32 set bits, with which only multicast addresses
    /// begin. Zero for a Unix domain socket.
    let rawValue: UInt64

    /// The number of networks to which a source belongs, including itself.
    static var levelCount: Int { 3 }

    package init(rawValue: UInt64) { self.rawValue = rawValue }

    /// The other side of a socket.
    init(ofSocket descriptor: Int32) { rawValue = leasehold_remote_network(descriptor) }

    init(_ address: SocketAddress) {
        var raw = address.raw
        rawValue = unsafe leasehold_address_network(&raw)
    }

    private var isIPv4: Bool { rawValue >> 32 == UInt32.max }

    /// The first source of the network at a level. Level 0 is the source itself.
    func network(at level: Int) -> NetworkSource {
        NetworkSource(rawValue: rawValue & UInt64.max << UInt64(level * (isIPv4 ? 8 : 16)))
    }

    package var description: String {
        if rawValue == 0 { return "this machine" }
        if isIPv4 { return [24, 16, 8, 0].map { String(rawValue >> $0 & 0xFF) }.joined(separator: ".") }
        return [48, 32, 16, 0].map { String(rawValue >> $0 & 0xFFFF, radix: 16) }.joined(separator: ":") + "::/64"
    }
}
