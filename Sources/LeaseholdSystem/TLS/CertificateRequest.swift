internal import CLeaseholdTLS
package import LeaseholdBase

/// A certificate to create, with a new key.
///
/// All names are checked here, because OpenSSL reads them as a comma-separated list: the client name
/// `worker,URI:leasehold:admin/x` would make an administrator.
package struct CertificateRequest: Hashable, Sendable {
    /// What the owner may do.
    package enum Role: Hashable, Sendable {
        /// Signs the certificates of others.
        case authority
        /// Accepts and opens connections.
        case server
        /// Opens connections.
        case client
    }

    /// A certificate and its key, in PEM format.
    package struct Issued: Hashable, Sendable {
        package let certificate: [UInt8]
        /// The private key, in PKCS #8 format without a passphrase.
        package let key: [UInt8]

        package init(certificate: [UInt8], key: [UInt8]) {
            self.certificate = certificate
            self.key = key
        }
    }

    /// What the owner may do.
    package var role: Role
    /// The owner's URI, such as `leasehold:client/worker`. Nil: none.
    package var uri: String?
    /// The owner's name for people. Certificates have room for 64 bytes.
    package var commonName: String
    /// The host names and IP addresses of the owner.
    package var hosts: [String]
    /// How long ago the validity began. Clocks differ.
    package var age: Nanoseconds = .seconds(3_600)
    /// How long the certificate is valid from now on. It has expired if this is negative.
    package var lifetime: Nanoseconds

    package init(role: Role, uri: String?, commonName: String, hosts: [String] = [], lifetime: Nanoseconds) {
        self.role = role
        self.uri = uri
        self.commonName = commonName
        self.hosts = hosts
        self.lifetime = lifetime
    }

    /// Whether the text consists of letters, digits, `.`, `-`, `_` and `/`.
    package static func isPlainName(_ text: String) -> Bool {
        !text.isEmpty
            && text.utf8.allSatisfy { byte in
                (0x61...0x7A).contains(byte | 0x20) || (0x2D...0x39).contains(byte) || byte == UInt8(ascii: "_")
            }
    }

    /// Whether the text is an IP address, or a host name whose first label may be `*`.
    package static func isHost(_ text: String) -> Bool {
        isAddress(text)
            || (isPlainName(text.removingPrefix("*.") ?? text) && !text.contains("/") && text.utf8.count <= 253)
    }

    private static func isAddress(_ text: String) -> Bool {
        Endpoint.internet(host: text, port: 1).numericAddress != nil
    }

    /// Creates a key and the certificate.
    /// - Parameter authority: The CA that signs it. Its text may contain further certificates. Nil: the certificate signs
    ///   itself.
    package func issue(by authority: Issued? = nil) throws(TLSError) -> Issued {
        try TLSLibrary.load()
        if let uri, !Self.isPlainName(uri.replacingEach(":", with: "")) { throw .failed("'\(uri)' cannot be a URI") }
        for host in hosts where !Self.isHost(host) {
            throw .failed("'\(host)' is neither a host name nor an IP address")
        }
        let names =
            (uri.map { ["URI:\($0)"] } ?? [])
            + hosts.map { Self.isAddress($0) ? "IP:" + $0 : "DNS:" + ($0.removingSuffix(".") ?? $0) }
        // The number must be positive as a signed one.
        let serial: UInt64
        do throws(SystemError) { serial = try SystemRandom.next() >> 1 | 1 } catch { throw .failed("\(error)") }
        var (certificate, key) = ([CChar](repeating: 0, count: 16_384), [CChar](repeating: 0, count: 4_096))
        var (certificateCount, keyCount) = (certificate.count, key.count)
        var reason = [CChar](repeating: 0, count: Int(leasehold_tls_reason_max))
        let result = unsafe withCStrings([
            String(decoding: commonName.utf8.prefix(64), as: UTF8.self), basicConstraints, keyUsage, extendedKeyUsage,
            names.joined(separator: ","),
        ]) { texts in
            unsafe (authority?.certificate ?? []).withUnsafeBytes { issuer in
                unsafe (authority?.key ?? []).withUnsafeBytes { issuerKey in
                    var request = unsafe leasehold_certificate_request()
                    unsafe request.common_name = texts[0]
                    unsafe request.basic_constraints = texts[1]
                    unsafe request.key_usage = texts[2]
                    unsafe request.extended_key_usage = role == .authority ? nil : texts[3]
                    unsafe request.alternative_names = names.isEmpty ? nil : texts[4]
                    unsafe request.serial = serial
                    unsafe request.valid_from = -age.rawValue / 1_000_000_000
                    unsafe request.valid_until = lifetime.rawValue / 1_000_000_000
                    unsafe request.issuer = authority == nil ? nil : issuer.baseAddress
                    unsafe request.issuer_count = issuer.count
                    unsafe request.issuer_key = authority == nil ? nil : issuerKey.baseAddress
                    unsafe request.issuer_key_count = issuerKey.count
                    return unsafe leasehold_certificate_create(
                        &request, &certificate, &certificateCount, &key, &keyCount, &reason, reason.count)
                }
            }
        }
        guard result == 0 else { throw .failed(decodeCString(reason)) }
        return Issued(
            certificate: certificate.prefix(certificateCount).map { UInt8(bitPattern: $0) },
            key: key.prefix(keyCount).map { UInt8(bitPattern: $0) })
    }

    private var basicConstraints: String {
        role == .authority ? "critical,CA:TRUE,pathlen:0" : "critical,CA:FALSE"
    }

    private var keyUsage: String { role == .authority ? "critical,keyCertSign,cRLSign" : "critical,digitalSignature" }

    private var extendedKeyUsage: String { role == .client ? "clientAuth" : "serverAuth,clientAuth" }
}

/// Calls the body with pointers to null-terminated copies of the texts.
private func withCStrings<Result>(_ texts: [String], _ body: ([UnsafePointer<CChar>]) -> Result) -> Result {
    var pointers: [UnsafePointer<CChar>] = unsafe []
    func next(_ rest: ArraySlice<String>) -> Result {
        guard let first = rest.first else { return unsafe body(pointers) }
        return unsafe first.withCString { pointer in
            unsafe pointers.append(pointer)
            return next(rest.dropFirst())
        }
    }
    return next(texts[...])
}
