internal import CLeaseholdTLS
internal import LeaseholdBase

/// The protocols between clients and nodes, as named in the TLS handshake (ALPN). Otherwise a client of another protocol
/// could be tricked into talking to a port of Leasehold.
package enum TLSProtocol: String, Sendable {
    /// Between clients and nodes.
    case client = "leasehold-client"
    /// Between nodes.
    case peer = "leasehold-peer"
    /// Between HTTP clients and nodes. Clients may leave it out.
    case http = "http/1.1"
}

/// The certificates and rules of connections that use TLS. Any thread can use them.
@safe package final class TLSContext: @unchecked Sendable {
    package enum Side: Sendable {
        /// Accepts connections. The certificate of the other side is verified, but the handshake is completed even if it
        /// is not valid, so that the owner can explain the refusal. See ``TLSIdentity``.
        case accepting
        /// Opens connections. A node that is not trusted ends the handshake.
        case dialing
    }

    let raw: OpaquePointer
    let protocolName: TLSProtocol
    /// The hashes of the keys of the Leasehold CAs in `ca.crt`.
    package let authorityKeys: [[UInt8]]
    /// Whether one of the trusted CAs is a Leasehold CA. Then only its nodes are accepted, whatever their host name.
    package var trustsLeaseholdAuthority: Bool { !authorityKeys.isEmpty }
    /// The owner's certificate. Nil if it has none.
    package let certificate: Certificate?
    /// When the first certificate in `tls.crt` expires.
    let validUntil: WallTime

    /// Loads OpenSSL, and the certificates and key of a folder. This takes several milliseconds.
    package init(_ folder: CertificateFolder, _ side: Side, _ name: TLSProtocol) throws(TLSError) {
        try TLSLibrary.load()
        protocolName = name
        let authorities = try Certificate.parse(
            folder.authorities, path: "\(folder.path)/\(CertificateFolder.authoritiesName)")
        authorityKeys = authorities.filter(\.hasAuthorityURI).map(\.keyHash)
        let chain =
            folder.certificates.isEmpty
            ? []
            : try Certificate.parse(
                folder.certificates, path: "\(folder.path)/\(CertificateFolder.certificatesName)"
            )
        certificate = chain.first
        validUntil = chain.map(\.validUntil).min() ?? .never
        var file: Int32 = 0
        var reason = [CChar](repeating: 0, count: Int(leasehold_tls_reason_max))
        let created = unsafe folder.authorities.withUnsafeBytes { authorities in
            unsafe folder.certificates.withUnsafeBytes { certificates in
                unsafe folder.key.withUnsafeBytes { key in
                    unsafe name.rawValue.withCString { name in
                        var options = unsafe leasehold_tls_options(
                            authorities: authorities.baseAddress, certificates: certificates.baseAddress,
                            key: key.baseAddress, authorities_count: authorities.count,
                            certificates_count: certificates.count, key_count: key.count,
                            accepts: side == .accepting ? 1 : 0, protocol: name)
                        return unsafe leasehold_tls_context_create(&options, &file, &reason, reason.count)
                    }
                }
            }
        }
        guard let created = unsafe created else {
            let names = [
                CertificateFolder.authoritiesName, CertificateFolder.certificatesName, CertificateFolder.keyName,
            ]
            guard file > 0, Int(file) <= names.count else { throw .failed(decodeCString(reason)) }
            throw .invalidFile(path: "\(folder.path)/\(names[Int(file) - 1])", reason: decodeCString(reason))
        }
        unsafe raw = created
    }

    deinit { unsafe leasehold_tls_context_free(raw) }
}
