import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdPeerWire
import LeaseholdReplica
import LeaseholdWire
import Raft
import XCTest

/// A follower. The test plays its leader.
struct ScriptedFollower {
    var node: SingleNode
    /// A copy of the node that has continued. It provides the leader's entries and its snapshot.
    var ahead: SingleNode
    let snapshot: SnapshotReference
    let bytes: [UInt8]
    let leader = NodeIdentity(node: NodeID(2), incarnation: Incarnation(77))
    let connection = ConnectionID(slot: 7, generation: 1)
    let term: Term
    var round: UInt64 = 0

    init() throws {
        node = try SingleNode()
        let isAdded = node.addLearner()
        XCTAssertTrue(isAdded)
        node.verify(SingleNode.second)
        ahead = node
        for number in 1...40 as ClosedRange<UInt64> {
            _ = try ahead.acquire("jobs/\(number)", ttl: .seconds(600), sequence: number)
        }
        snapshot = try ahead.beginDownload(atLeast: ahead.replica.appliedIndex)
        bytes = try ahead.downloadAll(snapshot)
        term = node.replica.raft.term.next
        node.connectPeer(leader, over: connection)
        node.runTurn()
        sendHeartbeat()
    }

    private var identity: NodeIdentity {
        NodeIdentity(node: NodeID(1), incarnation: node.replica.journal.identity.incarnation)
    }
    private var envelope: PeerEnvelope { PeerEnvelope(sender: leader, receiver: identity) }

    private mutating func receiveFromLeader(endsTurn: Bool = true, _ encode: (inout [UInt8]) -> Void) {
        var frame: [UInt8] = []
        encode(&frame)
        _ = node.replica.received(connection, frame.span.bytes, now: node.now)
        if endsTurn { node.runTurn() }
    }

    /// Sends a heartbeat with up to this many missing entries, all of them committed.
    mutating func sendHeartbeat(feeding maxEntries: Int = 0, endsTurn: Bool = true) {
        round += 1
        let raft = node.replica.raft
        let (last, ahead) = (raft.lastIndex, ahead.replica.raft)
        let count = min(maxEntries, Int(ahead.lastIndex.rawValue - last.rawValue))
        let message = RaftMessage(
            term: term,
            body: .appendEntries(
                previousIndex: last, previousTerm: raft.log.term(at: last) ?? .zero,
                commit: count > 0 ? last + UInt64(count) : raft.commitIndex, round: round, entryCount: count))
        receiveFromLeader(endsTurn: endsTurn) { [envelope = envelope] in
            let start = RaftMessageCodec.begin(message, envelope, in: &$0)
            for offset in 0..<count {
                guard let header = ahead.header(at: last + UInt64(offset + 1)) else { continue }
                EntryCodec.encode(header, payload: ahead.log.payload(at: header.index), into: &$0)
            }
            FrameWriter.finish(at: start, in: &$0)
        }
    }

    /// Contradicts the term of the last committed entry.
    mutating func contradictCommittedEntry() {
        round += 1
        let message = RaftMessage(
            term: term,
            body: .appendEntries(
                previousIndex: node.replica.raft.commitIndex, previousTerm: term, commit: .zero, round: round,
                entryCount: 0))
        receiveFromLeader { [envelope = envelope] in RaftMessageCodec.encodeFrame(message, envelope, into: &$0) }
    }

    /// Sends a membership entry.
    mutating func send(_ membership: Membership, isCommitted: Bool) {
        send(.membership, membership.encoded(), isCommitted: isCommitted)
    }

    /// Sends an entry.
    mutating func send(_ kind: EntryKind, _ payload: [UInt8] = [], isCommitted: Bool) {
        round += 1
        let raft = node.replica.raft
        let last = raft.lastIndex
        let header = EntryHeader(
            index: last.next, term: term, logTime: raft.header(at: last)?.logTime ?? .zero, wallTime: node.now.wall,
            kind: kind, payloadCount: payload.count)
        let message = RaftMessage(
            term: term,
            body: .appendEntries(
                previousIndex: last, previousTerm: raft.log.term(at: last) ?? .zero,
                commit: isCommitted ? last.next : raft.commitIndex, round: round, entryCount: 1))
        receiveFromLeader { [envelope = envelope] in
            let start = RaftMessageCodec.begin(message, envelope, in: &$0)
            EntryCodec.encode(header, payload: payload.span.bytes, into: &$0)
            FrameWriter.finish(at: start, in: &$0)
        }
    }

    /// Sends the snapshot from an offset to its end.
    mutating func sendSnapshot(from start: Int = 0) {
        var at = start
        while at < bytes.count {
            let end = min(at + 500, bytes.count)
            send(at..<end)
            at = end
            runSeconds(1, leading: true)
        }
    }

    /// The node after a restart.
    func reopened() throws -> Replica {
        var disk = node.disk
        disk.endProcess()
        return try Replica.open(node.replica.configuration, disk: &disk, seed: 5, now: node.now)
    }

    /// Sends a chunk of the snapshot.
    mutating func send(_ range: Range<Int>) {
        receiveFromLeader { [bytes, snapshot, term, envelope = envelope] in
            SnapshotMessageCodec.encodeFrame(
                chunk: bytes.span.bytes.extracting(range), at: range.lowerBound, of: snapshot, term: term, envelope,
                into: &$0)
        }
    }

    /// Lets time pass, with or without heartbeats.
    mutating func runSeconds(_ seconds: Int, leading: Bool) {
        for _ in 0..<seconds * 5 {
            node.time += 200_000_000
            if leading { sendHeartbeat() } else { node.runTurn() }
        }
    }

    /// Whether the node creates a snapshot on request.
    mutating func createsSnapshots() throws -> Bool {
        try node.beginDownload(atLeast: node.replica.appliedIndex).index >= node.replica.appliedIndex
    }
}
