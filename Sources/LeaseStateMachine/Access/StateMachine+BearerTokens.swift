internal import LeaseModel
internal import LeaseholdBase

extension StateMachine {
    mutating func changeBearerTokens(_ change: borrowing BearerTokenChangeView, by creator: RawSpan) -> Outcome {
        switch change {
        case .revoke(let id): return .bearerToken(bearerTokens.remove(id) ? .revoked(at: appliedIndex) : .unknown)
        case .create(let hash, let principal, let note):
            let token = BearerToken(
                id: BearerTokenID(appliedIndex.rawValue), principal: Text.string(principal), note: Text.string(note),
                creator: Text.string(creator), createdAt: wallTime)
            if let known = bearerTokens.token(withHash: hash) {
                return known.principal == token.principal ? .bearerToken(.created(known.id)) : .refused(.malformed)
            }
            return .bearerToken(bearerTokens.add(token, hash: hash) ? .created(token.id) : .limitReached)
        }
    }

    /// Removes all bearer tokens, for the restore of a backup.
    package mutating func removeBearerTokens() { bearerTokens.removeAll() }
}
