internal import CLeaseholdTLS
package import LeaseholdBase

/// What a certificate says about its owner.
package struct Certificate: Hashable, Sendable {
    /// The owner's distinguished name, for people.
    package let subject: String
    /// The issuer's distinguished name, for people.
    package let issuer: String
    /// The SHA-256 hash of the owner's public key.
    package let keyHash: [UInt8]
    /// The owner's common name. It may contain any bytes.
    package internal(set) var commonName: [UInt8]?
    /// The URIs among the alternative names. They may contain any bytes.
    package internal(set) var uris: [[UInt8]] = []
    /// The host names and IP addresses among the alternative names.
    package internal(set) var hosts: [String] = []
    package let validFrom: WallTime
    package let validUntil: WallTime

    /// Returns the certificates in the text of a PEM file. Needs a loaded library.
    /// - Parameter path: The path for error messages.
    /// - Complexity: O(n).
    package static func parse(_ text: [UInt8], path: String) throws(TLSError) -> [Certificate] {
        var found: [Certificate] = []
        var offset = 0
        while true {
            var isMalformed: Int32 = 0
            let next = unsafe text.withUnsafeBytes { bytes in
                unsafe leasehold_certificate_parse(bytes.baseAddress, bytes.count, &offset, &isMalformed)
            }
            guard let next = unsafe next else {
                if isMalformed == 0, !found.isEmpty { return found }
                let reason = isMalformed == 0 ? "it contains no certificate in PEM format" : "it is damaged"
                throw .invalidFile(path: path, reason: reason)
            }
            guard let certificate = unsafe Certificate(owning: next) else {
                throw .invalidFile(path: path, reason: "a certificate has an invalid time or key")
            }
            found.append(certificate)
        }
    }

    /// Returns the index of the certificate to which a private key belongs. Needs a loaded library.
    package static func index(ofKey key: [UInt8], in text: [UInt8]) -> Int? {
        let index = unsafe text.withUnsafeBytes { text in
            unsafe key.withUnsafeBytes { key in
                unsafe leasehold_certificate_of_key(text.baseAddress, text.count, key.baseAddress, key.count)
            }
        }
        return index < 0 ? nil : Int(index)
    }

    /// Reads a certificate of OpenSSL, and frees it. Nil if its period of validity or its key is malformed.
    init?(owning raw: OpaquePointer) {
        defer { unsafe leasehold_certificate_free(raw) }
        var (from, until): (Int64, Int64) = (0, 0)
        guard unsafe leasehold_certificate_validity(raw, &from, &until) == 0 else { return nil }
        validFrom = Self.wallTime(from)
        validUntil = Self.wallTime(until)
        subject = unsafe textFromC { unsafe leasehold_certificate_subject(raw, $0, $1) }
        issuer = unsafe textFromC { unsafe leasehold_certificate_issuer(raw, $0, $1) }
        var hash = [UInt8](repeating: 0, count: 32)
        guard unsafe leasehold_certificate_key_hash(raw, &hash) == 0 else { return nil }
        keyHash = hash
        var names: [(kind: Int32, bytes: [UInt8])] = []
        unsafe withUnsafeMutablePointer(to: &names) { pointer in
            unsafe leasehold_certificate_names(raw, UnsafeMutableRawPointer(pointer)) { context, kind, bytes, count in
                guard let context = unsafe context else { return }
                let value = unsafe Array(UnsafeBufferPointer(start: bytes, count: count))
                unsafe context.assumingMemoryBound(to: [(kind: Int32, bytes: [UInt8])].self).pointee.append(
                    (kind, value))
            }
        }
        for (kind, bytes) in names {
            switch kind {
            case Int32(leasehold_name_common): commonName = bytes
            case Int32(leasehold_name_uri): uris.append(bytes)
            case Int32(leasehold_name_host): hosts.append(String(decoding: bytes, as: UTF8.self))
            default: hosts.append(Self.addressText(bytes))
            }
        }
    }

    /// Creates a certificate's description, for tests of the rules for identities.
    init(
        subject: String = "", keyHash: [UInt8] = [], commonName: String? = nil, uris: [[UInt8]] = []
    ) {
        self.subject = subject
        issuer = ""
        self.keyHash = keyHash
        self.commonName = commonName.map { Array($0.utf8) }
        self.uris = uris
        (validFrom, validUntil) = (.zero, WallTime(.max))
    }

    package var validity: CertificateValidity { CertificateValidity(from: validFrom, until: validUntil) }

    static func wallTime(_ seconds: Int64) -> WallTime {
        // The type covers the years from 1970 to 2554. Certificates may be valid for longer.
        WallTime(min(UInt64(max(seconds, 0)), .max / 1_000_000_000) * 1_000_000_000)
    }

    /// Whether the certificate is for a host name or an IP address. A leading `*` stands for one label (RFC 6125).
    package func covers(host: String) -> Bool {
        func address(of text: String) -> [UInt8]? {
            Endpoint.internet(host: text, port: 1).numericAddress.map { unsafe withUnsafeBytes(of: $0.raw, Array.init) }
        }
        if let wanted = address(of: host) { return hosts.contains { address(of: $0) == wanted } }
        let name = host.canonicalHostName
        let wildcard = "*" + (name.removingPrefix(name.prefix(before: ".")) ?? "")
        return hosts.contains { $0.canonicalHostName == name || $0.canonicalHostName == wildcard }
    }

    private static func addressText(_ bytes: [UInt8]) -> String {
        if bytes.count == 4 { return bytes.map { "\($0)" }.joined(separator: ".") }
        let groups = stride(from: 0, to: bytes.count - 1, by: 2).map { UInt16(bytes[$0]) << 8 | UInt16(bytes[$0 + 1]) }
        return groups.map { String($0, radix: 16) }.joined(separator: ":")
    }
}
