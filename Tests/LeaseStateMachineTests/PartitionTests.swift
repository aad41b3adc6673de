import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import TestSupport
import XCTest

/// Properties of the assignment, for random groups.
final class PartitionAssignmentTests: XCTestCase {
    /// Up to 70 partitions and 12 workers. Owners are skewed, and some partitions have none.
    private static func randomGroup(_ random: inout RandomSource) -> (owners: [Int?], workerCount: Int) {
        let workerCount = random.integer(in: 1...12)
        let owners = (0..<random.integer(in: 1...70)).map { _ -> Int? in
            random.chance(1, in: 5) ? nil : random.integer(in: 0...random.integer(in: 0...workerCount - 1))
        }
        return (owners, workerCount)
    }

    /// The ranks are unrelated to the ages.
    private func workers(_ count: Int) -> [PartitionAssignment.Worker] {
        (0..<count).map { PartitionAssignment.Worker(rank: UInt64(($0 * 7 + 5) % 13)) }
    }

    private func assign(owners: [Int?], workerCount: Int) -> [Int?] {
        PartitionAssignment(owners: owners, workers: workers(workerCount)).targets
    }

    private func shares(_ owners: [Int?], _ workerCount: Int) -> [Int] {
        (0..<workerCount).map { worker in owners.count { $0 == worker } }
    }

    func testSharesDifferByAtMostOne() {
        var random = RandomSource(seed: 1)
        for _ in 0..<500 {
            let (owners, workerCount) = Self.randomGroup(&random)
            let shares = shares(assign(owners: owners, workerCount: workerCount), workerCount)
            XCTAssertEqual(shares.reduce(0, +), owners.count)
            XCTAssertLessThanOrEqual((shares.max() ?? 0) - (shares.min() ?? 0), 1)
        }
    }

    func testWorkersKeepTheirLowestPartitionsUpToTheirShare() {
        var random = RandomSource(seed: 2)
        for _ in 0..<500 {
            let (owners, workerCount) = Self.randomGroup(&random)
            let targets = assign(owners: owners, workerCount: workerCount)
            for (worker, share) in shares(targets, workerCount).enumerated() {
                let owned = owners.indices.filter { owners[$0] == worker }
                XCTAssertEqual(owned.filter { targets[$0] == worker }, Array(owned.prefix(share)))
            }
        }
    }

    func testTargetIsTheSameAfterAnySubsetOfItsMoves() {
        var random = RandomSource(seed: 3)
        for _ in 0..<2_000 {
            let (owners, workerCount) = Self.randomGroup(&random)
            var workers = workers(workerCount)
            for index in workers.indices where random.chance(1, in: 3) {
                workers[index].declined = PartitionSet(owners.indices.filter { _ in random.chance(1, in: 4) })
                if random.chance(1, in: 3) { workers[index].state = .silent }
            }
            let targets = PartitionAssignment(owners: owners, workers: workers).targets
            // A move has not begun, or the old owner has released the partition, or the new one has it.
            let later = zip(owners, targets).map { $0 == $1 ? $0 : [$0, nil, $1][random.integer(in: 0...2)] }
            XCTAssertEqual(PartitionAssignment(owners: later, workers: workers).targets, targets)
        }
    }

    func testJoinOrDepartureMovesOnlyTheShareOfThatWorker() {
        var random = RandomSource(seed: 4)
        for _ in 0..<500 {
            let (owners, workerCount) = Self.randomGroup(&random)
            let settled = assign(owners: owners, workerCount: workerCount)
            let joined = assign(owners: settled, workerCount: workerCount + 1)
            assertAll(zip(settled, joined)) { $0 == $1 || $1 == workerCount }
            let leaver = random.integer(in: 0...workerCount)
            let remaining = joined.map { $0 == leaver ? nil : $0.map { $0 > leaver ? $0 - 1 : $0 } }
            var workers = workers(workerCount + 1)
            workers.remove(at: leaver)
            let left = PartitionAssignment(owners: remaining, workers: workers).targets
            assertAll(zip(remaining, left)) { $0 == nil || $0 == $1 }
        }
    }

    func testPartitionThatFailsEverywhereVisitsThreeWorkersAndMovesNoOther() throws {
        var random = RandomSource(seed: 5)
        for _ in 0..<200 {
            let (initial, workerCount) = Self.randomGroup(&random)
            var (owners, workers) = (assign(owners: initial, workerCount: workerCount), workers(workerCount))
            let poisoned = random.integer(in: 0...owners.count - 1)
            for _ in 0..<6 {
                let owner = try XCTUnwrap(owners[poisoned])
                workers[owner].declined.insert(poisoned)
                owners[poisoned] = nil
                owners[poisoned] = PartitionAssignment(owners: owners, workers: workers).targets[poisoned]
                XCTAssertEqual(PartitionAssignment(owners: owners, workers: workers).targets, owners)
            }
            XCTAssertEqual(workers.count { $0.declined.count > 0 }, min(3, workerCount))
        }
    }

    func testPartitionsOfBrokenMachinesSpreadOverTheHealthyOnes() {
        var workers = workers(5)
        for index in 0..<3 { workers[index].declined = PartitionSet([2 * index, 2 * index + 1]) }
        let owners = [nil, nil, nil, nil, nil, nil, 3, 3, 4, 4]
        XCTAssertEqual(PartitionAssignment(owners: owners, workers: workers).targets, [3, 4, 3, 4, 3, 4, 3, 3, 4, 4])
    }

    func testWorkersThatAllDeclineEverythingKeepTheirShares() {
        forEachCase([1, 2, 1_024]) { count in
            let (owners, all) = ([Int?](repeating: nil, count: 4_096), PartitionSet(Array(0..<4_096)))
            let workers = workers(count).map { PartitionAssignment.Worker(rank: $0.rank, declined: all) }
            XCTAssertEqual(
                PartitionAssignment(owners: owners, workers: workers).targets,
                assign(owners: owners, workerCount: count))
        }
    }

    func testSmallGroupsSpreadOverTheSameWorkers() {
        let targets = (0..<100).flatMap { group in
            let ranks = (1...4).map {
                PartitionAssignment.rank(of: WorkerID($0), inGroupNamed: Array("topic\(group)".utf8))
            }
            return PartitionAssignment(owners: [0, 0], workers: ranks.map { .init(rank: $0) }).targets
        }
        assertAll(shares(targets, 4)) { (35...65).contains($0) }
    }

    func testDeclinedPartitionsAreAHexadecimalNumber() {
        func read(_ value: [UInt8], count: Int) -> PartitionSet {
            PartitionSet(value: value.span.bytes, partitionCount: count)
        }
        let large = PartitionSet([1, 3, 63, 64, 4_095])
        XCTAssertEqual(PartitionSet([0, 5]).value, Array("21".utf8))
        XCTAssertEqual(read(large.value, count: 4_096), large)
        XCTAssertEqual(read(Array("0ff1".utf8), count: 6), PartitionSet([0, 4, 5]))
        for text in ["", "0", "0x1", "F", "é1"] { XCTAssertEqual(read(Array(text.utf8), count: 6), PartitionSet()) }
    }

    func testGroupWithoutWorkersHasNoTargets() {
        XCTAssertEqual(assign(owners: [nil, nil], workerCount: 0), [nil, nil])
    }
}

final class PartitionGroupTests: XCTestCase {
    func testWorkerWithAnotherCountIsRefusedWhileAnyWorkerOrOwnerExists() {
        var log = TestLog()
        XCTAssertEqual(log.claim("g/workers", worker: 1, count: 4), granted(1))
        XCTAssertEqual(log.claim("g/3", worker: 1, count: 4), granted(2))
        let mismatch = Outcome.refused(.partitionCountMismatch(current: 4))
        XCTAssertEqual(log.claim("g/workers", worker: 2, count: 5), mismatch)
        XCTAssertEqual(log.events, [])
        log.release(1, 1)
        XCTAssertEqual(log.claim("g/workers", worker: 2, count: 5), mismatch, "an owner is left")
        XCTAssertEqual(log.claim("g/0", worker: 2, count: 5), mismatch)
        XCTAssertEqual(log.claim("other/0", worker: 2, count: 5), granted(log.index))
        log.pulse(after: .seconds(10))
        XCTAssertEqual(log.claim("g/workers", worker: 2, count: 5), granted(log.index))
        XCTAssertEqual(log.violations, [])
    }

    func testWorkerClaimsOnlyTheLeasesOfItsGroup() {
        let cases: [String] = ["g", "/0", "g/", "g/4", "g/01", "g/+1", "g/worker", "g/00000"]
        forEachCase(cases) { name in
            var log = TestLog()
            XCTAssertEqual(log.claim(name, worker: 1, count: 4), .refused(.malformed))
        }
    }

    func testWorkerNeedsTheRightToItsWholeGroup() {
        var log = TestLog()
        func apply(_ operation: Command.Operation, as identity: String) -> Outcome? {
            var header = log.header()
            header.identity = identity
            return log.apply(Command(header, operation))
        }
        let rules = [("client/a", "g/workers"), ("client/b", "g/")].map {
            RightsRule(identity: $0, right: .hold, prefix: $1)
        }
        _ = apply(.changeRights(.setRules(rules, replacing: 0)), as: "admin/a")
        var registration = Acquire(name: "g/workers", holder: "h", ttl: .seconds(10), capacity: Limits.unlimited)
        registration.worker = GroupWorker(id: WorkerID(1), partitionCount: 4)
        XCTAssertEqual(
            apply(.acquire(registration), as: "client/a"), .refused(.denied(identity: "client/a", .hold, name: "g/")))
        XCTAssertEqual(apply(.acquire(registration), as: "client/b"), granted(3))
    }

    func testLimitsOfAGroupHold() {
        var log = TestLog()
        log.checksInvariants = false
        XCTAssertEqual(log.claim("g/workers", worker: 1, count: 4_097), .refused(.malformed))
        for worker in 1...1_024 as ClosedRange<UInt64> { log.claim("g/workers", worker: worker, count: 4_096) }
        let full = Outcome.refused(.quotaExceeded(prefix: "g/workers", limit: 1_024))
        XCTAssertEqual(log.claim("g/workers", worker: 2_000, count: 4_096), full)
        XCTAssertEqual(log.assigned(1_024), [4_092, 4_093, 4_094, 4_095])
        XCTAssertEqual(log.machine.violations(), [])
    }

    func testWorkerKeepsItsPartitionsWhenItRegistersAgain() throws {
        var log = TestLog()
        log.claim("g/workers", worker: 1, count: 4)
        log.claim("g/workers", worker: 2, count: 4)
        log.claim("g/2", worker: 1, count: 4)
        XCTAssertEqual(log.assigned(1), [0, 2])
        XCTAssertEqual(log.assigned(2), [1, 3])
        XCTAssertEqual(log.assigned(3), [])
        log.claim("g/workers", worker: 1, count: 4)
        XCTAssertEqual(log.assigned(1), [0, 2], "two registrations are one worker")
        log.release(1, 1)
        XCTAssertEqual(log.assigned(1), [2, 3], "it is the youngest worker now")
        XCTAssertEqual(log.assigned(2), [0, 1], "it is the youngest worker now")

        let original = log.machine
        log.machine = try StateMachine(snapshot: original.snapshotBytes())
        XCTAssertEqual(log.assigned(1), [2, 3])
        XCTAssertEqual(log.machine.digest, original.digest)
        XCTAssertEqual(log.claim("g/0", worker: 3, count: 2), .refused(.partitionCountMismatch(current: 4)))
        XCTAssertEqual(log.violations, [])
    }

    func testOnlyChangesThatAreNotMovesAffectTheAssignment() {
        var log = TestLog()
        log.claim("g/workers", worker: 1, count: 4)
        log.claim("g/workers", worker: 2, count: 4)
        XCTAssertEqual(log.assigned(2), [2, 3])
        log.claim("g/0", worker: 1, count: 4)
        XCTAssertEqual(log.machine.groupChanges.map(\.affectsAssignment), [false])
        // The worker still followed an older assignment.
        log.claim("g/3", worker: 1, count: 4)
        XCTAssertEqual(log.machine.groupChanges.map(\.affectsAssignment), [true])
        XCTAssertEqual(log.assigned(2), [1, 2])
        log.release(4, 1)
        XCTAssertEqual(log.machine.groupChanges.map(\.affectsAssignment), [true])
        XCTAssertEqual(log.assigned(2), [2, 3])
    }

    func testNewcomerWaitsForTheOlderWorkersAndOnlyTheLastAnswerIsAChange() {
        var log = TestLog()
        for worker in 1...2 as ClosedRange<UInt64> { log.claim("g/workers", worker: worker, count: 3) }
        log.pulse(after: .seconds(1))
        log.claim("g/workers", worker: 3, count: 3)
        XCTAssertEqual(log.assigned(3), [])
        log.renew(1)
        XCTAssertEqual(log.machine.groupChanges, [])
        XCTAssertEqual(log.assigned(3), [])
        log.renew(2)
        XCTAssertEqual(log.machine.groupChanges.map(\.affectsAssignment), [true])
        XCTAssertEqual(log.assigned(3), [2])
    }

    func testCrashLoopCostsOneShareAndDelaysAHealthyNewcomerByOneTTL() throws {
        try skipUnlessLongTestsRun()
        forEachCase([1, 2, 4, 7, 12]) { period in
            var log = TestLog()
            var healthy: [UInt64: UInt64] = [:]
            for second in 0..<50 {
                if second < 3 || second == 25 {
                    log.claim("g/workers", worker: UInt64(second + 1), count: 60)
                    healthy[UInt64(second + 1)] = log.index
                }
                log.pulse(after: .milliseconds(500))
                if second >= 3, second % period == 0 { log.claim("g/workers", worker: UInt64(100 + second), count: 60) }
                for claim in healthy.values.sorted() { log.renew(claim) }
                let shares = healthy.keys.map { log.assigned($0).count }
                XCTAssertGreaterThanOrEqual(shares.reduce(0, +), 45, "second \(second)")
                XCTAssertTrue(second < 35 || shares.allSatisfy { $0 >= 12 }, "second \(second)")
                log.pulse(after: .milliseconds(500))
            }
        }
    }

    func testSilentWorkerKeepsWhatItOwnsAndDoesNotBlockTheOnlyOtherOne() {
        var log = TestLog()
        log.claim("g/workers", worker: 1, count: 4)
        log.claim("g/1", worker: 1, count: 4)
        log.pulse(after: .seconds(1))
        log.claim("g/workers", worker: 2, count: 4)
        XCTAssertEqual(log.assigned(2), [])
        log.pulse(after: .seconds(2))
        log.renew(4)
        XCTAssertEqual(log.assigned(1), [1])
        XCTAssertEqual(log.assigned(2), [0, 2, 3])
    }

    func testDeclinesAndPartitionsWithoutAnOwnerAreCounted() throws {
        var log = TestLog()
        for worker in 1...2 as ClosedRange<UInt64> { log.claim("g/workers", worker: worker, count: 4) }
        log.claim("g/0", worker: 1, count: 4)
        XCTAssertEqual(log.assigned(2), [2, 3])
        log.apply(Command(log.header(), .update(Update(claim: ClaimReference(id: ClaimID(1)), value: Array("3".utf8)))))
        XCTAssertEqual(log.assigned(1), [0])
        XCTAssertEqual(log.assigned(2), [1, 2, 3])
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        XCTAssertEqual(log.machine.unownedPartitionCount, 3)
        XCTAssertEqual(log.machine.declinedPartitionCount, 2)
        log.pulse(after: .seconds(10))
        XCTAssertEqual(log.machine.unownedPartitionCount, 0)
        XCTAssertEqual(log.machine.declinedPartitionCount, 0)
        XCTAssertEqual(log.violations, [])
    }

    func testViewShowsOwnersThatAreNotRegistered() throws {
        var log = TestLog()
        log.claim("g/workers", worker: 1, count: 4)
        log.claim("g/0", worker: 2, count: 4)
        log.claim("g/1", worker: 2, count: 4)
        log.acquire("g/2", 3, holder: "x" + String(repeating: "é", count: 100))
        var examinedClaims = 0
        let view = log.machine.group(named: Array("g".utf8), examinedClaims: &examinedClaims)
        XCTAssertEqual(view.registeredCount, 1)
        XCTAssertEqual(view.workers.map(\.id.rawValue), [1, 2, 0])
        XCTAssertEqual(view.workers[2].label, "x" + String(repeating: "é", count: 39))
        XCTAssertEqual(view.partitions.map(\.owner), [1, 1, 2, nil])
        assertAll(view.partitions) { $0.target == 0 }
        var bytes: [UInt8] = []
        view.encode(into: &bytes)
        var reader = ByteReader(bytes.span.bytes)
        let decoded = try GroupView(decoding: &reader)
        XCTAssertEqual(decoded, view)
    }
}

extension TestLog {
    /// Registers a worker, or acquires a partition for it.
    @discardableResult fileprivate mutating func claim(_ name: String, worker: UInt64, count: Int) -> Outcome? {
        var acquire = Acquire(
            name: name, holder: "h", ttl: .seconds(10), capacity: name.hasSuffix("workers") ? Limits.unlimited : 1)
        acquire.worker = GroupWorker(id: WorkerID(worker), partitionCount: count)
        return apply(Command(header(worker), .acquire(acquire)))
    }

    fileprivate mutating func assigned(_ worker: UInt64) -> [Int] {
        var examinedClaims = 0
        return machine.assignment(of: WorkerID(worker), inGroupNamed: Array("g".utf8), examinedClaims: &examinedClaims)
            .partitions
    }
}
