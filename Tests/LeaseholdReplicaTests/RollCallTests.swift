import LeaseModel
import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import TestSupport
import XCTest

final class RollCallTests: XCTestCase {
    func testRenewalThatAdmitsANewcomerEndsItsWaitForTheAssignment() throws {
        var node = try SingleNode()
        var claims: [ClaimID] = []
        for worker: UInt64 in 1...2 {
            var acquire = Acquire(name: "g/workers", holder: "h", ttl: .seconds(10), capacity: Limits.unlimited)
            acquire.worker = GroupWorker(id: WorkerID(worker), partitionCount: 2)
            let request = RequestID(instance: ClientInstance(worker), sequence: RequestSequence(1))
            let header = RequestHeader(
                request: request, lowestUnanswered: request.sequence, newestSeen: node.replica.appliedLogTime)
            node.time += 100_000_000
            node.receiveFromClient(node.frame(Command(header, .acquire(acquire)), correlation: worker))
            node.runTurn()
            if case .acquired(let claim, _)? = try node.takeResponses().first?.outcome().0 { claims.append(claim) }
        }
        var version: UInt64 = 0
        // The second read has the current version, and waits.
        for _ in 1...2 {
            var body: [UInt8] = []
            AssignmentRequest(group: "g", worker: WorkerID(2), knownVersion: version).encode(into: &body)
            let response = try XCTUnwrap(try node.request(.assignment, body))
            version = try AssignmentResponse(decoding: response.body.span.bytes).version
        }
        let older = try XCTUnwrap(claims.first)
        node.receiveFromClient(node.frame(.renew([Renewal(claimID: older)]), correlation: 3))
        node.runTurn()
        assertContains(try node.takeResponses().map(\.header.kind), .assignment)
    }
}
