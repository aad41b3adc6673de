import LeaseModel
import LeaseholdBase
import LeaseholdClientCore

/// Bearer tokens that the first client creates and revokes as an administrator.
extension SimulatedClient {
    /// The most tokens that are valid at a time.
    private static let maxBearerTokens = 6

    /// Requests the next change if it is due.
    func changeBearerTokens(_ world: World, _ now: MonotonicTime) {
        guard number == 1, let identities = world.plan.identities, let interval = identities.bearerTokenInterval,
            now >= nextBearerTokenChangeAt, world.now < UInt64(max(0, world.plan.faultDuration)) * 1_000_000
        else { return }
        bearerTokenChangesMade += 1
        var random = randomSource(.bearerTokens, bearerTokenChangesMade)
        nextBearerTokenChangeAt = now + random.duration(in: .milliseconds(1)...(.milliseconds(2 * Int64(interval))))
        let valid = world.checks.claims.bearerTokens.tokens.filter { $0.revocation == nil }
        let (summary, change): (String, BearerTokenChange)
        if !valid.isEmpty, valid.count >= Self.maxBearerTokens || random.chance(1, in: 2) {
            let token = valid[random.integer(in: 0...valid.count - 1)].id
            (summary, change) = ("revoke bearer token \(token)", .revoke(token))
        } else {
            var secret: [UInt8] = []
            for _ in 0..<BearerTokenHash.byteCount / 8 { secret.append(uint64: random.next()) }
            guard let hash = unsafe BearerTokenHash(secret.span.bytes) else { return }
            let owner = identities.principal(ofClient: random.integer(in: 2...max(2, world.clients.count)))
            let principal =
                owner == .anonymous || random.chance(1, in: 2) ? BearerTokenClient.principal : owner.description
            // The other clients need their tokens after the fault phase.
            let expires = principal == BearerTokenClient.principal && random.chance(1, in: 2)
            let ttl = expires ? random.duration(in: .seconds(1)...(.seconds(5))) : nil
            (summary, change) = (
                "create a bearer token for \(principal)", .create(hash, principal: principal, note: "", ttl: ttl)
            )
        }
        submit(summary, .other) { core throws(SubmissionError) in
            try core.submit(.changeBearerTokens(change), timeout: .seconds(5), now: now)
        }
    }

    /// The secret with which the client identifies itself. Half of the clients use a bearer token while they have one,
    /// and their certificate otherwise.
    func bearerToken(_ world: World) -> [UInt8]? {
        guard world.plan.identities?.bearerTokenInterval != nil, number % 2 == 0 else { return nil }
        return world.checks.claims.bearerTokens.newest(of: world.principal(of: self).description)?.secret
    }
}
