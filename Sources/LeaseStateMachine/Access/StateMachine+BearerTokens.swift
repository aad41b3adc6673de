internal import LeaseModel
internal import LeaseholdBase

extension StateMachine {
    mutating func changeBearerTokens(
        _ change: borrowing BearerTokenChangeView, by creator: RawSpan, into output: inout ApplyOutput
    ) -> Outcome {
        switch change {
        case .revoke(let id):
            output.hasRemovedBearerTokens = bearerTokens.remove(id)
            return .bearerToken(output.hasRemovedBearerTokens ? .revoked(at: appliedIndex) : .unknown)
        case .create(let hash, let principal, let note, let ttl):
            // With whole seconds, a node searches its connections for expired tokens at most once a second.
            let end = ttl.map { WallTime((wallTime + $0).rawValue / 1_000_000_000 * 1_000_000_000) + .seconds(1) }
            let token = BearerToken(
                id: BearerTokenID(appliedIndex.rawValue), principal: Text.string(principal), note: Text.string(note),
                creator: Text.string(creator), createdAt: wallTime, expiresAt: end ?? .never)
            if let known = bearerTokens.token(withHash: hash) {
                return known.principal == token.principal ? .bearerToken(.created(known.id)) : .refused(.malformed)
            }
            output.hasRemovedBearerTokens = bearerTokens.removeExpired(at: wallTime)
            guard let allowing = rightsAfterCreation(of: token), bearerTokens.add(token, hash: hash) else {
                return .bearerToken(.limitReached)
            }
            if allowing.rules.count > rights.rules.count { output.replacedRules = rights.rules }
            rights = allowing
            return .bearerToken(.created(token.id))
        }
    }

    /// The rights after the creation of a token. Nil if they cannot have its rule.
    ///
    /// Without TLS, nobody can set rules. So a token that is created there comes with a rule for its client, which could
    /// do more without the token.
    private func rightsAfterCreation(of token: BearerToken) -> ClusterRights? {
        let rule = RightsRule(principal: token.principal, right: .hold, prefix: "")
        guard token.creator.isEmpty, rights.areOpenWithoutTLS, !rights.rules.contains(rule) else { return rights }
        var changed = rights
        return changed.setRules(rights.rules + [rule], version: 0) ? changed : nil
    }

    /// Removes all bearer tokens, for the restore of a backup.
    package mutating func removeBearerTokens() { bearerTokens.removeAll() }
}
