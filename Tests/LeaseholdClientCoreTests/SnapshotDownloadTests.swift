import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

final class SnapshotDownloadTests: XCTestCase {
    func testSnapshotIsDownloadedFromAFollowerInChunks() {
        var harness = SnapshotDownloadHarness()
        harness.run()
        XCTAssertEqual(harness.events.last, .complete)
        XCTAssertEqual(harness.download.minimumIndex, LogIndex(100))
        XCTAssertEqual(harness.bytes, SnapshotDownloadHarness.snapshot(LogIndex(100)).bytes)
        XCTAssertEqual(harness.servers.count, 1)
        XCTAssertNotEqual(harness.servers, [NodeID(1)])
        // Two requests while the snapshot is created, one that succeeds, and ten chunks.
        XCTAssertEqual(harness.nodes[1].requestCount + harness.nodes[2].requestCount, 13)
        XCTAssertEqual(harness.nodes[0].requestCount, 0)
    }

    func testExistingSnapshotIsDownloaded() {
        var harness = SnapshotDownloadHarness()
        for node in 0..<3 { harness.nodes[node].snapshot = SnapshotDownloadHarness.snapshot(LogIndex(120)) }
        harness.run()
        XCTAssertEqual(harness.events.last, .complete)
        XCTAssertEqual(harness.bytes, SnapshotDownloadHarness.snapshot(LogIndex(120)).bytes)
    }

    /// An older snapshot may lack acknowledged changes.
    func testOutdatedSnapshotIsRejected() {
        var harness = SnapshotDownloadHarness()
        for node in 0..<3 { harness.nodes[node].snapshot = SnapshotDownloadHarness.snapshot(LogIndex(99)) }
        harness.run()
        XCTAssertEqual(harness.events.last, .complete)
        XCTAssertEqual(harness.bytes, SnapshotDownloadHarness.snapshot(LogIndex(100)).bytes)
    }

    func testOnlyTheGivenNodeServesTheSnapshot() {
        var harness = SnapshotDownloadHarness(SnapshotDownloadOptions(node: NodeID(1), chunkBytes: 100))
        harness.run()
        XCTAssertEqual(harness.events.last, .complete)
        XCTAssertEqual(harness.servers, [NodeID(1)])
        var unknown = SnapshotDownloadHarness(SnapshotDownloadOptions(node: NodeID(7)))
        unknown.run()
        XCTAssertEqual(unknown.failure, .unknownNode(NodeID(7)))
    }

    func testReplacedSnapshotIsDownloadedFromItsBeginning() throws {
        var harness = SnapshotDownloadHarness()
        var chunks = 0
        harness.beforeChunk = { harness in
            chunks += 1
            guard chunks == 5 else { return }
            for node in 0..<3 { harness.nodes[node].snapshot = SnapshotDownloadHarness.snapshot(LogIndex(130)) }
        }
        harness.run()
        XCTAssertEqual(harness.events.last, .complete)
        XCTAssertEqual(harness.bytes, SnapshotDownloadHarness.snapshot(LogIndex(130)).bytes)
        try requireEqual(harness.servers.count, 2)
        XCTAssertEqual(harness.servers[0], harness.servers[1])
    }

    func testRepeatedSnapshotReplacementFailsTheDownload() {
        var harness = SnapshotDownloadHarness()
        var index: UInt64 = 200
        harness.beforeChunk = { harness in
            index += 1
            for node in 0..<3 { harness.nodes[node].snapshot = SnapshotDownloadHarness.snapshot(LogIndex(index)) }
        }
        harness.run()
        guard case .tooManyRestarts = harness.failure else {
            XCTFail("\(harness.events.last as Any)")
            return
        }
        XCTAssertEqual(harness.download.restartCount, 17)
    }

    func testDownloadResumesAfterADisconnection() throws {
        var harness = SnapshotDownloadHarness()
        var chunks = 0
        harness.beforeChunk = { harness in
            chunks += 1
            guard chunks == 5, let server = harness.servers.last else { return }
            // The node restarts, and still has the same snapshot.
            harness.stop(Int(server.rawValue) - 1)
            harness.nodes[Int(server.rawValue) - 1].isUp = true
        }
        harness.run()
        XCTAssertEqual(harness.events.last, .complete)
        XCTAssertEqual(harness.servers.count, 1)
        XCTAssertEqual(harness.bytes, SnapshotDownloadHarness.snapshot(LogIndex(100)).bytes)
    }

    func testAnotherNodeServesAfterTheFirstDied() throws {
        var harness = SnapshotDownloadHarness()
        var chunks = 0
        harness.beforeChunk = { harness in
            chunks += 1
            guard chunks == 5, let server = harness.servers.last else { return }
            harness.stop(Int(server.rawValue) - 1)
            // The other nodes have newer snapshots.
            for node in 0..<3 { harness.nodes[node].applied = LogIndex(140) }
        }
        harness.run()
        XCTAssertEqual(harness.events.last, .complete)
        XCTAssertEqual(harness.bytes, SnapshotDownloadHarness.snapshot(LogIndex(140)).bytes)
        try requireEqual(harness.servers.count, 2)
        XCTAssertNotEqual(harness.servers[0], harness.servers[1])
    }

    /// Snapshots of one entry are identical on all nodes.
    func testDownloadResumesAtAnotherNodeWithTheSameSnapshot() {
        var harness = SnapshotDownloadHarness()
        for node in 0..<3 { harness.nodes[node].snapshot = SnapshotDownloadHarness.snapshot(LogIndex(110)) }
        var chunks = 0
        harness.beforeChunk = { harness in
            chunks += 1
            guard chunks == 5, let server = harness.servers.last else { return }
            harness.stop(Int(server.rawValue) - 1)
        }
        harness.run()
        XCTAssertEqual(harness.events.last, .complete)
        XCTAssertEqual(harness.bytes, SnapshotDownloadHarness.snapshot(LogIndex(110)).bytes)
        XCTAssertEqual(harness.servers.count, 1)
        XCTAssertEqual(chunks, 11)
    }

    /// Log indices of one cluster mean nothing in another one.
    func testClusterChangeEndsTheDownload() {
        forEachCase([true, false]) { midWay in
            let other = ClusterID(high: 9, low: 9)
            var harness = SnapshotDownloadHarness()
            for node in 0..<3 {
                if midWay { harness.nodes[node].snapshot = SnapshotDownloadHarness.snapshot(LogIndex(110)) }
                harness.nodes[node].requestsUntilSnapshot = 40
            }
            func replaceCluster(_ harness: inout SnapshotDownloadHarness) {
                guard harness.cluster != other else { return }
                for node in 0..<3 { harness.stop(node) }
                for node in 0..<3 {
                    (harness.nodes[node].isUp, harness.nodes[node].snapshot) = (
                        true, SnapshotDownloadHarness.snapshot(LogIndex(110))
                    )
                }
                harness.cluster = other
            }
            var chunks = 0
            harness.beforeChunk = { harness in
                chunks += 1
                if chunks == 5 { replaceCluster(&harness) }
            }
            if !midWay {
                // The cluster changes while the first one is still creating its snapshot.
                harness.run(.seconds(2))
                replaceCluster(&harness)
            }
            harness.run()
            XCTAssertEqual(harness.client.core.clusterID, other)
            XCTAssertEqual(harness.client.clusterChanges.count, 1)
            XCTAssertEqual(harness.failure, .clusterChanged(from: ClientHarness.cluster, to: other))
            XCTAssertTrue(harness.download.isFinished)
            assertNotContains(harness.events, .complete)
            XCTAssertEqual(chunks, (midWay ? 5 : 0))
        }
    }

    func testLaggingNodesAreSkipped() {
        var harness = SnapshotDownloadHarness()
        for node in 1..<3 { harness.nodes[node].applied = LogIndex(50) }
        harness.run()
        XCTAssertEqual(harness.events.last, .complete)
        XCTAssertEqual(harness.servers, [NodeID(1)])
    }

    func testRejectedSnapshotIsDownloadedFromAnotherNode() {
        var harness = SnapshotDownloadHarness()
        for left in [2, 1, 0] {
            harness.run()
            XCTAssertEqual(harness.events.last, .complete)
            harness.take(harness.download.rejectSnapshot(harness.client.core, now: harness.client.now))
            XCTAssertEqual(harness.download.isFinished, (left == 0))
        }
        guard case .damaged = harness.failure else {
            XCTFail("\(harness.events.last as Any)")
            return
        }
        XCTAssertEqual(Set(harness.servers.map(\.rawValue)), [1, 2, 3])
    }

    func testDownloadFailsAtOnceWhenNoNodeSupportsIt() {
        var harness = SnapshotDownloadHarness()
        for node in 0..<3 { harness.nodes[node].refusal = .notSupported }
        let start = harness.client.now
        harness.run()
        XCTAssertEqual(harness.failure, .notDone(.refused(Refusal(.notSupported, retryAfter: .milliseconds(100)))))
        XCTAssertLessThan(harness.client.now - start, .seconds(1))
    }

    func testStalledDownloadTimesOut() {
        var harness = SnapshotDownloadHarness()
        harness.beforeChunk = { harness in
            for node in 0..<3 { harness.stop(node) }
        }
        let start = harness.client.now
        harness.run()
        guard case .notDone(.unreachable) = harness.failure else {
            XCTFail("\(harness.events.last as Any)")
            return
        }
        XCTAssertGreaterThanOrEqual(harness.client.now - start, .seconds(30))
        XCTAssertLessThan(harness.client.now - start, .seconds(45))
    }

    func testEveryNodeGetsItsTimeout() {
        var plan = SnapshotDownloadOptions(chunkBytes: 100)
        plan.stallTimeout = plan.timeout
        var harness = SnapshotDownloadHarness(plan)
        harness.nodes[1].isSilent = true
        harness.nodes[2].applied = LogIndex(50)
        harness.run()
        XCTAssertEqual(harness.events.last, .complete)
        XCTAssertEqual(harness.servers, [NodeID(1)])
        XCTAssertEqual(harness.bytes, SnapshotDownloadHarness.snapshot(LogIndex(100)).bytes)
    }

    func testUnresponsiveGivenNodeFailsWithinTheTimeout() {
        var harness = SnapshotDownloadHarness(SnapshotDownloadOptions(node: NodeID(3)))
        harness.stop(2)
        let start = harness.client.now
        harness.run()
        XCTAssertEqual(harness.failure, .unresponsive(NodeID(3)))
        XCTAssertLessThanOrEqual(harness.client.now - start, .seconds(10))
    }

    func testFollowersThatDoNotCountAreAskedLast() {
        var harness = SnapshotDownloadHarness(SnapshotDownloadOptions())
        harness.unhealthy = [NodeID(2), NodeID(3)]
        harness.run()
        XCTAssertEqual(harness.events.last, .complete)
        XCTAssertEqual(harness.servers, [NodeID(1)])
    }

    func testSnapshotCreationTimesOut() {
        var harness = SnapshotDownloadHarness(SnapshotDownloadOptions(node: NodeID(2), creationTimeout: .seconds(60)))
        harness.nodes[1].requestsUntilSnapshot = .max
        let start = harness.client.now
        harness.run()
        XCTAssertEqual(harness.failure, .creationTimedOut(NodeID(2)))
        let elapsed = harness.client.now - start
        XCTAssertGreaterThanOrEqual(elapsed, .seconds(60), "\(elapsed)")
        XCTAssertLessThan(elapsed, .seconds(75), "\(elapsed)")
    }

    /// Each node gets its time, and the download fails after the last one.
    func testNextNodeIsTriedWhenSnapshotCreationTimesOut() {
        forEachCase([true, false]) { oneNodeWorks in
            var harness = SnapshotDownloadHarness(SnapshotDownloadOptions(creationTimeout: .seconds(60)))
            for node in oneNodeWorks ? [1, 2] : [0, 1, 2] { harness.nodes[node].requestsUntilSnapshot = .max }
            let start = harness.client.now
            harness.run()
            let elapsed = harness.client.now - start
            if oneNodeWorks {
                XCTAssertEqual(harness.events.last, .complete)
                XCTAssertEqual(harness.servers, [NodeID(1)])
                XCTAssertGreaterThanOrEqual(elapsed, .seconds(120), "\(elapsed)")
                XCTAssertLessThan(elapsed, .seconds(150), "\(elapsed)")
            } else {
                guard case .creationTimedOut = harness.failure else {
                    XCTFail("\(harness.events.last as Any)")
                    return
                }
                XCTAssertGreaterThanOrEqual(elapsed, .seconds(180), "\(elapsed)")
                XCTAssertLessThan(elapsed, .seconds(225), "\(elapsed)")
            }
            XCTAssertGreaterThan(harness.nodes[1].requestCount, 10)
            XCTAssertGreaterThan(harness.nodes[2].requestCount, 10)
        }
    }
}
