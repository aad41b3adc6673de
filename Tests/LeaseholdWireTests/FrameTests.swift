import LeaseholdBase
import LeaseholdWire
import TestSupport
import XCTest

final class FrameTests: XCTestCase {
    private func frame(_ kind: FrameKind, group: UInt32 = 0, _ body: [UInt8]) -> [UInt8] {
        var bytes: [UInt8] = []
        let start = FrameWriter.begin(kind, group: group, in: &bytes)
        bytes += body
        FrameWriter.finish(at: start, in: &bytes)
        return bytes
    }

    func testConsecutiveFramesAreParsedInOrder() {
        let stream =
            frame(.ping, [1, 2, 3]) + frame(.response, group: 7, [])
            + frame(.raftMessage, [UInt8](repeating: 9, count: 500))
        var rest = stream
        var seen: [ParsedFrame] = []
        while case .frame(let header, let body, let consumed) = FrameParser.next(in: rest.span.bytes) {
            seen.append(.frame(header, body: body, consumed: consumed))
            rest.removeFirst(consumed)
        }
        XCTAssertEqual(
            seen,
            [
                .frame(FrameHeader(kind: .ping), body: 16..<19, consumed: 19),
                .frame(FrameHeader(kind: .response, group: 7), body: 16..<16, consumed: 16),
                .frame(FrameHeader(kind: .raftMessage), body: 16..<516, consumed: 516),
            ])
        assertEmpty(rest)
    }

    func testPartialFrameIsIncomplete() {
        let whole = frame(.request, [UInt8](0..<100))
        for count in 0..<whole.count {
            let part = Array(whole.prefix(count))
            XCTAssertEqual(FrameParser.next(in: part.span.bytes), .incomplete(total: count < 4 ? 16 : whole.count))
        }
    }

    func testEveryFlippedBitIsDetected() {
        let whole = frame(.request, [UInt8](0..<100))
        for bit in 0..<whole.count * 8 {
            var damaged = whole
            damaged[bit / 8] ^= 1 << UInt8(bit % 8)
            if case .frame = FrameParser.next(in: damaged.span.bytes) {
                XCTFail("a frame with bit \(bit) flipped was taken for good")
            }
        }
    }

    func testTrap44_damagedLengthIsNotAccepted() {
        // With another length, the bytes could look like a different frame. Only the checksum detects that.
        let stream =
            frame(.request, [UInt8](repeating: 0, count: 64)) + frame(.request, [UInt8](repeating: 0, count: 64))
        for length in UInt32(16)...UInt32(stream.count) where length != 80 {
            var damaged = stream
            damaged.overwrite(uint32: length, at: 0)
            XCTAssertEqual(FrameParser.next(in: damaged.span.bytes), .invalid(.checksum))
        }
    }

    func testLengthOutsideTheLimitsIsInvalid() {
        for length: UInt32 in [0, 1, 15, UInt32(WireLimits.frameBytes) + 1, .max] {
            var bytes: [UInt8] = []
            bytes.append(uint32: length)
            XCTAssertEqual(FrameParser.next(in: bytes.span.bytes), .invalid(.frameLength))
        }
        var longest: [UInt8] = []
        longest.append(uint32: UInt32(WireLimits.frameBytes))
        XCTAssertEqual(FrameParser.next(in: longest.span.bytes), .incomplete(total: WireLimits.frameBytes))
    }

    func testFrameAboveTheLimitIsNotWritten() {
        let longest = frame(.raftAppendEntries, [UInt8](repeating: 1, count: WireLimits.bodyBytes))
        XCTAssertEqual(longest.count, WireLimits.frameBytes)
        XCTAssertEqual(
            FrameParser.next(in: longest.span.bytes),
            .frame(FrameHeader(kind: .raftAppendEntries), body: 16..<longest.count, consumed: longest.count))
        var bytes: [UInt8] = [1, 2, 3]
        let start = FrameWriter.begin(.raftAppendEntries, in: &bytes)
        bytes += [UInt8](repeating: 1, count: WireLimits.bodyBytes + 1)
        let finished = FrameWriter.finish(at: start, in: &bytes)
        XCTAssertFalse(finished)
        XCTAssertEqual(bytes, [1, 2, 3])
    }

    func testUnknownFormatOrKindIsReported() {
        let cases: [(offset: Int, value: UInt8, code: ConnectionErrorCode)] = [
            (8, UInt8(2), ConnectionErrorCode.format), (9, 200, .kind), (9, 0, .kind), (10, 1, .format),
        ]
        forEachCase(cases) { offset, value, code in
            var bytes = frame(.ping, [1, 2, 3, 4])
            bytes[offset] = value
            let length = Array(bytes[0..<4])
            let rest = Array(bytes[8...])
            bytes.overwrite(uint32: CRC32C.checksum(rest.span.bytes, from: CRC32C.checksum(length)), at: 4)
            XCTAssertEqual(FrameParser.next(in: bytes.span.bytes), .invalid(code))
        }
    }

    func testMutatedFramesNeverTrapOrPassAltered() {
        let corpus = [
            frame(.ping, [1, 2, 3, 4, 5, 6, 7, 8]), frame(.request, [UInt8](0..<64)), frame(.response, []),
        ]
        let bodies = Set(corpus.map { Array($0[16...]) })
        var altered = 0
        let tally = Mutation.run(seed: 1, corpus: corpus) { input in
            guard case .frame(_, let body, _) = FrameParser.next(in: input) else { throw ByteDecodingError.invalid }
            let found = input.extracting(body).withUnsafeBytes { Array($0) }
            if !bodies.contains(found) { altered += 1 }
        }
        XCTAssertEqual(altered, 0)
        XCTAssertGreaterThan(tally.refused, Mutation.rounds / 2)
    }

    func testStableNumbersAreNotReused() {
        XCTAssertEqual(ConnectionErrorCode.allCases.map(\.rawValue), Array(1...21))
        XCTAssertEqual(Set(ConnectionErrorCode.allCases.map(\.name)).count, ConnectionErrorCode.allCases.count)
        XCTAssertEqual(ResponseKind.allCases.map(\.rawValue), Array(1...26))
        XCTAssertEqual(RequestOperation.allCases.map(\.rawValue), Array(1...23))
    }
}
