import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

/// Leases that the client has lost during an outage, and that the cluster still counts as held.
final class ResumptionTests: XCTestCase {
    private static let ttl = Nanoseconds.seconds(10)

    /// A client that lost its lease during an outage, and is connected again.
    private func lapsed(capacity: UInt32 = Limits.unlimited) throws -> (harness: ClientHarness, former: HeldLease) {
        var harness = ClientHarness(endpoints: ["n1:7401"]) { $0.connectsEagerly = true }
        let connection = harness.lead()
        _ = try register(&harness, nil, capacity)
        let sent = try XCTUnwrap(harness.takeRequests().last)
        let status = ClaimStatus.holding(token: FencingToken(10), validFor: Self.ttl)
        harness.answer(sent, .acquired(claim: ClaimID(10), status))
        let lease = try XCTUnwrap(harness.core.managedLeases.first)
        let former = try XCTUnwrap(harness.core.lease(lease))
        harness.core.closed(connection, now: harness.now)
        harness.run(.seconds(12))
        XCTAssertEqual(harness.losses(of: lease), [.expiredLocally])
        _ = harness.lead()
        _ = harness.takeRequests()
        return (harness, former)
    }

    private func register(
        _ harness: inout ClientHarness, _ former: HeldLease?, _ capacity: UInt32 = Limits.unlimited
    ) throws -> RequestHandle {
        let acquire = Acquire(
            name: "services/api", holder: "host:1", ttl: Self.ttl, value: [7], capacity: capacity,
            lockDelay: .seconds(600))
        let request = try harness.core.acquire(
            acquire, isManaged: true, resuming: former, timeout: .seconds(5), now: harness.now)
        harness.turn()
        return request
    }

    func testClaimThatStillHoldsIsResumed() throws {
        var (harness, former) = try lapsed()
        let request = try register(&harness, former)
        let sent = harness.takeRequests()
        XCTAssertEqual(sent.map(\.command), [.renew([Renewal(claimID: ClaimID(10), name: "services/api")])])
        XCTAssertNil(harness.core.queuePosition(of: request))
        XCTAssertNil(harness.core.queuedClaim(of: request))
        harness.answer(sent[0], .renewed, statuses: [.holding(token: FencingToken(10), validFor: Self.ttl)])
        guard case .done(.acquired(let acquired)) = harness.results.last?.result, let lease = acquired.lease else {
            XCTFail("it is \(String(describing: harness.results.last))")
            return
        }
        XCTAssertEqual(acquired.claim, ClaimID(10))
        XCTAssertEqual(harness.core.lease(lease)?.token, FencingToken(10))
        XCTAssertEqual(acquired.heldUntil, ValidityRule().deadline(sentAt: sent[0].sentAt, validFor: Self.ttl))
        XCTAssertEqual(harness.core.managedLeaseCount, 1)
        XCTAssertEqual(harness.core.requestsInFlight, 0)
        // The lease is renewed like any other.
        harness.run(.seconds(4))
        assertAll(harness.takeRequests()) {
            $0.command == .renew([Renewal(claimID: ClaimID(10), name: "services/api")])
        }
    }

    func testEndedClaimIsReplacedByANewAcquireAtOnce() {
        let cases: [ClaimStatus] = [ClaimStatus.unknown, .ended(.expired, note: nil), .ended(.revoked, note: nil)]
        forEachCase(cases) { status in
            var (harness, former) = try lapsed()
            _ = try register(&harness, former)
            let sent = try XCTUnwrap(harness.takeRequests().last)
            harness.answer(sent, .renewed, statuses: [status])
            let next = try XCTUnwrap(harness.takeRequests().last)
            guard case .acquire(let acquire) = next.command else {
                XCTFail("it sends \(String(describing: next.command))")
                return
            }
            XCTAssertEqual(acquire.value, [7])
            XCTAssertEqual(acquire.lockDelay, .seconds(600))
            XCTAssertEqual(acquire.capacity, Limits.unlimited)
            harness.answer(next, .acquired(claim: ClaimID(20), .holding(token: FencingToken(20), validFor: Self.ttl)))
            XCTAssertEqual(harness.core.managedLeaseCount, 1)
            XCTAssertEqual(harness.core.requestsInFlight, 0)
        }
    }

    func testReleasingTheResumedClaimKeepsTheAcquire() throws {
        var (harness, former) = try lapsed()
        _ = try register(&harness, former)
        _ = harness.takeRequests()
        _ = try harness.core.release(ClaimReference(id: former.claim, name: former.name), now: harness.now)
        harness.turn()
        let commands = harness.takeRequests().compactMap(\.command)
        let acquires = commands.filter { if case .acquire = $0 { true } else { false } }
        XCTAssertEqual(commands.count, 2)
        XCTAssertEqual(acquires.count, 1)
        assertAll(harness.results) { $0.result != .unknown }
    }

    /// The work under an exclusive lease may not have stopped completely (trap 60).
    func testExclusiveLeaseIsNeverResumed() throws {
        var (harness, former) = try lapsed(capacity: 1)
        _ = try register(&harness, former, 1)
        guard case .acquire = harness.takeRequests().last?.command else {
            XCTFail("the claim is not requested again")
            return
        }
    }

    func testResumptionWaitsForTheAnswerAfterALongOutage() throws {
        var (harness, former) = try lapsed()
        former.ttl = .seconds(1)
        _ = try register(&harness, former)
        harness.run(.seconds(3))
        let dials = harness.dials.count
        for _ in 0..<100 where harness.dials.count == dials { harness.run(until: harness.core.deadline) }
        _ = harness.takeRequests()
        _ = harness.lead()
        for _ in 0..<100 where harness.requests.isEmpty { harness.run(until: harness.core.deadline) }
        let sent = try XCTUnwrap(harness.takeRequests().last)
        harness.run(.milliseconds(5))
        harness.answer(sent, .renewed, statuses: [.ended(.expired, note: nil)])
        guard case .acquire = harness.takeRequests().last?.command else {
            XCTFail("the answer was ignored: \(harness.results), \(harness.requests)")
            return
        }
    }

    func testUnansweredResumptionIsNotDone() throws {
        var (harness, former) = try lapsed()
        let request = try register(&harness, former)
        harness.run(.seconds(6))
        let result = harness.results.last { $0.request == request }?.result
        guard case .notDone = result else {
            XCTFail("it is \(String(describing: result))")
            return
        }
        XCTAssertEqual(harness.core.managedLeaseCount, 0)
        XCTAssertEqual(harness.core.requestsInFlight, 0)
        let others = harness.takeRequests().compactMap(\.command).filter { command in
            if case .renew = command { false } else { true }
        }
        assertEmpty(others, "there is no acquire to be undone")
    }
}
