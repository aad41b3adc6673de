import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire
import XCTest

/// Clients that connect before the bootstrap.
final class EarlyClientTests: XCTestCase {
    /// Bootstraps a cluster of one, and calls `look` before and after each completion of the disk.
    private func begin(watching look: (borrowing Replica, TimeReading) throws -> Void) throws {
        var disk = SimulatedDisk()
        var time: UInt64 = 1_000_000_000
        var configuration = ReplicaConfiguration(Declaration(alone: SingleNode.own))
        configuration.hasSmallTokens = true
        var replica = try Replica.open(
            configuration, disk: &disk, seed: 7,
            now: TimeReading(monotonic: MonotonicTime(time), wall: WallTime(1)))
        replica.accepted(
            early, on: .client, as: .anonymous, now: TimeReading(monotonic: MonotonicTime(time), wall: WallTime(1)))
        var hello: [UInt8] = []
        ClientHello(instance: ClientInstance(3)).encodeFrame(into: &hello)
        _ = replica.received(
            early, hello.span.bytes, now: TimeReading(monotonic: MonotonicTime(time), wall: WallTime(1)))
        for _ in 0..<400 where !replica.isLeader {
            time += 10_000_000
            let now = TimeReading(monotonic: MonotonicTime(time), wall: WallTime(1))
            replica.endTurn(now: now)
            try look(replica, now)
            replica.initializeAlone(now: now)
            var completions: [DiskCompletion] = []
            for effect in replica.effects {
                guard case .disk(let effect) = effect else { continue }
                var bytes: [UInt8] = []
                if case .write(_, _, let range) = effect.operation {
                    bytes.append(bytes: replica.journal.batchBytes.extracting(range))
                }
                completions.append(disk.perform(effect, bytes: bytes).0)
            }
            replica.clearEffects()
            for completion in completions {
                replica.diskCompleted(completion, now: now)
                try look(replica, now)
            }
        }
        XCTAssertTrue(replica.isLeader)
    }

    private let early = ConnectionID(slot: 4, generation: 1)

    func testClusterIDIsHiddenUntilItIsDurable() throws {
        var reported: [ClusterID] = []
        try begin { replica, now in
            var copy = copy replica
            let isInitialized = copy.isInitialized
            let body = copy.firstFrame(.serverHello, afterSending: [], now: now)
            let welcome = try XCTUnwrap(body)
            let cluster = try ServerHello(decoding: welcome.span.bytes).cluster
            XCTAssertEqual((cluster == .uninitialized), !isInitialized)
            reported.append(cluster)
        }
        XCTAssertEqual(reported.first, .uninitialized)
        XCTAssertNotEqual(reported.last, .uninitialized)
    }

    func testEarlyClientsAreDisconnectedAfterBootstrap() throws {
        var closed = 0
        try begin { replica, _ in
            for case .close(early) in replica.effects {
                XCTAssertTrue(replica.isInitialized)
                closed += 1
            }
        }
        XCTAssertGreaterThanOrEqual(closed, 1)
    }
}
