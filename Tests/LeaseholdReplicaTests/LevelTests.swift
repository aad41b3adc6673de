import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire
import Raft
import Simulator
import Testing

struct LevelTests {
    private let second = Member(
        id: NodeID(2), peerAddress: "127.0.0.1:3", clientAddress: "127.0.0.1:4", incarnation: Incarnation(77))

    /// A cluster of one node that supports level 2, and has raised the level.
    private func raised(_ configure: (inout ReplicaConfiguration) -> Void = { _ in }) throws -> SingleNode {
        var node = try SingleNode {
            $0.knownLevel = 2
            configure(&$0)
        }
        for _ in 0..<200 where node.replica.machine.settings.level < 2 {
            node.time += 10_000_000
            node.runTurn()
        }
        #expect(node.replica.machine.settings.level == 2)
        return node
    }

    private func reopened(_ node: SingleNode, knowing level: UInt64) throws -> Replica {
        var disk = node.disk
        var configuration = node.replica.configuration
        configuration.knownLevel = level
        return try Replica.open(configuration, disk: &disk, seed: 9, now: node.now)
    }

    @Test func singleNodeRaisesTheCommandLevel() throws {
        var node = try raised()
        let response = try #require(try node.request(.status, []))
        let status = try NodeStatus(decoding: response.body.span.bytes)
        #expect(status.levels == CommandLevels(supported: 2, active: 2))
        let last = node.replica.raft.lastIndex
        for _ in 0..<50 {
            node.time += 10_000_000
            node.runTurn()
        }
        #expect(node.replica.raft.lastIndex <= last + 1)
    }

    @Test func levelStaysWithinWhatIsSupported() throws {
        var node = try SingleNode()
        for _ in 0..<300 {
            node.time += 10_000_000
            node.runTurn()
        }
        #expect(node.replica.machine.settings.level == 1)
    }

    @Test func silentMemberPreventsALevelRaise() throws {
        var node = try SingleNode()
        var body: [UInt8] = []
        MembershipChangeRequest(.addLearner(second)).encode(into: &body)
        #expect(try node.request(.changeMembers, body)?.header.kind == .members)
        var later = node
        var configuration = node.replica.configuration
        configuration.knownLevel = 2
        later.replica = try Replica.open(configuration, disk: &later.disk, seed: 9, now: later.now)
        for _ in 0..<400 {
            later.time += 10_000_000
            later.runTurn()
        }
        #expect(later.replica.isLeader && later.replica.machine.settings.level == 1)
    }

    @Test func olderProgramCannotJoin() throws {
        var node = try raised()
        func ask(_ known: UInt64) throws -> SingleNode.Response? {
            var body: [UInt8] = []
            MembershipChangeRequest(.addLearner(second), supportedLevel: known).encode(into: &body)
            return try node.request(.changeMembers, body)
        }
        let response = try #require(try ask(1))
        #expect(response.header.kind == .refused)
        let refusal = try Refusal(decoding: response.body.span.bytes)
        #expect(refusal.code == .levelUnsupported && !refusal.code.isTransient)
        #expect(refusal.message.contains("level 2") && refusal.message.contains("levels up to 1"))
        #expect(try ask(2)?.header.kind == .members)
    }

    @Test func noMemberIsAddedDuringALevelRaise() throws {
        func change(_ change: MembershipChange, of node: inout SingleNode) throws -> SingleNode.Response {
            var body: [UInt8] = []
            MembershipChangeRequest(change).encode(into: &body)
            return try #require(try node.request(.changeMembers, body))
        }
        // A silent member prevents the raise until it is removed.
        var node = try SingleNode()
        #expect(try change(.addLearner(second), of: &node).header.kind == .members)
        node.replica = try reopened(node, knowing: 2)
        for _ in 0..<400 where !(node.replica.isLeader && node.replica.raft.hasCommittedInTerm) {
            node.time += 10_000_000
            node.runTurn()
        }
        node.connectClient()
        #expect(try change(.remove(NodeID(2)), of: &node).header.kind == .members)
        let before = node.replica.raft.lastIndex
        node.isDiskWorking = false
        node.runTurn()
        #expect(node.replica.raft.lastIndex == before + 1 && node.replica.machine.settings.level == 1)
        var third = second
        (third.id, third.incarnation) = (NodeID(3), Incarnation(78))
        let response = try change(.addLearner(third), of: &node)
        #expect(response.header.kind == .refused)
        let refusal = try Refusal(decoding: response.body.span.bytes)
        #expect(refusal.code == .changeInProgress && refusal.code.isTransient && refusal.retryAfter > .zero)
        #expect(node.replica.raft.membership.member(NodeID(3)) == nil)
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
            var configuration = ReplicaConfiguration(id: RestorationTests.node.id, listed: [RestorationTests.node])
            func open(knowing level: UInt64) throws -> Replica {
                var disk = directory
                configuration.knownLevel = level
                return try Replica.open(configuration, disk: &disk, seed: 9, now: node.now)
            }
            // No turn has run, so the level comes from the backup and not from a new raise.
            let restored = try open(knowing: 2).machine
            #expect(restored.settings.level == 2 && restored.leaseCount == 3)
            let startError = #expect(throws: JournalError.self) { try open(knowing: 1) }
            #expect(startError?.code == "not_supported")
        }
    }

    @Test func clientsCannotUseClusterInstances() throws {
        var node = try SingleNode()
        let command = Settings.raiseLevel(to: 1, newestSeen: node.replica.appliedLogTime)
        node.receiveFromClient(node.frame(command, correlation: 5))
        node.runTurn()
        #expect(try node.takeResponses().first?.header.kind == .invalidRequest)
    }
}
