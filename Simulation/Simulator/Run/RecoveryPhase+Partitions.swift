import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdReplica

/// Partitions go to workers that work (property 22).
extension RecoveryPhase {
    /// A settled group meets the fault of its plan, and all partitions have work again afterwards.
    mutating func runPartitionGroup(_ plan: PartitionPlan) {
        let (world, clients) = (world, world.clients)
        for client in clients { client.setWorkFault(nil, world) }
        expect("the partition group does not settle") { world.isGroupSettled || world.isDiskLow() }
        defer { for client in clients { client.stopWorkers(world) } }
        guard let fault = plan.fault else { return }
        expect("workers still decline partitions") { world.isGroupAtRest || world.isDiskLow() }
        guard !hasFailed, !world.isDiskLow(), let victim = clients.first(where: { $0.ownedPartitions.contains(0) })
        else {
            return
        }
        switch fault {
        case .crashLoop: runCrashLoop(of: victim)
        case .poison: runPoison()
        case .hang, .brokenMachine:
            victim.setWorkFault(fault, world)
            expect("the partitions of a worker with the fault \(fault) reach no other") {
                !victim.ownedPartitions.contains(0) && world.hasWorkOnAllPartitions || clients.count == 1
                    || world.isDiskLow()
            }
        case .outage:
            for client in clients { client.setWorkFault(fault, world) }
            world.run(for: .seconds(10))
        }
        for client in clients { client.setWorkFault(nil, world) }
        expect("the group does not resume after the fault \(fault)") {
            world.hasWorkOnAllPartitions || world.isDiskLow()
        }
    }

    /// A partition that fails everywhere backs off, and moves no other.
    private mutating func runPoison() {
        let clients = world.clients
        func otherTokens() -> [FencingToken] { world.groupView.partitions.dropFirst().map(\.token) }
        let (tokens, losses) = (otherTokens(), clients.map(\.counters.lost))
        for client in clients { client.setWorkFault(.poison, world) }
        world.run(for: .seconds(30))
        // The shortest pauses after nine failures add up to 40 s.
        if clients.contains(where: { $0.partitions.failureCount > 9 }) { fail("a failing partition does not back off") }
        if clients.map(\.counters.lost) == losses, otherTokens() != tokens {
            fail("a failing partition has moved another")
        }
    }

    /// The registrations that a crash loop leaves behind do not collect partitions.
    private mutating func runCrashLoop(of victim: SimulatedClient) {
        let others = world.clients.filter { $0 !== victim }
        let healthy = others.compactMap(\.partitions.worker?.identity.id)
        let losses = others.map(\.counters.lost)
        for _ in 0..<12 where !hasFailed && !others.isEmpty {
            world.markFault(of: victim, "crashes")
            world.crash(victim)
            world.start(victim)
            world.run(for: .milliseconds(500))
            let view = world.groupView
            // The healthy workers must be the older ones, and answer in time.
            guard others.map(\.counters.lost) == losses,
                view.workers.allSatisfy({ !healthy.contains($0.id) || $0.state == .active })
            else { return }
            let count = view.workers.count { !healthy.contains($0.id) && $0.state == .active }
            // One start that has died, and the next one if a renewal of the first was still in flight.
            if count > 2 { fail("\(count) starts of a worker in a crash loop have a share") }
        }
    }
}

extension World {
    /// The group in the most recent state of any node.
    fileprivate var groupView: GroupView {
        let replicas = nodes.compactMap(\.running)
        let latest = replicas.max { first, second in
            first.inPlace { $0.appliedIndex } < second.inPlace { $0.appliedIndex }
        }
        var examinedClaims = 0
        let name = Array(SimulatedClient.group.utf8)
        return latest?.inPlace { $0.machine.group(named: name, examinedClaims: &examinedClaims) } ?? GroupView()
    }

    /// Whether all clients have a worker, and the work of each partition runs once.
    fileprivate var hasWorkOnAllPartitions: Bool {
        let counts = clients.map { $0.partitions.worker?.identity.partitionCount }
        guard let count = counts.first ?? nil, counts.allSatisfy({ $0 == count }) else { return clients.isEmpty }
        return clients.flatMap(\.ownedPartitions).sorted() == Array(0..<Int(count))
    }

    /// Whether the shares also differ by at most one.
    fileprivate var isGroupSettled: Bool {
        let sizes = clients.map(\.ownedPartitions.count)
        return (sizes.max() ?? 0) - (sizes.min() ?? 0) <= 1 && hasWorkOnAllPartitions
    }

    /// Whether the group is settled, and nothing that has happened so far can still cause a move.
    fileprivate var isGroupAtRest: Bool {
        guard clients.allSatisfy(\.isWorkerAtRest), isGroupSettled else { return false }
        let view = groupView
        return view.workers.count == clients.count
            && view.workers.allSatisfy { $0.state == .active && $0.declinedCount == 0 }
            && view.partitions.allSatisfy { $0.owner == $0.target }
    }
}
