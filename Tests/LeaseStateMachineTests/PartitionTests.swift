import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import Testing

/// Properties of the assignment, for random groups.
struct PartitionAssignmentTests {
    /// Up to 70 partitions and 12 members. Owners are skewed, and some partitions have none.
    private static func randomGroup(_ random: inout RandomSource) -> (owners: [Int?], memberCount: Int) {
        let memberCount = random.integer(in: 1...12)
        let owners = (0..<random.integer(in: 1...70)).map { _ -> Int? in
            random.chance(1, in: 5) ? nil : random.integer(in: 0...random.integer(in: 0...memberCount - 1))
        }
        return (owners, memberCount)
    }

    private func shares(_ owners: [Int?], _ memberCount: Int) -> [Int] {
        (0..<memberCount).map { member in owners.count { $0 == member } }
    }

    @Test func sharesDifferByAtMostOneAndTheOldestGetMore() {
        var random = RandomSource(seed: 1)
        for _ in 0..<500 {
            let (owners, memberCount) = Self.randomGroup(&random)
            let shares = shares(PartitionAssignment.targets(owners: owners, memberCount: memberCount), memberCount)
            #expect(shares.reduce(0, +) == owners.count && shares == shares.sorted(by: >))
            #expect(shares[0] - shares[memberCount - 1] <= 1)
        }
    }

    @Test func membersKeepTheirLowestPartitionsUpToTheirShare() {
        var random = RandomSource(seed: 2)
        for _ in 0..<500 {
            let (owners, memberCount) = Self.randomGroup(&random)
            let targets = PartitionAssignment.targets(owners: owners, memberCount: memberCount)
            for (member, share) in shares(targets, memberCount).enumerated() {
                let owned = owners.indices.filter { owners[$0] == member }
                #expect(owned.filter { targets[$0] == member } == Array(owned.prefix(share)))
            }
        }
    }

    @Test func targetIsTheSameAfterAnySubsetOfItsMoves() {
        var random = RandomSource(seed: 3)
        for _ in 0..<2_000 {
            let (owners, memberCount) = Self.randomGroup(&random)
            let targets = PartitionAssignment.targets(owners: owners, memberCount: memberCount)
            // A move has not begun, or the old owner has released the partition, or the new one has it.
            let later = zip(owners, targets).map { $0 == $1 ? $0 : [$0, nil, $1][random.integer(in: 0...2)] }
            #expect(PartitionAssignment.targets(owners: later, memberCount: memberCount) == targets)
        }
    }

    @Test func joinOrDepartureMovesOnlyTheShareOfThatMember() {
        var random = RandomSource(seed: 4)
        for _ in 0..<500 {
            let (owners, memberCount) = Self.randomGroup(&random)
            let settled = PartitionAssignment.targets(owners: owners, memberCount: memberCount)
            let joined = PartitionAssignment.targets(owners: settled, memberCount: memberCount + 1)
            #expect(zip(settled, joined).count { $0 != $1 } == owners.count / (memberCount + 1))
            let leaver = random.integer(in: 0...memberCount)
            let remaining = joined.map { $0 == leaver ? nil : $0.map { $0 > leaver ? $0 - 1 : $0 } }
            let left = PartitionAssignment.targets(owners: remaining, memberCount: memberCount)
            #expect(zip(remaining, left).allSatisfy { $0 == nil || $0 == $1 })
        }
    }

    @Test func groupWithoutMembersHasNoTargets() {
        #expect(PartitionAssignment.targets(owners: [nil, nil], memberCount: 0) == [nil, nil])
    }
}

struct PartitionGroupTests {
    @Test func workerWithAnotherCountIsRefusedWhileAnyMemberOrOwnerExists() {
        var log = TestLog()
        #expect(log.claim("g/members", worker: 1, count: 4) == granted(1))
        #expect(log.claim("g/3", worker: 1, count: 4) == granted(2))
        let mismatch = Outcome.refused(.partitionCountMismatch(current: 4))
        #expect(log.claim("g/members", worker: 2, count: 5) == mismatch && log.events == [])
        log.release(1, 1)
        #expect(log.claim("g/members", worker: 2, count: 5) == mismatch, "an owner is left")
        #expect(log.claim("g/0", worker: 2, count: 5) == mismatch)
        #expect(log.claim("other/0", worker: 2, count: 5) == granted(log.index))
        log.pulse(after: .seconds(10))
        #expect(log.claim("g/members", worker: 2, count: 5) == granted(log.index))
        #expect(log.violations == [])
    }

    @Test(arguments: ["g", "/0", "g/", "g/4", "g/01", "g/+1", "g/member", "g/00000"])
    func workerClaimsOnlyTheLeasesOfItsGroup(name: String) {
        var log = TestLog()
        #expect(log.claim(name, worker: 1, count: 4) == .refused(.malformed))
    }

    @Test func workerNeedsTheRightToItsWholeGroup() {
        var log = TestLog()
        func apply(_ operation: Command.Operation, as principal: String) -> Outcome? {
            var header = log.header()
            header.principal = principal
            return log.apply(Command(header, operation))
        }
        let rules = [("client/a", "g/members"), ("client/b", "g/")].map {
            RightsRule(principal: $0, right: .hold, prefix: $1)
        }
        _ = apply(.changeRights(.setRules(rules, replacing: 0)), as: "admin/a")
        var registration = Acquire(name: "g/members", holder: "h", ttl: .seconds(10), capacity: Limits.unlimited)
        registration.worker = GroupWorker(id: WorkerID(1), partitionCount: 4)
        #expect(
            apply(.acquire(registration), as: "client/a") == .refused(.denied(principal: "client/a", .hold, name: "g/"))
        )
        #expect(apply(.acquire(registration), as: "client/b") == granted(3))
    }

    @Test func limitsOfAGroupHold() {
        var log = TestLog()
        log.checksInvariants = false
        #expect(log.claim("g/members", worker: 1, count: 4_097) == .refused(.malformed))
        for worker in 1...1_024 as ClosedRange<UInt64> { log.claim("g/members", worker: worker, count: 4_096) }
        let full = Outcome.refused(.quotaExceeded(prefix: "g/members", limit: 1_024))
        #expect(log.claim("g/members", worker: 2_000, count: 4_096) == full)
        #expect(log.assigned(1_024) == [4_092, 4_093, 4_094, 4_095] && log.machine.violations() == [])
    }

    @Test func workerKeepsItsPartitionsWhenItRegistersAgain() throws {
        var log = TestLog()
        log.claim("g/members", worker: 1, count: 3)
        log.claim("g/members", worker: 2, count: 3)
        log.claim("g/2", worker: 1, count: 3)
        #expect(log.assigned(1) == [0, 2] && log.assigned(2) == [1] && log.assigned(3) == [])
        log.claim("g/members", worker: 1, count: 3)
        #expect(log.assigned(1) == [0, 2], "two registrations are one member")
        log.release(1, 1)
        #expect(log.assigned(1) == [2] && log.assigned(2) == [0, 1], "it is the youngest member now")

        let original = log.machine
        log.machine = try StateMachine(snapshot: original.snapshotBytes())
        #expect(log.assigned(1) == [2] && log.machine.digest == original.digest)
        #expect(log.claim("g/0", worker: 3, count: 2) == .refused(.partitionCountMismatch(current: 3)))
        #expect(log.violations == [])
    }

    @Test func onlyChangesThatAreNotMovesAffectTheAssignment() {
        var log = TestLog()
        log.claim("g/members", worker: 1, count: 4)
        log.claim("g/members", worker: 2, count: 4)
        #expect(log.assigned(2) == [2, 3])
        log.claim("g/0", worker: 1, count: 4)
        #expect(log.machine.groupChanges.map(\.affectsAssignment) == [false])
        // The worker still followed an older assignment.
        log.claim("g/3", worker: 1, count: 4)
        #expect(log.machine.groupChanges.map(\.affectsAssignment) == [true] && log.assigned(2) == [1, 2])
        log.release(4, 1)
        #expect(log.machine.groupChanges.map(\.affectsAssignment) == [true] && log.assigned(2) == [2, 3])
    }

    @Test func viewShowsOwnersThatAreNotMembers() throws {
        var log = TestLog()
        log.claim("g/members", worker: 1, count: 4)
        log.claim("g/0", worker: 2, count: 4)
        log.claim("g/1", worker: 2, count: 4)
        log.acquire("g/2", 3, holder: "x" + String(repeating: "é", count: 100))
        var examinedClaims = 0
        let view = log.machine.group(named: Array("g".utf8), examinedClaims: &examinedClaims)
        #expect(view.memberCount == 1 && view.workers.map(\.id.rawValue) == [1, 2, 0])
        #expect(view.workers[2].label == "x" + String(repeating: "é", count: 39))
        #expect(view.partitions.map(\.owner) == [1, 1, 2, nil] && view.partitions.allSatisfy { $0.target == 0 })
        var bytes: [UInt8] = []
        view.encode(into: &bytes)
        var reader = ByteReader(bytes.span.bytes)
        let decoded = try GroupView(decoding: &reader)
        #expect(decoded == view)
    }
}

extension TestLog {
    /// Registers a worker, or acquires a partition for it.
    @discardableResult fileprivate mutating func claim(_ name: String, worker: UInt64, count: Int) -> Outcome? {
        var acquire = Acquire(
            name: name, holder: "h", ttl: .seconds(10), capacity: name.hasSuffix("members") ? Limits.unlimited : 1)
        acquire.worker = GroupWorker(id: WorkerID(worker), partitionCount: count)
        return apply(Command(header(worker), .acquire(acquire)))
    }

    fileprivate mutating func assigned(_ worker: UInt64) -> [Int] {
        var examinedClaims = 0
        return machine.assignment(of: WorkerID(worker), inGroupNamed: Array("g".utf8), examinedClaims: &examinedClaims)
            .partitions
    }
}
