import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Raft
import Testing

@testable import Simulator

/// Nodes with new addresses.
struct RelocationTests {
    private func running(_ nodes: Int) -> World {
        var plan = Plan(seed: 11)
        (plan.nodes, plan.core) = (nodes, Array(0..<nodes))
        let world = World(plan)
        world.startAll()
        world.run(for: .seconds(5)) { world.nodes.contains { $0.replica?.isLeader == true } }
        return world
    }

    private func relocate(_ nodes: [SimulatedNode], _ world: World) {
        for node in nodes { world.crash(node, losingPower: false) }
        for node in nodes { world.relocate(node) }
    }

    private func isRecorded(_ world: World) -> Bool {
        world.nodes.allSatisfy { node in
            world.nodes.allSatisfy {
                $0.replica?.raft.committedMembership.member(node.id)?.peerAddress == node.listing.peerAddress
            }
        }
    }

    @Test func relocatedClusterElectsALeader() {
        let world = running(3)
        relocate(world.nodes, world)
        world.startAll()
        #expect(world.run(for: .seconds(5)) { world.nodes.contains { $0.replica?.isLeader == true } })
        #expect(world.run(for: .seconds(10)) { isRecorded(world) }, "the membership has the new addresses")
        #expect(world.violations == [])
    }

    /// Two nodes have moved and have outdated lists. Both know only the third one, which passes their addresses on.
    @Test func nodesLearnAddressesFromEachOther() {
        let world = running(3)
        let moved = Array(world.nodes.prefix(2))
        let stale = world.nodes.map(\.listing)
        relocate(moved, world)
        for node in moved {
            node.relocationCount = 0
            node.clusterList = stale.map { $0.id == node.id ? node.listing : $0 }
            world.start(node)
        }
        #expect(world.run(for: .seconds(10)) { world.nodes.allSatisfy { $0.replica?.connectedPeers.count == 2 } })
        #expect(world.run(for: .seconds(10)) { isRecorded(world) })
        #expect(world.violations == [])
    }
}
