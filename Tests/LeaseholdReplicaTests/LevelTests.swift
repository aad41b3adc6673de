import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire
import Raft
import TestSupport
import XCTest

final class LevelTests: XCTestCase {

    /// A cluster of one node that was initialized at level 2.
    private func raised(_ configure: (inout ReplicaConfiguration) -> Void = { _ in }) throws -> SingleNode {
        let node = try SingleNode {
            $0.knownLevel = 2
            configure(&$0)
        }
        XCTAssertEqual(node.replica.machine.settings.level, 2)
        return node
    }

    /// Restarts a node with a program of another level, and waits until it leads.
    private func restart(_ node: inout SingleNode, knowing level: UInt64) throws {
        node.replica = try reopened(node, knowing: level)
        for _ in 0..<400 where !(node.replica.isLeader && node.replica.raft.hasCommittedInTerm) {
            node.time += 10_000_000
            node.runTurn()
        }
        node.connectClient()
    }

    private func raise(
        _ node: inout SingleNode, to level: UInt64, as instance: ClientInstance = ClientInstance(9)
    ) throws -> SingleNode.Response? {
        let request = RequestID(instance: instance, sequence: RequestSequence(node.replica.raft.lastIndex.rawValue))
        let header = RequestHeader(
            request: request, lowestUnanswered: request.sequence, newestSeen: node.replica.appliedLogTime)
        node.receiveFromClient(node.frame(Command(header, .settings([SettingChange(.level, level)])), correlation: 5))
        node.runTurn()
        return try node.takeResponses().first
    }

    private func refusal(_ response: SingleNode.Response?) throws -> Refusal {
        let response = try XCTUnwrap(response)
        try requireEqual(response.header.kind, .refused)
        return try Refusal(decoding: response.body.span.bytes)
    }

    private func reopened(_ node: SingleNode, knowing level: UInt64) throws -> Replica {
        var disk = node.disk
        var configuration = node.replica.configuration
        configuration.knownLevel = level
        return try Replica.open(configuration, disk: &disk, seed: 9, now: node.now)
    }

    func testUpgradeCanBeRolledBackUntilTheLevelIsRaised() throws {
        var node = try SingleNode { ($0.knownLevel, $0.version) = (1, ProgramVersion(number: "1.2.3", commit: "abc")) }
        try restart(&node, knowing: 2)
        for _ in 0..<300 {
            node.time += 10_000_000
            node.runTurn()
        }
        let response = try XCTUnwrap(try node.request(.status, []))
        let status = try NodeStatus(decoding: response.body.span.bytes)
        XCTAssertEqual(status.levels, CommandLevels(supported: 2, active: 1))
        XCTAssertEqual(status.version.description, "1.2.3 (abc)")
        XCTAssertEqual(try reopened(node, knowing: 1).machine.settings.level, 1)

        XCTAssertEqual(try raise(&node, to: 2)?.outcome().0, .settingsChanged)
        XCTAssertEqual(try raise(&node, to: 2)?.outcome().0, .settingsChanged)
        XCTAssertEqual(try raise(&node, to: 1)?.header.kind, .invalidRequest)
        XCTAssertEqual(node.replica.machine.settings.level, 2)
        assertThrows(JournalError.self) { try reopened(node, knowing: 1) }
    }

    func testLevelStaysWithinWhatIsSupported() throws {
        var node = try SingleNode { $0.knownLevel = 1 }
        XCTAssertEqual(try raise(&node, to: 2)?.header.kind, .invalidRequest)
        XCTAssertEqual(node.replica.machine.settings.level, 1)
    }

    func testSilentLearnerPreventsALevelRaise() throws {
        var node = try SingleNode { $0.knownLevel = 1 }
        try restart(&node, knowing: 2)
        let isAdded = node.addLearner()
        XCTAssertTrue(isAdded)
        let silent = try refusal(try raise(&node, to: 2))
        XCTAssertEqual(silent.code, .notSupported)
        assertHasPrefix(silent.message, "node 2 is not connected")
        XCTAssertEqual(node.replica.machine.settings.level, 1)
    }

    func testLevelIsNotRaisedDuringAMembershipChange() throws {
        var node = try SingleNode { $0.knownLevel = 1 }
        try restart(&node, knowing: 2)
        node.isDiskWorking = false
        let isAppended = node.addLearner()
        XCTAssertTrue(isAppended)
        XCTAssertEqual(try refusal(try raise(&node, to: 2)).code, .inProgress)
    }

    func testOlderProgramCannotJoin() {
        forEachCase([1, 2] as [UInt64]) { level in
            var node = try raised()
            let isAdded = node.addLearner(supporting: level)
            XCTAssertEqual(isAdded, (level == 2))
            let message = node.replica.automationStatus.message
            XCTAssertTrue(isAdded || message.contains("level 2") && message.contains("levels up to 1"))
        }
    }

    func testNoMemberIsAddedDuringALevelRaise() throws {
        var node = try SingleNode { $0.knownLevel = 1 }
        try restart(&node, knowing: 2)
        node.isDiskWorking = false
        XCTAssertNil(try raise(&node, to: 2))
        let isAdded = node.addLearner()
        XCTAssertFalse(isAdded)
    }

    func testOlderProgramRefusesANewerLog() throws {
        var node = try raised()
        // The next entries record in the journal that the raise is committed.
        for sequence in 1...3 as ClosedRange<UInt64> { _ = try node.acquire("jobs/a", sequence: sequence) }
        XCTAssertEqual(try reopened(node, knowing: 2).machine.settings.level, 2)
        let error = assertThrows(JournalError.self) { try reopened(node, knowing: 1) }
        XCTAssertEqual(error?.code, "not_supported")
        let words = error?.description ?? ""
        assertContains(words, "level of commands to 2")
        assertContains(words, "levels up to 1")
    }

    func testOlderProgramRefusesANewerSnapshot() throws {
        var node = try raised {
            $0.snapshots.age = .milliseconds(100)
            $0.snapshots.logBytes = 1
            $0.retainedTailBytes = 0
        }
        for sequence in 1...40 as ClosedRange<UInt64> {
            _ = try node.acquire("jobs/\(sequence)", sequence: sequence)
            node.time += 100_000_000
            node.runTurn()
        }
        XCTAssertNotNil(node.replica.journal.snapshot)
        XCTAssertEqual(try reopened(node, knowing: 2).machine.settings.level, 2)
        let error = assertThrows(JournalError.self) { try reopened(node, knowing: 1) }
        XCTAssertEqual(error?.code, "not_supported")
        XCTAssertEqual(error?.description.contains("levels up to 1"), true)
    }

    func testBackupKeepsTheLevel() throws {
        var node = try raised()
        // The next entries record in the journal that the raise is committed.
        for sequence in 1...3 as ClosedRange<UInt64> { _ = try node.acquire("jobs/\(sequence)", sequence: sequence) }

        // From the log of a stopped node.
        var disk = node.disk
        disk.endProcess()
        let stopped = try StoppedNode(recoveredFrom: &disk, seed: 3, knownLevel: 2).backup
        XCTAssertEqual(stopped.machine.settings.level, 2)
        XCTAssertEqual(stopped.machine.digest, node.replica.machine.digest)
        let logError = assertThrows(BackupError.self) {
            try StoppedNode(recoveredFrom: &disk, seed: 3, knownLevel: 1)
        }
        XCTAssertEqual(logError?.code, "not_supported")

        // From a running node.
        let file = try node.downloadAll(try node.beginDownload(atLeast: node.replica.appliedIndex))
        func read(_ file: [UInt8], knowing level: UInt64) throws -> Backup {
            var reader = BackupReader(name: "saved", hashSeed: 3, knownLevel: level)
            try reader.feed(file.span.bytes)
            return try reader.finish().0
        }
        for file in [stopped.file().bytes, file] {
            let error = assertThrows(JournalError.self) { try read(file, knowing: 1) }
            XCTAssertEqual(error?.code, "not_supported")
            XCTAssertEqual(error?.description.contains("levels up to 1"), true)

            let (_, directory) = try RestorationTests.restored(try read(file, knowing: 2))
            var configuration = ReplicaConfiguration(RestorationTests.declaration)
            func open(knowing level: UInt64) throws -> Replica {
                var disk = directory
                configuration.knownLevel = level
                return try Replica.open(configuration, disk: &disk, seed: 9, now: node.now)
            }
            let restored = try open(knowing: 2).machine
            XCTAssertEqual(restored.settings.level, 2)
            XCTAssertEqual(restored.leaseCount, 3)
            let startError = assertThrows(JournalError.self) { try open(knowing: 1) }
            XCTAssertEqual(startError?.code, "not_supported")
        }
    }

    func testClientsCannotUseClusterInstances() throws {
        var node = try SingleNode()
        XCTAssertEqual(try raise(&node, to: 1, as: .cluster)?.header.kind, .invalidRequest)
    }
}
