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
        await client.close()
        await other.close()
    }

    @Test(.timeLimit(.minutes(5))) func permanentRefusalEndsTheCall() async throws {
        let (client, other) = (cluster.client(), cluster.client())
        let exclusive = try await other.acquire("services/exclusive", ttl: .seconds(15))
        await #expect(throws: LeaseholdError.refused(.capacityMismatch)) {
            try await client.register(exclusive.name, value: [], ttl: .seconds(15)) { member in
                try await member.waitUntilRegistered()
            }
        }
        // This body does not wait for its registration, and returns normally when it is cancelled.
        let error = await #expect(throws: LeaseholdError.self) {
            try await client.register("services/api", value: [], ttl: .milliseconds(1)) { _ in
                _ = try? await Task.sleep(for: .seconds(3_600))
            }
        }
        #expect(error?.code == "ttl_out_of_range")
        await #expect(throws: LeaseholdError.refused(.nameInvalid)) {
            try await client.register("a\nb", value: [], ttl: .seconds(15)) { _ in Issue.record("the body runs") }
        }
        await client.close()
        await other.close()
    }

    @Test(.timeLimit(.minutes(5))) func memberThatWasRegisteredOutlastsARefusal() async throws {
        let events = Events()
        let (client, other) = (cluster.client(eventHandlers: [events]), cluster.client())
        try await client.register("services/api", value: [], ttl: .seconds(15), replacementTimeout: .zero) { member in
            try await member.waitUntilRegistered()
            try await other.administrator(named: "ann")
                .revoke("services/api", claim: try #require(member.claimID), immediately: true)
            let exclusive = try await other.acquire("services/api", ttl: .seconds(15))
            while !Task.isCancelled, !events.all.contains(where: { $0.metadata["code"] == "capacity_mismatch" }) {
                await cluster.advance(by: .seconds(1))
            }
            try await exclusive.release()
            while !Task.isCancelled, !member.isRegistered { await cluster.advance(by: .seconds(1)) }
            #expect(member.isRegistered)
        }
        await client.close()
        await other.close()
    }

    @MainActor @Test func bodyRunsOnTheActorOfTheCaller() async throws {
        let client = cluster.client()
        var count = 0
        try await client.register("services/api", value: [], ttl: .seconds(15)) { member in
            try await member.waitUntilRegistered()
            MainActor.assertIsolated()
            count += 1
        }
        #expect(count == 1)
        await client.close()
    }
}
