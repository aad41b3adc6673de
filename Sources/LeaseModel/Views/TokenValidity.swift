package import LeaseholdBase

/// Whether a fencing token is current, for resources that cannot store the highest token themselves.
package enum TokenValidity: Hashable, Sendable {
    /// The token's claim holds the lease, for `validFor` unless it is renewed. With capacity 1 it is the only holder.
    case current(validFor: Nanoseconds, capacity: UInt32)
    /// The token's claim does not hold the lease. `newest` is the highest token of the current holders, if there are
    /// any.
    case notCurrent(newest: FencingToken?)

    /// The same answer after some time has passed without further entries.
    package func advanced(by time: Nanoseconds) -> TokenValidity {
        guard case .current(let validFor, let capacity) = self else { return self }
        return .current(validFor: max(.zero, validFor - max(.zero, time)), capacity: capacity)
    }

    /// Appends the encoded answer: 1, the remaining validity 8 and the capacity 4; or 0 and the newest token 8 (zero
    /// for none).
    package func encode(into bytes: inout [UInt8]) {
        switch self {
        case .current(let validFor, let capacity):
            bytes.append(1)
            bytes.append(uint64: UInt64(bitPattern: validFor.rawValue))
            bytes.append(uint32: capacity)
        case .notCurrent(let newest):
            bytes.append(0)
            bytes.append(uint64: newest?.rawValue ?? 0)
        }
    }

    /// Decodes an answer.
    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        switch try reader.byte() {
        case 1: self = .current(validFor: try reader.nanoseconds(), capacity: try reader.uint32())
        case 0:
            let newest = try reader.uint64()
            self = .notCurrent(newest: newest == 0 ? nil : FencingToken(newest))
        default: throw .unsupported
        }
    }
}
