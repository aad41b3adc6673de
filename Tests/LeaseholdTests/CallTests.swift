import Leasehold
import LeaseholdSystem
import Testing

/// Calls to a real node over a real socket.
struct CallTests {
    @Test func leaseIsAcquiredReadAndReleased() async throws {
        let client = try SharedNode.client()
        let lease = try await client.acquire("calls/round-trip", ttl: .seconds(15), value: "10.0.0.1:80".utf8)
        #expect(lease.isHeld)
        #expect(lease.validFor > .zero)
        #expect(lease.validFor <= .seconds(15))
        try lease.check()

        let status = try await client.get("calls/round-trip")
        #expect(status.holders.map(\.token) == [lease.token])
        #expect(status.holders.map(\.valueString) == ["10.0.0.1:80"])
        #expect(status.holders.map(\.claimID) == [lease.claimID])
        #expect(status.readPoint.index >= lease.token.rawValue)

        #expect(try await lease.release() == .released)
        #expect(!lease.isHeld)
        #expect(lease.validFor == .zero)
        #expect(try await client.get("calls/round-trip").isHeld == false)
        await client.close()
    }

    @Test func registrationIsReportedWithItsClaim() async throws {
        let recorder = EventRecorder()
        let client = try SharedNode.client(eventHandler: recorder)
        let claim = try await client.register("calls/service", value: [], ttl: .seconds(15)) { member in
            try await member.waitUntilRegistered()
            return try #require(member.claimID)
        }
        await client.close()
        await client.flushEvents()
        let events = recorder.events.filter { $0.level == .info }
        #expect(events.map(\.name) == ["lease_acquired", "member_registered", "lease_released"])
        #expect(events.compactMap { $0.metadata["claim"] } == ["\(claim)"])
    }

    @Test func refusedAcquireNamesTheHolder() async throws {
        let (first, second) = (try SharedNode.client(), try SharedNode.client())
        let lease = try await first.acquire("calls/held", ttl: .seconds(15))
        do {
            _ = try await second.acquire("calls/held", ttl: .seconds(15))
            Issue.record("two clients hold the lease")
        } catch LeaseholdError.refused(.held(let holder, let token, let remaining)) {
            #expect(holder == LeaseClient.Configuration(endpoints: []).holder)
            #expect(token == lease.token)
            #expect(remaining > .zero)
        }
        try await lease.release()
        let next = try await second.acquire("calls/held", ttl: .seconds(15))
        #expect(next.token > lease.token)
        await first.close()
        await second.close()
    }

    @Test(arguments: [
        ("", 15, 0, "name_invalid"), ("a\nb", 15, 0, "name_invalid"),
        (String(repeating: "n", count: 256), 15, 0, "name_invalid"), ("calls/ttl", 0, 0, "ttl_out_of_range"),
        ("calls/ttl", 100_000, 0, "ttl_out_of_range"), ("calls/value", 15, 4_097, "too_large"),
    ])
    func invalidArgumentsAreRefusedWithTheirCodes(name: String, ttl: Int, value: Int, code: String) async throws {
        let client = try SharedNode.client()
        let error = await #expect(throws: LeaseholdError.self) {
            _ = try await client.acquire(name, ttl: .seconds(ttl), value: [UInt8](repeating: 1, count: value))
        }
        #expect(error?.code == code)
        await client.close()
    }

    @Test func listContinuesAfterTheLastNameOfAPage() async throws {
        let client = try SharedNode.client()
        for number in 1...5 { _ = try await client.acquire("calls/list/\(number)", ttl: .seconds(3_600)) }
        _ = try await client.acquire("calls/lisu", ttl: .seconds(3_600))
        var names: [String] = []
        var page = try await client.list(prefix: "calls/list/", limit: 2)
        #expect(page.leases.count == 2)
        while true {
            names += page.leases.map(\.name)
            guard page.hasMore, let last = page.leases.last else { break }
            page = try await client.list(prefix: "calls/list/", after: last.name, limit: 2)
        }
        #expect(names == (1...5).map { "calls/list/\($0)" })
        #expect(try await client.list(prefix: "calls/none/", consistency: .stale).leases.isEmpty)
        await client.close()
    }

    @Test func updateChangesOnlyTheValue() async throws {
        let client = try SharedNode.client()
        let lease = try await client.acquire("calls/update", ttl: .seconds(15), value: "before".utf8)
        try await lease.update(value: "after".utf8)
        let holder = try #require(try await client.get("calls/update").holders.first)
        #expect(holder.valueString == "after")
        #expect(holder.token == lease.token)
        await #expect(throws: LeaseholdError.refused(.valueTooLong)) {
            try await lease.update(value: [UInt8](repeating: 0, count: 5_000))
        }
        try await lease.release()
        let loss = await #expect(throws: LeaseLostError.self) { try await lease.update(value: "late".utf8) }
        #expect(loss?.reason == .released)
        await client.close()
    }

    @Test func unreachableClusterReportsNotDone() async throws {
        let client = try LeaseClient(endpoints: ["unix:/tmp/leasehold-test-nobody.sock", "127.0.0.1:1"])
        let acquire = await #expect(throws: LeaseholdError.self) {
            _ = try await client.acquire("calls/nobody", ttl: .seconds(15), timeout: .milliseconds(50))
        }
        let get = await #expect(throws: LeaseholdError.self) {
            _ = try await client.get("calls/nobody", timeout: .milliseconds(50))
        }
        #expect(acquire?.code == "unreachable" && get?.code == "unreachable")
        await client.close()
    }

    @Test func callsBeyondTheLimitsWaitForTheirTurn() async throws {
        var configuration = LeaseClient.Configuration(endpoints: [try SharedNode.endpoint])
        (configuration.maxConcurrentRequests, configuration.maxLeases) = (8, 20)
        configuration.requestTimeout = .seconds(120)
        let client = try LeaseClient(configuration: configuration)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for number in 0..<300 {
                group.addTask {
                    try await client.withLease("calls/burst/\(number)", ttl: .seconds(60)) { lease in
                        _ = try await client.get(lease.name)
                    }
                }
            }
            try await group.waitForAll()
        }
        #expect(try await client.list(prefix: "calls/burst/").leases.isEmpty)
        await client.close()
    }

    @Test func callsThatWaitForTooLongFail() async throws {
        var configuration = LeaseClient.Configuration(endpoints: ["unix:/tmp/leasehold-test-nobody.sock"])
        configuration.maxConcurrentRequests = 2
        configuration.requestTimeout = .milliseconds(200)
        let client = try LeaseClient(configuration: configuration)
        let failures = await withTaskGroup(of: LeaseholdError?.self) { group in
            for _ in 0..<8 {
                group.addTask {
                    do {
                        _ = try await client.get("calls/limit")
                        return nil
                    } catch { return error as? LeaseholdError }
                }
            }
            return await group.reduce(into: []) { failures, failure in failures.append(failure) }
        }
        #expect(failures.count == 8)
        #expect(failures.contains(.notDone(.clientLimitReached)))
        #expect(failures.contains { $0?.code == "unreachable" })
        await client.close()
    }

    @Test func invalidConfigurationIsRejectedByTheInitializer() async throws {
        for name in ["", "7", String(repeating: "0", count: 32), "+" + String(repeating: "1", count: 31)] {
            var configuration = LeaseClient.Configuration(endpoints: ["127.0.0.1:1"])
            configuration.clusterID = name
            let named = configuration
            #expect(throws: LeaseClient.ConfigurationError.clusterIDInvalid(name)) {
                try LeaseClient(configuration: named)
            }
        }
        #expect(throws: LeaseClient.ConfigurationError.noEndpoint) { try LeaseClient(endpoints: []) }
        #expect(throws: LeaseClient.ConfigurationError.endpointInvalid("no where")) {
            try LeaseClient(endpoints: ["127.0.0.1:7401", "no where"])
        }
        #expect(throws: LeaseClient.ConfigurationError.tooManyEndpoints(32)) {
            try LeaseClient(endpoints: (1...33).map { "127.0.0.1:\($0)" })
        }
    }

    @Test func concurrentCallsGetTheirOwnAnswers() async throws {
        let client = try SharedNode.client()
        let answered = try await withThrowingTaskGroup(of: Int.self) { group in
            for task in 0..<64 {
                group.addTask {
                    var answered = 0
                    for round in 0..<25 {
                        let name = "calls/many/\(task)"
                        let lease = try await client.acquire(name, ttl: .seconds(30), value: "\(round)".utf8)
                        let status = try await client.get(name)
                        #expect(status.name == name)
                        #expect(status.holders.map(\.token) == [lease.token])
                        #expect(status.holders.map(\.valueString) == ["\(round)"])
                        if try await lease.release() == .released { answered += 1 }
                    }
                    return answered
                }
            }
            return try await group.reduce(0, +)
        }
        #expect(answered == 64 * 25)
        await client.close()
    }
}
