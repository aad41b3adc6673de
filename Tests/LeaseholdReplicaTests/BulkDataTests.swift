import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdReplica
import LeaseholdWire
import TestSupport
import XCTest

/// A node acknowledges a large frame while it arrives, but not the heartbeats that a damaged frame swallows.
final class BulkDataTests: XCTestCase {
    /// Begins a frame of half a mebibyte, and continues it at an even pace. Returns how many reads were acknowledged.
    private func acknowledgements(reads: Int, of byteCount: Int, every interval: Nanoseconds) throws -> Int {
        var follower = try ScriptedFollower()
        follower.node.client = follower.connection
        var buffer: [UInt8] = [0, 0, 8, 0, 0, 0, 0, 0, 1, 4, 0, 0, 0, 0, 0, 0]
        for _ in 0..<reads {
            follower.node.time += UInt64(interval.rawValue)
            buffer += [UInt8](repeating: 0, count: byteCount)
            let consumed = follower.node.replica.received(
                follower.connection, buffer.span.bytes, now: follower.node.now)
            XCTAssertEqual(consumed, 0)
            follower.node.runTurn()
        }
        _ = try follower.node.takeResponses()
        return follower.node.otherFrames.count { $0.0 == .ping }
    }

    func testSwallowedHeartbeatsAreNotAcknowledged() throws {
        XCTAssertEqual(try acknowledgements(reads: 100, of: 100, every: .milliseconds(50)), 0)
    }

    func testEachLargeReadIsAcknowledged() throws {
        XCTAssertEqual(try acknowledgements(reads: 10, of: 1_024, every: .milliseconds(500)), 10)
    }

    /// At this speed, a chunk of a snapshot arrives just within the timeout of its frame.
    func testSmallPacketsOfAVerySlowLinkAreAcknowledged() throws {
        XCTAssertEqual(try acknowledgements(reads: 100, of: 256, every: .milliseconds(38)), 25)
    }
}
