import LeaseModel
import LeaseholdBase

/// The credentials that the committed log has created, including revoked ones.
struct CredentialLedger {
    /// A credential.
    struct Entry {
        var id: CredentialID
        /// In the simulator, a secret is its own hash.
        var secret: [UInt8]
        var identity: String
        /// The credential is valid until this time, and for at most a second longer.
        var validUntil: WallTime
        /// The entry that has revoked the credential, and the true time at which a leader first applied it.
        var revocation: (index: LogIndex, time: UInt64)?
    }

    /// The credentials in the order of their IDs.
    private(set) var entries: [Entry] = []
    /// Whether a credential was created or revoked. Cleared by the caller.
    var hasChanged = false

    subscript(id: CredentialID) -> Entry? { entries.first { $0.id == id } }

    /// The newest credential of an identity that is not revoked.
    func newest(of identity: String) -> Entry? {
        entries.last { $0.revocation == nil && $0.identity == identity }
    }

    /// Records what a committed command has changed.
    mutating func record(
        _ change: CredentialChange, _ outcome: Outcome?, at index: LogIndex, now: UInt64, wall: WallTime = .zero
    ) {
        switch (change, outcome) {
        case (.create(let hash, let identity, _, let ttl), .credential(.created(let id))) where self[id] == nil:
            var secret: [UInt8] = []
            hash.encode(into: &secret)
            entries.append(
                Entry(id: id, secret: secret, identity: identity, validUntil: ttl.map { wall + $0 } ?? .never))
            hasChanged = true
        case (.revoke(let id), .credential(.revoked)):
            guard let position = entries.firstIndex(where: { $0.id == id && $0.revocation == nil }) else { return }
            entries[position].revocation = (index, now)
            hasChanged = true
        default: break
        }
    }

    /// Checks that a leader has accepted a command only through a valid credential (property 33).
    func checkCommand(of header: RequestHeader, _ entry: ClaimLedger.StampedEntry, _ findings: inout Findings) {
        let instance = header.request.instance
        guard instance != CredentialClient.instance(for: nil) else {
            return findings.add(
                .credentialsAreCurrent, by: entry.label, "contains a command of a client with an unknown credential",
                "there has never been such a credential")
        }
        guard let credential = entries.first(where: { CredentialClient.instance(for: $0.id) == instance }) else {
            return
        }
        findings.countEvaluation(of: .credentialCommands)
        // Before that time, the leader may have created the entry without having applied the revocation.
        guard let revocation = credential.revocation, entry.stampedAt > revocation.time else { return }
        findings.add(
            .credentialsAreCurrent, by: entry.label, "contains a command of a client with credential \(credential.id)",
            "entry \(revocation.index) has revoked that credential, and was committed before")
    }

    /// Checks that a node may say that a credential is invalid (property 33).
    /// - Parameters:
    ///   - id: Nil for a credential that has never existed.
    ///   - applied: The last entry that the node has applied. Nil if it was restarted since.
    ///   - committed: The last entry that was committed when the client sent the credential.
    ///   - wall: The latest time that the node's wall clock has shown.
    func checkRefusal(
        of id: CredentialID?, by node: String, applied: LogIndex?, committed: LogIndex, wall: WallTime = .zero,
        _ findings: inout Findings
    ) {
        let credential = id.flatMap { self[$0] }
        if let credential, credential.validUntil < wall { return }
        if let credential, credential.revocation == nil {
            return findings.add(
                .credentialsAreCurrent, by: node, "says that credential \(credential.id) is invalid",
                "it was never revoked")
        }
        let needed = credential?.revocation?.index ?? committed
        if applied != nil { findings.countEvaluation(of: .credentialsAreCurrent) }
        guard let applied, applied < needed else { return }
        findings.add(
            .credentialsAreCurrent, by: node, "says that a credential is invalid, and has applied entry \(applied)",
            "entry \(needed) was committed before, and could have created the credential")
    }
}
