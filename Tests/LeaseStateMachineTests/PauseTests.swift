import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import XCTest

final class PauseTests: XCTestCase {
    private var log = TestLog(level: Settings.knownLevel)

    override func tearDown() { XCTAssertEqual(log.violations, []) }

    @discardableResult private func pause(_ prefix: String, for duration: Nanoseconds? = nil) -> Outcome? {
        log.apply(.pause(PauseRequest(prefix: prefix, duration: duration, by: "ana", note: "upgrade")))
    }

    private func refusal(_ prefix: String, remaining: Nanoseconds? = nil) -> Outcome {
        let since = WallTime.zero + .seconds(1_000)
        return .refused(
            .paused(Pause(prefix: prefix, by: "ana", note: "upgrade", pausedAt: since, remaining: remaining)))
    }

    func testNothingIsGrantedWhileHoldersKeepTheirLeases() {
        log.acquire("jobs/a")
        log.acquireWithOptions("jobs/a", 2)
        XCTAssertEqual(pause("jobs/"), .pauseChanged(wasPaused: false))
        XCTAssertEqual(log.renew(1), [holding(1)])
        XCTAssertEqual(log.acquire("jobs/free"), refusal("jobs/"))
        XCTAssertEqual(log.transfer(1, to: 2, 1), refusal("jobs/"))
        log.release(1)
        XCTAssertEqual(log.events, ["released jobs/a 1"])
        XCTAssertNotEqual(log.machine.nextDue, .zero)
        XCTAssertEqual(log.acquire("job"), granted(8))
    }

    func testWaitersKeepTheirOrderThroughASnapshot() throws {
        pause("jobs/")
        for client in UInt64(2)...3 {
            XCTAssertEqual(log.acquireWithOptions("jobs/a", client), queued(client, at: UInt32(client - 1)))
        }
        try log.reload()
        log.pulse(after: .seconds(3))
        XCTAssertEqual(
            log.machine.queue(ofLeaseNamed: Array("jobs/a".utf8).span.bytes).waiters.map(\.waited),
            [.seconds(3), .seconds(3)])
        XCTAssertEqual(log.apply(.resume(prefix: "jobs/")), .pauseChanged(wasPaused: true))
        XCTAssertEqual(log.events, ["granted jobs/a 2"])
        XCTAssertEqual(log.apply(.resume(prefix: "jobs/")), .pauseChanged(wasPaused: false))
    }

    func testGrantThatWasAlreadyDueIsHeldBack() {
        log.acquire("jobs/a")
        for client in UInt64(2)...4 { log.acquireWithOptions("jobs/a", client, capacity: Limits.shared) }
        log.release(1)
        XCTAssertEqual(log.machine.nextDue, .zero)
        pause("jobs/")
        XCTAssertEqual(log.events, [])
        XCTAssertEqual(log.machine.nextDue, .zero + .seconds(10))
    }

    func testNewcomerDoesNotOvertakeAWaiterWhenThePauseTimesOut() {
        pause("jobs/", for: .seconds(5))
        log.acquireWithOptions("jobs/a", 2)
        XCTAssertEqual(log.machine.nextDue, .zero + .seconds(5))
        log.now = .seconds(5)
        XCTAssertEqual(log.acquire("jobs/a"), held("jobs/a", 3, .seconds(5), holder: "h2"))
        XCTAssertEqual(log.output.endedPauses, ["jobs/"])
    }

    func testWaitEndsOnTime() {
        pause("jobs/")
        log.acquireWithOptions("jobs/a", 2, wait: .upTo(.seconds(2)))
        log.pulse(after: .seconds(2))
        XCTAssertEqual(log.events, ["cancelled jobs/a 2"])
    }

    func testOverlappingPausesEndSeparatelyAndTheErrorNamesTheLongest() {
        pause("jobs/", for: .seconds(5))
        pause("jobs/a", for: .seconds(9))
        XCTAssertEqual(log.acquire("jobs/a"), refusal("jobs/a", remaining: .seconds(9)))
        log.apply(.resume(prefix: "jobs/a"))
        XCTAssertEqual(log.acquire("jobs/a"), refusal("jobs/", remaining: .seconds(5)))
    }

    func testPauseSurvivesARestore() throws {
        pause("jobs/")
        log.index = try log.machine.restore(at: .zero + .seconds(1_800_000_000), quarantine: .zero).rawValue
        XCTAssertEqual(log.acquire("jobs/a"), refusal("jobs/"))
    }

    func testClientsLeaveRoomForAdministrators() {
        @discardableResult func apply(_ operation: Command.Operation, as identity: String) -> Outcome? {
            var header = log.header()
            header.identity = identity
            return log.apply(Command(header, operation))
        }
        func pause(_ prefix: String, as identity: String) -> Outcome? {
            apply(.pause(PauseRequest(prefix: prefix, duration: nil, by: "x", note: "")), as: identity)
        }
        let rule = RightsRule(identity: "client/a", right: .manage, prefix: "a/")
        apply(.changeRights(.setRules([rule], replacing: 0)), as: "admin/ana")
        let outcomes = (0...Limits.pausesForClients).map { pause("a/\($0)", as: "client/a") }
        XCTAssertEqual(outcomes.suffix(2), [.pauseChanged(wasPaused: false), .refused(.overloaded)])
        XCTAssertEqual(pause("b/", as: "admin/ana"), .pauseChanged(wasPaused: false))
    }

    func testLimits() {
        XCTAssertEqual(pause(""), .refused(.nameInvalid))
        XCTAssertEqual(pause("a", for: .zero), .refused(.malformed))
        XCTAssertEqual(pause("a", for: Nanoseconds(.max)), .refused(.malformed))
        for number in 0..<Limits.pauses { pause("\(number)/") }
        XCTAssertEqual(pause("x"), .refused(.overloaded))
        XCTAssertEqual(pause("7/"), .pauseChanged(wasPaused: true))
        log = TestLog(level: 1)
        XCTAssertEqual(pause("a"), .refused(.notSupported))
    }

    func testNoPartitionMovesDuringAPause() {
        func acquire(_ name: String, worker: UInt64) {
            var acquire = Acquire(name: name, holder: "h", ttl: .seconds(10))
            acquire.worker = GroupWorker(id: WorkerID(worker), partitionCount: 2)
            if name == "g/workers" { acquire.capacity = Limits.unlimited }
            log.apply(.acquire(acquire))
        }
        func partitions() -> [Int] {
            var examined = 0
            return log.machine.assignment(of: WorkerID(1), inGroupNamed: Array("g".utf8), examinedClaims: &examined)
                .partitions
        }
        for name in ["g/workers", "g/0", "g/1"] { acquire(name, worker: 1) }
        acquire("g/workers", worker: 2)
        XCTAssertEqual(partitions(), [0])
        pause("g/")
        XCTAssertEqual(partitions(), [0, 1])
        log.apply(.resume(prefix: "g/"))
        XCTAssertEqual(partitions(), [0])
    }
}
