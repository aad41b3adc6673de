package import LeaseholdBase

package enum BearerTokenChange: Hashable, Sendable {
    /// Creates a token for a client. The caller keeps the secret. Another token with the same hash and principal is
    /// returned instead, so that the command can be repeated.
    case create(BearerTokenHash, principal: String, note: String)
    /// Ends a token. Leases that are held through it run to their deadlines.
    case revoke(BearerTokenID)
}

/// A ``BearerTokenChange`` read in place.
package enum BearerTokenChangeView: ~Escapable {
    case create(BearerTokenHash, principal: RawSpan, note: RawSpan)
    case revoke(BearerTokenID)

    @_lifetime(copy reader)
    init(_ reader: inout ByteReader) throws(ByteDecodingError) {
        switch try reader.byte() {
        case 1:
            let hash = try BearerTokenHash(decoding: &reader)
            let (principalBytes, noteBytes) = (Int(try reader.uint16()), Int(try reader.uint16()))
            let principal = try reader.slice(principalBytes)
            self = .create(hash, principal: principal, note: try reader.slice(noteBytes))
        case 2: self = .revoke(BearerTokenID(try reader.uint64()))
        default: throw .invalid
        }
    }

    var validationError: LeaseError? {
        switch self {
        case .create(_, let principal, let note):
            let isValid = Principal.Kind(of: principal) == .client && note.byteCount <= Limits.noteBytes
            return isValid && note.isPrintableText ? nil : .malformed
        case .revoke(let id): return id.rawValue > 0 ? nil : .malformed
        }
    }
}

/// Layout: action 1 (1 create, 2 revoke), then either hash 32, principal length 2, note length 2, principal, note; or
/// token 8.
extension BearerTokenChange {
    init(_ view: borrowing BearerTokenChangeView) {
        switch view {
        case .create(let hash, let principal, let note):
            self = .create(hash, principal: Text.string(principal), note: Text.string(note))
        case .revoke(let id): self = .revoke(id)
        }
    }

    func encode(into bytes: inout [UInt8]) {
        switch self {
        case .create(let hash, let principal, let note):
            bytes.append(1)
            hash.encode(into: &bytes)
            bytes.append(prefixedTexts: principal, note)
        case .revoke(let id):
            bytes.append(2)
            bytes.append(uint64: id.rawValue)
        }
    }
}
