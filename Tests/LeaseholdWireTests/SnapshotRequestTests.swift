import LeaseholdBase
import LeaseholdWire
import Raft
import TestSupport
import XCTest

final class SnapshotRequestTests: XCTestCase {
    private static let reference = SnapshotReference(
        position: LogPosition(index: LogIndex(700), term: Term(4)), byteCount: 1_000_000, checksum: 0xABCD_EF01)
    private static let requests: [SnapshotRequest] = [
        .begin(atLeast: .zero), .begin(atLeast: LogIndex(.max)), .chunk(reference, offset: 0, count: 1),
        .chunk(reference, offset: 999_999, count: Int(UInt32.max)),
    ]

    private func encoded(_ request: SnapshotRequest) -> [UInt8] {
        var bytes: [UInt8] = []
        request.encode(into: &bytes)
        return bytes
    }

    private func encoded(_ answer: SnapshotResponse) throws -> [UInt8] {
        var frame: [UInt8] = []
        switch answer {
        case .begun(let reference):
            SnapshotResponse.encodeFrame(begun: reference, ClientMessageTests.header, into: &frame)
        case .chunk(let chunk):
            SnapshotResponse.encodeFrame(
                chunk: chunk.bytes.span.bytes, at: chunk.offset, of: chunk.reference, ClientMessageTests.header,
                into: &frame)
        }
        let body = try body(of: frame, .response)
        let view = try ClientResponseView(decoding: body.span.bytes)
        let kind = view.header.kind
        XCTAssertEqual(kind, .snapshot)
        return view.body.withUnsafeBytes { Array($0) }
    }

    private func chunk(_ bytes: [UInt8], at offset: Int) -> SnapshotResponse {
        .chunk(SnapshotChunk(reference: Self.reference, offset: offset, bytes: bytes))
    }

    func testRequestsRoundTrip() throws {
        for request in Self.requests {
            let bytes = encoded(request)
            let decoded = try SnapshotRequest(decoding: bytes.span.bytes)
            XCTAssertEqual(decoded, request)
        }
    }

    func testResponsesRoundTrip() throws {
        let most = [UInt8](repeating: 7, count: WireLimits.snapshotChunkBytes)
        for answer in [.begun(Self.reference), chunk([1, 2, 3], at: 0), chunk([9], at: 999_999), chunk(most, at: 5)] {
            let bytes = try encoded(answer)
            let decoded = try SnapshotResponse(decoding: bytes.span.bytes)
            XCTAssertEqual(decoded, answer)
        }
    }

    func testChunkOutsideItsFileIsRejected() throws {
        let behind = encoded(.chunk(Self.reference, offset: 1_000_000, count: 1))
        assertThrows(ByteDecodingError.invalid) { try SnapshotRequest(decoding: behind.span.bytes) }
        let none = encoded(.chunk(Self.reference, offset: 0, count: 0))
        assertThrows(ByteDecodingError.invalid) { try SnapshotRequest(decoding: none.span.bytes) }
        for answer in [chunk([1, 2], at: 999_999), chunk([1], at: 1_000_000)] {
            let bytes = try encoded(answer)
            assertThrows(ByteDecodingError.invalid) { try SnapshotResponse(decoding: bytes.span.bytes) }
        }
        // A download with empty chunks would never end.
        let empty = Array(try encoded(chunk([1], at: 3)).dropLast())
        assertThrows(ByteDecodingError.invalid) { try SnapshotResponse(decoding: empty.span.bytes) }
    }

    func testUnknownStepIsReported() {
        var bytes = encoded(.begin(atLeast: LogIndex(3)))
        bytes[0] = 9
        assertThrows(ByteDecodingError.unsupported) { try SnapshotRequest(decoding: bytes.span.bytes) }
    }

    func testDamagedRequestsAndResponsesNeverTrap() throws {
        let requests = Self.requests.map(encoded)
        let areRefused = Mutation.everyTruncationIsRefused(requests) { _ = try SnapshotRequest(decoding: $0) }
        let asked = Mutation.run(seed: 21, corpus: requests) { _ = try SnapshotRequest(decoding: $0) }
        XCTAssertTrue(areRefused)
        XCTAssertGreaterThan(asked.refused, 0)
        XCTAssertGreaterThan(asked.accepted, 0)
        let answers = try [SnapshotResponse.begun(Self.reference), chunk([1, 2, 3, 4], at: 10)].map(encoded)
        let tally = Mutation.run(seed: 22, corpus: answers) { _ = try SnapshotResponse(decoding: $0) }
        XCTAssertGreaterThan(tally.refused, 0)
        XCTAssertGreaterThan(tally.accepted, 0)
    }
}
