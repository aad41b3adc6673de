import CAllocationCounter
import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

/// The allocations of a client whose buffers have reached their sizes.
final class AllocationTests: XCTestCase {
    private static let rounds = 100
    private static let holding = ClaimStatus.holding(token: FencingToken(10), validFor: .seconds(15))

    private var harness = ClientHarness { $0.connectsEagerly = true }
    private var allocations: UInt64 = 0

    /// Counts the allocations of a call and of the end of its turn. Those of the harness do not count.
    private func countTurn(_ call: (inout ClientCore, MonotonicTime) throws -> Void) rethrows {
        let now = harness.now
        let before = allocations_of_this_thread()
        try call(&harness.core, now)
        harness.core.endTurn(now: now)
        allocations += allocations_of_this_thread() - before
        harness.turn()
    }

    private func countAnswer(_ outcome: Outcome, statuses: [ClaimStatus] = []) throws {
        let request = try XCTUnwrap(harness.takeRequests().last)
        let frame = harness.frame(answering: request, with: outcome, statuses: statuses)
        countTurn { core, now in _ = core.received(request.connection, frame.span.bytes, now: now) }
    }

    /// Runs an operation often, and checks that it allocates nothing. Debug builds allocate for closures and borrowed views.
    private func checkAllocations(debugLimit: UInt64, of operation: (_ round: UInt64) throws -> Void)
        rethrows
    {
        try operation(1)
        allocations = 0
        for round in 0..<Self.rounds { try operation(UInt64(round) + 2) }
        let average = allocations / UInt64(Self.rounds)
        print("\(name): \(average) allocations for each operation")
        #if DEBUG
        XCTAssertLessThanOrEqual(average, debugLimit)
        #else
        XCTAssertEqual(average, 0)
        #endif
    }

    func testAllocationsOfARenewal() throws {
        _ = harness.lead()
        let lease = try XCTUnwrap(try harness.holding())
        try checkAllocations(debugLimit: 100) { _ in
            countTurn { core, now in core.renewNow(lease, now: now) }
            try countAnswer(.renewed, statuses: [Self.holding])
        }
        XCTAssertEqual(harness.leaseChanges.count, Self.rounds + 1)
        assertEmpty(harness.losses(of: lease))
    }

    func testAllocationsOfAnAcquire() throws {
        _ = harness.lead()
        let acquire = Acquire(name: "jobs/nightly-report", holder: "host:1", ttl: .seconds(15))
        try checkAllocations(debugLimit: 70) { round in
            try countTurn { core, now in _ = try core.acquire(acquire, isManaged: true, now: now) }
            let status = ClaimStatus.holding(token: FencingToken(round), validFor: .seconds(15))
            try countAnswer(.acquired(claim: ClaimID(round), status))
            _ = try harness.core.release(try XCTUnwrap(harness.core.managedLeases.first), now: harness.now)
            harness.turn()
            harness.answer(try XCTUnwrap(harness.takeRequests().last), .released(claim: ClaimID(round), .released))
        }
    }
}
