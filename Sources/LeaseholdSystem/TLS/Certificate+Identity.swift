public import LeaseholdBase

/// Why a valid certificate does not identify its owner.
public struct UnclearIdentity: Error, Hashable, Sendable, CustomStringConvertible {
    /// The reason.
    public let description: String
}

/// Who a certificate identifies.
extension Certificate {
    /// The URI of a Leasehold CA.
    public static let authorityURI = "leasehold:authority"
    /// The longest verified chain of another CA, including the CA.
    static var maxChainLength: Int { 4 }

    /// Whether this is the certificate of a Leasehold CA: self-signed, with the URI `leasehold:authority`.
    ///
    /// Only such a CA can issue certificates for nodes, administrators and clients, and it must sign them directly.
    /// Otherwise any company CA whose users choose their own names could create administrators.
    public var isLeaseholdAuthority: Bool { isSelfIssued && uris.contains { $0.elementsEqual(Self.authorityURI.utf8) } }

    /// Returns the principal that a verified chain identifies.
    /// - Parameter chain: The verified certificates. The owner's comes first, the trusted CA last.
    public static func principal(ofVerified chain: [Certificate]) throws(UnclearIdentity) -> Principal {
        guard let own = chain.first, let root = chain.last, chain.count <= maxChainLength else {
            throw UnclearIdentity(description: "its chain has more than \(maxChainLength) certificates")
        }
        guard !root.isLeaseholdAuthority || chain.count == 2 else {
            throw UnclearIdentity(description: "the Leasehold CA has not signed it directly")
        }
        do throws(CertificateNameError) {
            return try Principal(
                certificateURIs: own.uris, commonName: own.commonName, isFromLeaseholdCA: root.isLeaseholdAuthority)
        } catch { throw UnclearIdentity(description: "\(error)") }
    }
}
