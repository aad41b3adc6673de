internal import LeaseModel
internal import LeaseholdBase

extension StateMachine {
    mutating func changeCredentials(
        _ change: borrowing CredentialChangeView, by creator: RawSpan, into output: inout ApplyOutput
    ) -> Outcome {
        switch change {
        case .revoke(let id):
            output.hasRemovedCredentials = credentials.remove(id)
            return .credential(output.hasRemovedCredentials ? .revoked(at: appliedIndex) : .unknown)
        case .create(let hash, let identity, let note, let ttl):
            // With whole seconds, a node searches its connections for expired credentials at most once a second.
            let end = ttl.map { WallTime((wallTime + $0).rawValue / 1_000_000_000 * 1_000_000_000) + .seconds(1) }
            let credential = Credential(
                id: CredentialID(appliedIndex.rawValue), identity: Text.string(identity), note: Text.string(note),
                creator: Text.string(creator), createdAt: wallTime, expiresAt: end ?? .never)
            if let known = credentials.credential(withHash: hash) {
                return known.identity == credential.identity ? .credential(.created(known.id)) : .refused(.malformed)
            }
            // One wrong date must delete nothing. So only a full table does, and a leader checks its date before that.
            if credentials.isFull, let expired = credentials.firstExpired(at: wallTime) {
                output.hasRemovedCredentials = credentials.remove(expired)
            }
            guard let allowing = rightsAfterCreation(of: credential), credentials.add(credential, hash: hash) else {
                return .credential(.limitReached)
            }
            if allowing.rules.count > rights.rules.count { output.replacedRules = rights.rules }
            rights = allowing
            return .credential(.created(credential.id))
        }
    }

    /// The rights after the creation of a credential. Nil if they cannot have its rule.
    ///
    /// Without TLS, nobody can set rules. So a credential that is created there comes with a rule for its client, which could
    /// do more without the credential.
    private func rightsAfterCreation(of credential: Credential) -> ClusterRights? {
        let rule = RightsRule(identity: credential.identity, right: .hold, prefix: "")
        guard credential.creator.isEmpty, rights.areOpenWithoutTLS, !rights.rules.contains(rule) else { return rights }
        var changed = rights
        return changed.setRules(rights.rules + [rule], version: 0) ? changed : nil
    }

    /// Removes all credentials, for the restore of a backup.
    package mutating func removeCredentials() { credentials.removeAll() }
}
