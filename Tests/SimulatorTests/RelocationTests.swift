import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Raft
import Testing

@testable import Simulator

/// Nodes with new addresses, and nodes that join because of a longer `--cluster` list.
struct RelocationTests {
    private func running(_ nodes: Int, founders: Int? = nil, listsAll: Bool? = nil) -> World {
        var plan = Plan(seed: 11)
        (plan.nodes, plan.founders, plan.listsAll, plan.core) = (nodes, founders, listsAll, Array(0..<nodes))
        let world = World(plan)
        world.startAll()
        world.run(for: .seconds(5)) { world.nodes.contains { $0.replica?.isLeader == true } }
        return world
    }

    private func relocate(_ nodes: [SimulatedNode], _ world: World, changingPort: Bool = false) {
        for node in nodes { world.crash(node, losingPower: false) }
        for node in nodes { world.relocate(node, changingPort: changingPort) }
    }

    private func isRecorded(_ world: World) -> Bool {
        world.nodes.allSatisfy { node in
            world.nodes.allSatisfy {
                $0.replica?.raft.committedMembership.member(node.id)?.peerAddress == node.listing.peerAddress
            }
        }
    }

    @Test(arguments: [false, true]) func relocatedClusterElectsALeader(changingPort: Bool) {
        let world = running(3)
        relocate(world.nodes, world, changingPort: changingPort)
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

    /// A new node restarts at another address before its first entry arrives. The members dial its old address.
    @Test func relocatedNodeWithoutLogFindsItsCluster() {
        let world = running(4, founders: 3, listsAll: true)
        let new = world.nodes[3]
        let isAdded = { new.replica.map { $0.journal.identity.cluster != .uninitialized } ?? false }
        #expect(world.run(for: .seconds(10), until: isAdded))
        world.run(for: .milliseconds(3))
        #expect(new.replica?.raft.log.lastIndex == .zero)
        relocate([new], world)
        world.start(new)
        #expect(world.run(for: .seconds(10)) { new.replica?.raft.membershipRole == .learner })
        #expect(world.violations == [])
    }

    @Test func longerListAddsLearners() {
        let world = running(5, founders: 3, listsAll: true)
        let areAdded = { world.nodes.suffix(2).allSatisfy { $0.replica?.raft.membershipRole == .learner } }
        #expect(world.run(for: .seconds(10), until: areAdded))
        // A restart uses the latest configuration again.
        for node in world.nodes.suffix(2) {
            world.crash(node, losingPower: false)
            world.start(node)
        }
        #expect(world.run(for: .seconds(10), until: areAdded))
        #expect(world.violations == [])
    }
}
