package import LeaseholdBase

/// Why a valid certificate does not identify its owner.
package struct UnclearIdentity: Error, Hashable, Sendable, CustomStringConvertible {
    package let description: String
}

/// Who a certificate identifies.
extension Certificate {
    /// The URI of a Leasehold CA.
    package static let authorityURI = "leasehold:authority"
    /// The longest verified chain of another CA, including the CA.
    static var maxChainLength: Int { 4 }

    /// Whether the certificate has the URI `leasehold:authority`. In `ca.crt`, that makes it a Leasehold CA.
    ///
    /// Only such a CA can issue certificates for nodes, administrators and clients, and it must sign them directly.
    /// Otherwise any company CA whose users choose their own names could create administrators. In a chain that the other
    /// side has sent, the URI proves nothing: any other CA below the same root can issue it.
    package var hasAuthorityURI: Bool { uris.contains { $0.elementsEqual(Self.authorityURI.utf8) } }

    /// Returns the identity that a verified chain identifies.
    /// - Parameters:
    ///   - chain: The verified certificates. The owner's comes first, the trusted CA last.
    ///   - authorityKeys: The ``keyHash`` of each Leasehold CA in `ca.crt`.
    package static func identity(
        ofVerified chain: [Certificate], authorityKeys: [[UInt8]]
    ) throws(UnclearIdentity) -> Identity {
        guard let own = chain.first, chain.count <= maxChainLength else {
            throw UnclearIdentity(description: "its chain has more than \(maxChainLength) certificates")
        }
        let authority = chain.firstIndex { authorityKeys.contains($0.keyHash) }
        guard authority == nil || authority == 1 else {
            throw UnclearIdentity(description: "the Leasehold CA has not signed it directly")
        }
        do throws(CertificateNameError) {
            return try Identity(
                certificateURIs: own.uris, commonName: own.commonName, isFromLeaseholdCA: authority != nil)
        } catch { throw UnclearIdentity(description: "\(error)") }
    }
}
