package import LeaseholdBase

/// What an HTTP client has shown to a gateway.
package enum PresentedIdentity: Hashable, Sendable {
    /// A credential with this hash.
    case credential(CredentialHash)
    /// A certificate of this identity. Only nodes and administrators may ask about an identity.
    case certificate(Identity)
}

/// Asks whether the client of a gateway may use the cluster. The body of ``RequestOperation/checkIdentity``.
///
///     | needs rights u8 | authentication method u8 | hash 32, or identity …
///
/// The gateway asks over its own connection. So a wrong credential costs the nodes no TLS handshake.
package struct IdentityCheckRequest: Hashable, Sendable {
    package var caller: PresentedIdentity
    /// Whether the gateway denies the client's request if the answer is ``IdentityStatus/withoutRights(_:)``.
    package var needsRights: Bool

    package init(_ caller: PresentedIdentity, needsRights: Bool) {
        (self.caller, self.needsRights) = (caller, needsRights)
    }

    /// Appends the body of the request.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(needsRights ? 1 : 0)
        switch caller {
        case .credential(let hash):
            bytes.append(AuthenticationMethod.credential.rawValue)
            hash.encode(into: &bytes)
        case .certificate(let identity):
            bytes.append(AuthenticationMethod.member.rawValue)
            bytes.append(contentsOf: identity.bytes)
        }
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        needsRights = try reader.flag()
        let method = AuthenticationMethod(rawValue: try reader.byte())
        let rest = try reader.slice(reader.remaining)
        if method == .credential, let hash = CredentialHash(rest) {
            caller = .credential(hash)
        } else if method == .member, let identity = Identity(rest) {
            caller = .certificate(identity)
        } else {
            throw .invalid
        }
    }
}

/// Whether a client may use the cluster. The body of ``ResponseKind/identityStatus``.
///
///     | 0 refused, 1 without rights, 2 accepted u8 | without rights: identity …
package enum IdentityStatus: Hashable, Sendable {
    /// The credential is wrong, expired or revoked, or the identity is blocked.
    case refused
    /// The client may read only the status and the metrics. A gateway does not know the identity of a credential.
    case withoutRights(Identity)
    /// The client has a right to some leases. Each request is still checked.
    case accepted

    package func encode(into bytes: inout [UInt8]) {
        switch self {
        case .refused: bytes.append(0)
        case .withoutRights(let identity):
            bytes.append(1)
            bytes.append(contentsOf: identity.bytes)
        case .accepted: bytes.append(2)
        }
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        switch try reader.byte() {
        case 0: self = .refused
        case 1:
            guard let identity = Identity(try reader.slice(reader.remaining)) else { throw .invalid }
            self = .withoutRights(identity)
        case 2: self = .accepted
        default: throw .unsupported
        }
    }
}
