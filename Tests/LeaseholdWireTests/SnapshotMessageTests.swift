import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import Raft
import TestSupport
import XCTest

final class SnapshotMessageTests: XCTestCase {
    private let reference = SnapshotReference(
        position: LogPosition(index: LogIndex(700), term: Term(4)), byteCount: 1_000, checksum: 0xABCD_EF01)

    private func frame(_ reply: SnapshotReply) -> [UInt8] {
        var bytes: [UInt8] = []
        SnapshotMessageCodec.encodeFrame(reply, to: reference, term: Term(5), PeerMessageTests.envelope, into: &bytes)
        return bytes
    }

    private func frame(_ chunk: [UInt8], at offset: Int) -> [UInt8] {
        var bytes: [UInt8] = []
        SnapshotMessageCodec.encodeFrame(
            chunk: chunk.span.bytes, at: offset, of: reference, term: Term(5), PeerMessageTests.envelope, into: &bytes)
        return bytes
    }

    private func decode(_ frame: [UInt8]) throws -> ReceivedSnapshotMessage {
        guard case .frame(let header, let body, _) = FrameParser.next(in: frame.span.bytes) else {
            throw ByteDecodingError.truncated
        }
        XCTAssertEqual(header.kind, .snapshot)
        return try SnapshotMessageCodec.decode(Array(frame[body]).span.bytes)
    }

    func testRepliesRoundTrip() throws {
        for reply in [.next(offset: 0), .next(offset: 1_000), .complete, .notNeeded, .busy, .refused] as [SnapshotReply]
        {
            let received = try decode(frame(reply))
            XCTAssertEqual(received.content, .reply(reply))
            XCTAssertEqual(received.reference, reference)
            XCTAssertEqual(received.term, Term(5))
            XCTAssertEqual(received.envelope, PeerMessageTests.envelope)
        }
    }

    func testChunksRoundTrip() throws {
        for (chunk, offset) in [([1, 2, 3], 0), ([], 1_000), ([9], 999)] as [([UInt8], Int)] {
            let bytes = frame(chunk, at: offset)
            let received = try decode(bytes)
            guard case .chunk(offset, let range) = received.content else {
                XCTFail("\(received)")
                return
            }
            XCTAssertEqual(Array(bytes[(FrameHeader.byteCount + range.lowerBound)...]), chunk)
        }
    }

    func testChunkOutsideTheFileIsRejected() {
        assertThrows(ByteDecodingError.invalid) { try decode(frame([1, 2], at: 999)) }
        assertThrows(ByteDecodingError.invalid) { try decode(frame(.next(offset: 1_001))) }
    }

    func testDamagedMessagesNeverTrap() {
        let corpus = [frame(.busy), frame(.next(offset: 7)), frame([1, 2, 3, 4], at: 10)].map {
            Array($0.dropFirst(FrameHeader.byteCount))
        }
        let tally = Mutation.run(seed: 11, corpus: corpus) { _ = try SnapshotMessageCodec.decode($0) }
        XCTAssertGreaterThan(tally.refused, 0)
    }
}

final class MemberMessageTests: XCTestCase {
    private let member = Member(
        id: NodeID(4), peerAddress: "10.0.0.4:7501", clientAddress: "[::1]:7401", incarnation: Incarnation(.max))

    private let changes = [
        MembershipChangeRequest(promote: [NodeID(4)]), MembershipChangeRequest(remove: [NodeID(2)], isForced: true),
        MembershipChangeRequest(promote: [NodeID(4)], remove: [NodeID(2)]),
    ]

    func testRequestsRoundTrip() throws {
        for change in changes {
            var bytes: [UInt8] = []
            change.encode(into: &bytes)
            XCTAssertEqual(try MembershipChangeRequest(decoding: bytes.span.bytes), change)
        }
    }

    func testMemberListRoundTrips() throws {
        var others = [member]
        others.append(Member(id: NodeID(1), peerAddress: "a:1", clientAddress: "b:1", incarnation: Incarnation(3)))
        let membership = try XCTUnwrap(
            Membership(
                clusterID: ClusterID(high: 1, low: 2), members: others, voters: [NodeID(1)], learners: [NodeID(4)]))
        let list = MemberList(membership)
        XCTAssertEqual(list.members.map(\.isVoter), [true, false])
        var bytes: [UInt8] = []
        list.encodeFrame(ResponseHeader(correlation: CorrelationID(1), logTime: .zero, kind: .outcome), into: &bytes)
        guard case .frame(_, let body, _) = FrameParser.next(in: bytes.span.bytes) else {
            XCTFail("no frame")
            return
        }
        let answer = Array(bytes[body])
        let view = try ClientResponseView(decoding: answer.span.bytes)
        XCTAssertEqual(view.header.kind, .members)
        var copy: [UInt8] = []
        copy.append(bytes: view.body)
        XCTAssertEqual(try MemberList(decoding: copy.span.bytes), list)
    }

    func testDamagedRequestsNeverTrap() {
        let corpus = changes.map { change in
            var bytes: [UInt8] = []
            change.encode(into: &bytes)
            return bytes
        }
        let tally = Mutation.run(seed: 12, corpus: corpus) { _ = try MembershipChangeRequest(decoding: $0) }
        XCTAssertGreaterThan(tally.refused, 0)
    }
}
