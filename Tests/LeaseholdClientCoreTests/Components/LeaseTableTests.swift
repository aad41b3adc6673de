import LeaseModel
import LeaseholdBase
import LeaseholdWire
import XCTest

@testable import LeaseholdClientCore

final class LeaseTableTests: XCTestCase {
    private var context = ClientContext(seed: 1, now: MonotonicTime(1_000_000_000_000))
    private var table = LeaseTable(ClientConfiguration(endpoints: []))

    private func claim(_ number: UInt64) -> ManagedLease.Claim {
        let request = RequestID(instance: ClientInstance(1), sequence: RequestSequence(number))
        return ManagedLease.Claim(
            id: ClaimID(number), name: "jobs/\(number)", requestID: request, clusterID: .uninitialized)
    }

    /// Adds a held lease whose token equals its claim ID.
    private func add(_ number: UInt64) throws -> LeaseIndex {
        table.reserve()
        let grant = ManagedLease.Grant(token: FencingToken(number), heldUntil: context.now + .seconds(15))
        let handle = table.addHeld(claim(number), grant, ttl: .seconds(15), sentAt: context.now, &context)
        XCTAssertNil(table.brokenInvariant)
        return try XCTUnwrap(table.index(of: handle))
    }

    private func holding(_ token: UInt64) -> ClaimStatus {
        .holding(token: FencingToken(token), validFor: .seconds(15))
    }

    func testOlderStatusNeverShortensALease() throws {
        let index = try add(1)
        let (end, now) = (table[index].expiresAt, context.now)
        table.apply(holding(1), to: index, by: ValidityRule(), sentAt: now - .seconds(5), &context)
        XCTAssertTrue(table[index].isManaged)
        XCTAssertEqual(table[index].expiresAt, end)
        XCTAssertNil(table.brokenInvariant)
    }

    func testStatusWithAnotherTokenEndsTheLease() throws {
        let index = try add(1)
        let now = context.now
        table.apply(holding(2), to: index, by: ValidityRule(), sentAt: now, &context)
        guard case .leaseChanged(_, .lost(.claimUnknown)) = context.effects.last else {
            return XCTFail("\(context.effects)")
        }
    }

    func testSlotOfALostLeaseGetsANewHandle() throws {
        let first = try add(1)
        let handle = table.handle(first)
        table.lose(first, .released, &context)
        let second = try add(2)
        XCTAssertEqual(second, first)
        XCTAssertNil(table.index(of: handle))
        XCTAssertNotEqual(table.handle(second), handle)
        XCTAssertEqual(context.effects.count, 1)
        XCTAssertEqual(table.count, 1)
        XCTAssertNil(table.brokenInvariant)
    }

    func testQueuedClaimIsRenewedAtTheEndOfItsWait() {
        let end = context.now + .seconds(2)
        let waiter = ManagedLease.Waiter(request: RequestHandle(slot: 0, generation: 1), waitEndsAt: end)
        let index = table.addWaiting(claim(1), waiter, ttl: .seconds(60), sentAt: context.now, &context.random)
        table.scheduleQueuedRenewal(index, sentAt: context.now, &context)
        XCTAssertTrue(table[index].isUrgent)
        XCTAssertGreaterThanOrEqual(table[index].nextRenewalAt, end)
        XCTAssertLessThanOrEqual(table[index].nextRenewalAt, end + .milliseconds(20))
    }

    func testRenewalOmitsLostLeases() throws {
        let first = try add(1)
        let second = try add(2)
        var handles = [table.handle(first), table.handle(second)]
        table.lose(first, .released, &context)
        table.selectRenewalItems(from: &handles, identity: "", now: context.now)
        XCTAssertEqual(handles, [table.handle(second)])
        XCTAssertEqual(table.renewalItems.map(\.claimID), [ClaimID(2)])
        table.lose(second, .released, &context)
        table.selectRenewalItems(from: &handles, identity: "", now: context.now)
        XCTAssertEqual(handles, [])
        XCTAssertNil(table.shortestTTL)
    }
}
