import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdReplica
import LeaseholdWire
import Raft

/// Checks the promises that nodes make to each other and to clients, by decoding the bytes that they send.
///
/// A node votes once per term, also across crashes (property 2). What it acknowledges is durable (8). Every vote is
/// checked, and a sample of the append acknowledgements and client replies. The check runs the production recovery on a
/// copy of the sender's disk, or for a reply on copies of a quorum's disks.
struct DurabilityCheck {
    /// The candidate that received each vote.
    private var ballots: [Ballot: NodeID] = [:]
    private struct Ballot: Hashable {
        var voter: NodeID
        var term: Term
    }

    private var batch = EntryBatch()
    private var acknowledgementCount: UInt64 = 0
    private var replyCount: UInt64 = 0
    /// Number of promises compared with a disk.
    private(set) var comparedCount = 0
    /// One acknowledgement in this many is checked.
    static let acknowledgementSamplingInterval: UInt64 = 97
    /// One client reply in this many is checked.
    static let replySamplingInterval: UInt64 = 211

    init() {}

    /// Checks the frames that a node writes to a connection. They are complete, and their checksums need no
    /// verification.
    mutating func checkSentBytes(_ bytes: [UInt8], from node: SimulatedNode, _ world: World) {
        let all = unsafe bytes.span.bytes
        var start = 0
        while start + FrameHeader.byteCount <= all.byteCount {
            var reader = ByteReader(all.extracting(start..<all.byteCount))
            guard let length = try? reader.uint32(), length >= FrameHeader.byteCount,
                start + Int(length) <= all.byteCount
            else { return }
            let frame = all.extracting(start..<start + Int(length))
            start += Int(length)
            switch FrameKind(rawValue: unsafe frame.unsafeLoad(fromByteOffset: 9, as: UInt8.self)) {
            case .raftMessage:
                let body = frame.extracting(FrameHeader.byteCount..<frame.byteCount)
                if let received = try? RaftMessageCodec.decode(body, into: &batch) {
                    checkMessage(received, from: node, world)
                }
            case .raftAppendEntries:
                // Only the term is needed. It follows the envelope.
                var append = ByteReader(
                    frame.extracting(FrameHeader.byteCount + PeerEnvelope.byteCount..<frame.byteCount))
                if let term = try? append.uint64() { world.checks.checkAppendSender(Term(term), node, world) }
            case .response where !node.isOutsideCluster: checkReply(frame, from: node, world)
            default: break
            }
        }
    }

    private mutating func checkMessage(_ received: ReceivedRaftMessage, from node: SimulatedNode, _ world: World) {
        let term = received.message.term
        guard !node.declared.runsOnCopy else {
            if let promise = Self.promise(of: received.message.body, in: term) {
                world.violate(.diskCopiesDoNotVote, by: node.label, promise, "its directory is a copy")
            }
            return
        }
        if !node.declared.belongsToCluster {
            Self.checkWipedNode(received.message.body, in: term, node.label, &world.findings)
        }
        switch received.message.body {
        case .requestVote: checkVote(of: node, term, for: node.id, world)
        case .voteResponse(granted: true): checkVote(of: node, term, for: received.envelope.receiver.node, world)
        case .appendEntriesResponse(.accepted(let match), round: _):
            acknowledgementCount += 1
            guard acknowledgementCount % (Self.acknowledgementSamplingInterval * world.checks.samplingFactor) == 0,
                let held = node.running?.replica.raft.log.term(at: match)
            else {
                return
            }
            comparedCount += 1
            let image = node.durableImage(world.plan)
            Self.checkAcknowledgement(
                of: match, held, in: term, image.term,
                image.holds(match, held) ? held : image.term(at: match),
                image.failure, node.label,
                &world.findings)
        default: break
        }
    }

    /// A node whose directory was wiped has lost its promises. It must not vote, campaign or acknowledge entries
    /// until it has joined with a new ID (property 9).
    static func checkWipedNode(
        _ body: RaftMessage.Body, in term: Term, _ label: String, _ findings: inout Findings
    ) {
        guard let promise = promise(of: body, in: term) else { return }
        findings.add(
            .recoveryLosesNothing, by: label, promise, "its directory was wiped, and its earlier promises are lost")
    }

    private static func promise(of body: RaftMessage.Body, in term: Term) -> String? {
        switch body {
        case .requestVote: "campaigns in term \(term)"
        case .voteResponse(granted: true): "votes in term \(term)"
        case .appendEntriesResponse(.accepted(let match), round: _) where match > .zero:
            "acknowledges entry \(match) in term \(term)"
        default: nil
        }
    }

    /// Compares an acknowledgement with the sender's disk.
    static func checkAcknowledgement(
        of match: LogIndex, _ held: Term, in term: Term, _ diskTerm: Term, _ diskEntry: Term?,
        _ failure: String?, _ label: String, _ findings: inout Findings
    ) {
        findings.countEvaluation(of: .acknowledgedDataIsDurable)
        guard failure != nil || diskTerm < term || diskEntry != held else { return }
        findings.add(
            .acknowledgedDataIsDurable, by: label, "acknowledges entry \(match) of term \(held) in term \(term)",
            failure
                ?? "its disk has term \(diskTerm) and \(diskEntry.map { "an entry of term \($0)" } ?? "no entry") there"
        )
    }

    private mutating func checkVote(of node: SimulatedNode, _ term: Term, for candidate: NodeID, _ world: World) {
        comparedCount += 1
        let image = node.durableImage(world.plan)
        recordVote(
            node.id, term, candidate, diskState: HardState(term: image.term, votedFor: image.votedFor), image.failure,
            node.label, &world.findings)
    }

    /// Records a vote and compares it with the voter's disk.
    mutating func recordVote(
        _ voter: NodeID, _ term: Term, _ candidate: NodeID, diskState: HardState, _ failure: String?, _ label: String,
        _ findings: inout Findings
    ) {
        let ballot = Ballot(voter: voter, term: term)
        findings.countEvaluation(of: .oneVotePerTerm)
        if let other = ballots[ballot], other != candidate {
            findings.add(
                .oneVotePerTerm, by: label, "votes for \(candidate) in term \(term)",
                "it had voted for \(other) in that term")
        }
        ballots[ballot] = candidate
        let isPreserved = diskState.term > term || (diskState.term == term && diskState.votedFor == candidate)
        guard failure != nil || !isPreserved else { return }
        findings.add(
            .acknowledgedDataIsDurable, by: label, "votes for \(candidate) in term \(term)",
            failure
                ?? "its disk has a vote for \(diskState.votedFor?.description ?? "nobody") in term \(diskState.term)")
    }

    /// Checks that the entries on which a client reply is based are durable on a quorum.
    private mutating func checkReply(_ frame: RawSpan, from node: SimulatedNode, _ world: World) {
        let body = frame.extracting(droppingFirst: FrameHeader.byteCount)
        // Replies that a follower forwards were checked when the leader sent them.
        guard let response = try? ClientResponseView(decoding: body), response.header.kind == .outcome,
            let (index, term, membership) = node.running?.inPlace({ Self.replyPosition(of: $0) })
        else { return }
        replyCount += 1
        guard replyCount % (Self.replySamplingInterval * world.checks.samplingFactor) == 0, let term else { return }
        comparedCount += 1
        let memberships = world.checks.memberships.sendingMemberships(of: node.processIndex, now: membership)
        let holding = QuorumDurability.quorumHolding(index, term, by: memberships, world)
        world.findings.countEvaluation(of: .durableReplies)
        if holding.holds { return }
        Self.checkReply(
            at: index, term, holding.count, of: holding.of, holding.of / 2 + 1, node.label, &world.findings)
    }

    /// The entry that a reply to a client is based on, and the membership that decides about it. Nil for a reply that a
    /// follower forwards.
    private static func replyPosition(
        of replica: Replica
    ) -> (index: LogIndex, term: Term?, membership: Membership)? {
        guard replica.isLeader || replica.counters.requestsForwarded == 0 else { return nil }
        return (replica.appliedIndex, replica.raft.log.term(at: replica.appliedIndex), replica.raft.membershipInLog)
    }

    /// Compares a reply with the number of disks that hold the entry.
    static func checkReply(
        at index: LogIndex, _ term: Term, _ holding: Int, of nodes: Int, _ quorum: Int, _ label: String,
        _ findings: inout Findings
    ) {
        guard holding < quorum else { return }
        findings.add(
            .acknowledgedDataIsDurable, by: label, "answers a client at entry \(index) of term \(term)",
            "only \(holding) of \(nodes) disks have it")
    }
}
