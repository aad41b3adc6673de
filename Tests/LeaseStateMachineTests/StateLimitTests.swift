import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import TestSupport
import XCTest

/// What a full state refuses, and what goes on.
final class StateLimitTests: XCTestCase {
    private static let limit = 32 << 10
    private var full: Outcome!
    private var log: TestLog!

    override func setUp() {
        full = .refused(.stateFull(.leases))
        var settings = Settings.newCluster
        settings.stateBytes = UInt64(Self.limit)
        log = TestLog(settings: settings)
        log.checksInvariants = false
    }

    /// Applies a command of a new client instance.
    @discardableResult private func send(_ operation: Command.Operation, as identity: String = "") -> Outcome? {
        var header = log.header(1_000 + log.index)
        header.identity = identity
        return log.apply(Command(header, operation))
    }

    private static func acquire(_ name: String, valueBytes: Int = 0) -> Command.Operation {
        .acquire(Acquire(name: name, holder: "h", ttl: .seconds(10), value: Array(repeating: 1, count: valueBytes)))
    }

    private static func write(_ name: String, _ count: Int, _ claim: RecordWrite.ClaimAction) -> Command.Operation {
        .writeRecord(
            RecordWrite(
                name: name, content: Array(repeating: 1, count: count), version: claim == .none ? 0 : nil, claim: claim)
        )
    }

    /// Sends commands until not even a client instance has room.
    private func fill(as identity: String = "", _ make: (String) -> Command.Operation = { acquire($0) }) {
        for _ in 0..<200 { send(make("n\(log.index)"), as: identity) }
        XCTAssertEqual(log.output.outcome, full)
        XCTAssertEqual(log.machine.violations(), [])
    }

    private func succeeds(_ operation: Command.Operation, as identity: String = "") -> Bool {
        if case .refused = send(operation, as: identity) { false } else { true }
    }

    func testTrap51_everyKindOfStateIsLimited() {
        forEachCase(["claims", "values", "records", "requests"]) { kind in
            XCTAssertNil(log.machine.fullnessWarning)
            XCTAssertFalse(log.machine.isFull)
            full = .refused(.stateFull(StateKind.allCases.first { $0.name == kind } ?? .leases))
            fill { name in
                switch kind {
                case "claims": Self.acquire(name)
                case "values": Self.acquire(name, valueBytes: 4_096)
                case "records": Self.write(name, 2_000, .none)
                default: .writeRecord(RecordWrite(name: name, content: [], version: 7, claim: .none))
                }
            }
            XCTAssertLessThan(abs(log.machine.stateBytes - Self.limit), 256)
            XCTAssertEqual(log.machine.fullnessWarning?.hasPrefix("the state is 10"), true)
            XCTAssertTrue(log.machine.isFull)
            XCTAssertEqual(try StateMachine(snapshot: log.machine.snapshotBytes()).stateBytes, log.machine.stateBytes)
        }
    }

    func testJobsLeaveRoomForLeases() {
        let cases: [(identity: String, fitting: Int)] = [("", 2), ("admin/a", 1)]
        forEachCase(cases) { identity, fitting in
            let outcomes = (0..<5).map { number in
                send(
                    .acquire(Acquire(name: "j\(number)", holder: "h", ttl: .seconds(1), job: JobRequest("1"))),
                    as: identity
                )
            }
            assertAll(outcomes.dropFirst(fitting)) { $0 == .refused(.stateFull(.jobs)) }
            log.pulse(after: .seconds(2))
            XCTAssertEqual(
                log.machine.jobPage(prefix: RawSpan(), after: RawSpan(), limit: 9, maxBytes: .max).jobs.count, fitting)
            XCTAssertEqual(send(Self.acquire("lock"), as: identity), granted(log.index))
            XCTAssertEqual(log.machine.violations(), [])
        }
    }

    func testTrap51_identityGetsHalfIncludingItsLockDelays() throws {
        fill(as: "admin/a") { .acquire(Acquire(name: $0, holder: "h", ttl: .seconds(1), lockDelay: .seconds(60))) }
        log.pulse(after: .seconds(2))
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        let largest = try XCTUnwrap(log.machine.largestIdentity)
        XCTAssertEqual(largest.name, "admin/a")
        XCTAssertLessThan(abs(largest.bytes - Self.limit / 2), 256)
        XCTAssertEqual(send(Self.acquire("a"), as: "admin/a"), full)
        XCTAssertEqual(send(Self.acquire("b"), as: "admin/b"), granted(log.index))
        log.pulse(after: .seconds(60))
        XCTAssertEqual(send(Self.acquire("a"), as: "admin/a"), granted(log.index))
    }

    func testReserveCoversTakeoversAndSmallCheckpoints() {
        log.acquire("kept")
        log.acquire("lost", ttl: .seconds(1))
        log.pulse(after: .seconds(1))
        fill()
        let standby = Command.Operation.acquire(Acquire(name: "kept", holder: "h", ttl: .seconds(10), wait: .forever))
        XCTAssertEqual(send(Self.acquire("lost", valueBytes: 1_025)), full)
        XCTAssertEqual(send(Self.acquire("lost")), granted(log.index))
        XCTAssertEqual(send(standby), queued(log.index, at: 1))
        XCTAssertEqual(send(standby), full, "one standby is enough for a takeover")
        XCTAssertEqual(send(Self.write("kept", 1_025, .keep(ClaimID(1)))), full)
        XCTAssertEqual(succeeds(Self.write("kept", 1_024, .keep(ClaimID(1)))), true)
    }

    func testExistingWorkGoesOnWhenTheReserveIsUsedUp() {
        send(Self.write("kept", 10, .acquire(holder: "h", ttl: .seconds(10))))
        log.acquireWithOptions("job", 1, job: JobRequest("1"))
        log.acquire("revoked")
        fill { _ in .acquire(Acquire(name: "service", holder: "h", ttl: .seconds(10), capacity: Limits.unlimited)) }
        XCTAssertLessThan(abs(log.machine.stateBytes - Self.limit * 9 / 8), 256)
        XCTAssertEqual(log.renew(1), [holding(1)])
        XCTAssertEqual(succeeds(Self.write("kept", 11, .renew(ClaimID(1), ttl: .seconds(10)))), true)
        XCTAssertEqual(succeeds(.complete(ClaimReference(id: ClaimID(2)))), true)
        XCTAssertTrue(log.machine.hasJobs)
        XCTAssertEqual(send(.quota(Quota(prefix: "service", maxClaims: 0))), .quotaChanged)
        // A cancel that arrives before its acquire has no effect unless it is stored.
        XCTAssertEqual(send(.cancel(Cancel(target: .of(2, 9), name: "c"))), .refused(.overloaded))
        let note = EndNote(by: "ops", note: "why")
        let ending = ClaimStatus.ending(.revoked, validFor: .seconds(10), note: note)
        XCTAssertEqual(log.forceEnd(3, .afterGrace(.zero)), .endForced(claim: ClaimID(3), ending))
        let release = Command(log.header(7), .release(ClaimReference(id: ClaimID(1))))
        for events in [["released kept 1"], []] {
            XCTAssertEqual(log.apply(release), .released(claim: ClaimID(1), .released))
            XCTAssertEqual(log.events, events, "the second attempt has no effect")
        }
        XCTAssertEqual(send(.settings([SettingChange(.stateBytes, 1 << 20)])), .settingsChanged)
        XCTAssertEqual(send(Self.acquire("new")), granted(log.index))
        XCTAssertEqual(log.machine.violations(), [])
    }

    func testLimitCannotBeLoweredBelowTheState() {
        let cases: [(identity: String, tooLow: Int)] = [("", 15_000), ("admin/a", 30_000)]
        forEachCase(cases) { identity, tooLow in
            send(Self.write("a", 14_000, .acquire(holder: "h", ttl: .seconds(10))), as: identity)
            XCTAssertEqual(
                send(.settings([SettingChange(.stateBytes, UInt64(tooLow))])), .refused(.stateFull(.records)))
            XCTAssertEqual(send(.settings([SettingChange(.stateBytes, UInt64(tooLow + 2_000))])), .settingsChanged)
            XCTAssertEqual(succeeds(Self.write("a", 14_000, .renew(ClaimID(1), ttl: .seconds(10))), as: identity), true)
        }
    }

    func testOneIdentityCannotUseUpTheReserves() {
        send(.settings([SettingChange(.stateBytes, 64 << 10)]))
        send(Self.write("kept", 14_000, .acquire(holder: "h", ttl: .seconds(10))), as: "admin/large")
        log.acquire("lost", ttl: .seconds(1))
        log.pulse(after: .seconds(1))
        let member = Command.Operation.acquire(
            Acquire(name: "service", holder: "h", ttl: .seconds(10), capacity: Limits.unlimited))
        send(member)
        fill()
        fill(as: "admin/hostile") { _ in member }
        fill(as: "admin/hostile") { Self.write($0, 1, .renew(ClaimID(1), ttl: .seconds(10))) }
        XCTAssertEqual(send(Self.acquire("lost"), as: "admin/small"), granted(log.index))
        XCTAssertEqual(
            succeeds(Self.write("kept", 14_000, .renew(ClaimID(2), ttl: .seconds(10))), as: "admin/large"), true)
    }

    func testHistoryForgetsItsOldestItems() {
        for number in 0..<100 {
            log.acquire("n\(number)", holder: String(repeating: "h", count: 255))
            log.release(log.index)
        }
        assertContains((Self.limit / 8...Self.limit * 3 / 16), log.machine.historyBytes)
        XCTAssertEqual(log.renew(1, 199), [.unknown, .ended(.released)])
        XCTAssertEqual(log.machine.violations(), [])
    }

    func testLockDelaysCountInQuotasButLetAMemberReturn() throws {
        log.checksInvariants = true
        log.acquireWithOptions("t/a", 1, ttl: .seconds(1), lockDelay: .seconds(60))
        log.pulse(after: .seconds(1))
        send(.quota(Quota(prefix: "t/", maxClaims: 2)))
        log.acquireWithOptions("t/s", 1, capacity: Limits.unlimited, ttl: .seconds(1), lockDelay: .seconds(60))
        log.pulse(after: .seconds(1))
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        XCTAssertEqual(log.acquire("t/b"), .refused(.quotaExceeded(prefix: "t/", limit: 2)))
        XCTAssertEqual(log.acquireWithOptions("t/s", 1, capacity: Limits.unlimited), granted(log.index))
        XCTAssertEqual(log.machine.quotas.map(\.claimCount), [2])
        log.pulse(after: .seconds(60))
        XCTAssertEqual(log.machine.quotas.map(\.claimCount), [0])
        XCTAssertEqual(log.violations, [])
    }
}
