package import LeaseholdBase

package enum CredentialChange: Hashable, Sendable {
    /// Creates a credential for a client. The caller keeps the secret. Another credential with the same hash and identity is
    /// returned instead, so that the command can be repeated. Without a TTL, the credential never expires.
    case create(CredentialHash, identity: String, note: String, ttl: Nanoseconds? = nil)
    /// Ends a credential. Leases that are held through it run to their deadlines.
    case revoke(CredentialID)
}

/// A ``CredentialChange`` read in place.
package enum CredentialChangeView: ~Escapable {
    case create(CredentialHash, identity: RawSpan, note: RawSpan, ttl: Nanoseconds?)
    case revoke(CredentialID)

    @_lifetime(copy reader)
    init(_ reader: inout ByteReader) throws(ByteDecodingError) {
        switch try reader.byte() {
        case let action where action == 1 || action == 3:
            let ttl = action == 3 ? Nanoseconds(Int64(bitPattern: try reader.uint64())) : nil
            let hash = try CredentialHash(decoding: &reader)
            let (identityBytes, noteBytes) = (Int(try reader.uint16()), Int(try reader.uint16()))
            let identity = try reader.slice(identityBytes)
            self = .create(hash, identity: identity, note: try reader.slice(noteBytes), ttl: ttl)
        case 2: self = .revoke(CredentialID(try reader.uint64()))
        default: throw .unsupported
        }
    }

    var validationError: LeaseError? {
        switch self {
        case .create(_, let identity, let note, let ttl):
            if let ttl, !Limits.credentialTTL.contains(ttl) { return .malformed }
            let isValid = Identity.Kind(of: identity) == .client && note.byteCount <= Limits.noteBytes
            return isValid && note.isPrintableText ? nil : .malformed
        case .revoke(let id): return id.rawValue > 0 ? nil : .malformed
        }
    }
}

/// Layout: action 1 (1 create, 2 revoke), then either hash 32, identity length 2, note length 2, identity, note; or
/// credential 8. Action 3 is like 1, with TTL 8 before the hash.
extension CredentialChange {
    init(_ view: borrowing CredentialChangeView) {
        switch view {
        case .create(let hash, let identity, let note, let ttl):
            self = .create(hash, identity: Text.string(identity), note: Text.string(note), ttl: ttl)
        case .revoke(let id): self = .revoke(id)
        }
    }

    func encode(into bytes: inout [UInt8]) {
        switch self {
        case .create(let hash, let identity, let note, let ttl):
            bytes.append(ttl == nil ? 1 : 3)
            if let ttl { bytes.append(uint64: UInt64(bitPattern: ttl.rawValue)) }
            hash.encode(into: &bytes)
            bytes.append(prefixedTexts: identity, note)
        case .revoke(let id):
            bytes.append(2)
            bytes.append(uint64: id.rawValue)
        }
    }
}
