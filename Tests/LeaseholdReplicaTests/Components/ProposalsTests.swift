import LeaseModel
import LeaseholdBase
import LeaseholdWire
import XCTest

@testable import LeaseholdReplica

final class ProposalsTests: XCTestCase {
    private func request(_ number: UInt64) -> PendingProposals.Request {
        let requester = Requester(connection: ConnectionID(slot: 1, generation: 1), correlation: CorrelationID(number))
        return PendingProposals.Request(requester: requester, ticket: .free)
    }

    /// The correlation numbers of the completed requests, and whether each has its own entry.
    private func completed(_ proposals: Proposals) -> [[UInt64]] {
        proposals.completed.map { [$0.request.requester.correlation.rawValue, $0.isApplied ? 1 : 0] }
    }

    func testRequestsAreCompletedInTheOrderOfTheirEntries() {
        var proposals = Proposals()
        proposals.add(request(1), index: LogIndex(5), term: Term(2))
        proposals.add(request(2), index: LogIndex(7), term: Term(2))
        proposals.entryApplied(LogIndex(5), term: Term(2))
        XCTAssertEqual(completed(proposals), [[1, 1]])
        XCTAssertEqual(proposals.pendingCount, 1)
        proposals.entryApplied(LogIndex(6), term: Term(2))
        XCTAssertEqual(completed(proposals), [])
        XCTAssertEqual(proposals.violations(isLeader: true), [])
        XCTAssertFalse(proposals.violations(isLeader: false).isEmpty, "a follower responses no commands")
        proposals.entryApplied(LogIndex(7), term: Term(2))
        XCTAssertEqual(completed(proposals), [[2, 1]])
        XCTAssertEqual(proposals.pendingCount, 0)
    }

    func testEntryOfAnotherTermCompletesNoCommand() {
        var proposals = Proposals()
        proposals.add(request(1), index: LogIndex(5), term: Term(2))
        proposals.entryApplied(LogIndex(5), term: Term(3))
        XCTAssertEqual(completed(proposals), [[1, 0]])
    }

    func testLosingLeadershipReturnsAllRequesters() {
        var proposals = Proposals()
        for number in 1...3 as ClosedRange<UInt64> {
            proposals.add(request(number), index: LogIndex(number), term: Term(1))
        }
        proposals.pulse.appended(at: LogIndex(4))
        let lost = proposals.leadershipLost().map(\.requester.correlation.rawValue)
        XCTAssertEqual(lost, [1, 2, 3])
        XCTAssertEqual(proposals.pendingCount, 0)
        XCTAssertNil(proposals.pulse.inFlight)
        XCTAssertEqual(proposals.violations(isLeader: false), [])
    }

    func testOnePulseIsInFlightAtATime() {
        var pulse = Proposals.Internal()
        let now = MonotonicTime(1_000)
        XCTAssertTrue(pulse.isAllowed(now: now))
        pulse.wait(until: MonotonicTime(2_000))
        XCTAssertFalse(pulse.isAllowed(now: now))
        XCTAssertTrue(pulse.isAllowed(now: MonotonicTime(2_000)))
        pulse.appended(at: LogIndex(9))
        XCTAssertFalse(pulse.isAllowed(now: MonotonicTime(3_000)))
    }
}
