import LeaseholdBase
import Raft

@testable import Simulator

/// Elections, logs, commits and restarts.
enum LogScenarios {
    static let scenarios: [CheckScenario] = leaders + lives + logs + commits + promises

    static let leaders: [CheckScenario] = [
        .init(.oneLeaderPerTerm, "two nodes lead a term") {
            var leaders = TermLeaders()
            _ = leaders.recordLeader(Term(3), NodeID(1), "node 1", &$0)
            _ = leaders.recordLeader(Term(3), NodeID(2), "node 2", &$0)
        },
        .init(.oneLeaderPerTerm, "a node sends an append of another leader's term") {
            var leaders = TermLeaders()
            _ = leaders.recordLeader(Term(3), NodeID(1), "node 1", &$0)
            leaders.checkAppendSender(Term(3), NodeID(2), "node 2", &$0)
        },
        .init(.oneLeaderPerTerm, "a node sends an append of a term without a leader") {
            TermLeaders().checkAppendSender(Term(3), NodeID(2), "node 2", &$0)
        },
        .init(nil, "each term has one leader, which sends its appends") {
            var leaders = TermLeaders()
            _ = leaders.recordLeader(Term(3), NodeID(1), "node 1", &$0)
            _ = leaders.recordLeader(Term(3), NodeID(1), "node 1", &$0)
            leaders.checkAppendSender(Term(3), NodeID(1), "node 1", &$0)
            _ = leaders.recordLeader(Term(4), NodeID(2), "node 2", &$0)
            leaders.checkAppendSender(Term(3), NodeID(1), "node 1", &$0)
        },
    ]

    private static func facts(life: Int = 1, _ change: (inout NodeObservation) -> Void) -> NodeObservation {
        var facts = NodeObservation(nodeIndex: 0, startCount: life)
        facts.term = Term(5)
        facts.votedFor = NodeID(1)
        facts.isLeader = true
        facts.lastIndex = LogIndex(20)
        facts.commitIndex = LogIndex(15)
        facts.appliedIndex = LogIndex(14)
        facts.durableState = HardState(term: Term(5), votedFor: NodeID(1))
        facts.durableIndex = LogIndex(18)
        facts.durableTerm = Term(5)
        change(&facts)
        return facts
    }

    private static func turn(
        _ property: Property?, _ what: String, _ change: @escaping @Sendable (inout NodeObservation) -> Void
    )
        -> CheckScenario
    {
        .init(property, what) {
            var lives = NodeHistoryCheck(nodeCount: 1)
            lives.checkTurn(facts { _ in }, "node 1", &$0)
            lives.checkTurn(facts(change), "node 1", &$0)
        }
    }

    private static func start(
        _ property: Property?, _ what: String, at index: Term? = Term(5),
        _ change: @escaping @Sendable (inout NodeObservation) -> Void
    ) -> CheckScenario {
        .init(property, what) {
            var lives = NodeHistoryCheck(nodeCount: 1)
            lives.checkTurn(facts { _ in }, "node 1", &$0)
            let after = facts(life: 2) {
                $0.isLeader = false
                change(&$0)
            }
            lives.checkStart(after, "node 1", termAt: { $0 == LogIndex(18) ? index : nil }, &$0)
        }
    }

    static let lives: [CheckScenario] = [
        turn(.nothingGoesBack, "a term goes back") {
            $0.term = Term(4)
            $0.isLeader = false
        },
        turn(.nothingGoesBack, "a vote is taken back") { $0.votedFor = NodeID(2) },
        turn(.nothingGoesBack, "a durable term goes back") {
            $0.durableState = HardState(term: Term(4), votedFor: nil)
        },
        turn(.nothingGoesBack, "commit goes back") { $0.commitIndex = LogIndex(14) },
        turn(.nothingGoesBack, "applied goes back") { $0.appliedIndex = LogIndex(13) },
        turn(.nothingGoesBack, "a leader cuts its log") { $0.truncationCount = 1 },
        turn(.nothingGoesBack, "a leader's log ends sooner") { $0.lastIndex = LogIndex(19) },
        turn(nil, "a leader goes on") {
            $0.lastIndex = LogIndex(25)
            $0.commitIndex = LogIndex(20)
            $0.appliedIndex = LogIndex(20)
        },
        turn(nil, "a leader steps down and follows another") {
            $0.isLeader = false
            $0.term = Term(6)
            $0.votedFor = NodeID(2)
            $0.truncationCount = 1
            $0.lastIndex = LogIndex(16)
        },
        start(.nothingGoesBack, "a restart forgets the term") {
            $0.term = Term(4)
            $0.votedFor = nil
        },
        start(.nothingGoesBack, "a restart forgets the vote") { $0.votedFor = nil },
        start(.recoveryLosesNothing, "a restart lacks what was durable", at: nil) { $0.lastIndex = LogIndex(17) },
        start(.recoveryLosesNothing, "a restart has another entry where one was durable", at: Term(4)) {
            $0.lastIndex = LogIndex(20)
        },
        start(nil, "a restart forgets what was not durable") {
            $0.lastIndex = LogIndex(18)
            $0.commitIndex = LogIndex(3)
            $0.appliedIndex = LogIndex(3)
        },
    ]

    static let logs: [CheckScenario] = [
        .init(.logMatching, "two entries have the same term and index") {
            var bench = LogFixture()
            bench.append(0, 1, "a", &$0)
            bench.append(1, 1, "b", &$0)
        },
        .init(.logMatching, "the same entry follows different entries") {
            var bench = LogFixture()
            bench.append(0, 1, "a", &$0)
            bench.append(0, 3, "c", &$0)
            bench.append(1, 2, "b", &$0)
            bench.append(1, 3, "c", &$0)
        },
        .init(.logMatching, "the entries of a term start at two indices") {
            var bench = LogFixture()
            bench.append(0, 1, "a", &$0)
            bench.append(0, 2, "b", &$0)
            bench.append(1, 2, "b", &$0)
        },
        .init(.logMatching, "an entry is replaced within its term") {
            var bench = LogFixture()
            bench.append(0, 1, "a", &$0)
            bench.append(0, 1, "b", &$0)
            bench.cut(0, after: 1)
            bench.append(0, 1, "c", &$0)
        },
        .init(.logMatching, "recovery returns another entry") {
            var bench = LogFixture()
            bench.append(0, 1, "a", &$0)
            bench.logs[1] = RaftRecovery(logMemoryBytes: 1 << 20)
            bench.append(1, 1, "b", &$0)
            bench.follow(1, life: 2, &$0)
        },
        .init(nil, "a conflicting entry is replaced") {
            var bench = LogFixture()
            bench.append(0, 1, "a", &$0)
            bench.append(1, 1, "a", &$0)
            bench.append(0, 1, "b", &$0)
            bench.append(1, 2, "c", &$0)
            bench.cut(0, after: 1)
            bench.append(0, 2, "c", &$0)
            bench.append(1, 2, "d", &$0)
            bench.append(0, 2, "d", &$0)
        },
        .init(.noEarlyExpiration, "log time runs faster than true time") {
            var bench = LogFixture()
            bench.append(0, 1, "a", &$0)
            $0.now = 1_000_000_000
            bench.append(0, 1, "b", logTime: 1_020_000_000, &$0)
        },
        .init(.noEarlyExpiration, "log time runs backward") {
            var bench = LogFixture()
            $0.now = 2_000_000_000
            bench.append(0, 1, "a", logTime: 1_000_000_000, &$0)
            // A log that still has the previous entry would refuse the next one.
            try? bench.logs[0].startLog(after: LogPosition(index: bench.logs[0].log.lastIndex, term: Term(1)))
            bench.append(0, 1, "b", logTime: 999_999_999, &$0)
        },
        .init(nil, "log time runs at the maximum clock rate, and stands still") {
            var bench = LogFixture()
            bench.append(0, 1, "a", &$0)
            $0.now = 1_000_000_000
            bench.append(0, 1, "b", logTime: 1_010_000_000, &$0)
            $0.now = 9_000_000_000
            bench.append(0, 2, "c", logTime: 1_010_000_000, &$0)
        },
    ]

    private static func twoOfThree(_ findings: inout Findings) -> LogFixture {
        var bench = LogFixture()
        for node in 0..<2 {
            bench.append(node, 1, "a", &findings)
            bench.append(node, 1, "b", &findings)
        }
        bench.commit(0, 2, in: 1, &findings)
        return bench
    }

    static let commits: [CheckScenario] = [
        .init(.leaderCompleteness, "a leader lacks a committed entry") {
            var bench = twoOfThree(&$0)
            bench.append(2, 1, "a", &$0)
            bench.lead(2, 2, &$0)
        },
        .init(.leaderCompleteness, "a leader has another entry at a committed index") {
            var bench = twoOfThree(&$0)
            bench.append(2, 1, "a", &$0)
            bench.append(2, 2, "c", &$0)
            bench.lead(2, 3, &$0)
        },
        .init(.stateMachineSafety, "a node applies another entry") {
            var bench = twoOfThree(&$0)
            bench.append(2, 1, "a", &$0)
            bench.append(2, 2, "c", &$0)
            bench.apply(0, 2, digest: 7, &$0)
            bench.apply(2, 2, digest: 7, &$0)
        },
        .init(.stateMachineSafety, "two nodes derive different states from the same entries") {
            var bench = twoOfThree(&$0)
            bench.apply(0, 2, digest: 6, &$0)
            bench.apply(1, 2, digest: 8, &$0)
        },
        .init(.committedEntriesAreNeverLost, "another entry is committed at the same index") {
            var bench = twoOfThree(&$0)
            bench.append(2, 1, "a", &$0)
            bench.append(2, 2, "c", &$0)
            bench.commit(2, 2, in: 2, &$0)
        },
        .init(.committedEntriesAreNeverLost, "a commit follows another entry at a committed index") {
            var bench = twoOfThree(&$0)
            bench.append(2, 1, "a", &$0)
            bench.append(2, 2, "c", &$0)
            bench.append(2, 2, "d", &$0)
            bench.commit(2, 3, in: 2, &$0)
        },
        .init(.commitsAreDurable, "a leader commits an entry of an earlier term by counting replicas") {
            CommitCheck.checkTerm(LogIndex(4), Term(2), leaderTerm: Term(3), by: "node 1", &$0)
        },
        .init(.commitsAreDurable, "a leader commits an entry that it does not have") {
            CommitCheck.checkTerm(LogIndex(4), nil, leaderTerm: Term(3), by: "node 1", &$0)
        },
        .init(.commitsAreDurable, "two of five disks have a committed entry") {
            CommitCheck.checkQuorum(LogIndex(4), Term(3), holding: 2, of: 5, by: "node 1", &$0)
        },
        .init(nil, "an old leader need not have entries of later terms") {
            var bench = twoOfThree(&$0)
            bench.lead(0, 2, &$0)
            bench.lead(1, 3, &$0)
            bench.append(2, 1, "a", &$0)
            bench.lead(2, 1, &$0)
            bench.commit(1, 2, in: 3, &$0)
            bench.apply(0, 2, digest: 8, &$0)
            bench.apply(1, 2, digest: 8, &$0)
            CommitCheck.checkTerm(LogIndex(4), Term(3), leaderTerm: Term(3), by: "node 1", &$0)
            CommitCheck.checkQuorum(LogIndex(4), Term(3), holding: 3, of: 5, by: "node 1", &$0)
        },
    ]

    private static let fives = HardState(term: Term(5), votedFor: NodeID(2))

    static let promises: [CheckScenario] = [
        .init(.oneVotePerTerm, "a node votes twice in a term") {
            var promises = DurabilityCheck()
            promises.recordVote(NodeID(1), Term(5), NodeID(2), diskState: fives, nil, "node 1", &$0)
            let other = HardState(term: Term(5), votedFor: NodeID(3))
            promises.recordVote(NodeID(1), Term(5), NodeID(3), diskState: other, nil, "node 1", &$0)
        },
        .init(.acknowledgedDataIsDurable, "a vote is not durable") {
            var promises = DurabilityCheck()
            let before = HardState(term: Term(4), votedFor: NodeID(2))
            promises.recordVote(NodeID(1), Term(5), NodeID(2), diskState: before, nil, "node 1", &$0)
        },
        .init(.acknowledgedDataIsDurable, "another vote is durable") {
            var promises = DurabilityCheck()
            let other = HardState(term: Term(5), votedFor: nil)
            promises.recordVote(NodeID(1), Term(5), NodeID(2), diskState: other, nil, "node 1", &$0)
        },
        .init(.acknowledgedDataIsDurable, "the disk of a voter is unreadable") {
            var promises = DurabilityCheck()
            promises.recordVote(NodeID(1), Term(5), NodeID(2), diskState: fives, "damaged", "node 1", &$0)
        },
        .init(.acknowledgedDataIsDurable, "an acknowledged entry is not durable") {
            DurabilityCheck.checkAcknowledgement(
                of: LogIndex(9), Term(4), in: Term(5), Term(5), nil, nil, "node 1", &$0)
        },
        .init(.acknowledgedDataIsDurable, "another entry is durable") {
            DurabilityCheck.checkAcknowledgement(
                of: LogIndex(9), Term(4), in: Term(5), Term(5), Term(3), nil, "node 1", &$0)
        },
        .init(.acknowledgedDataIsDurable, "the term of an acknowledgement is not durable") {
            DurabilityCheck.checkAcknowledgement(
                of: LogIndex(9), Term(4), in: Term(5), Term(4), Term(4), nil, "node 1", &$0)
        },
        .init(.acknowledgedDataIsDurable, "a client gets an answer that one of three disks has") {
            DurabilityCheck.checkReply(at: LogIndex(9), Term(4), 1, of: 3, 2, "node 1", &$0)
        },
        .init(.recoveryLosesNothing, "a node with a wiped directory votes") {
            DurabilityCheck.checkWipedNode(.voteResponse(granted: true), in: Term(5), "node 1", &$0)
        },
        .init(.recoveryLosesNothing, "a node with a wiped directory campaigns") {
            let question = RaftMessage.Body.requestVote(lastIndex: .zero, lastTerm: .zero, transfer: false)
            DurabilityCheck.checkWipedNode(question, in: Term(5), "node 1", &$0)
        },
        .init(nil, "a node with a wiped directory refuses to vote") {
            DurabilityCheck.checkWipedNode(.voteResponse(granted: false), in: Term(5), "node 1", &$0)
            DurabilityCheck.checkWipedNode(.preVoteResponse(granted: true), in: Term(5), "node 1", &$0)
        },
        .init(nil, "promises are kept") {
            var promises = DurabilityCheck()
            promises.recordVote(NodeID(1), Term(5), NodeID(2), diskState: fives, nil, "node 1", &$0)
            promises.recordVote(NodeID(1), Term(5), NodeID(2), diskState: fives, nil, "node 1", &$0)
            let later = HardState(term: Term(6), votedFor: nil)
            promises.recordVote(NodeID(3), Term(5), NodeID(2), diskState: later, nil, "node 3", &$0)
            DurabilityCheck.checkAcknowledgement(
                of: LogIndex(9), Term(4), in: Term(5), Term(6), Term(4), nil, "node 1", &$0)
            DurabilityCheck.checkReply(at: LogIndex(9), Term(4), 2, of: 3, 2, "node 1", &$0)
        },
    ]
}
