import LeaseModel
import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import TestSupport
import XCTest

/// When renewals wait for others.
final class RenewalBatchTests: XCTestCase {
    /// A leader with 60 leases of 10 s. It has just renewed the first one.
    private struct Scene {
        var node: SingleNode
        private(set) var claims: [ClaimID] = []

        init(ageInMilliseconds age: Int = 3_000) throws {
            node = try SingleNode()
            for number in 1...60 as ClosedRange<UInt64> {
                let outcome = try node.acquire("jobs/\(number)", sequence: number)?.outcome().0
                if case .acquired(let claim, _)? = outcome { claims.append(claim) }
            }
            for _ in 0..<age / 100 {
                node.time += 100_000_000
                node.runTurn()
            }
            let answered = try step(renewing: 0)
            XCTAssertEqual(answered, 1, "the first renewal after a pause does not wait")
        }

        /// Runs a turn a millisecond later, and returns the number of responses.
        mutating func step(renewing position: Int? = nil) throws -> Int {
            node.time += 1_000_000
            if let position {
                node.receiveFromClient(node.frame(.renew([Renewal(claimID: claims[position])]), correlation: 100))
            }
            node.runTurn()
            XCTAssertEqual(node.replica.violations(), [])
            return try node.takeResponses().count
        }
    }

    func testRoutineRenewalsShareAnEntryForFiftyMilliseconds() throws {
        var scene = try Scene()
        let before = scene.node.replica.appliedIndex
        let answered = try (1...50).map { try scene.step(renewing: $0) }
        XCTAssertEqual(answered, Array(repeating: 0, count: 49) + [50])
        XCTAssertEqual(scene.node.replica.appliedIndex, before.next)
    }

    func testWaitEndsWhenNoFurtherRenewalArrives() throws {
        var scene = try Scene()
        XCTAssertEqual(try scene.step(renewing: 1), 0)
        for _ in 1...14 { XCTAssertEqual(try scene.step(), 0) }
        XCTAssertEqual(scene.node.replica.deadline, scene.node.now.monotonic + .milliseconds(1))
        XCTAssertEqual(try scene.step(), 1)
    }

    func testFrequentOrLateRenewalDoesNotWait() {
        forEachCase([500, 6_000]) { age in
            var scene = try Scene(ageInMilliseconds: age)
            XCTAssertEqual(try scene.step(renewing: 1), 1)
        }
    }

    func testRenewalThatCannotWaitTakesTheOthersAlong() throws {
        var scene = try Scene()
        let answered = try [scene.step(renewing: 1), scene.step(renewing: 0)]
        XCTAssertEqual(answered, [0, 2])
    }

    func testReleaseDoesNotOvertakeAWaitingRenewal() throws {
        var scene = try Scene()
        XCTAssertEqual(try scene.step(renewing: 1), 0)
        let request = RequestID(instance: ClientInstance(9), sequence: RequestSequence(61))
        let header = RequestHeader(
            request: request, lowestUnanswered: request.sequence, newestSeen: scene.node.replica.appliedLogTime)
        let release = Command(header, .release(ClaimReference(id: scene.claims[1])))
        scene.node.receiveFromClient(scene.node.frame(release, correlation: 101))
        scene.node.runTurn()
        XCTAssertEqual(try scene.node.takeResponses().map(\.header.correlation.rawValue), [100, 101])
    }
}
