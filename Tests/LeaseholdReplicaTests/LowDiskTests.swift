import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import LeaseholdPeerWire
import LeaseholdReplica
import LeaseholdWire
import Raft
import TestSupport
import XCTest

final class LowDiskTests: XCTestCase {
    /// The leader probes twice a second, and can fill a small segment in less time.
    func testFollowerReportsItsLowDiskWithoutAProbe() throws {
        var follower = try ScriptedFollower()
        follower.node.client = follower.connection
        follower.node.disk.faults.capacityBytes = 0
        for _ in 0..<200 where !follower.node.replica.journal.isDiskLow {
            follower.send(.command, [1, 2] + [UInt8](repeating: 0, count: 4_000), isCommitted: false)
        }
        try require(follower.node.replica.journal.isDiskLow)
        follower.sendHeartbeat()
        _ = try follower.node.takeResponses()
        let pings = try follower.node.otherFrames.filter { $0.0 == .ping }.map { _, body in
            try PeerPing(decoding: body.span.bytes)
        }
        // The earlier ones acknowledge the entries.
        assertAll(pings) { $0.correlation == PeerPing.unsolicited }
        XCTAssertEqual(pings.last?.report?.isDiskLow, true)
    }
}
