import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire
import Raft
import Testing

struct LevelTests {

    /// A cluster of one node that was founded at level 2.
    private func raised(_ configure: (inout ReplicaConfiguration) -> Void = { _ in }) throws -> SingleNode {
        let node = try SingleNode {
            $0.knownLevel = 2
            configure(&$0)
        }
        #expect(node.replica.machine.settings.level == 2)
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
        let response = try #require(response)
        try #require(response.header.kind == .refused)
        return try Refusal(decoding: response.body.span.bytes)
    }

    private func reopened(_ node: SingleNode, knowing level: UInt64) throws -> Replica {
        var disk = node.disk
        var configuration = node.replica.configuration
        configuration.knownLevel = level
        return try Replica.open(configuration, disk: &disk, seed: 9, now: node.now)
    }

    @Test func upgradeCanBeRolledBackUntilTheLevelIsRaised() throws {
        var node = try SingleNode { $0.version = ProgramVersion(number: "1.2.3", commit: "abc") }
        try restart(&node, knowing: 2)
        for _ in 0..<300 {
            node.time += 10_000_000
            node.runTurn()
        }
        let response = try #require(try node.request(.status, []))
        let status = try NodeStatus(decoding: response.body.span.bytes)
        #expect(status.levels == CommandLevels(supported: 2, active: 1) && status.version.description == "1.2.3 (abc)")
        #expect(try reopened(node, knowing: 1).machine.settings.level == 1)

        #expect(try raise(&node, to: 2)?.outcome().0 == .settingsChanged)
        #expect(try raise(&node, to: 2)?.outcome().0 == .settingsChanged)
        #expect(try raise(&node, to: 1)?.header.kind == .invalidRequest)
        #expect(node.replica.machine.settings.level == 2)
        #expect(throws: JournalError.self) { try reopened(node, knowing: 1) }
    }

    @Test func levelStaysWithinWhatIsSupported() throws {
        var node = try SingleNode()
        #expect(try raise(&node, to: 2)?.header.kind == .invalidRequest)
        #expect(node.replica.machine.settings.level == 1)
    }

    @Test func silentLearnerPreventsALevelRaise() throws {
        var node = try SingleNode()
        try restart(&node, knowing: 2)
        let isAdded = node.addLearner()
        #expect(isAdded)
        let silent = try refusal(try raise(&node, to: 2))
        #expect(silent.code == .notSupported && silent.message.hasPrefix("node 2 is not connected"))
        #expect(node.replica.machine.settings.level == 1)
    }

    @Test func levelIsNotRaisedDuringAMembershipChange() throws {
        var node = try SingleNode()
        try restart(&node, knowing: 2)
        node.isDiskWorking = false
        let isAppended = node.addLearner()
        #expect(isAppended)
        #expect(try refusal(try raise(&node, to: 2)).code == .inProgress)
    }

    @Test(arguments: [1, 2] as [UInt64]) func olderProgramCannotJoin(level: UInt64) throws {
        var node = try raised()
        let isAdded = node.addLearner(supporting: level)
        #expect(isAdded == (level == 2))
        let message = node.replica.automationStatus.message
        #expect(isAdded || message.contains("level 2") && message.contains("levels up to 1"))
    }

    @Test func noMemberIsAddedDuringALevelRaise() throws {
        var node = try SingleNode()
        try restart(&node, knowing: 2)
        node.isDiskWorking = false
        #expect(try raise(&node, to: 2) == nil)
        let isAdded = node.addLearner()
        #expect(!isAdded)
    }

    @Test func olderProgramRefusesANewerLog() throws {
        var node = try raised()
        // The next entries record in the journal that the raise is committed.
        for sequence in 1...3 as ClosedRange<UInt64> { _ = try node.acquire("jobs/a", sequence: sequence) }
        #expect(try reopened(node, knowing: 2).machine.settings.level == 2)
        let error = #expect(throws: JournalError.self) { try reopened(node, knowing: 1) }
        #expect(error?.code == "not_supported")
        let words = error?.description ?? ""
        #expect(words.contains("level of commands to 2") && words.contains("levels up to 1"))
    }

    @Test func olderProgramRefusesANewerSnapshot() throws {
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
        #expect(node.replica.journal.snapshot != nil)
        #expect(try reopened(node, knowing: 2).machine.settings.level == 2)
        let error = #expect(throws: JournalError.self) { try reopened(node, knowing: 1) }
        #expect(error?.code == "not_supported" && error?.description.contains("levels up to 1") == true)
    }

    @Test func backupKeepsTheLevel() throws {
        var node = try raised()
        // The next entries record in the journal that the raise is committed.
        for sequence in 1...3 as ClosedRange<UInt64> { _ = try node.acquire("jobs/\(sequence)", sequence: sequence) }

        // From the log of a stopped node.
        var disk = node.disk
        disk.endProcess()
        let stopped = try StoppedNode(recoveredFrom: &disk, seed: 3, knownLevel: 2).backup
        #expect(stopped.machine.settings.level == 2 && stopped.machine.digest == node.replica.machine.digest)
        let logError = #expect(throws: BackupError.self) {
            try StoppedNode(recoveredFrom: &disk, seed: 3, knownLevel: 1)
        }
        #expect(logError?.code == "not_supported")

        // From a running node.
        let file = try node.downloadAll(try node.beginDownload(atLeast: node.replica.appliedIndex))
        func read(_ file: [UInt8], knowing level: UInt64) throws -> Backup {
            var reader = BackupReader(name: "saved", hashSeed: 3, knownLevel: level)
            try reader.feed(file.span.bytes)
            return try reader.finish().0
        }
        for file in [stopped.file().bytes, file] {
            let error = #expect(throws: JournalError.self) { try read(file, knowing: 1) }
            #expect(error?.code == "not_supported" && error?.description.contains("levels up to 1") == true)

            let (_, directory) = try RestorationTests.restored(try read(file, knowing: 2))
            var configuration = ReplicaConfiguration(RestorationTests.declaration)
            func open(knowing level: UInt64) throws -> Replica {
                var disk = directory
                configuration.knownLevel = level
                return try Replica.open(configuration, disk: &disk, seed: 9, now: node.now)
            }
            let restored = try open(knowing: 2).machine
            #expect(restored.settings.level == 2 && restored.leaseCount == 3)
            let startError = #expect(throws: JournalError.self) { try open(knowing: 1) }
            #expect(startError?.code == "not_supported")
        }
    }

    @Test func clientsCannotUseClusterInstances() throws {
        var node = try SingleNode()
        #expect(try raise(&node, to: 1, as: .cluster)?.header.kind == .invalidRequest)
    }
}
