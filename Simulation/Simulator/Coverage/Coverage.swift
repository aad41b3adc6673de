import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdJournal
import LeaseholdReplica
import Raft

/// The coverage marks of the production code that were hit, as one bit per mark. Runs in different processes can be
/// merged.
package struct Coverage: Codable, Hashable, Sendable {
    /// Marks of Raft.
    package var raft: UInt128 = 0
    /// Marks of the lease state machine.
    package var machine: UInt128 = 0
    /// Marks of the journal and its recovery.
    package var journal: UInt128 = 0
    /// Marks of the replica.
    package var replica: UInt128 = 0
    /// Marks of the client core.
    package var client: UInt128 = 0

    /// No marks.
    package init() {}

    /// All marks.
    package static let allMarks = {
        var all = Coverage()
        all.raft = bits(RaftMark.self)
        all.machine = bits(StateMachineMark.self)
        all.journal = bits(JournalMark.self)
        all.replica = bits(ReplicaMark.self)
        all.client = bits(ClientMark.self)
        return all
    }()

    private static func bits<Mark: CoverageMark>(_ type: Mark.Type) -> UInt128 {
        var marks = MarkSet<Mark>()
        for mark in Mark.allCases { marks.hit(mark) }
        return marks.bits
    }

    /// Adds the marks of another run.
    package mutating func add(_ other: Coverage) {
        raft |= other.raft
        machine |= other.machine
        journal |= other.journal
        replica |= other.replica
        client |= other.client
    }

    /// Adds the marks of a running node.
    mutating func add(_ node: borrowing SimulatedNode) {
        guard let replica = node.replica else { return }
        raft |= replica.raft.marks.bits
        machine |= replica.machine.marks.bits
        journal |= replica.journal.marks.bits
        self.replica |= replica.marks.bits
    }

    /// Adds the marks of a running client.
    mutating func add(_ client: borrowing SimulatedClient) { self.client |= client.core?.marks.bits ?? 0 }

    /// Adds the mark of a node that failed to start.
    mutating func add(_ error: JournalError) {
        guard let mark = JournalMark(error) else { return }
        var marks = MarkSet<JournalMark>()
        marks.hit(mark)
        journal |= marks.bits
    }

    /// Names of the marks, such as `raft.conflictTruncated`, by module.
    package var markNames: [String] {
        MarkSet<RaftMark>(bits: raft).map { "raft.\($0)" }
            + MarkSet<StateMachineMark>(bits: machine).map { "machine.\($0)" }
            + MarkSet<JournalMark>(bits: journal).map { "journal.\($0)" }
            + MarkSet<ReplicaMark>(bits: replica).map { "replica.\($0)" }
            + MarkSet<ClientMark>(bits: client).map { "client.\($0)" }
    }
}
