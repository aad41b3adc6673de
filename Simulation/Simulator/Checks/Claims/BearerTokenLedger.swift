import LeaseModel
import LeaseholdBase

/// The bearer tokens that the committed log has created, including revoked ones.
struct BearerTokenLedger {
    /// A bearer token.
    struct Token {
        var id: BearerTokenID
        /// In the simulator, a secret is its own hash.
        var secret: [UInt8]
        var principal: String
        /// The token is valid until this time, and for at most a second longer.
        var validUntil: WallTime
        /// The entry that has revoked or removed the token, and the true time at which a leader first applied it.
        var revocation: (index: LogIndex, time: UInt64)?
    }

    /// The tokens in the order of their IDs.
    private(set) var tokens: [Token] = []
    /// Whether a token was created or revoked. Cleared by the caller.
    var hasChanged = false

    subscript(id: BearerTokenID) -> Token? { tokens.first { $0.id == id } }

    /// The newest token of a principal that is not revoked.
    func newest(of principal: String) -> Token? {
        tokens.last { $0.revocation == nil && $0.principal == principal }
    }

    /// Records what a committed command has changed.
    mutating func record(
        _ change: BearerTokenChange, _ outcome: Outcome?, at index: LogIndex, now: UInt64, wall: WallTime = .zero
    ) {
        switch (change, outcome) {
        case (.create(let hash, let principal, _, let ttl), .bearerToken(.created(let id))) where self[id] == nil:
            var secret: [UInt8] = []
            hash.encode(into: &secret)
            for position in tokens.indices where tokens[position].revocation == nil {
                let isOver = tokens[position].validUntil.rawValue / 1_000_000_000 < wall.rawValue / 1_000_000_000
                if isOver { tokens[position].revocation = (index, now) }
            }
            tokens.append(
                Token(id: id, secret: secret, principal: principal, validUntil: ttl.map { wall + $0 } ?? .never))
            hasChanged = true
        case (.revoke(let id), .bearerToken(.revoked)):
            guard let position = tokens.firstIndex(where: { $0.id == id && $0.revocation == nil }) else { return }
            tokens[position].revocation = (index, now)
            hasChanged = true
        default: break
        }
    }

    /// Checks that a leader has accepted a command only through a valid token (property 33).
    func checkCommand(of header: RequestHeader, _ entry: ClaimLedger.StampedEntry, _ findings: inout Findings) {
        let instance = header.request.instance
        guard instance != BearerTokenClient.instance(for: nil) else {
            return findings.add(
                33, by: entry.label, "contains a command of a client with an unknown bearer token",
                "there has never been such a token")
        }
        guard let token = tokens.first(where: { BearerTokenClient.instance(for: $0.id) == instance }) else { return }
        findings.countEvaluation(of: .bearerTokenCommands)
        // Before that time, the leader may have created the entry without having applied the revocation.
        guard let revocation = token.revocation, entry.stampedAt > revocation.time else { return }
        findings.add(
            33, by: entry.label, "contains a command of a client with bearer token \(token.id)",
            "entry \(revocation.index) has revoked that token, and was committed before")
    }

    /// Checks that a node may say that a bearer token is invalid (property 33).
    /// - Parameters:
    ///   - id: Nil for a token that has never existed.
    ///   - applied: The last entry that the node has applied. Nil if it was restarted since.
    ///   - committed: The last entry that was committed when the client sent the token.
    ///   - wall: The latest time that the node's wall clock has shown.
    func checkRefusal(
        of id: BearerTokenID?, by node: String, applied: LogIndex?, committed: LogIndex, wall: WallTime = .zero,
        _ findings: inout Findings
    ) {
        let token = id.flatMap { self[$0] }
        if let token, token.validUntil < wall { return }
        if let token, token.revocation == nil {
            return findings.add(33, by: node, "says that bearer token \(token.id) is invalid", "it was never revoked")
        }
        let needed = token?.revocation?.index ?? committed
        if applied != nil { findings.countEvaluation(of: 33) }
        guard let applied, applied < needed else { return }
        findings.add(
            33, by: node, "says that a bearer token is invalid, and has applied entry \(applied)",
            "entry \(needed) was committed before, and could have created the token")
    }
}
