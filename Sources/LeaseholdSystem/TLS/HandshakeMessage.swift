internal import LeaseholdBase

/// Why a handshake message is refused before OpenSSL decodes it.
enum MessageRefusal: Int32, Error, CustomStringConvertible {
    case malformed = 1
    case tooManyCertificates
    case unsupportedKey
    case oversizedField
    case compressedCertificate
    case finiteFieldGroup

    var failure: TLSFailure {
        switch self {
        case .tooManyCertificates, .unsupportedKey, .oversizedField: .untrusted(description)
        case .malformed, .compressedCertificate, .finiteFieldGroup: .violation(description)
        }
    }

    var description: String {
        switch self {
        case .malformed: "a handshake message is malformed"
        case .tooManyCertificates: "the chain has more than \(HandshakeMessage.maxCertificates) certificates"
        case .unsupportedKey:
            "a certificate has an unsupported key: use P-256, P-384 or P-521 with an uncompressed point, Ed25519, "
                + "Ed448, or RSA with at most 8,192 bits"
        case .oversizedField: "a certificate has too long a name, or too many distribution points"
        case .compressedCertificate: "the certificates are compressed"
        case .finiteFieldGroup: "the key exchange uses a finite-field group"
        }
    }
}

/// Bounds the work that OpenSSL does for a handshake message of the other side.
///
/// OpenSSL decodes the key of every certificate before it verifies anything. A compressed point on a curve with explicit
/// parameters takes 0.2 s. So only the forms that CAs issue are passed on. These checks establish no trust.
enum HandshakeMessage {
    /// The most certificates in one message. Public CAs send up to four.
    static var maxCertificates: Int { 6 }

    /// OpenSSL copies the issuer's name for each distribution point, so their product is limited.
    private static var maxNameBytes: Int { 1_024 }
    private static var maxNameAttributes: Int { 32 }
    private static var maxDistributionPoints: Int { 8 }
    /// 8,192 bits and a sign byte.
    private static var maxModulusBytes: Int { 1_025 }
    /// The time to check a signature grows with the exponent. CAs use 65,537.
    private static var maxExponentBytes: Int { 4 }

    /// Message and extension types of RFC 8446 and RFC 8879.
    private static var serverHello: UInt8 { 2 }
    private static var certificate: UInt8 { 11 }
    private static var compressedCertificate: UInt8 { 25 }
    private static var keyShareExtension: Int { 51 }

    /// Checks a complete message, including its header of four bytes. Returns nil if OpenSSL may decode it.
    /// - Complexity: O(n). Does not allocate.
    static func refusal(of message: RawSpan) -> MessageRefusal? {
        do throws(MessageRefusal) {
            var reader = FieldReader(message)
            let type = UInt8(try reader.number(bytes: 1))
            let body = try reader.vector(lengthBytes: 3)
            if type == serverHello { try checkServerHello(body) }
            if type == certificate { try checkCertificates(body) }
            return type == compressedCertificate ? .compressedCertificate : nil
        } catch { return error }
    }

    /// A false node could ask for a key of a finite-field group, which takes the client up to 120 ms.
    private static func checkServerHello(_ body: FieldReader) throws(MessageRefusal) {
        var body = body
        // Version and random number, session ID, cipher suite and compression method.
        _ = try body.take(34)
        _ = try body.vector(lengthBytes: 1)
        _ = try body.take(3)
        // Older versions of TLS may have no extensions. OpenSSL refuses them with a better reason.
        guard !body.isEmpty else { return }
        var extensions = try body.vector(lengthBytes: 2)
        while !extensions.isEmpty {
            let type = try extensions.number(bytes: 2)
            var content = try extensions.vector(lengthBytes: 2)
            if type == keyShareExtension, try content.number(bytes: 1) == 1 { throw .finiteFieldGroup }
        }
    }

    private static func checkCertificates(_ body: FieldReader) throws(MessageRefusal) {
        var body = body
        _ = try body.vector(lengthBytes: 1)
        var list = try body.vector(lengthBytes: 3)
        for _ in 0..<maxCertificates where !list.isEmpty {
            try checkCertificate(try list.vector(lengthBytes: 3))
            _ = try list.vector(lengthBytes: 2)
        }
        guard list.isEmpty else { throw .tooManyCertificates }
    }

    // MARK: Certificates (RFC 5280, section 4.1)

    private static func checkCertificate(_ encoded: FieldReader) throws(MessageRefusal) {
        var encoded = encoded
        var certificate = try encoded.element(.sequence)
        var fields = try certificate.element(.sequence)
        try fields.skipIfPresent(.version)
        _ = try fields.element(.integer)
        _ = try fields.element(.sequence)
        try checkName(try fields.element(.sequence))
        _ = try fields.element(.sequence)
        try checkName(try fields.element(.sequence))
        try checkKey(try fields.element(.sequence))
        try fields.skipIfPresent(.issuerID)
        try fields.skipIfPresent(.subjectID)
        guard !fields.isEmpty else { return }
        var wrapper = try fields.element(.extensions)
        var extensions = try wrapper.element(.sequence)
        while !extensions.isEmpty { try checkExtension(try extensions.element(.sequence)) }
    }

    private static func checkName(_ name: FieldReader) throws(MessageRefusal) {
        var name = name
        guard name.count <= maxNameBytes else { throw .oversizedField }
        var attributes = 0
        while !name.isEmpty { attributes += max(1, try name.element(.set).sequenceCount()) }
        guard attributes <= maxNameAttributes else { throw .oversizedField }
    }

    private static func checkExtension(_ fields: FieldReader) throws(MessageRefusal) {
        var fields = fields
        guard try fields.element(.identifier).equals(ObjectID.distributionPoints) else { return }
        try fields.skipIfPresent(.boolean)
        var content = try fields.element(.octets)
        guard try content.element(.sequence).sequenceCount() <= maxDistributionPoints else { throw .oversizedField }
    }

    private static func checkKey(_ fields: FieldReader) throws(MessageRefusal) {
        var fields = fields
        var algorithm = try fields.element(.sequence)
        let kind = try algorithm.element(.identifier)
        var key = try fields.element(.bits)
        guard try key.number(bytes: 1) == 0 else { throw .malformed }
        if kind.equals(ObjectID.ellipticCurve) {
            guard algorithm.begins(with: .identifier) else { throw .unsupportedKey }
            let curve = try algorithm.element(.identifier)
            guard curve.equals(ObjectID.p256) || curve.equals(ObjectID.p384) || curve.equals(ObjectID.p521),
                try key.number(bytes: 1) == uncompressedPoint
            else { throw .unsupportedKey }
        } else if kind.equals(ObjectID.rsa) || kind.equals(ObjectID.rsaPSS) {
            var numbers = try key.element(.sequence)
            guard try numbers.element(.integer).count <= maxModulusBytes,
                try numbers.element(.integer).count <= maxExponentBytes
            else { throw .unsupportedKey }
        } else if !kind.equals(ObjectID.ed25519), !kind.equals(ObjectID.ed448) {
            throw .unsupportedKey
        }
    }

    private static var uncompressedPoint: Int { 4 }

    /// Object identifiers in DER.
    private enum ObjectID {
        static let ellipticCurve: [UInt8] = [0x2A, 0x86, 0x48, 0xCE, 0x3D, 0x02, 0x01]
        static let p256: [UInt8] = [0x2A, 0x86, 0x48, 0xCE, 0x3D, 0x03, 0x01, 0x07]
        static let p384: [UInt8] = [0x2B, 0x81, 0x04, 0x00, 0x22]
        static let p521: [UInt8] = [0x2B, 0x81, 0x04, 0x00, 0x23]
        static let rsa: [UInt8] = [0x2A, 0x86, 0x48, 0x86, 0xF7, 0x0D, 0x01, 0x01, 0x01]
        static let rsaPSS: [UInt8] = [0x2A, 0x86, 0x48, 0x86, 0xF7, 0x0D, 0x01, 0x01, 0x0A]
        static let ed25519: [UInt8] = [0x2B, 0x65, 0x70]
        static let ed448: [UInt8] = [0x2B, 0x65, 0x71]
        static let distributionPoints: [UInt8] = [0x55, 0x1D, 0x1F]
    }
}

/// Reads the big-endian fields of TLS and the elements of DER.
private struct FieldReader: ~Escapable {
    enum Tag: UInt8 {
        case boolean = 0x01, integer = 0x02, bits = 0x03, octets = 0x04, identifier = 0x06
        case sequence = 0x30, set = 0x31
        case issuerID = 0x81, subjectID = 0x82, version = 0xA0, extensions = 0xA3
    }

    private let bytes: RawSpan
    private var offset = 0

    @_lifetime(copy bytes)
    init(_ bytes: RawSpan) { self.bytes = bytes }

    /// The number of unread bytes.
    var count: Int { bytes.byteCount - offset }
    var isEmpty: Bool { count == 0 }

    func begins(with tag: Tag) -> Bool { !isEmpty && bytes[offset] == tag.rawValue }

    func equals(_ other: [UInt8]) -> Bool {
        guard count == other.count else { return false }
        for index in other.indices where bytes[offset + index] != other[index] { return false }
        return true
    }

    mutating func number(bytes length: Int) throws(MessageRefusal) -> Int {
        guard length <= count else { throw .malformed }
        var value = 0
        for index in offset..<offset + length { value = value << 8 | Int(bytes[index]) }
        offset += length
        return value
    }

    @_lifetime(copy self)
    mutating func take(_ length: Int) throws(MessageRefusal) -> FieldReader {
        guard length <= count else { throw .malformed }
        offset += length
        return FieldReader(bytes.extracting(offset - length..<offset))
    }

    @_lifetime(copy self)
    mutating func vector(lengthBytes: Int) throws(MessageRefusal) -> FieldReader {
        let length = try number(bytes: lengthBytes)
        return try take(length)
    }

    /// Returns the content of the next element. OpenSSL also accepts indefinite lengths and other spellings of a tag.
    /// They are refused, so that both read the same fields.
    @_lifetime(copy self)
    mutating func element(_ tag: Tag) throws(MessageRefusal) -> FieldReader {
        guard try number(bytes: 1) == Int(tag.rawValue) else { throw .malformed }
        let first = try number(bytes: 1)
        if first < 0x80 { return try take(first) }
        guard first == 0x81 || first == 0x82 else { throw .malformed }
        return try vector(lengthBytes: first - 0x80)
    }

    mutating func skipIfPresent(_ tag: Tag) throws(MessageRefusal) {
        if begins(with: tag) { _ = try element(tag) }
    }

    /// The number of remaining elements, which must all be sequences.
    func sequenceCount() throws(MessageRefusal) -> Int {
        var rest = self
        var count = 0
        while !rest.isEmpty {
            _ = try rest.element(.sequence)
            count += 1
        }
        return count
    }
}
