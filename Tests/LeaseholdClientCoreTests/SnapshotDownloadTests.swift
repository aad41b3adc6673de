import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import Testing

struct SnapshotDownloadTests {
    @Test func snapshotIsDownloadedFromAFollowerInChunks() {
        var harness = SnapshotDownloadHarness()
        harness.run()
        #expect(harness.events.last == .complete && harness.download.minimumIndex == LogIndex(100))
        #expect(harness.bytes == SnapshotDownloadHarness.snapshot(LogIndex(100)).bytes)
        #expect(harness.servers.count == 1 && harness.servers != [NodeID(1)])
        // Two requests while the snapshot is created, one that succeeds, and ten chunks.
        #expect(
            harness.nodes[1].requestCount + harness.nodes[2].requestCount == 13 && harness.nodes[0].requestCount == 0)
    }

    @Test func existingSnapshotIsDownloaded() {
        var harness = SnapshotDownloadHarness()
        for node in 0..<3 { harness.nodes[node].snapshot = SnapshotDownloadHarness.snapshot(LogIndex(120)) }
        harness.run()
        #expect(
            harness.events.last == .complete && harness.bytes == SnapshotDownloadHarness.snapshot(LogIndex(120)).bytes)
    }

    /// An older snapshot may lack acknowledged changes.
    @Test func outdatedSnapshotIsRejected() {
        var harness = SnapshotDownloadHarness()
        for node in 0..<3 { harness.nodes[node].snapshot = SnapshotDownloadHarness.snapshot(LogIndex(99)) }
        harness.run()
        #expect(
            harness.events.last == .complete && harness.bytes == SnapshotDownloadHarness.snapshot(LogIndex(100)).bytes)
    }

    @Test func onlyTheGivenNodeServesTheSnapshot() {
        var harness = SnapshotDownloadHarness(SnapshotDownloadOptions(node: NodeID(1), chunkBytes: 100))
        harness.run()
        #expect(harness.events.last == .complete && harness.servers == [NodeID(1)])
        var unknown = SnapshotDownloadHarness(SnapshotDownloadOptions(node: NodeID(7)))
        unknown.run()
        #expect(unknown.failure == .unknownNode(NodeID(7)))
    }

    @Test func replacedSnapshotIsDownloadedFromItsBeginning() {
        var harness = SnapshotDownloadHarness()
        var chunks = 0
        harness.beforeChunk = { harness in
            chunks += 1
            guard chunks == 5 else { return }
            for node in 0..<3 { harness.nodes[node].snapshot = SnapshotDownloadHarness.snapshot(LogIndex(130)) }
        }
        harness.run()
        #expect(
            harness.events.last == .complete && harness.bytes == SnapshotDownloadHarness.snapshot(LogIndex(130)).bytes)
        #expect(harness.servers.count == 2 && harness.servers[0] == harness.servers[1])
    }

    @Test func repeatedSnapshotReplacementFailsTheDownload() {
        var harness = SnapshotDownloadHarness()
        var index: UInt64 = 200
        harness.beforeChunk = { harness in
            index += 1
            for node in 0..<3 { harness.nodes[node].snapshot = SnapshotDownloadHarness.snapshot(LogIndex(index)) }
        }
        harness.run()
        guard case .tooManyRestarts = harness.failure else {
            Issue.record("\(harness.events.last as Any)")
            return
        }
        #expect(harness.download.restartCount == 17)
    }

    @Test func downloadResumesAfterADisconnection() throws {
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
        #expect(harness.events.last == .complete && harness.servers.count == 1)
        #expect(harness.bytes == SnapshotDownloadHarness.snapshot(LogIndex(100)).bytes)
    }

    @Test func anotherNodeServesAfterTheFirstDied() {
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
        #expect(
            harness.events.last == .complete && harness.bytes == SnapshotDownloadHarness.snapshot(LogIndex(140)).bytes)
        #expect(harness.servers.count == 2 && harness.servers[0] != harness.servers[1])
    }

    /// Snapshots of one entry are identical on all nodes.
    @Test func downloadResumesAtAnotherNodeWithTheSameSnapshot() {
        var harness = SnapshotDownloadHarness()
        for node in 0..<3 { harness.nodes[node].snapshot = SnapshotDownloadHarness.snapshot(LogIndex(110)) }
        var chunks = 0
        harness.beforeChunk = { harness in
            chunks += 1
            guard chunks == 5, let server = harness.servers.last else { return }
            harness.stop(Int(server.rawValue) - 1)
        }
        harness.run()
        #expect(
            harness.events.last == .complete && harness.bytes == SnapshotDownloadHarness.snapshot(LogIndex(110)).bytes)
        #expect(harness.servers.count == 1 && chunks == 11)
    }

    /// Log indices of one cluster mean nothing in another one.
    @Test(arguments: [true, false]) func clusterChangeEndsTheDownload(midWay: Bool) {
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
        #expect(harness.client.core.clusterID == other && harness.client.clusterChanges.count == 1)
        #expect(
            harness.failure == .clusterChanged(from: ClientHarness.cluster, to: other) && harness.download.isFinished)
        #expect(!harness.events.contains(.complete) && chunks == (midWay ? 5 : 0))
    }

    @Test func laggingNodesAreSkipped() {
        var harness = SnapshotDownloadHarness()
        for node in 1..<3 { harness.nodes[node].applied = LogIndex(50) }
        harness.run()
        #expect(harness.events.last == .complete && harness.servers == [NodeID(1)])
    }

    @Test func rejectedSnapshotIsDownloadedFromAnotherNode() {
        var harness = SnapshotDownloadHarness()
        for left in [2, 1, 0] {
            harness.run()
            #expect(harness.events.last == .complete)
            harness.take(harness.download.rejectSnapshot(harness.client.core, now: harness.client.now))
            #expect(harness.download.isFinished == (left == 0))
        }
        guard case .damaged = harness.failure else {
            Issue.record("\(harness.events.last as Any)")
            return
        }
        #expect(Set(harness.servers.map(\.rawValue)) == [1, 2, 3])
    }

    @Test func downloadFailsAtOnceWhenNoNodeSupportsIt() {
        var harness = SnapshotDownloadHarness()
        for node in 0..<3 { harness.nodes[node].refusal = .notSupported }
        let start = harness.client.now
        harness.run()
        #expect(harness.failure == .notDone(.refused(Refusal(.notSupported, retryAfter: .milliseconds(100)))))
        #expect(harness.client.now - start < .seconds(1))
    }

    @Test func stalledDownloadTimesOut() {
        var harness = SnapshotDownloadHarness()
        harness.beforeChunk = { harness in
            for node in 0..<3 { harness.stop(node) }
        }
        let start = harness.client.now
        harness.run()
        guard case .notDone(.unreachable) = harness.failure else {
            Issue.record("\(harness.events.last as Any)")
            return
        }
        #expect(harness.client.now - start >= .seconds(30) && harness.client.now - start < .seconds(45))
    }

    @Test func everyNodeGetsItsTimeout() {
        var plan = SnapshotDownloadOptions(chunkBytes: 100)
        plan.stallTimeout = plan.timeout
        var harness = SnapshotDownloadHarness(plan)
        harness.nodes[1].isSilent = true
        harness.nodes[2].applied = LogIndex(50)
        harness.run()
        #expect(harness.events.last == .complete && harness.servers == [NodeID(1)])
        #expect(harness.bytes == SnapshotDownloadHarness.snapshot(LogIndex(100)).bytes)
    }

    @Test func unresponsiveGivenNodeFailsWithinTheTimeout() {
        var harness = SnapshotDownloadHarness(SnapshotDownloadOptions(node: NodeID(3)))
        harness.stop(2)
        let start = harness.client.now
        harness.run()
        #expect(harness.failure == .unresponsive(NodeID(3)))
        #expect(harness.client.now - start <= .seconds(10))
    }

    @Test func followersThatDoNotCountAreAskedLast() {
        var harness = SnapshotDownloadHarness(SnapshotDownloadOptions())
        harness.unhealthy = [NodeID(2), NodeID(3)]
        harness.run()
        #expect(harness.events.last == .complete && harness.servers == [NodeID(1)])
    }

    @Test func snapshotCreationTimesOut() {
        var harness = SnapshotDownloadHarness(SnapshotDownloadOptions(node: NodeID(2), creationTimeout: .seconds(60)))
        harness.nodes[1].requestsUntilSnapshot = .max
        let start = harness.client.now
        harness.run()
        #expect(harness.failure == .creationTimedOut(NodeID(2)))
        let elapsed = harness.client.now - start
        #expect(elapsed >= .seconds(60) && elapsed < .seconds(75), "\(elapsed)")
    }

    /// Each node gets its time, and the download fails after the last one.
    @Test(arguments: [true, false]) func nextNodeIsTriedWhenSnapshotCreationTimesOut(oneNodeWorks: Bool) {
        var harness = SnapshotDownloadHarness(SnapshotDownloadOptions(creationTimeout: .seconds(60)))
        for node in oneNodeWorks ? [1, 2] : [0, 1, 2] { harness.nodes[node].requestsUntilSnapshot = .max }
        let start = harness.client.now
        harness.run()
        let elapsed = harness.client.now - start
        if oneNodeWorks {
            #expect(harness.events.last == .complete && harness.servers == [NodeID(1)])
            #expect(elapsed >= .seconds(120) && elapsed < .seconds(150), "\(elapsed)")
        } else {
            guard case .creationTimedOut = harness.failure else {
                Issue.record("\(harness.events.last as Any)")
                return
            }
            #expect(elapsed >= .seconds(180) && elapsed < .seconds(225), "\(elapsed)")
        }
        #expect(harness.nodes[1].requestCount > 10 && harness.nodes[2].requestCount > 10)
    }
}
