import Leasehold
import LeaseholdTesting
import Testing

struct RegistrationTests {
    let cluster = InMemoryCluster()

    /// The values of all members.
    private func values(_ client: LeaseClient) async throws -> [String] {
        try await client.members(of: "services/api").map { String(decoding: $0.value, as: UTF8.self) }
    }

    @Test func memberKeepsItsLastValidValueAfterALoss() async throws {
        let (client, other) = (cluster.client(holder: "one"), cluster.client(holder: "two"))
        try await client.register("services/api", value: "warming".utf8, ttl: .seconds(15)) { member in
            try await member.waitUntilRegistered()
            try await member.update(value: "ready".utf8)
            #expect(try await values(other) == ["ready"])
            await #expect(throws: LeaseholdError.refused(.valueTooLong)) {
                try await member.update(value: [UInt8](repeating: 1, count: 5_000))
            }
            // An administrator revokes the registration. The member returns with its last value.
            let former = try #require(member.claimID)
            try await other.administrator(named: "ann")
                .revoke("services/api", claim: former, immediately: true, note: "a mistake")
            while member.claimID == former || !member.isRegistered { await cluster.advance(by: .seconds(5)) }
            #expect(try await values(other) == ["ready"])
        }
        #expect(try await values(other).isEmpty)
        await client.stop()
        await other.stop()
    }
}
