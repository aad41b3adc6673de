#if PLANTED_BUGS
internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// Wrong behaviour, which the simulator must detect.
extension Replica {
    mutating func respondFromOwnState(
        _ operation: RequestOperation, _ body: RawSpan, _ requester: Requester
    ) -> Bool {
        guard operation == .get || operation == .list else { return false }
        if operation == .get, let request = try? GetRequest(decoding: body) {
            respondToRead(
                .get(name: request.name.copiedBytes, after: request.after),
                from: requester, staleness: .zero)
        } else if let request = try? ListRequest(decoding: body) {
            let (prefix, after) = (request.prefix.copiedBytes, request.after.copiedBytes)
            respondToRead(
                .list(prefix: prefix, after: after, limit: request.limit, identitiesFor: nil), from: requester,
                staleness: .zero)
        }
        return true
    }

    mutating func respond(to requester: Requester, fromMemory outcome: Outcome) {
        let header = responseHeader(for: requester, .outcome)
        output.send(to: requester.connection) { bytes in
            let start = header.begin(in: &bytes)
            outcome.encode(into: &bytes)
            FrameWriter.finish(at: start, in: &bytes)
        }
    }

    /// Writes the lines of a command as if it were already committed, and its lease free.
    mutating func auditProposal(_ command: RawSpan, at index: LogIndex) {
        guard let header = raft.header(at: index) else { return }
        var output = ApplyOutput()
        var empty = StateMachine(settings: machine.settings)
        let stamp = EntryStamp(index: index, logTime: header.logTime, wallTime: header.wallTime)
        do throws(UnsupportedCommandError) { try empty.apply(command, at: stamp, into: &output) } catch { return }
        audit?.recordEntry(header, of: raft.log, output)
    }

    mutating func changeRoleWithPlantedBug(to role: RaftRole, previousLeader previous: NodeID?, now: TimeReading) {
        if planted(.doneAfterTermChange), role == .leader { failPendingRequests() }
        if planted(.deposedLeaderPulse), role == .follower, previous == configuration.id,
            machine.hasPendingDeadlines
        {
            _ = raft.propose(.empty, payload: RawSpan(), now: now)
        }
    }
}
#endif
