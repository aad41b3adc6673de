internal import LeaseholdBase

/// The fields of a protobuf message, as client-go sends them. Unknown fields are kept, and nobody asks for them.
struct ProtobufMessage {
    private enum Value {
        case number(UInt64)
        case bytes(ArraySlice<UInt8>)
    }

    private var fields: [(number: UInt64, value: Value)] = []

    /// Enough for the labels and annotations of an object.
    private static var maxFields: Int { 512 }
    private static var malformed: HTTPError { .usage("the body is not a valid protobuf message") }

    /// Reads the message in the envelope of Kubernetes: `k8s`, a zero byte, then a message with the type and the bytes.
    init(enveloped body: [UInt8], kind: String) throws(HTTPError) {
        guard body.starts(with: [0x6B, 0x38, 0x73, 0x00]) else { throw Self.malformed }
        let envelope = try ProtobufMessage(body.dropFirst(4))
        guard try envelope.message(1)?.text(2) ?? kind == kind else { throw .usage("the body is not a \(kind)") }
        if let object = try envelope.message(2) { self = object } else { try self.init([]) }
    }

    private init(_ bytes: ArraySlice<UInt8>) throws(HTTPError) {
        var rest = bytes
        while !rest.isEmpty {
            guard fields.count < Self.maxFields else {
                throw .usage("a protobuf message has more than \(Self.maxFields) fields")
            }
            let key = try Self.readVarint(&rest)
            let length: UInt64
            switch key & 7 {
            case 0:
                fields.append((key >> 3, .number(try Self.readVarint(&rest))))
                continue
            case 1: length = 8
            case 2: length = try Self.readVarint(&rest)
            case 5: length = 4
            default: throw Self.malformed
            }
            guard length <= rest.count else { throw Self.malformed }
            if key & 7 == 2 { fields.append((key >> 3, .bytes(rest.prefix(Int(length))))) }
            rest = rest.dropFirst(Int(length))
        }
    }

    private static func readVarint(_ bytes: inout ArraySlice<UInt8>) throws(HTTPError) -> UInt64 {
        var value: UInt64 = 0
        for shift in stride(from: UInt64(0), to: 70, by: 7) {
            guard let byte = bytes.popFirst() else { break }
            value |= UInt64(byte & 0x7F) << shift
            if byte < 0x80 { return value }
        }
        throw malformed
    }

    /// Whether the message has no fields.
    var isEmpty: Bool { fields.isEmpty }

    /// The last value of an integer field.
    func integer(_ number: UInt64) -> Int64? {
        for field in fields.reversed() where field.number == number {
            if case .number(let value) = field.value { return Int64(bitPattern: value) }
        }
        return nil
    }

    /// The last value of a string field.
    func text(_ number: UInt64) throws(HTTPError) -> String? {
        guard let bytes = allBytes(number).last else { return nil }
        guard let text = unsafe String(validating: bytes.span.bytes) else { throw Self.malformed }
        return text
    }

    /// The last value of a message field.
    func message(_ number: UInt64) throws(HTTPError) -> ProtobufMessage? {
        try allBytes(number).last.map { (bytes) throws(HTTPError) in try ProtobufMessage(bytes) }
    }

    /// All values of a message field.
    func messages(_ number: UInt64) throws(HTTPError) -> [ProtobufMessage] {
        try allBytes(number).map { (bytes) throws(HTTPError) in try ProtobufMessage(bytes) }
    }

    private func allBytes(_ number: UInt64) -> [ArraySlice<UInt8>] {
        fields.compactMap { field in
            if field.number == number, case .bytes(let bytes) = field.value { bytes } else { nil }
        }
    }
}

extension LeaseObject {
    /// Reads an object. The numbers are those of `k8s.io/api/coordination/v1/generated.proto`.
    init(protobuf body: [UInt8]) throws(HTTPError) {
        let lease = try ProtobufMessage(enveloped: body, kind: "Lease")
        if let metadata = try lease.message(1) {
            name = try metadata.text(1) ?? ""
            namespace = try metadata.text(3) ?? ""
            resourceVersion = try metadata.text(6) ?? ""
            labels = try Self.pairs(metadata.messages(11))
            annotations = try Self.pairs(metadata.messages(12))
        }
        if let spec = try lease.message(2) {
            holderIdentity = try spec.text(1)
            durationSeconds = spec.integer(2).map { Int32(truncatingIfNeeded: $0) }
            acquireTime = try Self.time(spec.message(3))
            renewTime = try Self.time(spec.message(4))
            transitions = spec.integer(5).map { Int32(truncatingIfNeeded: $0) }
            let (strategy, preferredHolder) = (try spec.text(6), try spec.text(7))
            isCoordinated = strategy != nil || preferredHolder != nil
        }
        normalize()
    }

    private static func pairs(_ entries: [ProtobufMessage]) throws(HTTPError) -> [Pair] {
        try entries.map { (entry) throws(HTTPError) in
            Pair(key: try entry.text(1) ?? "", value: try entry.text(2) ?? "")
        }
    }

    /// A message without fields is the zero time of Go.
    private static func time(_ message: ProtobufMessage?) throws(HTTPError) -> MicroTime? {
        guard let message, !message.isEmpty else { return nil }
        guard let time = MicroTime(seconds: message.integer(1) ?? 0, nanoseconds: message.integer(2) ?? 0) else {
            throw .usage("a time must be from 1970 to 2261")
        }
        return time
    }
}
