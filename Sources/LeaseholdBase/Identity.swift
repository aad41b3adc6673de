/// The verified name of a client or a node, such as `client/worker`. It is empty if the client has no identity.
///
/// An identity has up to 255 bytes of UTF-8 without control characters. A node creates one only from a certificate or a
/// credential that it has verified. Nothing that a client writes into a message can become one.
public struct Identity: Hashable, Sendable, CustomStringConvertible {
    /// The kind of an identity. The beginning of its name decides that.
    public enum Kind: Hashable, Sendable {
        /// A client without an identity: the empty name.
        case anonymous
        /// The node with an ID: `node/2`.
        case node(NodeID)
        /// The node whose peer address has a host name or IP address, in lower case: `node/a.example`.
        case namedNode
        /// Any node of the cluster: `node`.
        case anyNode
        /// A client of the cluster's own CA, or with a credential: `client/worker`.
        case client
        /// An administrator: `admin/ana`.
        case administrator
        /// An ordinary client of another CA: a URI such as `spiffe://example.org/worker`, or `cn/` and a common name.
        case other
    }

    /// The maximum length of a name in bytes.
    @inlinable public static var maxBytes: Int { 255 }
    /// A client without an identity.
    public static let anonymous = Identity(bytes: [], kind: .anonymous)

    /// The name in UTF-8.
    public let bytes: [UInt8]
    /// What kind of identity this is.
    public let kind: Kind

    private init(bytes: [UInt8], kind: Kind) {
        self.bytes = bytes
        self.kind = kind
    }

    /// Creates an identity from a verified name. Nil if no identity can have this name.
    public init?(_ name: RawSpan) {
        guard let kind = Kind(of: name) else { return nil }
        var copy: [UInt8] = []
        copy.append(bytes: name)
        self.init(bytes: copy, kind: kind)
    }

    /// Creates an identity from a verified name. Nil if no identity can have this name.
    public init?(_ name: String) { self.init(name: Array(name.utf8)) }

    private init?(name: [UInt8]) {
        guard let kind = unsafe Kind(of: name.span.bytes) else { return nil }
        self.init(bytes: name, kind: kind)
    }

    /// The name, which is empty for an anonymous client.
    public var description: String { String(decoding: bytes, as: UTF8.self) }
}

extension Identity.Kind {
    /// Returns the kind of the identity with this name. Nil if no identity can have it.
    /// - Complexity: O(n). Does not allocate.
    public init?(of name: RawSpan) {
        guard name.byteCount <= Identity.maxBytes, name.isPrintableText else { return nil }
        if name.byteCount == 0 {
            self = .anonymous
        } else if name.begins(with: "client/") {
            guard name.byteCount > 7 else { return nil }
            self = .client
        } else if name.begins(with: "admin/") {
            guard name.byteCount > 6 else { return nil }
            self = .administrator
        } else if name.begins(with: "node/") {
            let rest = name.extracting(5..<name.byteCount)
            guard let kind = Self.nodeID(rest).map(Self.node) ?? (rest.isNodeName ? .namedNode : nil) else {
                return nil
            }
            self = kind
        } else if name.byteCount == 4, name.begins(with: "node") {
            self = .anyNode
        } else if name.begins(with: "cn/") ? name.byteCount > 3 : name.hasScheme {
            self = .other
        } else {
            return nil
        }
    }

    /// Reads a node ID in decimal. It has exactly one spelling, so that two names never mean the same node.
    private static func nodeID(_ digits: RawSpan) -> NodeID? {
        guard digits.byteCount > 0, digits[0] != UInt8(ascii: "0") else { return nil }
        var value: UInt64 = 0
        for offset in 0..<digits.byteCount {
            guard digits[offset] >= UInt8(ascii: "0"), digits[offset] <= UInt8(ascii: "9") else { return nil }
            let (product, isTooLong) = value.multipliedReportingOverflow(by: 10)
            let (sum, isTooGreat) = product.addingReportingOverflow(UInt64(digits[offset] - UInt8(ascii: "0")))
            guard !isTooLong, !isTooGreat else { return nil }
            value = sum
        }
        return NodeID(value)
    }
}

/// Why a certificate identifies nobody, although a trusted CA has signed it.
public enum CertificateNameError: Error, Hashable, Sendable, CaseIterable, CustomStringConvertible {
    /// A certificate of a Leasehold CA has no `leasehold:` URI.
    case leaseholdNameMissing
    /// A certificate of a Leasehold CA has several `leasehold:` URIs.
    case leaseholdNameAmbiguous
    /// The `leasehold:` URI of a certificate of a Leasehold CA is invalid.
    case leaseholdNameInvalid
    /// The first URI of a certificate of another CA is invalid.
    case uriInvalid
    /// A certificate of another CA has no URI, and an invalid common name.
    case commonNameInvalid
    /// A certificate of another CA has neither a URI nor a common name.
    case nameMissing

    /// What is wrong, and what to do.
    public var description: String {
        switch self {
        case .leaseholdNameMissing:
            "the certificate has no URI such as leasehold:client/NAME: create it with 'leasehold cert'"
        case .leaseholdNameAmbiguous:
            "the certificate has several URIs that begin with leasehold: create one for each identity"
        case .leaseholdNameInvalid:
            "the leasehold: URI of the certificate must end with node/ID, node/HOST in lower case, node, client/NAME or "
                + "admin/NAME, and have up to 255 bytes without control characters"
        case .uriInvalid:
            "the first URI of the certificate must begin with a scheme such as spiffe:, and have up to 255 bytes without "
                + "control characters"
        case .commonNameInvalid:
            "the common name of the certificate must have up to 252 bytes without control characters"
        case .nameMissing: "the certificate has neither a URI nor a common name"
        }
    }
}

extension Identity {
    /// Returns the identity that a verified certificate identifies.
    ///
    /// A Leasehold CA names nodes, clients and administrators in a URI such as `leasehold:client/worker`. Any other CA
    /// may let its users choose their URIs. Its certificates therefore only identify ordinary clients.
    /// - Parameters:
    ///   - uris: The URIs among the alternative names, in their order. Each ends where its ASN.1 length says, and never
    ///     at a zero byte.
    ///   - commonName: The common name of the subject, nil if there is none.
    ///   - isFromLeaseholdCA: Whether a Leasehold CA has signed the certificate directly.
    public init(
        certificateURIs uris: [[UInt8]], commonName: [UInt8]?, isFromLeaseholdCA: Bool
    ) throws(CertificateNameError) {
        let name: [UInt8]
        let error: CertificateNameError
        if isFromLeaseholdCA {
            let names = uris.filter { $0.starts(with: "leasehold:".utf8) }
            guard let first = names.first else { throw .leaseholdNameMissing }
            guard names.count == 1 else { throw .leaseholdNameAmbiguous }
            (name, error) = (Array(first.dropFirst(10)), .leaseholdNameInvalid)
        } else if let uri = uris.first {
            // Without a scheme, `admin/ana` would pass for an administrator.
            guard unsafe uri.span.bytes.hasScheme else { throw .uriInvalid }
            (name, error) = (uri, .uriInvalid)
        } else if let commonName, !commonName.isEmpty {
            (name, error) = (Array("cn/".utf8) + commonName, .commonNameInvalid)
        } else {
            throw .nameMissing
        }
        guard let identity = Identity(name: name) else { throw error }
        switch identity.kind {
        case .node, .namedNode, .anyNode, .client, .administrator: guard isFromLeaseholdCA else { throw error }
        case .other: guard !isFromLeaseholdCA else { throw error }
        case .anonymous: throw error
        }
        self = identity
    }
}

extension RawSpan {
    fileprivate func begins(with text: StaticString) -> Bool {
        guard byteCount >= text.utf8CodeUnitCount else { return false }
        for offset in 0..<text.utf8CodeUnitCount {
            guard unsafe self[offset] == text.utf8Start[offset] else { return false }
        }
        return true
    }

    /// Whether this is a host name or an IP address in lower case. Digits alone are not, because they could pass for an ID.
    fileprivate var isNodeName: Bool {
        var isNumber = true
        for offset in 0..<byteCount {
            switch self[offset] {
            case UInt8(ascii: "0")...UInt8(ascii: "9"): continue
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "."), UInt8(ascii: "-"), UInt8(ascii: "_"),
                UInt8(ascii: ":"):
                isNumber = false
            default: return false
            }
        }
        return !isNumber
    }

    /// Whether a URI begins with a scheme: a letter, then letters, digits, `+`, `-` or `.`, then a colon.
    fileprivate var hasScheme: Bool {
        for offset in 0..<byteCount {
            switch self[offset] {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"): continue
            case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "+"), UInt8(ascii: "-"), UInt8(ascii: "."):
                guard offset > 0 else { return false }
            case UInt8(ascii: ":"): return offset > 0
            default: return false
            }
        }
        return false
    }
}
