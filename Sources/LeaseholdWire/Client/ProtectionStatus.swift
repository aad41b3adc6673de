package import LeaseholdBase

package enum ConnectionProtection: UInt8, Hashable, Sendable, CaseIterable {
    /// It does not use TLS, and only its own machine can connect.
    case local = 1
    /// It does not use TLS, and other machines can connect.
    case unprotected = 2
    /// It accepts connections with and without TLS.
    case migration = 3
    /// It accepts only TLS.
    case tls = 4

    /// The name for output and scripts.
    package var name: String {
        switch self {
        case .local: "local"
        case .unprotected: "unprotected"
        case .migration: "migration"
        case .tls: "tls"
        }
    }
}

/// The protection of a node's connections, as part of its status.
package struct ProtectionStatus: Hashable, Sendable {
    /// The kind of protection. Nil if this build does not know it.
    package var kind: ConnectionProtection?
    /// How long all certificates of the node are still valid. Nil without one.
    package var certificateRemaining: Nanoseconds?
    /// How many clients and nodes are connected without TLS.
    package var plaintextConnections: UInt32
    /// Whether a certificate of the node is near the end of its lifetime.
    package var certificateExpiresSoon: Bool
    /// Why the node does not use the files that are now in a certificate folder. At most 512 bytes are sent.
    package var certificateRejection: String?

    package init(
        kind: ConnectionProtection?, certificateRemaining: Nanoseconds?, plaintextConnections: UInt32,
        certificateExpiresSoon: Bool = false, certificateRejection: String? = nil
    ) {
        self.kind = kind
        self.certificateRemaining = certificateRemaining
        self.plaintextConnections = plaintextConnections
        self.certificateExpiresSoon = certificateExpiresSoon
        self.certificateRejection = certificateRejection
    }

    /// The status of a node without sockets, such as a simulated one.
    package static let unknown = ProtectionStatus(kind: nil, certificateRemaining: nil, plaintextConnections: 0)

    private static let maxRejectionBytes = 512

    func encode(into bytes: inout [UInt8]) {
        bytes.append(kind?.rawValue ?? 0)
        bytes.append(flag: certificateRemaining != nil)
        bytes.append(nanoseconds: max(certificateRemaining ?? .zero, .zero))
        bytes.append(uint32: plaintextConnections)
        bytes.append(flag: certificateExpiresSoon)
        bytes.append(longText: certificateRejection ?? "", upTo: Self.maxRejectionBytes)
    }

    init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        kind = ConnectionProtection(rawValue: try reader.byte())
        let hasCertificate = try reader.flag()
        let remaining = try reader.nanoseconds()
        certificateRemaining = hasCertificate ? remaining : nil
        plaintextConnections = try reader.uint32()
        certificateExpiresSoon = try reader.flag()
        let rejection = try reader.longText(upTo: Self.maxRejectionBytes)
        certificateRejection = rejection.isEmpty ? nil : rejection
    }
}
