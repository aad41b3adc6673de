import DiskSimulator
import LeaseholdBase
import LeaseholdReplica

/// Starts and ends the faults of the plan.
extension World {
    /// Descriptions of the active faults.
    package var activeFaultDescriptions: [String] {
        faultEngine.active.map { plan.faults[$0].description(nodes: plan.nodes) }
    }

    func beginFault(_ position: Int) {
        guard !faultEngine.hasStopped else { return }
        let fault = plan.faults[position]
        let processIndices = processes(for: fault.target).filter { $0 < processes.count }
        guard !processIndices.isEmpty else {
            // There is no leader or follower at the moment. Retry for a while, so that the fault hits the next one.
            if now < UInt64(max(0, fault.at)) * 1_000_000 + 2_000_000_000 {
                eventQueue.schedule(.faultBegins(position), at: now + 50_000_000)
            }
            return
        }
        beginFault(position, targets: processIndices, others: fault.others) { fault.description(nodes: plan.nodes) }
    }

    /// Begins a fault whose processes are known.
    /// - Parameter others: The other side of a network fault. Empty means all other processes.
    func beginFault(_ position: Int, targets processIndices: [Int], others: [Int], description: () -> String) {
        let fault = plan.faults[position]
        faultEngine[position].isActive = true
        faultEngine[position].targets = processIndices
        faultEngine[position].peers =
            others.isEmpty ? processes.indices.filter { !processIndices.contains($0) } : others
        statistics.faults += 1
        http?.checks.recordFault(until: now + UInt64(max(0, fault.lasts)) * 1_000_000)
        record(.faultBegan, processIndices[0], value: UInt64(fault.number), description)
        if fault.lasts > 0 { eventQueue.schedule(.faultEnds(position), at: now + UInt64(fault.lasts) * 1_000_000) }
        recordDisturbance(fault, faultEngine[position])
        if fault.disturbsClock { for index in processIndices { markClockWrong(of: index) } }
        apply(fault, at: position)
        if fault.lasts <= 0 { endFaultIfActive(position) }
    }

    func endFaultIfActive(_ position: Int) {
        guard faultEngine[position].isActive, !faultEngine.hasStopped else { return }
        endFault(position)
    }

    /// Switches an intermittent fault on or off.
    func toggleFault(_ position: Int) {
        guard faultEngine[position].isActive, !faultEngine.hasStopped else { return }
        faultEngine[position].isOn.toggle()
        updatePaths()
        let period = UInt64(max(1, plan.faults[position].strength)) * 1_000_000
        eventQueue.schedule(.faultToggles(position), at: now + period)
    }

    private func processes(for target: Fault.Target) -> [Int] {
        switch target {
        case .processIndices(let processIndices): return processIndices
        case .leader: return nodes.filter { $0.running?.replica.isLeader == true }.map(\.processIndex)
        case .follower(let which):
            let others = nodes.filter { $0.isUp && $0.running?.replica.isLeader != true }.map(\.processIndex)
            return others.isEmpty ? [] : [others[which % others.count]]
        }
    }

    private func apply(_ fault: Fault, at position: Int) {
        let processIndices = faultEngine[position].targets
        if fault.stopsProcesses { for index in processIndices { processes[index].lastFault = fault.number } }
        switch fault.kind {
        case .loss, .duplication, .replay, .reordering, .delay, .corruption, .split, .oneWay, .bridge, .ring:
            updatePaths()
        case .clog: clog(faultEngine[position], until: now + UInt64(max(0, fault.lasts)) * 1_000_000)
        case .flapping:
            updatePaths()
            eventQueue.schedule(.faultToggles(position), at: now + UInt64(max(1, fault.strength)) * 1_000_000)
        case .reset: for index in processIndices { resetConnections(of: index) }
        case .slowness: for index in processIndices { processes[index].slowness += fault.strength * 1_000 }
        case .pause, .clientPause:
            for index in processIndices {
                pause(processes[index], for: duration(of: fault))
            }
        case .suspension, .clientSuspension:
            for index in processIndices {
                pause(processes[index], for: duration(of: fault))
                processes[index].clock.suspend(at: now)
                processes[index].suspensionCount += 1
                processes[index].suspendedUntil = max(
                    processes[index].suspendedUntil, now + UInt64(duration(of: fault).rawValue))
            }
        case .rate, .wallJump, .steadyJump: for index in processIndices { disturbClock(processes[index], fault) }
        case .clientCrash:
            for index in processIndices {
                guard let client = processes[index] as? SimulatedClient else { continue }
                client.downHoldCount += 1
                if fault.number % 2 == 0 { crash(client) } else { client.stop(self) }
            }
        default: for index in processIndices where index < nodes.count { apply(nodes[index], fault) }
        }
    }

    private func apply(_ node: SimulatedNode, _ fault: Fault) {
        switch fault.kind {
        case .crash, .powerLoss:
            node.downHoldCount += 1
            crash(node, losingPower: fault.kind == .powerLoss)
        case .powerLossAtWrite, .crashAtWrite:
            node.downHoldCount += 1
            guard node.isUp else { return }
            let moment = CrashPoint.Moment(rawValue: fault.number % 3) ?? .after
            node.disk.crashPoints.append(
                CrashPoint(
                    after: max(0, fault.strength - 1), moment, losingPower: fault.kind == .powerLossAtWrite,
                    fault: fault.number))
        case .gracefulStop:
            node.downHoldCount += 1
            stopGracefully(node)
        case .wipe:
            node.downHoldCount += 1
            crash(node, losingPower: true)
            // Before the bootstrap, the cluster needs every data directory.
            if checks.areFoundersInitialized { wipe(node) }
        case .relocation:
            node.downHoldCount += 1
            crash(node, losingPower: false)
            node.declared.isRelocated = true
        case .slowDisk: node.disk.faults.slowFactor = max(1, fault.strength)
        case .stalledDisk:
            let end = now + UInt64(max(0, fault.lasts)) * 1_000_000
            node.disk.faults.stalledUntil = max(node.disk.faults.stalledUntil, end)
            if fault.number % 2 == 1 { node.disk.faults.hungUntil = max(node.disk.faults.hungUntil, end) }
        case .writeError: node.disk.faults.failingWrites = 1
        case .syncError: node.disk.faults.failingSyncs = 1
        case .readError: node.disk.faults.failingReads = 1
        case .shortReads: node.disk.faults.shortReadsPerTenThousand = fault.strength
        case .fullDisk: node.disk.faults.capacityBytes = node.disk.allocatedBytes + fault.strength
        case .rot, .lostWrite, .misdirectedWrite: damage(node, fault)
        case .secondProcess: startSecondProcess(on: node)
        case .deletedDirectory: deleteDirectory(of: node)
        default: break
        }
    }

    /// Damages the disk of a node, usually during a power loss. In one of three cases the node keeps running with its
    /// state in memory, and the page cache may hide the damage until a restart.
    private func damage(_ node: SimulatedNode, _ fault: Fault) {
        node.downHoldCount += 1
        let kind = checks.areFoundersInitialized ? DamageKind(rawValue: fault.kind.rawValue) : nil
        let isAtRest = node.isIdle(self)
        if let kind, node.isUp, fault.number % 3 == 0 {
            _ = node.disk.damage(kind, isVisible: fault.number % 2 == 0, isIdle: isAtRest, &atlas, at: now)
            return
        }
        if node.isUp { crash(node, losingPower: true) } else { losePower(node) }
        guard let kind else { return }
        _ = node.disk.damage(kind, isVisible: true, isIdle: isAtRest, &atlas, at: now)
    }

    private func duration(of fault: Fault) -> Nanoseconds { .milliseconds(Int64(max(0, fault.lasts))) }

    /// The clock of this process violates the configured bounds.
    func markClockWrong(of index: Int) {
        statistics.wrongClocks += 1
        exclusion.clockTrust.markWrong(index)
        history.hasReliableClocks = false
        checks.markClocksWrong(until: exclusion.clockTrust.nodesWrongUntil)
    }

    private func markClockRight(of index: Int) {
        exclusion.clockTrust.markRight(index, at: now)
        checks.markClocksWrong(until: exclusion.clockTrust.nodesWrongUntil)
    }

    private func disturbClock(_ process: SimulatedProcess, _ fault: Fault) {
        switch fault.kind {
        case .wallJump: process.clock.jumpWall(by: Int64(fault.strength))
        case .steadyJump: process.clock.jump(by: UInt64(max(0, fault.strength)) * 1_000_000, at: now)
        default: process.clock.setRate(Int64(fault.strength), from: now)
        }
        process.wakeAt = .max
        if process.isUp { scheduleTurn(process) }
    }

    /// Blocks the network between two groups until `end`.
    private func clog(_ state: FaultEngine.State, until end: UInt64) {
        for one in state.targets {
            for other in state.peers where !network.isLocal(one, other) {
                for path in [network.path(from: one, to: other), network.path(from: other, to: one)] {
                    network.paths[path].cloggedUntil = max(network.paths[path].cloggedUntil, end)
                }
            }
        }
    }

    // MARK: End of a fault

    private func activeFaults(_ kind: FaultKind, at index: Int) -> [Fault] {
        faultEngine.active.filter { plan.faults[$0].kind == kind && faultEngine[$0].targets.contains(index) }
            .map { plan.faults[$0] }
    }

    /// Restores what a fault changed.
    func endFault(_ position: Int) {
        let fault = plan.faults[position]
        faultEngine[position].isActive = false
        record(.faultEnded, faultEngine[position].targets.first ?? -1, value: UInt64(fault.number))
        for index in faultEngine[position].targets {
            let process = processes[index]
            if fault.disturbsClock { markClockRight(of: index) }
            switch fault.kind {
            case .slowness: process.slowness = max(0, process.slowness - fault.strength * 1_000)
            case .suspension, .clientSuspension:
                process.clock.resume(at: now)
                process.suspensionCount = max(0, process.suspensionCount - 1)
            case .rate:
                process.clock.setRate(nil, from: now)
                process.wakeAt = .max
                if process.isUp { scheduleTurn(process) }
            case .clientCrash: removeDownHold(process)
            default: if let node = process as? SimulatedNode { end(fault, of: node) }
            }
        }
        updatePaths()
    }

    private func end(_ fault: Fault, of node: SimulatedNode) {
        switch fault.kind {
        case .slowDisk:
            // Another fault of the same kind may still be active.
            node.disk.faults.slowFactor = activeFaults(.slowDisk, at: node.processIndex).map(\.strength).max() ?? 1
        case .shortReads: node.disk.faults.shortReadsPerTenThousand = 0
        case .fullDisk: node.disk.faults.capacityBytes = nil
        case .powerLossAtWrite, .crashAtWrite:
            // The crash point was not reached.
            if let index = node.disk.crashPoints.firstIndex(where: { $0.fault == fault.number }) {
                let point = node.disk.crashPoints.remove(at: index)
                if !faultEngine.hasStopped { crash(node, losingPower: point.losesPower) }
            }
            removeDownHold(node)
        case .crash, .powerLoss, .gracefulStop, .wipe, .rot, .lostWrite, .misdirectedWrite, .relocation:
            removeDownHold(node)
        case .syncError:
            node.disk.faults.failingSyncs = 0
            startWhenDown(node)
        case .writeError:
            node.disk.faults.failingWrites = 0
            startWhenDown(node)
        case .readError:
            node.disk.faults.failingReads = 0
            startWhenDown(node)
        default: break
        }
    }

    /// Removes one reason for the process to stay down.
    func removeDownHold(_ process: SimulatedProcess) {
        process.downHoldCount = max(0, process.downHoldCount - 1)
        startWhenDown(process)
    }

    /// Starts the process once it is down and no fault keeps it down.
    private func startWhenDown(_ process: SimulatedProcess) {
        guard process.downHoldCount == 0 else { return }
        if let client = process as? SimulatedClient {
            guard client.isUp, client.isStopping else { return start(client) }
            return schedule(after: .milliseconds(200)) { [unowned self] in startWhenDown(client) }
        }
        guard let node = process as? SimulatedNode else { return }
        if !node.isUp { return start(node) }
        // It is still stopping, or was started already.
        if node.isExiting { schedule(after: .milliseconds(200)) { [unowned self] in startWhenDown(node) } }
    }

    /// Combines the effects of all active faults on every network path.
    func updatePaths() {
        defer { checks.readiness.sample(self) }
        let clogs = network.paths.map(\.cloggedUntil)
        for path in network.paths.indices {
            network.paths[path] = PathState()
            network.paths[path].cloggedUntil = clogs[path]
            network.paths[path].loss = UInt64(slowdown?.lossPerTenThousand ?? 0)
        }
        for position in faultEngine.active where faultEngine[position].isOn {
            let fault = plan.faults[position]
            switch fault.kind {
            case .ring: blockAllButRing(losing: fault.losesPackets)
            default: applyToPaths(fault, faultEngine[position])
            }
        }
        for pair in manualBlocks { network.block(network.path(from: pair.from, to: pair.to), losesPackets: true) }
        releaseBlockedPackets()
    }

    private func applyToPaths(_ fault: Fault, _ state: FaultEngine.State) {
        for one in state.targets {
            for other in state.peers where !network.isLocal(one, other) && other < processes.count {
                change(network.path(from: one, to: other), by: fault)
                if fault.kind != .oneWay { change(network.path(from: other, to: one), by: fault) }
            }
        }
    }

    private func change(_ path: Int, by fault: Fault) {
        let strength = UInt64(max(0, fault.strength))
        switch fault.kind {
        case .loss:
            let end = (UInt64(max(0, fault.at)) + UInt64(max(0, fault.lasts))) * 1_000_000
            network.paths[path].loss = max(network.paths[path].loss, strength)
            network.paths[path].lossEndsAt = max(network.paths[path].lossEndsAt, end)
        case .duplication: network.paths[path].duplication = max(network.paths[path].duplication, strength)
        case .replay: network.paths[path].replay = max(network.paths[path].replay, strength)
        case .reordering: network.paths[path].reordering = max(network.paths[path].reordering, strength)
        case .corruption: network.paths[path].corruption = max(network.paths[path].corruption, strength)
        case .delay: network.paths[path].delay = max(network.paths[path].delay, strength * 1_000_000)
        case .split, .oneWay, .bridge, .flapping: network.block(path, losesPackets: fault.losesPackets)
        default: break
        }
    }

    private func blockAllButRing(losing isLosing: Bool) {
        let count = nodes.count
        for one in 0..<count {
            for other in 0..<count where other != one {
                let distance = (other - one + count) % count
                if distance != 1, distance != count - 1 {
                    network.block(network.path(from: one, to: other), losesPackets: isLosing)
                }
            }
        }
    }

    // MARK: Manual control in tests

    /// Cuts or restores the network between two groups in both directions.
    package func cut(_ left: [Int], _ right: [Int], _ isCut: Bool = true) {
        for from in left {
            for to in right where from != to {
                for pair in [Route(from: from, to: to), Route(from: to, to: from)] {
                    manualBlocks.removeAll { $0 == pair }
                    if isCut { manualBlocks.append(pair) }
                }
            }
        }
        updatePaths()
    }

    /// A direction between two processes.
    struct Route: Hashable {
        var from: Int
        var to: Int
    }
}
