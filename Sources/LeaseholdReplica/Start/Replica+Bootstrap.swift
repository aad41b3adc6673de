internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdWire
internal import Raft

/// Stores the first entry of a new cluster, which ``Automation`` provides.
extension Replica {
    /// Handles that the bootstrap entry is durable.
    mutating func handleBootstrapEntryStored(now: TimeReading) {
        bootstrap.persist = nil
        // A node that is stopping takes no further part. Its next start finds the entry.
        guard stopState == .running, let entry = automation.value.finishInitialization() else { return }
        startConsensus(with: entry, now: now)
        // The requests pass the entry on to the other founders.
        let context = automationContext(at: now)
        automation.value.requestReports(olderThan: .zero, context, &output)
    }

    mutating func storeBootstrapEntry(_ entry: BootstrapEntry) {
        let number = PersistNumber(1)
        bootstrap.persist = number
        journal.setCluster(entry.membership.clusterID)
        // Objections against this directory count from now on.
        automation.value.nextCheck = turn.endedAt
        journal.beginAppend(
            number: number, issuedIn: entry.header.term,
            hardState: (entry.hardState.term, entry.hardState.votedFor), truncateAfter: nil, commitIndex: .zero)
        unsafe journal.appendEntry(entry.header, payload: entry.payload.span.bytes)
    }

    /// Starts consensus. The cluster's first entry is durable on this node.
    private mutating func startConsensus(with entry: BootstrapEntry, now: TimeReading) {
        do throws(UnsupportedCommandError) { try unsafe machine.begin(with: entry.payload.span.bytes) } catch {
            return terminate(output.logTooOld("entry \(entry.header.index) \(error)"))
        }
        var recovery = RaftRecovery(logMemoryBytes: configuration.logMemoryBytes)
        do throws(RecoveryError) { try recovery.recordBootstrap(entry) } catch {
            preconditionFailure("this node has created or checked the bootstrap entry: \(error)")
        }
        raft = RaftNode(
            configuration: configuration.raftConfiguration(incarnation: identity.incarnation), recovery: recovery,
            seed: random.next(), now: now)
        raft.step(.abstain(automation.value.objections.abstains), now: now, into: &turn.raftEffects)
        raft.scheduleFirstElection()
        bootstrap.complete(payload: entry.payload)
        log(
            .info, "bootstrapped",
            "cluster \(entry.membership.clusterID) has \(entry.membership.voters.count) nodes, and begins at index "
                + "\(entry.header.index)")
        updateLinks()
        closeEarlyClients()
    }
}
