package import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdWire
internal import Raft

extension Replica {
    /// Stops the node gracefully: transfers its leadership, closes the journal, and then asks the driver to stop with
    /// the reason `requested`. Takes at most ``RaftNode/responseTimeout`` and a sync, after
    /// ``Declaration/stopWait``.
    package mutating func stop(now: TimeReading) {
        guard stopState == .running else { return }
        let context = automationContext(at: now)
        if !automation.value.beginStopWait(context, &output) { beginStop(now: now) }
    }

    /// Whether the driver should accept connections. False once a stop has begun.
    package var acceptsConnections: Bool { stopState == .running }

    mutating func beginStop(now: TimeReading) {
        log(.info, "stopping", "transferring leadership and closing the journal")
        stopState = .transferringLeadership(until: now.monotonic + raft.responseTimeout)
        if isInitialized, raft.isLeader { startTransfer(to: verdict?.bestSuccessor(of: raft), now: now) }
    }

    /// Continues a graceful stop.
    mutating func advanceStop(now: TimeReading) {
        if case .transferringLeadership(let until) = stopState,
            !isInitialized || !raft.isLeader || now.monotonic >= until
        {
            if raft.isLeader {
                output.hit(.stoppedWithoutTransfer)
            } else if raft.marks.contains(.transferBegun) {
                output.hit(.stoppedAfterTransfer)
            }
            stopState = .closingJournal(until: now.monotonic + ReplicaLimits.journalCloseTimeout)
            raft.step(.stop, now: now, into: &turn.raftEffects)
            processRaftEffects(now: now)
            respondToInterruptedRequests()
            journal.recordCommit(through: raft.commitIndex)
            journal.stop(now: now.monotonic, into: &output.diskEffects)
        }
        if case .closingJournal(let until) = stopState {
            // A journal without changes since its last clean end is already closed, and reports nothing.
            if journal.isStopped {
                terminate(.requested)
            } else if now.monotonic >= until {
                // The disk is full or stalled. The next start takes longer, because it has to check the journal.
                output.hit(.stoppedUnclean)
                log(
                    .warning, "journal_not_closed",
                    "the disk did not respond in time; the next start checks the journal"
                )
                terminate(.requested)
            }
        }
    }
}
