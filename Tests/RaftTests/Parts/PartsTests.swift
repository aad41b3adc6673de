import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

final class LogClockTests: XCTestCase {
    private func time(_ milliseconds: Int64) -> MonotonicTime { MonotonicTime(UInt64(milliseconds) * 1_000_000) }

    func testLogTimeAdvancesByAtMostTwoHeartbeats() {
        var clock = LogClock(from: LogTime(5), at: time(1_000), heartbeat: .milliseconds(50))
        clock.advance(to: time(1_030))
        XCTAssertEqual(clock.logTime, LogTime(30_000_005))
        clock.advance(to: time(1_130))
        XCTAssertEqual(clock.logTime, LogTime(130_000_005))
        // Ten seconds without a reading count as two heartbeats.
        clock.advance(to: time(11_130))
        XCTAssertEqual(clock.logTime, LogTime(230_000_005))
    }

    func testEarlierReadingChangesNothing() {
        var clock = LogClock(from: .zero, at: time(100), heartbeat: .milliseconds(50))
        clock.advance(to: time(90))
        XCTAssertEqual(clock.logTime, .zero)
        clock.advance(to: time(110))
        XCTAssertEqual(clock.logTime, LogTime(10_000_000))
    }

    func testLogTimeSaturates() {
        var clock = LogClock(from: LogTime(.max), at: .zero, heartbeat: .milliseconds(50))
        clock.advance(to: MonotonicTime(.max))
        XCTAssertEqual(clock.logTime, .never)
    }

    func testNewLeaderContinuesTheLogTimeOfItsLastEntry() throws {
        var recovered = RaftRecovery(logMemoryBytes: 1 << 20)
        try recovered.recordHardState(term: Term(1), votedFor: nil)
        let bootstrapEntry = EntryBatch(membership([1]), at: 1, term: 1)
        try recovered.append(bootstrapEntry.headers[0], payload: bootstrapEntry.payload(at: 0))
        try recovered.append(EntryHeader(2, term: 1, logTime: 77_000), payload: RawSpan())
        var node = ScriptedNode(1, recovered)
        XCTAssertNil(node.raft.leaderLogTime)
        node.time = 60_000
        node.tick()
        node.persistAll()
        XCTAssertEqual(node.raft.header(at: LogIndex(3))?.logTime, LogTime(77_000))
        node.time += 30
        _ = node.propose()
        XCTAssertEqual(node.raft.header(at: LogIndex(4))?.logTime, LogTime(30_077_000))
        XCTAssertEqual(node.raft.leaderLogTime, LogTime(30_077_000))
        node.time += 5_000
        _ = node.propose()
        XCTAssertEqual(node.raft.header(at: LogIndex(5))?.logTime, LogTime(130_077_000))
    }
}

final class QuorumTests: XCTestCase {
    /// Every combination of small values for up to five voters.
    func testQuorumValueMatchesSorting() {
        for count in 1...5 as ClosedRange<UInt64> {
            let membership = membership(Array(1...count))
            var assignment = 0
            let limit = Int([1, 3, 9, 27, 81, 243][Int(count)])
            while assignment < limit {
                var rest = assignment
                let values = (0..<Int(count)).map { _ in
                    defer { rest /= 3 }
                    return UInt64(rest % 3)
                }
                let expected = values.sorted(by: >)[Int(count) / 2]
                XCTAssertEqual(Quorum.highestValue(in: membership) { values[Int($0.rawValue) - 1] }, expected)
                assignment += 1
            }
        }
    }

    func testJointQuorumNeedsBothMajorities() {
        let joint = membership([1, 2, 3], outgoing: [3, 4, 5])
        func reached(_ values: [UInt64: UInt64]) -> UInt64 {
            Quorum.highestValue(in: joint) { values[$0.rawValue] ?? 0 }
        }
        XCTAssertEqual(reached([1: 9, 2: 9]), 0)
        XCTAssertEqual(reached([1: 9, 2: 9, 4: 3, 5: 5]), 3)
        XCTAssertEqual(reached([2: 9, 3: 9, 4: 7]), 7)
        func tally(_ votes: [UInt64: Bool]) -> Quorum.Tally { Quorum.tally(joint) { votes[$0.rawValue] } }
        XCTAssertEqual(tally([1: true, 2: true]), .undecided)
        XCTAssertEqual(tally([1: true, 2: true, 4: true, 5: true]), .won)
        XCTAssertEqual(tally([1: true, 2: true, 4: false, 5: false]), .lost)
    }

    func testEmptyMembershipHasNoQuorum() {
        XCTAssertEqual(Quorum.highestValue(in: .none) { _ in 9 }, 0)
        XCTAssertNotEqual(Quorum.tally(.none) { _ in true }, .won)
        XCTAssertFalse(Quorum.isSoleVoter(NodeID(1), in: .none))
        XCTAssertTrue(Quorum.isSoleVoter(NodeID(1), in: membership([1], learners: [2])))
        XCTAssertFalse(Quorum.isSoleVoter(NodeID(1), in: membership([1], outgoing: [1, 2])))
    }
}

final class MembershipTests: XCTestCase {
    func testMembershipRoundTrips() throws {
        let original = membership([1, 2, 3], outgoing: [3, 4], learners: [9])
        let decoded = try Membership(payload: original.encoded().span.bytes)
        XCTAssertEqual(decoded, original)
        XCTAssertEqual(decoded.member(NodeID(9))?.clientAddress, "127.0.0.1:7409")
    }

    func testEntryNamesWhoHasRequestedTheMembership() throws {
        let original = membership([1, 2, 3])
        let payload = original.payload(requestedBy: "admin/ana")
        XCTAssertEqual(try Membership(payload: payload.span.bytes), original)
        XCTAssertEqual(Membership.requester(inEntry: payload.span.bytes), "admin/ana")
        XCTAssertEqual(original.payload(requestedBy: ""), original.encoded())
        XCTAssertEqual(Membership.requester(inEntry: original.encoded().span.bytes), "")
    }

    func testInconsistentMembershipIsRejected() {
        let cluster = ClusterID(high: 1, low: 1)
        let two = members([1, 2])
        func make(_ members: [Member], _ voters: [UInt64], _ learners: [UInt64] = []) -> Membership? {
            Membership(
                clusterID: cluster, members: members, voters: voters.map(NodeID.init),
                learners: learners.map(NodeID.init))
        }
        XCTAssertNotNil(make(two, [1, 2]))
        XCTAssertNil(make(two, []))
        XCTAssertNil(make(two, [1]))
        XCTAssertNil(make(two, [1, 2, 3]))
        XCTAssertNil(make(two, [1, 1, 2]))
        XCTAssertNil(make(two, [1, 2], [2]))
        XCTAssertNil(make(members([1, 1]), [1]))
        XCTAssertNil(make(members([0, 1]), [0, 1]))
        XCTAssertNil(make(members(Array(1...33)), Array(1...33)))
    }

    func testDamagedMembershipIsRejectedOrRoundTrips() {
        let bytes = membership([1, 2, 3], learners: [4]).encoded()
        for count in 0..<bytes.count {
            assertThrows(ByteDecodingError.self) { try Membership(payload: Array(bytes[..<count]).span.bytes) }
        }
        assertThrows(ByteDecodingError.trailingBytes) { try Membership(payload: (bytes + [0]).span.bytes) }
        var random = RandomSource(seed: 8)
        for _ in 0..<5_000 {
            var changed = bytes
            changed[Int(random.below(UInt64(bytes.count)))] = UInt8(random.below(256))
            if let decoded = try? Membership(payload: changed.span.bytes) { XCTAssertEqual(decoded.encoded(), changed) }
        }
    }
}

final class RecoveryTests: XCTestCase {
    func testRecoveryRestoresTheNode() throws {
        var recovered = try recovery(membership([1, 2, 3]), terms: [2, 2, 3], term: 5, votedFor: 2, commit: 2)
        try recovered.truncate(after: LogIndex(3))
        let node = ScriptedNode(1, recovered)
        XCTAssertEqual(node.raft.log.termList, [1, 2, 2])
        XCTAssertEqual(node.raft.term, Term(5))
        XCTAssertEqual(node.raft.votedFor, NodeID(2))
        XCTAssertEqual(node.raft.commitIndex, LogIndex(2))
        XCTAssertEqual(node.raft.durableIndex, LogIndex(3))
        XCTAssertEqual(node.raft.membership, membership([1, 2, 3]))
        XCTAssertEqual(node.raft.violations(), [])
    }

    func testDecreasingLogTimeIsRejected() throws {
        func entry(_ index: UInt64, at time: UInt64) -> EntryHeader {
            EntryHeader(
                index: LogIndex(index), term: .zero, logTime: LogTime(time), wallTime: .zero, kind: .empty,
                payloadCount: 0)
        }
        var recovered = RaftRecovery(logMemoryBytes: 1 << 20)
        try recovered.append(entry(1, at: 5), payload: RawSpan())
        assertThrows(RecoveryError.logTime(at: LogIndex(2))) {
            try recovered.append(entry(2, at: 4), payload: RawSpan())
        }
    }

    func testInconsistentJournalIsRejected() throws {
        var recovered = try recovery(membership([1, 2, 3]), terms: [2, 2], term: 4, commit: 2)
        assertThrows(RecoveryError.gap(expected: LogIndex(4), found: LogIndex(6))) {
            try recovered.append(EntryHeader(6, term: 4), payload: RawSpan())
        }
        assertThrows(RecoveryError.term(at: LogIndex(4))) {
            try recovered.append(EntryHeader(4, term: 5), payload: RawSpan())
        }
        assertThrows(RecoveryError.term(at: LogIndex(4))) {
            try recovered.append(EntryHeader(4, term: 1), payload: RawSpan())
        }
        assertThrows(RecoveryError.membership(at: LogIndex(4), .truncated)) {
            try recovered.append(EntryHeader(4, term: 4, kind: .membership), payload: RawSpan())
        }
        assertThrows(RecoveryError.termDecreased(Term(3))) {
            try recovered.recordHardState(term: Term(3), votedFor: nil)
        }
        assertThrows(RecoveryError.truncatedCommitted(LogIndex(1))) { try recovered.truncate(after: LogIndex(1)) }
        assertThrows(RecoveryError.commitBeyondLog(LogIndex(9))) { try recovered.commit(through: LogIndex(9)) }
        try recovered.append(EntryHeader(4, term: 4), payload: RawSpan())
        XCTAssertEqual(recovered.log.termList, [1, 2, 2, 4])
    }

    func testRecoveredTruncationRollsBackTheMembership() throws {
        var recovered = try recovery(membership([1, 2, 3]))
        let wider = EntryBatch(membership([1, 2, 3, 4]), at: 2, term: 1)
        try recovered.append(wider.headers[0], payload: wider.payload(at: 0))
        XCTAssertEqual(recovered.membership, membership([1, 2, 3, 4]))
        try recovered.truncate(after: LogIndex(1))
        XCTAssertEqual(recovered.membership, membership([1, 2, 3]))
    }
}
