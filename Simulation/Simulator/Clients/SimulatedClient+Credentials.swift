import LeaseModel
import LeaseholdBase
import LeaseholdClientCore

/// Credentials that the first client creates and revokes as an administrator.
extension SimulatedClient {
    /// The most credentials that are valid at a time.
    private static let maxCredentials = 6

    /// Requests the next change if it is due.
    func changeCredentials(_ world: World, _ now: MonotonicTime) {
        guard number == 1, let identities = world.plan.identities, let interval = identities.credentialInterval,
            now >= nextCredentialChangeAt, world.now < UInt64(max(0, world.plan.faultDuration)) * 1_000_000
        else { return }
        credentialChangesMade += 1
        var random = randomSource(.credentials, credentialChangesMade)
        nextCredentialChangeAt = now + random.duration(in: .milliseconds(1)...(.milliseconds(2 * Int64(interval))))
        let valid = world.checks.claims.credentials.entries.filter { $0.revocation == nil }
        let (summary, change): (String, CredentialChange)
        if !valid.isEmpty, valid.count >= Self.maxCredentials || random.chance(1, in: 2) {
            let credential = valid[random.integer(in: 0...valid.count - 1)].id
            (summary, change) = ("revoke credential \(credential)", .revoke(credential))
        } else {
            var secret: [UInt8] = []
            for _ in 0..<CredentialHash.byteCount / 8 { secret.append(uint64: random.next()) }
            guard let hash = unsafe CredentialHash(secret.span.bytes) else { return }
            let owner = identities.identity(ofClient: random.integer(in: 2...max(2, world.clients.count)))
            let identity =
                owner == .anonymous || random.chance(1, in: 2) ? CredentialClient.identity : owner.description
            // The other clients need their credentials after the fault phase.
            let expires = identity == CredentialClient.identity && random.chance(1, in: 2)
            let ttl = expires ? random.duration(in: .seconds(1)...(.seconds(5))) : nil
            (summary, change) = (
                "create a credential for \(identity)", .create(hash, identity: identity, note: "", ttl: ttl)
            )
        }
        submit(summary, .other) { core throws(SubmissionError) in
            try core.submit(.changeCredentials(change), timeout: .seconds(5), now: now)
        }
    }

    /// The secret with which the client identifies itself. Half of the clients use a credential while they have one,
    /// and their certificate otherwise.
    func credential(_ world: World) -> [UInt8]? {
        guard world.plan.identities?.credentialInterval != nil, number % 2 == 0 else { return nil }
        return world.checks.claims.credentials.newest(of: world.identity(of: self).description)?.secret
    }
}
