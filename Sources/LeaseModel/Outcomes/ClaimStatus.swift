package import LeaseholdBase

/// The state of a claim as of a log entry.
package enum ClaimStatus: Hashable, Sendable {
    /// The claim waits in the queue. The first position is 1.
    case waiting(position: UInt32)
    /// The claim holds the lease. The client may rely on it for `validFor`, counted from just before it sent the
    /// attempt that this answers, minus the allowance for clock drift (trap 67).
    case holding(token: FencingToken, validFor: Nanoseconds)
    /// The claim still holds the lease but can no longer be renewed.
    case ending(EndReason, validFor: Nanoseconds, note: EndNote? = nil)
    case ended(EndReason, note: EndNote? = nil)
    /// The claim does not exist, ended too long ago, or belongs to another identity.
    case unknown
}

/// The encoding of a status, little-endian: kind 1, then by kind
///
///     0 unknown   empty
///     1 waiting   position 4
///     2 holding   token 8, valid for 8
///     3 ending    reason 1, valid for 8, note (``EndNote``)
///     4 ended     reason 1, note
extension ClaimStatus {
    package func encode(into bytes: inout [UInt8]) {
        switch self {
        case .unknown: bytes.append(0)
        case .waiting(let position):
            bytes.append(1)
            bytes.append(uint32: position)
        case .holding(let token, let validFor):
            bytes.append(2)
            bytes.append(uint64: token.rawValue, UInt64(bitPattern: validFor.rawValue))
        case .ending(let reason, let validFor, let note):
            bytes.append(3)
            bytes.append(reason.rawValue)
            bytes.append(uint64: UInt64(bitPattern: validFor.rawValue))
            note.encode(into: &bytes)
        case .ended(let reason, let note):
            bytes.append(4)
            bytes.append(reason.rawValue)
            note.encode(into: &bytes)
        }
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        switch try reader.byte() {
        case 0: self = .unknown
        case 1: self = .waiting(position: try reader.uint32())
        case 2:
            let token = FencingToken(try reader.uint64())
            self = .holding(token: token, validFor: try reader.nanoseconds())
        case 3:
            let reason = try EndReason(decoding: &reader)
            let validFor = try reader.nanoseconds()
            self = .ending(reason, validFor: validFor, note: try EndNote?(decoding: &reader))
        case 4:
            let reason = try EndReason(decoding: &reader)
            self = .ended(reason, note: try EndNote?(decoding: &reader))
        default: throw .unsupported
        }
    }
}

extension EndReason {
    init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        guard let reason = EndReason(rawValue: try reader.byte()) else { throw .unsupported }
        self = reason
    }
}

extension ByteReader {
    mutating func nanoseconds() throws(ByteDecodingError) -> Nanoseconds {
        Nanoseconds(Int64(bitPattern: try uint64()))
    }

    /// Reads a text with a two-byte length prefix. Throws if it is not valid UTF-8.
    mutating func prefixedText() throws(ByteDecodingError) -> String {
        let bytes = try slice(Int(try uint16()))
        guard let text = String(validating: bytes) else {
            throw .invalid
        }
        return text
    }
}
