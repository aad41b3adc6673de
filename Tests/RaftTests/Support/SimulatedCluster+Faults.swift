import LeaseholdBase

@testable import Raft

extension SimulatedCluster {
    func randomNumber(below bound: UInt64) -> UInt64 { random.below(bound) }

    func randomElement(of nodes: [NodeID]) -> NodeID? {
        nodes.isEmpty ? nil : nodes[Int(randomNumber(below: UInt64(nodes.count)))]
    }

    /// Proposes commands and starts reads on random leaders.
    func proposeAndRead(times count: UInt64) {
        for _ in 0..<count {
            guard let leader = randomElement(of: ids.filter { raft($0)?.isLeader == true }) else { return }
            let size = randomNumber(below: 200)
            _ = propose(leader, [UInt8](repeating: UInt8(randomNumber(below: 256)), count: Int(size)))
            if random.chance(1, in: 3) { read(leader) }
        }
    }

    /// Injects random faults into nodes, disks and connections, while commands are proposed. Calls the closure now and
    /// then.
    func injectFaults(_ somethingElse: () throws -> Void = {}) throws {
        faults = Faults(
            loss: randomNumber(below: 3) * 10, duplication: randomNumber(below: 3) * 10,
            latency: 50_000...([60_000_000, 2_000_000, 2_000_000, 300_000][Int(randomNumber(below: 4))]),
            diskLatency: 80_000...(randomNumber(below: 3) == 0 ? 30_000_000 : 500_000),
            tail: randomNumber(below: 2) * 20, diskTail: randomNumber(below: 3) * 100,
            holdTurn: randomNumber(below: 2) * 40)
        injectsCrashes = true
        let pace = [50, 150, 400][Int(randomNumber(below: 3))]
        for _ in 0..<40 where failures.isEmpty {
            var victim = ids[Int(randomNumber(below: UInt64(ids.count)))]
            if randomNumber(below: 2) == 0, let leader { victim = leader }
            switch randomNumber(below: 16) {
            case 0, 1: crash(victim)
            case 2, 3, 4: for id in ids { try start(id) }
            case 5: partition([victim])
            case 6: blockedLinks = [[victim, ids[Int(randomNumber(below: UInt64(ids.count)))]]]
            case 7: blockedLinks = []
            case 8: send(.transferLeadership(to: nil), to: victim)
            case 9:
                nodes[victim]?.isDiskStalled.toggle()
                startWriting(victim)
            case 10, 11: isolate(victim)
            default: break
            }
            for _ in 0..<4 {
                proposeAndRead(times: randomNumber(below: 6))
                run(randomNumber(below: UInt64(pace)) / 4)
                try somethingElse()
            }
        }
    }

    /// Ends all faults, and waits until all members agree on the leader, its membership and the committed log.
    func healAndConverge() throws -> Bool {
        faults = Faults()
        injectsCrashes = false
        blockedLinks = []
        for id in ids {
            nodes[id]?.isDiskStalled = false
            startWriting(id)
            try start(id)
        }
        run(300)
        var asked: UInt64 = 0
        return run(atMost: 10_000) {
            // Entries of an earlier leader are committed only together with a new one.
            if asked < time, let leader {
                asked = time + 500_000_000
                _ = propose(leader, [1, 2, 3])
            }
            guard let leader, let raft = raft(leader), raft.membershipChangeInProgress == nil else { return false }
            guard raft.commitIndex == raft.lastIndex else { return false }
            return raft.membership.members.allSatisfy {
                let other = self.raft($0.id)
                return other?.commitIndex == raft.lastIndex && other?.lastIndex == raft.lastIndex
            }
        }
    }
}

extension SimulatedCluster {
    /// The state of every node, for failure messages.
    var report: String {
        ids.map { id in
            guard let raft = raft(id) else { return "\(id) down" }
            let membership = raft.membership
            return "\(id) \(raft.currentRole) term \(raft.term) log \(raft.log.lastTerm)/\(raft.lastIndex)"
                + " commit \(raft.commitIndex) voters \(membership.voters) outgoing \(membership.outgoing)"
                + " learners \(membership.learners) change \(raft.membershipChangeInProgress.map(\.description) ?? "-")"
                + " \(raft.membershipRole) removed \(raft.hasReceivedRemovalNotice) dropped \(raft.droppedMessages)"
        }.joined(separator: "\n")
    }
}
