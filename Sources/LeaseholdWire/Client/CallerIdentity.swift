package import LeaseholdBase

/// What an HTTP caller has shown to a gateway.
package enum CallerIdentity: Hashable, Sendable {
    /// A credential with this hash.
    case credential(CredentialHash)
    /// A certificate of this principal. Only nodes and administrators may ask about a principal.
    case certificate(Principal)
}

/// Asks whether the caller of a gateway may use the cluster. The body of ``RequestOperation/checkCaller``.
///
///     | needs rights u8 | authentication method u8 | hash 32, or principal …
///
/// The gateway asks over its own connection. So a wrong credential costs the nodes no TLS handshake.
package struct CallerCheckRequest: Hashable, Sendable {
    package var caller: CallerIdentity
    /// Whether the gateway denies the caller's request if the answer is ``CallerStatus/withoutRights(_:)``.
    package var needsRights: Bool

    package init(_ caller: CallerIdentity, needsRights: Bool) {
        (self.caller, self.needsRights) = (caller, needsRights)
    }

    /// Appends the body of the request.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(needsRights ? 1 : 0)
        switch caller {
        case .credential(let hash):
            bytes.append(AuthenticationMethod.credential.rawValue)
            hash.encode(into: &bytes)
        case .certificate(let principal):
            bytes.append(AuthenticationMethod.member.rawValue)
            bytes.append(contentsOf: principal.bytes)
        }
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        needsRights = try reader.flag()
        let method = AuthenticationMethod(rawValue: try reader.byte())
        let rest = try reader.slice(reader.remaining)
        if method == .credential, let hash = CredentialHash(rest) {
            caller = .credential(hash)
        } else if method == .member, let principal = Principal(rest) {
            caller = .certificate(principal)
        } else {
            throw .invalid
        }
    }
}

/// Whether a caller may use the cluster. The body of ``ResponseKind/callerStatus``.
///
///     | 0 refused, 1 without rights, 2 accepted u8 | without rights: principal …
package enum CallerStatus: Hashable, Sendable {
    /// The credential is wrong, expired or revoked, or the principal is blocked.
    case refused
    /// The caller may read only the status and the metrics. A gateway does not know the principal of a credential.
    case withoutRights(Principal)
    /// The caller has a right to some leases. Each request is still checked.
    case accepted

    package func encode(into bytes: inout [UInt8]) {
        switch self {
        case .refused: bytes.append(0)
        case .withoutRights(let principal):
            bytes.append(1)
            bytes.append(contentsOf: principal.bytes)
        case .accepted: bytes.append(2)
        }
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        switch try reader.byte() {
        case 0: self = .refused
        case 1:
            guard let principal = Principal(try reader.slice(reader.remaining)) else { throw .invalid }
            self = .withoutRights(principal)
        case 2: self = .accepted
        default: throw .unsupported
        }
    }
}
