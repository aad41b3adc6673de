import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import Raft

extension FrameSamples {
    private var envelope: PeerEnvelope {
        var progress = DirectoryProgress(process: Incarnation(30), batch: 31)
        progress.syncedBatch = 32
        return PeerEnvelope(
            sender: node, receiver: NodeIdentity(node: member.id, incarnation: member.incarnation), progress: progress)
    }

    mutating func addPeerLinks() {
        let hello = PeerHello(
            protocols: protocols, cluster: cluster, sender: node, receiver: envelope.receiver,
            progress: envelope.progress,
            peerAddress: "a:1", clientAddress: "b:2", levels: levels)
        for isResponse in [false, true] {
            add(
                "peer-hello", [hello], { $0.encodeFrame(isResponse: isResponse, into: &$1) },
                { try .init(decoding: $0) })
        }
        let pings = [
            PeerPing(correlation: correlation, requestsDiskSpace: true),
            PeerPing(
                correlation: correlation, report: .init(clock: MonotonicTime(1), applied: LogIndex(2), isDiskLow: true)),
        ]
        add("peer-ping", pings, { $0.encodeFrame(into: &$1) }, { try .init(decoding: $0) })
        let empty = NodeReport(peerAddress: "a:1", clientAddress: "b:2", process: Incarnation(3), identity: node)
        var (report, timer) = (empty, MemberTimer(id: member.id))
        (timer.silent, timer.caughtUp) = (.seconds(4), .seconds(5))
        (report.sequence, report.cluster, report.levels, report.fault) = (6, cluster, levels, .rolledBack)
        (report.committed, report.declared, report.firstEntry) = (snapshot.position, ["c:3"], [7])
        (report.joinRequest, report.seenCluster) = (ClusterID(high: 30, low: 31), ClusterID(high: 32, low: 33))
        (report.hasLeader, report.stopStage, report.newestMembershipIndex) = (true, .exiting, LogIndex(34))
        report.membership = Membership(clusterID: cluster, members: [member], voters: [member.id])
        (report.timers, report.condition) = ([timer], condition)
        report.hints = [AddressHint(name: "c:3", address: "10.0.0.3:3")]
        var other = empty
        (other.mayBootstrap, other.stopStage, other.fault) = (true, .waiting, .diverged)
        add("node-report", [empty, report, other], { $0.encodeFrame(into: &$1) }, { try .init(decoding: $0) })
        let (body, identity) = (Array("body".utf8), Array("client/a".utf8))
        add("forwarded") {
            _ = ForwardedRequest.encodeFrame(
                .get, body: body.span.bytes, as: identity.span.bytes, credential: CredentialID(1),
                actingNode: NodeID(3),
                correlation: CorrelationID(4), timeout: .seconds(5), into: &$0)
        } matches: {
            let found = try ForwardedRequest(decoding: $0)
            let numbers = [found.credential.rawValue, found.actingNode.rawValue, found.correlation.rawValue]
            let texts = [String(validating: found.body), String(validating: found.identity)]
            let (operation, timeout) = (found.operation, found.timeout)
            guard operation == .get, timeout == .seconds(5), numbers == [1, 3, 4] else { return false }
            return texts == ["body", "client/a"]
        }
    }

    mutating func addReplication() {
        let (envelope, snapshot, term) = (envelope, snapshot, Term(40))
        let (body, payload) = (FrameHeader.byteCount + PeerEnvelope.byteCount, [UInt8](1...3))
        let (index, earlier) = (LogIndex(41), Term(39))
        let entry = EntryHeader(
            index: index.next, term: term, logTime: LogTime(4), wallTime: WallTime(5), kind: .command,
            payloadCount: payload.count)
        let append = RaftMessage.Body.appendEntries(
            previousIndex: index, previousTerm: earlier, commit: LogIndex(6), round: 7, entryCount: 1)
        let bodies: [RaftMessage.Body] = [
            .requestPreVote(lastIndex: index, lastTerm: earlier), .preVoteResponse(granted: true),
            .requestVote(lastIndex: index, lastTerm: earlier, transfer: true), .voteResponse(granted: true), append,
            .appendEntriesResponse(.accepted(match: index), round: 1),
            .appendEntriesResponse(
                .rejected(previousIndex: index, hintIndex: LogIndex(1), hintTerm: earlier), round: 2),
            .timeoutNow, .removalNotice(index: index, indexTerm: earlier),
        ]
        for message in bodies.map({ RaftMessage(term: term, body: $0) }) {
            let entries = message.body == append ? [entry] : []
            add("raft") { bytes in
                let start = RaftMessageCodec.begin(message, envelope, in: &bytes)
                for entry in entries { EntryCodec.encode(entry, payload: payload.span.bytes, into: &bytes) }
                FrameWriter.finish(at: start, in: &bytes)
            } matches: {
                var batch = EntryBatch()
                let found = try RaftMessageCodec.decode($0, into: &batch)
                return found.envelope == envelope && found.message == message && batch.headers == entries
            }
        }
        tag(at: body + 8)
        add("snapshot") {
            SnapshotMessageCodec.encodeFrame(
                chunk: payload.span.bytes, at: 4, of: snapshot, term: term, envelope, into: &$0)
        } matches: {
            let found = try SnapshotMessageCodec.decode($0)
            let chunk = ReceivedSnapshotMessage.Content.chunk(
                offset: 4, bytes: $0.byteCount - payload.count..<$0.byteCount)
            return (found.envelope, found.term, found.reference, found.content) == (envelope, term, snapshot, chunk)
        }
        for reply in [SnapshotReply.next(offset: 1), .complete, .notNeeded, .busy, .refused] {
            add("snapshot") {
                SnapshotMessageCodec.encodeFrame(reply, to: snapshot, term: term, envelope, into: &$0)
            } matches: {
                try SnapshotMessageCodec.decode($0).content == .reply(reply)
            }
        }
        tag(at: body + 36)
    }
}
