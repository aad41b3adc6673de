import LeaseholdTesting
import Testing

@testable import Leasehold

/// Every call of a lease reports a loss with the same error, whenever the loss happens.
@Suite(.timeLimit(.minutes(5))) struct LossErrorTests {
    enum Call: CaseIterable { case save, deleteRecord, update, transfer }
    enum Loss: CaseIterable { case beforeTheCall, duringTheCall, knownOnlyToTheCluster }

    let cluster = InMemoryCluster()

    private func perform(_ call: Call, on lease: Lease) async throws {
        let timeout = Duration.seconds(60)
        switch call {
        case .save: try await lease.save([1], timeout: timeout)
        case .deleteRecord: try await lease.deleteRecord(timeout: timeout)
        case .update: try await lease.update(value: [1], timeout: timeout)
        case .transfer: try await lease.transfer(to: Lease.ClaimID(rawValue: 1), timeout: timeout)
        }
    }

    @Test(arguments: Call.allCases, Loss.allCases) func lossThrowsLeaseLostError(call: Call, loss: Loss) async throws {
        let client = cluster.client()
        let lease = try await client.acquire("a", ttl: .seconds(15))
        if loss == .knownOnlyToTheCluster { try await cluster.revoke(lease) } else { cluster.beginOutage() }
        await cluster.advance(by: .seconds(loss == .beforeTheCall ? 20 : 1))
        await #expect(throws: LeaseLostError.self) {
            try await cluster.withAdvancingTime { try await perform(call, on: lease) }
        }
        #expect(!lease.isHeld)
        cluster.endOutage()
        await client.close(within: .zero)
    }

    @Test func saveWithAnUnknownOutcomeUnderAHeldLeaseSaysSo() async throws {
        let client = cluster.client()
        let lease = try await client.acquire("a", ttl: .seconds(86_400))
        cluster.loseNextReply(to: client, thenIsolateFor: .seconds(30))
        let save = try await client.startCall { try await lease.save([1], timeout: .seconds(5)) }
        await cluster.advance(by: .seconds(6))
        await #expect(throws: LeaseholdError.unknown(.timedOut)) { try await save.value }
        await client.close(within: .zero)
    }
}
