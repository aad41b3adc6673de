import LeaseholdBase
import LeaseholdSystem
import TestSupport
import XCTest

final class ByteQueueTests: XCTestCase {
    static func bytes(of queue: borrowing ByteQueue) -> [UInt8] {
        var copy: [UInt8] = []
        copy.append(bytes: queue.readableBytes)
        return copy
    }

    @discardableResult
    static func append(_ bytes: [UInt8], to queue: inout ByteQueue) -> Bool { queue.append(bytes.span.bytes) }

    func testBytesKeepTheirOrder() {
        var queue = ByteQueue(limit: 1 << 20)
        var random = RandomSource(seed: 7)
        var model: [UInt8] = []
        for _ in 0..<searchSize(debug: 200, optimized: 2_000) {
            let added = (0..<random.integer(in: 0...3_000)).map { _ in UInt8(truncatingIfNeeded: random.next()) }
            if Self.append(added, to: &queue) { model += added }
            let taken = random.integer(in: 0...min(model.count, 4_000))
            queue.consume(taken)
            model.removeFirst(taken)
            guard Self.bytes(of: queue) == model else {
                XCTFail("the queue and its model differ")
                return
            }
        }
        XCTAssertEqual(queue.count, model.count)
    }

    func testBytesBeyondTheLimitAreRejectedCompletely() {
        var queue = ByteQueue(limit: 10)
        XCTAssertTrue(Self.append([1, 2, 3, 4, 5, 6, 7, 8], to: &queue))
        XCTAssertFalse(Self.append([9, 10, 11], to: &queue))
        XCTAssertEqual(Self.bytes(of: queue), [1, 2, 3, 4, 5, 6, 7, 8])
        XCTAssertTrue(Self.append([9, 10], to: &queue))
        XCTAssertEqual(queue.writableCount, 0)
        queue.consume(3)
        XCTAssertEqual(queue.writableCount, 3)
    }

    func testMemoryIsConstantUnderConstantLoad() {
        var queue = ByteQueue(limit: 1 << 20)
        let frame = [UInt8](repeating: 1, count: 700)
        func load() {
            for _ in 0..<100 {
                for _ in 0..<9 { Self.append(frame, to: &queue) }
                queue.consume(5_000)
                queue.consume(queue.count)
            }
        }
        load()
        let warm = queue.allocatedBytes
        load()
        XCTAssertEqual(queue.allocatedBytes, warm)
        XCTAssertLessThanOrEqual(warm, 16_384)
    }

    func testEmptiedQueueFreesExcessMemory() {
        var queue = ByteQueue(limit: 1 << 20)
        XCTAssertEqual(queue.allocatedBytes, 0)
        Self.append([UInt8](repeating: 1, count: 100_000), to: &queue)
        queue.removeAll(keeping: 1 << 20)
        XCTAssertGreaterThanOrEqual(queue.allocatedBytes, 100_000)
        queue.removeAll(keeping: 1 << 10)
        XCTAssertEqual(queue.allocatedBytes, 0)
        XCTAssertTrue(Self.append([1], to: &queue))
    }
}
