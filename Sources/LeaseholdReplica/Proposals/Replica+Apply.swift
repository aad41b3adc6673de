internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

extension Replica {
    /// Applies committed entries one by one, and answers the requests that wait for them.
    ///
    /// Once the turn has done its work, the rest waits for the next one.
    mutating func applyCommitted(now: TimeReading) {
        guard appliedIndex < committedIndex else { return }
        while appliedIndex < committedIndex, stopState != .stopped {
            if turn.applyWork >= configuration.admissionLimits.applyWorkPerTurn,
                raft.log.bytes(after: appliedIndex) < ReplicaLimits.unappliedBytes
            {
                output.hit(.applyDeferred)
                break
            }
            let index = raft.log.index(after: appliedIndex)
            guard let header = raft.header(at: index) else {
                // Consensus keeps entries in memory until they are applied.
                preconditionFailure("entry \(index) is committed and neither applied nor in memory")
            }
            do throws(UnsupportedCommandError) {
                try machine.applyEntry(header, of: raft.log, into: &turn.applyOutput)
            } catch {
                return terminate(output.logTooOld("entry \(index) \(error)"))
            }
            turn.applyWork += machine.workOfLastEntry
            if !turn.applyOutput.events.isEmpty { recordEvents(at: header.stamp) }
            notifyGroupSubscribers()
            audit?.recordEntry(header, of: raft.log, turn.applyOutput)
            if raft.isLeader, header.term == raft.term {
                output.metrics.value.countEntry(header, turn.applyOutput, log: raft.log, now: now.wall)
                if let claim = turn.applyOutput.futureClaim, health.outages.futureClaimLog.allow(now: now.monotonic) {
                    log(
                        .warning, "claim_from_future",
                        "\(claim.identity.isEmpty ? "a client" : claim.identity) renews claim \(claim.id), but the log has "
                            + "only reached entry \(index). Unless data directories were replaced by older copies, it "
                            + "has sent a wrong claim ID. If they were, leases can have two holders: stop all nodes, "
                            + "and use leasehold backup restore")
                }
            }
            switch turn.applyOutput.outcome {
            case .rightsChanged: enforceRights()
            case .credential where turn.applyOutput.hasRemovedCredentials: enforceProofs()
            default: break
            }
            // Every snapshot contains the bootstrap entry, and nodes that join later have it from the log.
            if appliedIndex == .zero, header.kind == .membership {
                bootstrap.payload = Self.payload(at: index, of: raft.log)
                watches.recordFirstIndex(index)
            }
            if StateIntegrity.isCheckpoint(header.logTime, after: applied.logTime) {
                health.integrity.recordCheckpoint(of: machine)
            }
            applied = AppliedPosition(index: index, logTime: header.logTime)
            proposals.entryApplied(index, term: header.term)
            respondToCompletedProposals()
            logLevelChange()
        }
        raft.step(.applied(through: appliedIndex), now: now, into: &turn.raftEffects)
    }

    private static func payload(at index: LogIndex, of log: borrowing RaftLog) -> [UInt8] {
        log.payload(at: index).copiedBytes
    }

    /// Answers the requests that the last applied entry has completed. Requests whose own entry was replaced get the
    /// outcome `unknown` (traps 15, 16).
    private mutating func respondToCompletedProposals() {
        var firstClaim = 0
        for position in proposals.completed.indices {
            let (request, isApplied) = proposals.completed[position]
            admission.release(request.ticket)
            guard isApplied else {
                respondOutcomeUnknown(to: request.requester)
                continue
            }
            let (start, owner) = (output.bytes.count, request.ticket.owner)
            let frame = responseHeader(for: request.requester, .outcome).begin(in: &output.bytes)
            if case .renewed = turn.applyOutput.outcome {
                let claims = firstClaim..<firstClaim + request.claimCount
                turn.applyOutput.encodeRenewal(of: claims, into: &output.bytes)
                if request.wantedRecordCount > 0 {
                    appendRecords(ofRenewed: claims.prefix(request.wantedRecordCount), for: owner, after: start)
                }
                firstClaim = claims.upperBound
            } else {
                turn.applyOutput.encodeOutcome(into: &output.bytes)
                if request.wantedRecordCount > 0, case .acquired(let claim, .holding) = turn.applyOutput.outcome {
                    appendRecord(heldBy: claim, at: 0, for: owner, after: start)
                } else if case .acquired(let claim, .waiting) = turn.applyOutput.outcome {
                    // A repeated acquire has another index than its claim, and extends nothing.
                    if claim.rawValue == appliedIndex.rawValue {
                        ResponseHeader.addCreatedClaim(at: frame, in: &output.bytes)
                    }
                } else if case .refused(.ended(.revoked, _)) = turn.applyOutput.outcome {
                    let revocation = machine.revocation(ofClaimIn: raft.log.payload(at: appliedIndex))
                    ResponseHeader.add(revocation: revocation, at: frame, in: &output.bytes)
                }
            }
            FrameWriter.finish(at: frame, in: &output.bytes)
            output.send(from: start, to: request.requester.connection)
        }
    }

    /// Appends the records of the renewed claims that hold their leases.
    private mutating func appendRecords(ofRenewed claims: Range<Int>, for owner: FairShare.Owner, after start: Int) {
        for position in claims.clamped(to: turn.applyOutput.renewedClaims.indices) {
            guard case .holding = turn.applyOutput.statuses[position] else { continue }
            appendRecord(
                heldBy: turn.applyOutput.renewedClaims[position], at: position - claims.lowerBound, for: owner,
                after: start)
        }
    }

    /// Appends the record of a lease to the response that begins at `start`, or a note that there is no room for it.
    private mutating func appendRecord(
        heldBy claim: ClaimID, at position: Int, for owner: FairShare.Owner, after start: Int
    ) {
        let fits = output.bytes.count - start < ReplicaLimits.recordBytesPerResponse
        grantedRecord(of: claim, at: position, for: owner, fits: fits)?.encode(into: &output.bytes)
    }

    /// The record of a holder's lease, if it has one. Its content is missing if the owner has had its share of this turn.
    private mutating func grantedRecord(
        of claim: ClaimID, at position: Int = 0, for owner: FairShare.Owner, fits: Bool = true
    ) -> GrantedRecord? {
        guard let record = machine.record(heldBy: claim) else { return nil }
        let ticket = Admission.Ticket(owner: owner, units: record.maxEncodedBytes, resource: .grantedRecords)
        let hasRoom = fits && admission.admits(ticket)
        if hasRoom { admission.take(ticket) }
        return GrantedRecord(position: position, record: hasRoom ? record : nil)
    }

    /// The notice that a claim holds its lease. Nil if it does not, or belongs to another identity than the connection.
    mutating func grantNotice(of claim: ClaimID, for connection: ConnectionID) -> GrantNotice? {
        guard let identity = sessions[connection]?.identity.bytes,
            let (token, ttl) = unsafe machine.tenure(ofHolder: claim, identity: identity.span.bytes)
        else { return nil }
        let owner = unsafe admission.owner(identity.span.bytes)
        let granted = grantedRecord(of: claim, for: owner, fits: !hasBackpressure(connection))
        return GrantNotice(claim: claim, token: token, ttl: ttl, granted: granted)
    }
}
