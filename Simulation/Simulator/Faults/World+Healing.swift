import DiskSimulator
import LeaseholdBase
import LeaseholdReplica

/// How a node is isolated during the final phase.
enum NodeIsolation: Int, CaseIterable {
    /// It has no power.
    case poweredOff
    /// Its packets are lost.
    case outboundBlocked
    /// It receives nothing. As a leader it would not notice that nobody answers.
    case inboundBlocked
    /// Both directions are cut.
    case disconnected
    /// The network works, but its disk does not respond (trap 26).
    case diskStalled
    /// It is disconnected at intervals.
    case flapping
    /// It cannot reach one other node, but reaches all others (trap 9). It may lead.
    case bridged
    /// Its disk is full. It may lead, and clients must still get new leases.
    case diskFull
}

extension World {
    /// Records that a fault may disturb a majority. Lost and delayed packets are visible in the path states, so only
    /// other faults are recorded.
    func recordDisturbance(_ fault: Fault, _ state: FaultEngine.State) {
        switch fault.kind {
        case .clog, .split, .oneWay, .bridge, .flapping:
            checks.recordDisturbance(of: state.targets, from: state.peers, at: now)
        case _ where fault.kind.category == "packets": break
        default: checks.recordDisturbance(of: state.targets, at: now)
        }
    }

    /// Ends all faults permanently, except disk damage outside the core. Every node outside the core is then isolated
    /// in its own way.
    func heal() {
        // The bootstrap needs every listed node, and a plausible wall clock.
        if !isBootstrapped {
            core = Array(nodes.indices)
            for node in nodes { node.clock.correctWall() }
        }
        faultEngine.hasStopped = true
        for position in faultEngine.active {
            let isOfCore = !faultEngine[position].targets.contains { $0 < nodes.count && !core.contains($0) }
            if isOfCore || plan.faults[position].kind.category != "disks" { endFault(position) }
        }
        manualBlocks = []
        for node in nodes {
            node.running?.replica.restoreAdmissionLimits()
            node.declared.nameIsStaleUntil = 0
        }
        for path in network.paths.indices { network.paths[path].cloggedUntil = 0 }
        updatePaths()
        let degradedDuration = DegradedPhase.duration(for: plan)
        for node in nodes where !core.contains(node.processIndex) {
            isolate(node, Self.permanentIsolation(node.processIndex, choices), disconnectingAfter: degradedDuration)
        }
        for process in processes where core.contains(process.processIndex) || process.processIndex >= nodes.count {
            process.pausedUntil = min(process.pausedUntil, now)
            process.suspendedUntil = min(process.suspendedUntil, now)
            process.stalledUntil = min(process.stalledUntil, now)
            process.downHoldCount = 0
            if process.isInTurn || process.isTurnScheduled { stall(process, for: 1) }
        }
        for node in nodes where core.contains(node.processIndex) {
            node.disk.faults = node.disk.faults.withoutFaults
            node.disk.crashPoints = []
        }
        checks.recordDisturbance(of: Array(nodes.indices), at: now)
    }

    /// Whether the bootstrap is final: an entry was committed, or every node has it on disk.
    var isBootstrapped: Bool { checks.committedIndex > .zero || checks.areFoundersInitialized }

    private static func permanentIsolation(_ index: Int, _ choices: SeededChoices) -> NodeIsolation {
        // A disk is full only for a while, because a cluster cannot recover from it otherwise.
        let all = NodeIsolation.allCases.filter { $0 != .diskFull }
        return all[Int(choices.below(UInt64(all.count), .plan, index, 77))]
    }

    /// Isolates a node from the other nodes. Clients still reach it.
    ///
    /// - Parameters:
    ///   - way: How.
    ///   - time: After this time, an intermittent or partly connected node is fully disconnected, because others may
    ///     depend on it. Without a time, nothing changes until ``reconnect(_:)``.
    func isolate(_ node: SimulatedNode, _ way: NodeIsolation, disconnectingAfter time: Nanoseconds? = nil) {
        let others = nodes.indices.filter { $0 != node.processIndex }
        let end = time.map { now + UInt64(max(0, $0.rawValue)) } ?? .max
        node.isIsolated = true
        markLastingFault(of: node, "is isolated: \(way)")
        checks.recordDisturbance(of: [node.processIndex], at: now)
        switch way {
        case .poweredOff:
            node.downHoldCount += 1
            crash(node, losingPower: true)
        case .outboundBlocked: blockOneWay([node.processIndex], others)
        case .inboundBlocked: blockOneWay(others, [node.processIndex])
        case .disconnected: cut([node.processIndex], others)
        case .diskStalled: keepDiskStalled(of: node)
        case .diskFull: node.disk.faults.capacityBytes = 0
        case .flapping:
            let period = Nanoseconds.milliseconds(
                Int64(150 + choices.below(1_500, .plan, node.processIndex, 78)))
            flap(node, others, isCut: true, every: period, until: end)
        case .bridged:
            cut([node.processIndex], [others[Int(choices.below(UInt64(others.count), .plan, node.processIndex, 79))]])
            guard time != nil else { return }
            eventQueue.schedule(.action { [unowned self] in cut([node.processIndex], others) }, at: end)
        }
    }

    /// Extends the stall in steps, because an operation that has begun cannot end sooner than planned.
    private func keepDiskStalled(of node: SimulatedNode) {
        guard node.isIsolated else { return }
        node.disk.faults.stalledUntil = max(node.disk.faults.stalledUntil, now + 2_000_000_000)
        schedule(after: .seconds(1)) { [unowned self] in keepDiskStalled(of: node) }
    }

    private func flap(_ node: SimulatedNode, _ others: [Int], isCut: Bool, every period: Nanoseconds, until end: UInt64)
    {
        guard node.isIsolated else { return }
        guard now < end else { return cut([node.processIndex], others) }
        cut([node.processIndex], others, isCut)
        schedule(after: period) { [unowned self] in flap(node, others, isCut: !isCut, every: period, until: end) }
    }

    func blockOneWay(_ senders: [Int], _ receivers: [Int]) {
        for from in senders {
            for to in receivers where from != to { manualBlocks.append(Route(from: from, to: to)) }
        }
        updatePaths()
    }

    /// Reconnects nodes that were isolated for a limited time.
    func reconnect(_ lost: [SimulatedNode]) {
        let processIndices = lost.map(\.processIndex)
        manualBlocks.removeAll { processIndices.contains($0.from) || processIndices.contains($0.to) }
        updatePaths()
        for node in lost {
            markRepair(of: node)
            (node.isIsolated, node.downHoldCount) = (false, 0)
            node.disk.faults.capacityBytes = nil
            start(node)
        }
        checks.recordDisturbance(of: processIndices, at: now)
    }
}
