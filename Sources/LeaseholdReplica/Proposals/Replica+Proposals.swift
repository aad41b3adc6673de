internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdWire
internal import Raft

/// Entries that this leader proposes: the clients' commands, and pulses that advance the log time.
extension Replica {
    // MARK: Commands

    /// Validates a client command against the local state, then proposes it unchanged.
    ///
    /// The state machine validates it again when it is applied, because the state may have changed by then.
    /// - Parameter identity: The verified identity of the client. The command must act for it, and for no other.
    mutating func handleCommand(_ bytes: RawSpan, _ requester: Requester, as identity: RawSpan, now: TimeReading) {
        guard raft.isLeader, stopState == .running else { return respondNotLeader(to: requester) }
        guard bytes.byteCount <= ReplicaLimits.commandBytes else {
            return refuseRequest(requester, with: Refusal(.malformed, message: "the command is too long"))
        }
        do throws(ByteDecodingError) {
            let view = try CommandView(bytes)
            guard isValid(view, bytes, requester, as: identity, now: now) else { return }
            if machine.isPowerless(identity) {
                return addRead(.outcomeWithoutEntry(bytes.copiedBytes), from: requester, as: identity, now: now)
            }
            if case .renew(let renewals) = view.operation {
                return addRenewal(view, renewals, requester, as: identity, now: now)
            }
            propose(view, bytes, requester, as: identity, now: now)
        } catch {
            let code: ErrorCode = error == .unsupported ? .notSupported : .malformed
            refuseRequest(requester, with: Refusal(code, message: "the command cannot be read"))
        }
    }

    /// Whether a command is valid and allowed. If not, refuses it.
    private mutating func isValid(
        _ view: borrowing CommandView, _ bytes: RawSpan, _ requester: Requester, as identity: RawSpan, now: TimeReading
    ) -> Bool {
        let changesRights = view.kind == .changeRights
        if !view.acts(onlyFor: identity) {
            refuseRequest(requester, with: foreignIdentityRefusal(for: identity))
        } else if changesRights, let error = machine.authorizationError(for: view) {
            // Validating a list of rules takes milliseconds, so the right is checked first.
            refuseInvalidRequest(requester, with: error)
        } else if let error = view.validationError(under: machine.settings, knownLevel: configuration.knownLevel) {
            refuseInvalidRequest(requester, with: error)
        } else if let error = machine.authorizationError(for: view) {
            denyRequest(.command, bytes, requester, as: identity, with: error, now: now)
        } else if let level = raisedLevel(of: view), let refusal = refusal(ofRaiseTo: level) {
            output.hit(.levelRaiseRefused)
            refuseRequest(requester, with: refusal)
        } else if changesRights, let refusal = blockRefusal(bytes) {
            refuseRequest(requester, with: refusal)
        } else if view.kind == .changeCredentials, machine.credentials.isFull,
            case .changeCredentials(.create) = view.operation,
            !DateComparison(peers, raft.membership, now: now).isConfirmed
        {
            let message = "no majority confirms the leader's date, by which it would delete an expired credential"
            refuseRequest(
                requester, with: Refusal(.notReady, scope: .request, retryAfter: .seconds(1), message: message))
        } else if view.header.request.instance >= .clusterTiming {
            // Higher instances are reserved for the cluster's own commands.
            refuseInvalidRequest(requester, with: .malformed)
        } else if case .renew(let renewals) = view.operation, renewals.hasOverlongName {
            // Renewals are never refused for lack of disk space, so nobody may use them to fill the journal.
            refuseInvalidRequest(requester, with: .nameInvalid)
        } else if case .renew(let renewals) = view.operation, renewals.count > machine.maxRenewedClaims(of: identity) {
            let name = Text.string(identity)
            let message = "no rule allows '\(name)' to hold a lease; \(Right.hold.advice(for: name, prefix: nil))"
            refuseRequest(requester, with: Refusal(.denied, message: message))
        } else {
            return true
        }
        return false
    }

    /// Appends a valid command to the log, if the share of its identity has room for its work.
    private mutating func propose(
        _ view: borrowing CommandView, _ bytes: RawSpan, _ requester: Requester, as identity: RawSpan, now: TimeReading
    ) {
        if view.operation.mayGrowState, let refusal = diskRefusal() { return refuseRequest(requester, with: refusal) }
        let (client, owner, time) = (view.header.request.instance, admission.owner(identity), nextLogTime(now: now))
        let work =
            machine.estimatedWork(of: view, at: time, pending: proposals.growth)
            + machine.estimatedWork(
                ofAcknowledgementIn: view, after: proposals.lowestUnanswered(of: client, owner),
                pending: proposals.growth)
            + bytes.byteCount * Work.byte + dueWorkPerEntry(at: time)
        let isUrgent = view.traits.priority == .urgent
        guard let ticket = admit(requester, as: identity, to: .proposals, units: work, isUrgent: isUrgent) else {
            return
        }
        if machine.isRestored { proposals.holdQuarantine(automation.value.quarantineHold, &raft, now: now) }
        // A release or a block must not overtake the renewals of an earlier turn. After a revocation, the log has no
        // renewal that came with that credential.
        if proposals.renewals.isDeferred || view.kind == .changeCredentials { proposeRenewalBatch(now: now) }
        switch raft.propose(.command, payload: bytes, now: now) {
        case .appended(let index, let term):
            let request = PendingProposals.Request(
                requester: requester, ticket: ticket, growth: PendingGrowth(view),
                wantedRecordCount: view.wantedRecordCount)
            proposals.add(request, index: index, term: term)
            if raisedLevel(of: view) != nil {
                output.hit(.levelRaised)
                proposals.levelRaise.appended(at: index)
            }
            if view.kind == .changeCredentials { proposals.lastCredentialChange = index }
            if case .changeCredentials(.revoke(let credential)) = view.operation {
                let applied = appliedIndex
                proposals.revocations = proposals.revocations.filter { $0.index > applied } + [(credential, index)]
            }
            return proposals.recordLowestUnanswered(view.header.lowestUnanswered, of: client, owner)
        case .notLeader, .transferring: respondNotLeader(to: requester)
        case .tooManyUncommitted: refuseRequest(requester, with: logFullRefusal())
        }
        admission.release(ticket)
    }

    /// The log time of an entry that is appended now, or a later one.
    private func nextLogTime(now: TimeReading) -> LogTime {
        (raft.leaderLogTime ?? appliedLogTime) + max(.zero, now.monotonic - turn.endedAt)
    }

    /// The work that the entry of a command will do for expirations, if so many are due that renewals would wait for
    /// them. Each entry records some, so a long queue of cheap commands would record them all.
    private mutating func dueWorkPerEntry(at time: LogTime) -> Int {
        if let work = turn.dueWorkPerEntry { return work }
        let due = machine.estimatedDueWork(at: time, limit: ReplicaLimits.maxUnchargedDueWork)
        let work = due.total < ReplicaLimits.maxUnchargedDueWork ? 0 : due.perEntry
        turn.dueWorkPerEntry = work
        return work
    }

    // MARK: Identities without rights

    /// Answers a command without an entry, after a quorum has confirmed that this node's state is current.
    ///
    /// A new leader may not have applied the entry that has created a claim, and must not tell its holder that the claim
    /// is unknown. For the same reason, no earlier command of the identity may be pending.
    mutating func respondWithoutEntry(to command: [UInt8], from requester: Requester, as identity: RawSpan) {
        guard machine.isPowerless(identity), admission.usage(of: .proposals, by: admission.owner(identity)) == 0,
            let view = try? CommandView(unsafe command.span.bytes)
        else {
            return refuseRequest(requester, with: Refusal(.notReady, scope: .request, retryAfter: .milliseconds(5)))
        }
        output.hit(.answeredWithoutEntry)
        let start = output.bytes.count
        let frame = responseHeader(for: requester, .outcome).begin(in: &output.bytes)
        machine.encodeOutcomeWithoutEntry(of: view, into: &output.bytes)
        FrameWriter.finish(at: frame, in: &output.bytes)
        output.send(from: start, to: requester.connection)
    }

    // MARK: Refusals

    /// The refusal of a command that names another identity than that of its connection.
    private func foreignIdentityRefusal(for identity: RawSpan) -> Refusal {
        let own = String(decoding: identity.copiedBytes, as: UTF8.self)
        let message =
            own.isEmpty
            ? "the command names an identity, but this connection has no verified identity"
            : "the command names another identity than \(own), the verified identity of this connection"
        return Refusal(.denied, message: message)
    }

    /// The refusal of a command that may add a claim or a record, if the disks are low.
    private mutating func diskRefusal() -> Refusal? {
        guard !hasSpaceForLeases() else {
            if journal.isDiskLow { output.hit(.acceptedOnLowDisk) }
            return nil
        }
        output.hit(.diskLowRefused)
        requestDiskSpace()
        return Refusal(
            .diskLow, retryAfter: .seconds(1),
            message: "no majority of the nodes has free disk space for new leases: make room on the full disks")
    }

    private mutating func logFullRefusal() -> Refusal {
        output.hit(.logFullRefused)
        return Refusal(.overloaded, retryAfter: retryDelay, message: "the log is full")
    }

    // MARK: Renewals

    /// Adds a renewal to the batch.
    private mutating func addRenewal(
        _ renewal: borrowing CommandView, _ claims: borrowing RenewalsView, _ requester: Requester,
        as identity: RawSpan, now: TimeReading
    ) {
        let work =
            machine.estimatedWork(of: renewal, at: appliedLogTime, pending: proposals.growth) + claims.items.byteCount
            * Work.byte
        guard let ticket = admit(requester, as: identity, to: .proposals, units: work, isUrgent: true) else { return }
        if !proposals.renewals.hasRoom(forBytes: claims.items.byteCount, claimCount: claims.count) {
            proposeRenewalBatch(now: now)
        }
        let request = PendingProposals.Request(
            requester: requester, ticket: ticket, claimCount: claims.count, wantedRecordCount: renewal.wantedRecordCount
        )
        // A batch that is due needs no lookups.
        let isRoutine =
            now.monotonic < proposals.renewals.deadline
            && machine.isRoutine(claims, at: nextLogTime(now: now))
        proposals.addRenewal(claims.items, of: request, isRoutine: isRoutine, now: now.monotonic)
    }

    /// Ends a turn: proposes the collected renewals, unless they can wait for others.
    mutating func proposeRenewalBatchIfDue(now: TimeReading) {
        guard !proposals.renewals.isEmpty else { return }
        guard now.monotonic < proposals.renewals.deadline, stopState == .running else {
            return proposeRenewalBatch(now: now)
        }
        output.hit(.renewalsDeferred)
        proposals.deferRenewals()
    }

    /// Proposes the collected renewals as one entry.
    mutating func proposeRenewalBatch(now: TimeReading) {
        guard !proposals.renewals.isEmpty else { return }
        if proposals.renewals.requests.count > 1 { output.hit(.renewalsBatched) }
        switch proposals.proposeRenewals(to: &raft, now: now) {
        case .appended: return
        case .notLeader, .transferring:
            for request in proposals.renewals.requests { respondNotLeader(to: request.requester) }
        case .tooManyUncommitted:
            let refusal = logFullRefusal()
            for request in proposals.renewals.requests { refuseRequest(request.requester, with: refusal) }
        }
        for request in proposals.renewals.requests { admission.release(request.ticket) }
        proposals.removeRenewals()
    }

    // MARK: Pulses

    /// Proposes an empty entry if something in the state is due on the log clock, or if much log time has passed since
    /// the last entry. A leader change loses that time (trap 47).
    mutating func proposePulse(now: TimeReading) {
        guard let clock = raft.leaderLogTime, proposals.pulse.isAllowed(now: now.monotonic), isPulseDue(at: clock)
        else { return }
        let isForDeadline = machine.nextDue.map { $0 <= clock } ?? false
        if appendPulse(now: now) {
            output.hit(isForDeadline ? .pulseForDeadline : .pulseAfterInterval)
        } else {
            output.hit(.pulseRefused)
            // The log is full. Waiting avoids a busy loop.
            proposals.pulse.wait(until: now.monotonic + configuration.heartbeat)
        }
    }

    /// Appends an empty entry.
    /// - Returns: False if the log is full or this node does not lead.
    mutating func appendPulse(now: TimeReading) -> Bool {
        guard case .appended(let index, _) = raft.propose(.empty, payload: RawSpan(), now: now) else { return false }
        output.counters.pulses &+= 1
        proposals.pulse.appended(at: index)
        return true
    }

    private func isPulseDue(at clock: LogTime) -> Bool {
        if let due = machine.nextDue, due <= clock { return true }
        return clock - raft.log.lastLogTime >= maxPulseInterval
    }

    /// How much log time may pass without an entry.
    ///
    /// If nothing can expire, it is a fraction of the time for which requests are remembered. Nodes tell clients the
    /// log time, and the first request of a client would be refused as expired if that were older.
    private var maxPulseInterval: Nanoseconds {
        if machine.hasPendingDeadlines { return machine.settings.pulse }
        let idle =
            machine.hasJobs || machine.hasExpiringRecords || machine.hasTimedPauses
            ? ReplicaLimits.completionPulseInterval : machine.settings.retention / 4
        return max(machine.settings.pulse, idle)
    }

    /// When a pulse may be due on the monotonic clock. The log clock is never faster.
    var pulseDeadline: MonotonicTime {
        guard let clock = raft.leaderLogTime, proposals.pulse.inFlight == nil, !raft.isTransferring else {
            return .never
        }
        let due = min(machine.nextDue ?? .never, raft.log.lastLogTime + maxPulseInterval)
        return max(proposals.pulse.earliest, turn.endedAt + max(.zero, due - clock))
    }
}
