import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

final class EntryCodecTests: XCTestCase {
    private let header = EntryHeader(
        index: LogIndex(0x0102_0304_0506_0708), term: Term(3), logTime: LogTime(4), wallTime: WallTime(.max),
        kind: .membership, payloadCount: 2)

    /// Journals and peers of every version depend on these bytes.
    func testEntryHasAFixedLayout() throws {
        let payload: [UInt8] = [0xAA, 0xBB]
        var bytes: [UInt8] = []
        EntryCodec.encode(header, payload: payload.span.bytes, into: &bytes)
        let expected: [UInt8] =
            [1, 2, 0, 0, 2, 0, 0, 0] + [8, 7, 6, 5, 4, 3, 2, 1] + [3, 0, 0, 0, 0, 0, 0, 0] + [4, 0, 0, 0, 0, 0, 0, 0]
            + [UInt8](repeating: 0xFF, count: 8) + payload
        XCTAssertEqual(bytes, expected)
        XCTAssertEqual(MemoryLayout<EntryHeader>.size, EntryCodec.headerBytes)
        var reader = ByteReader(bytes.span.bytes)
        let decoded = try EntryCodec.decodeHeader(&reader)
        XCTAssertEqual(decoded, header)
        XCTAssertEqual(decoded.kind, .membership)
        XCTAssertEqual(decoded.payloadCount, 2)
    }

    func testInvalidHeaderIsRejected() {
        let cases: [(offset: Int, value: UInt8, error: ByteDecodingError)] = [
            (0, 2, .unsupported), (1, 3, .unsupported), (2, 1, .invalid), (3, 1, .invalid), (4, 3, .truncated),
        ]
        forEachCase(cases) { offset, value, error in
            let payload: [UInt8] = [7, 7]
            var bytes: [UInt8] = []
            EntryCodec.encode(header, payload: payload.span.bytes, into: &bytes)
            bytes[offset] = value
            assertThrows(error) {
                var reader = ByteReader(bytes.span.bytes)
                _ = try EntryCodec.decodeHeader(&reader)
            }
        }
    }

    /// The journal and every peer get the same bytes, wherever the entries come from.
    func testLogAndBatchCopyTheSameBytes() {
        var log = RaftLog(memoryLimit: 1 << 20)
        var batch = EntryBatch()
        var expected: [UInt8] = []
        for index in 1...200 as ClosedRange<UInt64> {
            let payload = [UInt8](repeating: UInt8(index), count: Int(index % 90))
            let header = EntryHeader(index, term: 1 + index / 50, count: payload.count, logTime: index * 7)
            log.append(header, payload: payload.span.bytes)
            guard index > 100, index <= 150 else { continue }
            batch.append(header, payload: payload.span.bytes)
            EntryCodec.encode(header, payload: payload.span.bytes, into: &expected)
        }
        var copies: ([UInt8], [UInt8]) = ([], [])
        log.copyEntries(LogIndex(101)..<LogIndex(151), into: &copies.0)
        batch.copyEntries(batch.count, into: &copies.1)
        XCTAssertEqual(copies.0, expected)
        XCTAssertEqual(copies.1, expected)
    }
}
