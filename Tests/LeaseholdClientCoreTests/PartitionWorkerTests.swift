import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

final class PartitionWorkerTests: XCTestCase {
    /// A worker that is registered, and works on partitions 0 and 1 of 4.
    private struct Harness {
        var worker: PartitionWorker
        var now = MonotonicTime.zero
        var index: UInt64 = 10
        var rollCall = ClaimID(10)

        init() throws {
            worker = try PartitionWorker(group: "g", partitionCount: 4, seed: 1)
            XCTAssertEqual(worker.nextActions(now: now), [.register])
            worker.handleRegistration(ClaimID(index), now: now)
            XCTAssertEqual(actions(), [])
            XCTAssertEqual(assign([0, 1], workers: 1), [.renew, .acquire(0), .acquire(1)])
            for partition in 0...1 { XCTAssertTrue(grant(partition)) }
            XCTAssertEqual(actions(after: .seconds(10)), [])
        }

        /// The next actions, without reads.
        mutating func actions(after time: Nanoseconds = .zero) -> [PartitionWorker.Action] {
            now = now + time
            return worker.nextActions(now: now).filter { if case .read = $0 { false } else { true } }
        }

        mutating func assign(_ partitions: [Int], workers: UInt64) -> [PartitionWorker.Action] {
            index += 1
            let assignment = WorkerAssignment(workersVersion: workers, rollCall: rollCall, partitions: partitions)
            let metadata = ReadMetadata(index: LogIndex(index))
            worker.handleRead(
                AssignmentResponse(metadata: metadata, version: index, content: .worker(assignment)), now: now)
            return actions()
        }

        mutating func grant(_ partition: Int) -> Bool { worker.handleGrant(of: partition, now: now) }
    }

    func testOwnerGivesNothingUpUntilTheWorkersAreUnchangedForASecond() throws {
        var harness = try Harness()
        XCTAssertEqual(harness.assign([0], workers: 2), [])
        XCTAssertEqual(harness.worker.deadline, harness.now + .seconds(1))
        XCTAssertEqual(harness.actions(after: .milliseconds(900)), [])
        XCTAssertEqual(harness.assign([0], workers: 3), [])
        XCTAssertEqual(harness.actions(after: .milliseconds(999)), [])
        XCTAssertEqual(harness.actions(after: .milliseconds(1)), [.stop(1)])
    }

    func testWorkersThatKeepChangingDelayAMoveByFiveSeconds() throws {
        var harness = try Harness()
        for workers in 2...10 as ClosedRange<UInt64> {
            XCTAssertEqual(harness.assign([0], workers: workers), [])
            XCTAssertEqual(harness.actions(after: .milliseconds(500)), [])
        }
        XCTAssertEqual(harness.assign([0], workers: 11), [])
        XCTAssertEqual(harness.actions(after: .milliseconds(500)), [.stop(1)])
    }

    func testWaitOutsideTheTargetIsCancelledAndItsGrantStartsNoWork() throws {
        var harness = try Harness()
        XCTAssertEqual(harness.assign([0, 1, 2], workers: 2), [.acquire(2)])
        XCTAssertEqual(harness.assign([0, 1], workers: 3), [.cancel(2)])
        // The partition returns to the target, but the driver has abandoned that acquire.
        XCTAssertEqual(harness.assign([0, 1, 2], workers: 4), [])
        XCTAssertEqual(harness.grant(2), false)
        harness.worker.handleEnd(of: 2, now: harness.now)
        XCTAssertEqual(harness.actions(), [.acquire(2)])
    }

    func testTargetThatKeepsChangingWithTheSameWorkersSlowsAcquiresDown() throws {
        var harness = try Harness()
        var acquireCount = 0
        for step in 0..<300 {
            let actions = harness.assign([0, 1, 2 + step % 2], workers: 1) + harness.actions(after: .milliseconds(100))
            for case .cancel(let partition) in actions { harness.worker.handleEnd(of: partition, now: harness.now) }
            for case .acquire in actions { acquireCount += 1 }
        }
        assertContains((5..<40), acquireCount)
    }

    func testWorkThatEndsByItselfRunsAgainAfterADelay() throws {
        var harness = try Harness()
        harness.worker.handleEnd(of: 1, retryAfter: .seconds(1), now: harness.now)
        XCTAssertEqual(harness.actions(after: .milliseconds(999)), [])
        XCTAssertEqual(harness.actions(after: .milliseconds(101)), [.acquire(1)])
    }

    func testOnlyInvalidRequestsAndAnIdentityThatWasNeverAcceptedEndAWorker() {
        let cases: [(code: String, ends: [Bool])] = [
            // The code, and whether it ends a new worker, the registration of a worker, and the acquire of a partition.
            ("partition_count_mismatch", [true, true, true]), ("ttl_out_of_range", [true, true, true]),
            ("capacity_mismatch", [true, true, false]), ("denied", [true, false, false]),
            ("tls_required", [true, false, false]), ("unauthenticated", [true, false, false]),
            ("unreachable", [false, false, false]), ("quota_exceeded", [false, false, false]),
            ("outcome_unknown", [false, false, false]), ("internal", [false, false, false]),
        ]
        forEachCase(cases) { code, ends in
            let (new, registered) = (try PartitionWorker(group: "g", partitionCount: 4, seed: 1), try Harness().worker)
            let cases: [(PartitionWorker, GroupLeaseName.Role)] = [
                (new, .workers), (registered, .workers), (registered, .partition(2)),
            ]
            for ((original, role), isEnd) in zip(cases, ends) {
                var worker = original
                let code = try XCTUnwrap(ErrorCode(rawValue: code))
                let hasEnded = worker.handleFailedRequest(code, code.errorClass, acquiring: role)
                XCTAssertEqual(hasEnded, isEnd)
                XCTAssertEqual(worker.isStopping, isEnd)
            }
        }
    }

    func testEachRollCallIsAnsweredOnce() throws {
        var harness = try Harness()
        harness.rollCall = ClaimID(11)
        XCTAssertEqual(harness.assign([0, 1], workers: 1), [.renew])
        XCTAssertEqual(harness.assign([0, 1], workers: 2), [])
    }

    func testThirdFailureDeclinesAPartitionUntilItsWorkHasRecovered() throws {
        var harness = try Harness()
        for limit in [200, 400, 800] as [Int64] {
            let pause = harness.worker.handleFailure(of: 1, now: harness.now)
            XCTAssertGreaterThanOrEqual(pause, .milliseconds(limit / 2))
            XCTAssertLessThanOrEqual(pause, .milliseconds(limit))
            harness.worker.handleEnd(of: 1, now: harness.now)
            XCTAssertEqual(harness.actions(), (limit == 800 ? [.update(value: Array("2".utf8))] : []))
            XCTAssertEqual(harness.actions(after: pause), [.acquire(1)])
            XCTAssertEqual(harness.grant(1), true)
        }
        harness.worker.handleUpdateEnd(isDone: true, now: harness.now)
        XCTAssertEqual(harness.actions(after: .seconds(29)), [])
        XCTAssertEqual(harness.actions(after: .seconds(1)), [.update(value: [])])
    }

    func testHungWorkIsDeclinedInEveryRegistrationUntilAMinuteAfterItHasReturned() throws {
        var harness = try Harness()
        let decline = [PartitionWorker.Action.update(value: Array("1".utf8))]
        harness.worker.handleHang(of: 0, now: harness.now)
        XCTAssertEqual(harness.actions(), decline)
        harness.worker.handleUpdateEnd(isDone: false, now: harness.now)
        XCTAssertEqual(harness.assign([1], workers: 2), [])
        XCTAssertEqual(harness.actions(after: .seconds(1)), decline + [.stop(0)])
        harness.worker.handleUpdateEnd(isDone: true, now: harness.now)
        harness.worker.handleRegistrationEnd(now: harness.now)
        XCTAssertEqual(harness.actions(after: .seconds(3_600)), [.register])
        harness.worker.handleRegistration(ClaimID(20), now: harness.now)
        XCTAssertEqual(harness.actions(), decline)
        harness.worker.handleUpdateEnd(isDone: true, now: harness.now)
        harness.worker.handleEnd(of: 0, now: harness.now)
        XCTAssertEqual(harness.actions(after: .seconds(59)), [])
        XCTAssertEqual(harness.actions(after: .seconds(1)), [.update(value: [])])
    }

    func testOlderAssignmentIsIgnored() throws {
        var harness = try Harness()
        harness.index = 5
        XCTAssertEqual(harness.assign([2, 3], workers: 2), [])
        XCTAssertEqual(harness.actions(after: .seconds(10)), [])
    }

    func testStoppingWorkerLeavesFirstAndTakesNothingNew() throws {
        var harness = try Harness()
        XCTAssertEqual(harness.assign([0, 1, 2], workers: 2), [.acquire(2)])
        harness.worker.stop()
        XCTAssertEqual(harness.actions(), [.deregister, .cancelRead, .stop(0), .stop(1), .cancel(2)])
        XCTAssertEqual(harness.assign([3], workers: 3), [])
        XCTAssertEqual(harness.grant(2), false)
        for partition in 0...2 { harness.worker.handleEnd(of: partition, now: harness.now) }
        XCTAssertFalse(harness.worker.isDone)
        harness.worker.handleRegistrationEnd(now: harness.now)
        XCTAssertTrue(harness.worker.isDone)
        XCTAssertEqual(harness.actions(after: .seconds(60)), [])
    }
}
