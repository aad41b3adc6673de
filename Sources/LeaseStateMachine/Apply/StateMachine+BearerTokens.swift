internal import LeaseModel
internal import LeaseholdBase

extension StateMachine {
    /// Creates or revokes a bearer token.
    mutating func changeBearerTokens(_ command: borrowing CommandView) -> Outcome {
        guard let hash = BearerTokenHash(command.value) else {
            return .bearerToken(bearerTokens.remove(command.bearerTokenID) ? .revoked(at: appliedIndex) : .unknown)
        }
        let token = BearerToken(
            id: BearerTokenID(appliedIndex.rawValue), principal: Text.string(command.name),
            note: Text.string(command.note), creator: Text.string(command.principal), createdAt: wallTime)
        if let known = bearerTokens.token(withHash: hash) {
            return known.principal == token.principal ? .bearerToken(.created(known.id)) : .refused(.malformed)
        }
        return .bearerToken(bearerTokens.add(token, hash: hash) ? .created(token.id) : .limitReached)
    }

    /// Removes all bearer tokens, for the restore of a backup.
    package mutating func removeBearerTokens() { bearerTokens.removeAll() }
}
