import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdReplica
import Raft

/// The state of a leader's log clock after a turn.
struct LogClockSample: Hashable {
    var startCount = 0
    var term = Term.zero
    var logTime = LogTime.zero
    /// Log time of the last entry.
    var lastEntryTime = LogTime.zero
    /// True if a deadline is pending, everything is committed, and the leader can append.
    var requiresPulses = false
    /// Maximum log time without an entry while a deadline is pending.
    var pulse = Nanoseconds.zero

    init() {}

    /// Nil for a node that does not lead.
    init?(of replica: borrowing Replica, startCount: Int) {
        guard let logTime = replica.raft.leaderLogTime else { return nil }
        self.startCount = startCount
        self.logTime = logTime
        term = replica.raft.term
        lastEntryTime = replica.raft.log.lastLogTime
        let isAllCommitted = replica.raft.commitIndex == replica.raft.lastIndex
        let isTransferring = replica.raft.isTransferring
        requiresPulses = replica.machine.hasPendingDeadlines && isAllCommitted && !isTransferring
        pulse = replica.machine.settings.pulse
    }
}

/// Checks the leaders' log clocks.
///
/// Between two turns a log clock advances by two heartbeats at most: holders do not pay for the time in which the
/// leader did not run (property 12, trap 46). While a deadline is pending, the leader appends a pulse regularly,
/// because a leader change forgets the time since the last entry and would extend claims (property 16, trap 47).
struct LogClockCheck {
    private var previousSamples: [LogClockSample?]
    /// For each leader, the log time since which pulses are required.
    private var pulsesRequiredSince: [LogTime]
    /// Two heartbeats.
    private let maxStep: Nanoseconds

    init(nodeCount: Int, heartbeat: Nanoseconds) {
        previousSamples = [LogClockSample?](repeating: nil, count: nodeCount)
        pulsesRequiredSince = [LogTime](repeating: .zero, count: nodeCount)
        maxStep = heartbeat * 2
    }

    mutating func check(_ clock: LogClockSample?, of nodeIndex: Int, _ label: String, _ findings: inout Findings) {
        defer { previousSamples[nodeIndex] = clock }
        guard let clock else {
            pulsesRequiredSince[nodeIndex] = .zero
            return
        }
        // A pulse that failed because the log was full or a transfer was in progress is retried after a heartbeat. A
        // pulse that just became due is sent in the next turn.
        let isPulseShorter = clock.pulse < previousSamples[nodeIndex]?.pulse ?? .zero
        if !clock.requiresPulses || isPulseShorter { pulsesRequiredSince[nodeIndex] = clock.logTime + maxStep }
        let silence = clock.logTime - clock.lastEntryTime
        if clock.requiresPulses, clock.logTime >= pulsesRequiredSince[nodeIndex], silence > clock.pulse + maxStep {
            findings.add(
                .abandonedLeasesBecomeFree, by: label, "appended no entry for \(silence) of log time",
                "a claim is due and nothing is in progress, so a clock entry is due after \(clock.pulse)")
        }
        guard let then = previousSamples[nodeIndex], then.startCount == clock.startCount, then.term == clock.term else {
            return
        }
        let passed = clock.logTime - then.logTime
        guard passed > maxStep else { return }
        findings.add(
            .noEarlyExpiration, by: label, "advances log time by \(passed) in one turn",
            "it may advance by at most \(maxStep), however long the leader was stalled")
    }
}
