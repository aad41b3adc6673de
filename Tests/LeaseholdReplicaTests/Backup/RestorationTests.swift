import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Raft
import TestSupport
import XCTest

final class RestorationTests: XCTestCase {
    static let node = ListedNode(id: NodeID(1), peerAddress: "10.0.0.9:7501", clientAddress: "10.0.0.9:7401")
    static let declaration = Declaration(
        alone: DeclaredNode(peerAddress: node.peerAddress, clientAddress: node.clientAddress))

    /// A wall clock this many seconds after 2025-06-15, when the backup was made.
    static func clock(_ seconds: UInt64) -> WallTime { WallTime((1_750_000_000 + seconds) * 1_000_000_000) }

    static func restored(
        _ backup: Backup, at clock: WallTime = clock(3600), quarantine: Nanoseconds = .seconds(86_400), seed: UInt64 = 5
    ) throws -> (plan: Restoration, disk: SimulatedDisk) {
        var plan = try Restoration(backup, as: node, at: clock, quarantine: quarantine, seed: seed)
        var disk = SimulatedDisk()
        try plan.make(on: &disk, configuration: ScriptedDirectory.configuration)
        return (plan, disk)
    }

    private func backup() throws -> Backup { try ScriptedDirectory.threeLeases().readStoppedNode().backup }

    func testRestoredDirectoryHasOneMember() throws {
        let backup = try backup()
        var (plan, disk) = try Self.restored(backup)
        // The whole directory is durable.
        disk.losePower()
        let node = try StoppedNode(recoveredFrom: &disk, seed: 2)
        XCTAssertEqual(node.owner, plan.identity)
        XCTAssertEqual(node.owner.node, NodeID(1))
        XCTAssertEqual(node.uncommittedCount, 0)
        XCTAssertEqual(node.backup.header, plan.header)
        XCTAssertEqual(node.backup.header.lastIndex.next, plan.firstIndex)
        XCTAssertEqual(node.backup.membership.members.map(\.id), [NodeID(1)])
        XCTAssertEqual(node.backup.membership.members[0].incarnation, plan.identity.incarnation)
        XCTAssertEqual(node.backup.membership.members[0].peerAddress, "10.0.0.9:7501")
        XCTAssertNotEqual(node.backup.header.cluster, backup.header.cluster)
        XCTAssertNotEqual(node.backup.header.cluster, .uninitialized)
        XCTAssertEqual(node.backup.header.lastTerm, backup.header.lastTerm)
        XCTAssertEqual(node.backup.machine.leaseCount, 3)
        assertEmpty(node.backup.machine.violations())
        XCTAssertEqual(node.backup.quarantineRemaining, .seconds(86_400))
        XCTAssertEqual(plan.quarantine, .seconds(86_400))
    }

    func testRestoredNodeCanBeBackedUpAgain() throws {
        let (plan, disk) = try Self.restored(try backup())
        var script = try ScriptedDirectory(
            goingOnWith: disk, node: NodeID(1), after: plan.header.lastIndex, term: plan.header.lastTerm)
        script.milliseconds = 1_000
        script.acquire("refused")
        let saved = try script.readStoppedNode()
        XCTAssertEqual(saved.backup.header.lastIndex, plan.firstIndex)
        XCTAssertEqual(saved.backup.machine.leaseCount, 3)
        XCTAssertEqual(saved.backup.header.cluster, plan.header.cluster)
        XCTAssertEqual(saved.backup.header.membershipIndex, plan.header.lastIndex)
    }

    func testQuarantineBlocksGrantsAfterARestore() throws {
        let backup = try backup()
        let (plan, _) = try Self.restored(backup)
        var (_, disk) = try Self.restored(backup)
        var machine = try StoppedNode(recoveredFrom: &disk, seed: 2).backup.machine
        var output = ApplyOutput()
        var index = plan.firstIndex
        func apply(_ command: Command, after time: Nanoseconds) throws -> Outcome? {
            var payload: [UInt8] = []
            command.encode(into: &payload)
            let stamp = EntryStamp(index: index, logTime: plan.header.logTime + time, wallTime: .zero)
            try machine.apply(payload.span.bytes, at: stamp, into: &output)
            index = index.next
            return output.outcome
        }
        func acquire(_ name: String, _ sequence: UInt64) -> Command {
            let request = RequestID(instance: ClientInstance(77), sequence: RequestSequence(sequence))
            let header = RequestHeader(
                request: request, lowestUnanswered: request.sequence, newestSeen: machine.logTime)
            return Command(header, .acquire(Acquire(name: name, holder: "h", ttl: .seconds(5))))
        }
        let held = try XCTUnwrap(machine.lease(named: "jobs/a").holders.first)
        _ = try apply(.renew([Renewal(claimID: held.claimID)]), after: .seconds(1))
        XCTAssertEqual(output.statuses, [.ended(.restored)])
        XCTAssertEqual(machine.lease(named: "jobs/a").holders.count, 1, "the old claim keeps its slot until it expires")
        guard case .refused(.quarantined(let remaining)) = try apply(acquire("new", 1), after: .seconds(2)) else {
            XCTFail("granted during the quarantine")
            return
        }
        XCTAssertEqual(remaining, .seconds(86_398))
        machine.applyEmpty(
            at: EntryStamp(index: index, logTime: plan.header.logTime + .seconds(86_399), wallTime: .zero),
            into: &output)
        index = index.next
        guard
            case .acquired(_, .holding(let token, _)) = try apply(acquire("jobs/a", 2), after: .seconds(86_400))
        else {
            XCTFail("not granted after the quarantine")
            return
        }
        XCTAssertGreaterThanOrEqual(token.rawValue, plan.firstIndex.rawValue)
        XCTAssertGreaterThan(token.rawValue, held.token.rawValue + 1 << 40)
    }

    func testQuarantineCanBeWaived() throws {
        let (plan, _) = try Self.restored(try backup(), quarantine: .zero)
        XCTAssertEqual(plan.quarantine, .zero)
    }

    func testBackupFromTheFutureIsRestoredAboveBothDatesUnlessTheClockIsUnset() throws {
        let backup = try backup()
        let plan = try Self.restored(backup, at: Self.clock(0) + .seconds(-400 * 86_400)).plan
        XCTAssertGreaterThan(plan.firstIndex, max(backup.header.lastIndex, LogIndex(ticksAt: backup.header.wallTime)))
        assertThrows(RestoreError.self) { try Self.restored(backup, at: WallTime(1)) }
    }

    func testUsedDirectoryIsNotOverwritten() throws {
        let backup = try backup()
        var (plan, disk) = try Self.restored(backup)
        let before = disk.allFiles
        assertThrows(JournalError.alreadyInitialized) { try plan.make(on: &disk) }
        XCTAssertEqual(disk.allFiles, before)
    }

    func testEachRestoreMakesANewCluster() throws {
        let backup = try backup()
        let first = try Self.restored(backup, seed: 1).plan
        let second = try Self.restored(backup, at: Self.clock(3601), seed: 2).plan
        XCTAssertNotEqual(first.header.cluster, second.header.cluster)
        XCTAssertNotEqual(first.identity.incarnation, second.identity.incarnation)
        // Neither is the old cluster, so both refuse its nodes.
        assertNotContains([first, second].map(\.header.cluster), backup.header.cluster)
    }

    func testTrap36_nodeOfTheOldClusterIsRefused() throws {
        let old = try ScriptedDirectory([1, 2, 3]).disk
        let plan = try Restoration(
            try backup(), as: ListedNode(id: NodeID(2), peerAddress: "a:1", clientAddress: "a:2"), at: Self.clock(60),
            quarantine: .seconds(86_400), seed: 9)
        XCTAssertEqual(plan.identity.node, NodeID(2))
        XCTAssertNotEqual(plan.identity.incarnation, Incarnation(22))
        // The directories differ in cluster ID and incarnation.
        var disk = old
        assertThrows(JournalError.self) {
            var visitor = IgnoringVisitor()
            _ = try Journal.recover(
                from: &disk, node: NodeID(2), cluster: plan.header.cluster,
                configuration: ScriptedDirectory.configuration, seed: 1, visitor: &visitor)
        }
    }

    func testTrap45_successiveRestoresShareNoToken() throws {
        // Each cluster issues tokens faster than any disk allows, and is then lost. The next one is restored from the
        // same backup, or from a backup of a restored cluster.
        for generations in 0...2 {
            var backup = try backup()
            var used: [Range<UInt64>] = [0..<backup.header.lastIndex.rawValue + 1]
            var seconds: UInt64 = 10
            for generation in 0...generations {
                var newest = backup
                for life in [60, 1, 2, 3_600, 400_000] as [UInt64] {
                    let plan = try Restoration(
                        backup, as: Self.node, at: Self.clock(seconds), quarantine: .zero, seed: seconds)
                    let first = plan.firstIndex.rawValue
                    let last = first + life * 1_000_000
                    for other in used {
                        XCTAssertGreaterThanOrEqual(first, other.upperBound + 1_000, "restored after \(seconds) s")
                    }
                    used.append(first..<last)
                    // The backup is made halfway, so it misses the later tokens.
                    if life == 2 {
                        newest = try Self.backup(plan, at: LogIndex(first + 1_000_000), Self.clock(seconds + 1))
                    }
                    seconds += life
                }
                if generation < generations { backup = newest }
            }
        }
    }

    /// A backup of a restored cluster as of an entry.
    private static func backup(_ plan: Restoration, at index: LogIndex, _ wall: WallTime) throws -> Backup {
        var (plan, disk) = (plan, SimulatedDisk())
        try plan.make(on: &disk, configuration: ScriptedDirectory.configuration)
        var machine = try StoppedNode(recoveredFrom: &disk, seed: 2).backup.machine
        var output = ApplyOutput()
        machine.applyEmpty(at: EntryStamp(index: index, logTime: machine.logTime, wallTime: wall), into: &output)
        return try Self.backup(of: machine, plan)
    }

    /// A backup with this state of a restored cluster.
    private static func backup(of machine: StateMachine, _ plan: Restoration) throws -> Backup {
        var header = plan.header
        (header.lastIndex, header.logTime, header.wallTime) = (machine.appliedIndex, machine.logTime, machine.wallTime)
        var frozen = machine
        var content: [UInt8] = []
        frozen.beginSnapshot()
        while !frozen.writeSnapshot(atMost: .max, into: &content) {}
        var writer = SnapshotFileWriter(header)
        writer.append(content.span.bytes)
        _ = writer.finish()
        return try Backup(file: writer.output)
    }

    func testInterruptedRestoreCanBeRepeated() throws {
        let backup = try backup()
        var made = 0
        for call in 1..<200 {
            var disk = SimulatedDisk()
            disk.script.failsAfter = call
            var plan = try Restoration(
                backup, as: Self.node, at: Self.clock(60), quarantine: .seconds(86_400), seed: UInt64(call))
            do throws(JournalError) {
                try plan.make(on: &disk, configuration: ScriptedDirectory.configuration)
                made = call
            } catch {}
            disk.losePower()
            disk.script.failsAfter = .max
            if made > 0 { break }
            var again = try Restoration(
                backup, as: Self.node, at: Self.clock(61), quarantine: .seconds(86_400), seed: 1_000 + UInt64(call))
            var owner: NodeID?
            do throws(JournalError) {
                try again.make(on: &disk, configuration: ScriptedDirectory.configuration)
                owner = again.identity.node
            } catch .alreadyInitialized {
                owner = plan.identity.node
            }
            XCTAssertEqual(owner, NodeID(1))
            XCTAssertEqual(try StoppedNode(recoveredFrom: &disk, seed: 1).backup.machine.leaseCount, 3)
        }
        XCTAssertGreaterThan(made, 15)
    }

    /// A directory that looked empty would bootstrap a cluster that begins at index 1 and has no quarantine.
    func testTrap45_interruptedRestoreCannotBootstrap() throws {
        let backup = try backup()
        var configuration = ReplicaConfiguration(Self.declaration)
        configuration.segmentBytes = ScriptedDirectory.configuration.segmentBytes
        let now = TimeReading(monotonic: MonotonicTime(1), wall: Self.clock(70))
        var (refused, opened, isMade) = (0, 0, false)
        for call in 0..<200 where !isMade {
            var disk = SimulatedDisk()
            disk.script.failsAfter = call
            var plan = try Restoration(backup, as: Self.node, at: Self.clock(60), quarantine: .seconds(86_400), seed: 5)
            do throws(JournalError) {
                try plan.make(on: &disk, configuration: ScriptedDirectory.configuration)
                isMade = true
            } catch {}
            for var image in disk.crashImages(.coarse) + [disk] {
                image.endProcess()
                image.script.failsAfter = .max
                let isEmpty = image.fileNames.isEmpty
                do {
                    let replica = try Replica.open(configuration, disk: &image, seed: 3, now: now)
                    if isEmpty { continue }
                    opened += 1
                    try requireEqual(replica.journal.identity.cluster, plan.header.cluster)
                    try requireEqual(replica.machine.leaseCount, 3)
                    try requireEqual(replica.appliedIndex, plan.header.lastIndex)
                } catch JournalError.restoreIncomplete {
                    refused += 1
                    // Another restore removes the incomplete files. It takes long, so it follows only some of the
                    // crashes.
                    guard refused % 4 == 1 else { continue }
                    var again = try Restoration(
                        backup, as: Self.node, at: Self.clock(61), quarantine: .seconds(86_400), seed: 6)
                    try again.make(on: &image, configuration: ScriptedDirectory.configuration)
                    image.losePower()
                    let replica = try Replica.open(configuration, disk: &image, seed: 3, now: now)
                    try requireEqual(replica.journal.identity.cluster, again.header.cluster)
                    try require(!image.fileNames.contains("restoring"))
                }
            }
        }
        XCTAssertTrue(isMade, "\(refused) refused, \(opened) opened")
        XCTAssertGreaterThan(refused, 20, "\(refused) refused, \(opened) opened")
        XCTAssertGreaterThan(opened, 2, "\(refused) refused, \(opened) opened")
    }
}
