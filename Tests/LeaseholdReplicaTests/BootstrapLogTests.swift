import DiskSimulator
import LeaseholdBase
import LeaseholdReplica
import Testing

/// What a node logs while it waits for the bootstrap.
struct BootstrapLogTests {
    @Test func missingNodesAreLoggedPeriodically() throws {
        let listed = (1...3 as ClosedRange<UInt64>).map {
            ListedNode(id: NodeID($0), peerAddress: "127.0.0.1:\($0)", clientAddress: "127.0.0.1:1\($0)")
        }
        func time(_ tenth: UInt64) -> TimeReading {
            TimeReading(monotonic: MonotonicTime(1_000_000_000 + tenth * 100_000_000), wall: WallTime(1 << 61))
        }
        var disk = SimulatedDisk()
        var replica = try Replica.open(
            ReplicaConfiguration(id: NodeID(1), listed: listed), disk: &disk, seed: 7, now: time(0))
        var logged: [UInt64] = []
        for tenth in 0..<300 as Range<UInt64> {
            replica.endTurn(now: time(tenth))
            for effect in replica.effects {
                guard case .log(let line) = effect, line.event == "awaiting" else { continue }
                logged.append(tenth)
                #expect(line.message.hasSuffix("waiting for node 2 at 127.0.0.1:2, node 3 at 127.0.0.1:3"))
            }
            replica.clearEffects()
        }
        #expect(logged == [20, 120, 220])
    }
}
