import LeaseModel
import LeaseholdBase
import LeaseholdWire
import XCTest

@testable import LeaseholdClientCore

final class LeaseTableTests: XCTestCase {
    private var context = ClientContext(seed: 1, now: MonotonicTime(1_000_000_000_000))
    private var table = LeaseTable()

    private func add(
        _ claim: UInt64, _ phase: ManagedLease.Phase = .held, ttl: Nanoseconds = .seconds(15)
    ) -> Int {
        let end = context.now + ttl
        let request = RequestID(instance: ClientInstance(1), sequence: RequestSequence(claim))
        let details = HeldLease(
            name: "jobs/\(claim)", claim: ClaimID(claim), token: FencingToken(claim), ttl: ttl, heldUntil: end,
            requestID: request)
        if case .held = phase { table.reserve() }
        let index = table.add(details, phase, expiresAt: end, sentAt: context.now, &context)
        table.updateDeadline(index, now: context.now)
        XCTAssertNil(table.brokenInvariant)
        return index
    }

    private func holding(_ token: UInt64) -> ClaimStatus {
        .holding(token: FencingToken(token), validFor: .seconds(15))
    }

    func testOlderStatusNeverShortensALease() {
        let index = add(1)
        let (end, now) = (table[index].expiresAt, context.now)
        let result = table.apply(holding(1), to: index, validUntil: end - .seconds(5), sentAt: now, &context)
        XCTAssertNil(result)
        XCTAssertEqual(table[index].expiresAt, end)
        XCTAssertNil(table.brokenInvariant)
    }

    func testStatusWithAnotherTokenEndsTheLease() {
        let index = add(1)
        let now = context.now
        let result = table.apply(holding(2), to: index, validUntil: now + .seconds(60), sentAt: now, &context)
        XCTAssertEqual(result, .claimUnknown)
    }

    func testSlotOfALostLeaseGetsANewHandle() {
        let first = add(1)
        let handle = table.handle(first)
        table.lose(first, .released, &context)
        let second = add(2)
        XCTAssertEqual(second, first)
        XCTAssertNil(table.index(of: handle))
        XCTAssertNotEqual(table.handle(second), handle)
        XCTAssertEqual(context.effects.count, 1)
        XCTAssertEqual(table.count, 1)
        XCTAssertNil(table.brokenInvariant)
    }

    func testQueuedClaimIsRenewedAtTheEndOfItsWait() {
        let index = add(1, .waiting, ttl: .seconds(60))
        let end = context.now + .seconds(2)
        table[index].waitEndsAt = end
        table.scheduleQueuedRenewal(index, sentAt: context.now, &context)
        XCTAssertTrue(table[index].isUrgent)
        XCTAssertGreaterThanOrEqual(table[index].nextRenewalAt, end)
        XCTAssertLessThanOrEqual(table[index].nextRenewalAt, end + .milliseconds(20))
    }

    func testRenewalOmitsLostLeases() {
        let (first, second) = (add(1), add(2))
        var request = PendingRequest()
        request.renewedLeases = [table.handle(first), table.handle(second)]
        table.lose(first, .released, &context)
        let hasLeases = table.encodeRenewal(&request, identity: "", now: context.now)
        XCTAssertTrue(hasLeases)
        XCTAssertEqual(request.renewedLeases, [table.handle(second)])
        table.lose(second, .released, &context)
        let hasMore = table.encodeRenewal(&request, identity: "", now: context.now)
        XCTAssertFalse(hasMore)
        XCTAssertNil(table.shortestTTL)
    }
}
