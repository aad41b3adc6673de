package import LeaseholdBase

/// A credential: a secret that identifies a client, like a certificate. The state contains only its hash.
package struct Credential: Hashable, Sendable {
    package var id: CredentialID
    /// The client that the credential identifies: always `client/…`, so that a stolen credential cannot create others or change
    /// rights.
    package var identity: String
    /// What the credential is for: up to 255 bytes of printable text.
    package var note: String
    /// The administrator who created the credential. Empty in a cluster without identities.
    package var creator: String
    /// When the credential was created, for information only.
    package var createdAt: WallTime
    /// When the credential expires. Each node compares it with its own clock, as for a certificate. The log clock would
    /// stand still without a leader, and go back with a restore.
    package var expiresAt: WallTime

    package init(
        id: CredentialID, identity: String, note: String, creator: String, createdAt: WallTime,
        expiresAt: WallTime = .never
    ) {
        self.id = id
        self.identity = identity
        self.note = note
        self.creator = creator
        self.createdAt = createdAt
        self.expiresAt = expiresAt
    }
}

/// The result of creating or revoking a credential.
package enum CredentialOutcome: Hashable, Sendable {
    /// There is a credential with this hash.
    case created(CredentialID)
    /// The credential was revoked. Nodes that have applied this entry no longer accept it.
    case revoked(at: LogIndex)
    /// There is no such credential. It may have been revoked before.
    case unknown
    /// There are as many credentials as there may be (``Limits/credentials``). Without TLS, also: as many rules.
    case limitReached

    package func encode(into bytes: inout [UInt8]) {
        let (result, index): (UInt8, UInt64) =
            switch self {
            case .created(let id): (1, id.rawValue)
            case .revoked(let index): (2, index.rawValue)
            case .unknown: (3, 0)
            case .limitReached: (4, 0)
            }
        bytes.append(result)
        bytes.append(uint64: index)
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        let result = try reader.byte()
        let index = try reader.uint64()
        switch result {
        case 1: self = .created(CredentialID(index))
        case 2: self = .revoked(at: LogIndex(index))
        case 3: self = .unknown
        case 4: self = .limitReached
        default: throw .unsupported
        }
    }
}

extension Credential {
    /// Whether the state can contain the credential.
    package var isValid: Bool {
        let note = Array(note.utf8)
        let isPrintable = unsafe note.span.bytes.isPrintableText
        return id.rawValue > 0 && Identity(identity)?.kind == .client && Identity(creator) != nil
            && note.count <= Limits.noteBytes && isPrintable
    }

    /// Appends the encoded credential: id 8, created 8, identity length 1, creator length 1, note length 1, identity, creator,
    /// note, expiration 8.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: id.rawValue)
        bytes.append(uint64: createdAt.rawValue)
        let texts = [identity, creator, note].map { $0.utf8.prefix(255) }
        for text in texts { bytes.append(UInt8(text.count)) }
        for text in texts { bytes.append(contentsOf: text) }
        bytes.append(uint64: expiresAt.rawValue)
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        id = CredentialID(try reader.uint64())
        createdAt = WallTime(try reader.uint64())
        let (identityBytes, creatorBytes) = (Int(try reader.byte()), Int(try reader.byte()))
        let noteBytes = Int(try reader.byte())
        identity = Text.string(try reader.slice(identityBytes))
        creator = Text.string(try reader.slice(creatorBytes))
        note = Text.string(try reader.slice(noteBytes))
        expiresAt = WallTime(try reader.uint64())
    }
}

/// A part of the list of all credentials, in the order of their IDs.
package struct CredentialPage: Hashable, Sendable {
    package var credentials: [Credential]
    /// Whether more credentials follow.
    package var hasMore: Bool

    package init(credentials: [Credential], hasMore: Bool) {
        self.credentials = credentials
        self.hasMore = hasMore
    }

    /// Appends the encoded page: whether more follow 1, count 2, credentials.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(hasMore ? 1 : 0)
        bytes.append(uint16: UInt16(clamping: credentials.count))
        for credential in credentials.prefix(Int(UInt16.max)) { credential.encode(into: &bytes) }
    }

    /// Decodes a page.
    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        hasMore = try reader.byte() > 0
        credentials = []
        for _ in 0..<(try reader.uint16()) { credentials.append(try Credential(decoding: &reader)) }
    }
}
