/// Reduces a failing plan while it still fails in the same way.
///
/// Random choices are keyed, so the rest of a plan behaves the same when parts are removed. The shrinker first removes
/// groups of faults, then single faults with delta debugging. Then it shortens and weakens the remaining ones, removes
/// nodes, clients and names, disables everything else, and shortens the fault phase. It repeats these steps until
/// nothing changes.
package struct Shrinker {
    /// Returns whether a plan still fails in the same way.
    package typealias Fails = (Plan) -> Bool

    private let fails: Fails
    private let shouldStop: () -> Bool
    private let progress: (_ step: String, _ plan: Plan, _ runs: Int) -> Void
    /// The smallest failing plan so far.
    package private(set) var smallest: Plan
    /// Number of runs so far.
    package private(set) var runs = 0
    private var refused: Set<Plan> = []

    /// Creates a shrinker for a failing plan.
    /// - Parameters:
    ///   - isOver: Returns whether the time is up. The smallest plan so far is the result then.
    ///   - progress: Receives a message for each step and each smaller plan.
    ///   - fails: Runs a plan. It must return true for `plan` itself.
    package init(
        _ plan: Plan, shouldStop: @escaping () -> Bool = { false },
        progress: @escaping (_ step: String, _ plan: Plan, _ runs: Int) -> Void = { _, _, _ in },
        fails: @escaping Fails
    ) {
        smallest = plan
        self.shouldStop = shouldStop
        self.progress = progress
        self.fails = fails
    }

    /// Reduces the plan as far as possible.
    /// - Parameter violatedAt: Time of the violation in milliseconds. Faults that begin later are removed.
    package mutating func shrink(violatedAt: Int? = nil) {
        if let violatedAt {
            step("faults after the violation") { plan in plan.faults.removeAll { $0.at > violatedAt } }
            step("time after the violation") { plan in plan.truncate(to: violatedAt + 1) }
        }
        dropGroups()
        var before: Plan
        repeat {
            before = smallest
            dropMistakes()
            dropFaults()
            weakenFaults()
            reduceNodes()
            reduceClients()
            reduceNames()
            simplifyConditions()
            reduceTime()
        } while smallest != before && !shouldStop()
    }

    /// Tries one change and keeps it if the plan still fails.
    @discardableResult
    private mutating func step(_ what: String, _ change: (inout Plan) -> Void) -> Bool {
        var candidate = smallest
        change(&candidate)
        guard candidate != smallest, !refused.contains(candidate), !shouldStop() else { return false }
        runs += 1
        progress(what, smallest, runs)
        guard fails(candidate) else {
            refused.insert(candidate)
            return false
        }
        smallest = candidate
        return true
    }

    private mutating func dropGroups() {
        var groups: [String] = []
        for kind in FaultKind.allCases where !groups.contains(kind.category) { groups.append(kind.category) }
        step("all faults") { $0.faults = [] }
        for group in groups { step("without \(group)") { $0.faults.removeAll { $0.kind.category == group } } }
    }

    /// Removes faults by delta debugging (Zeller and Hildebrandt, 2002): tries to remove smaller and smaller parts of
    /// the list.
    private mutating func dropFaults() {
        var size = (smallest.faults.count + 1) / 2
        while size >= 1, !smallest.faults.isEmpty {
            var start = 0
            var dropped = false
            while start < smallest.faults.count {
                let piece = start..<min(start + size, smallest.faults.count)
                if step("faults, \(size) at a time", { $0.faults.removeSubrange(piece) }) {
                    dropped = true
                } else {
                    start += size
                }
                if shouldStop() { return }
            }
            if !dropped || size > smallest.faults.count { size /= 2 }
        }
    }

    /// Makes each remaining fault shorter and weaker, with fewer targets.
    private mutating func weakenFaults() {
        for index in smallest.faults.indices {
            while smallest.faults[index].lasts > 1, step("shorter faults", { $0.faults[index].lasts /= 2 }) {}
            while abs(smallest.faults[index].strength) > 1, step("weaker faults", { $0.faults[index].strength /= 2 }) {}
            var position = 0
            while case .processIndices(let processIndices) = smallest.faults[index].target, processIndices.count > 1,
                position < processIndices.count
            {
                var fewer = processIndices
                fewer.remove(at: position)
                if !step("fewer targets", { $0.faults[index].target = .processIndices(fewer) }) { position += 1 }
            }
        }
    }

    private mutating func reduceNodes() {
        // If nodes join later, the members depend on what the operators do.
        guard smallest.members == nil, smallest.declared?.isFixed != false, smallest.lasting == nil,
            smallest.mistakes == nil
        else { return }
        for nodes in [1, 3] where nodes < smallest.nodes { if step("fewer nodes", { $0.keepNodes(nodes) }) { return } }
    }

    private mutating func reduceClients() {
        while smallest.clients > 1, step("fewer clients", { $0.keepClients($0.clients / 2) }) {}
        while smallest.clients > 0, step("fewer clients", { $0.keepClients($0.clients - 1) }) {}
    }

    private mutating func reduceNames() {
        while smallest.work.names > 1, step("fewer names", { $0.work.names /= 2 }) {}
        while smallest.work.names > 1, step("fewer names", { $0.work.names -= 1 }) {}
    }

    /// Replaces conditions with those of a run without faults.
    private mutating func simplifyConditions() {
        let quiet = Plan(seed: smallest.seed)
        step("default settings") { $0.changes = [] }
        var position = 0
        while position < smallest.members?.count ?? 0 {
            if !step("fewer membership changes", { $0.members?.remove(at: position) }) { position += 1 }
        }
        step("default snapshots") { plan in
            plan.snapshots = nil
            plan.disk.journalBytes = quiet.disk.journalBytes
        }
        step("a fast network") { $0.network = quiet.network }
        step("fast disks") { $0.disk = quiet.disk }
        step("accurate clocks") { $0.clocks = quiet.clocks }
        step("fast processes") { plan in
            plan.process.turnDelayAtMost = quiet.process.turnDelayAtMost
            plan.process.stumblePerTenThousand = 0
            plan.process.stumble = 0
            plan.process.electionTimeout = quiet.process.electionTimeout
            plan.process.heartbeat = quiet.process.heartbeat
            plan.process.uncommittedBytes = quiet.process.uncommittedBytes
        }
        step("no contention") { $0.work.contention = nil }
        step("no waiting") { $0.work.contention?.waits = 0 }
        step("no mixed capacities") { $0.work.contention?.mixedCapacities = nil }
        step("exclusive leases") { $0.work.contention?.capacities = [1] }
        step("no lock-delays") { $0.work.contention?.lockDelays = 0 }
        step("no transfers") { $0.work.contention?.transfers = 0 }
        step("no administrators") { $0.work.contention?.administrations = 0 }
        step("no periodic work") { $0.work.contention?.oncePer = nil }
        step("no runners") { $0.runners = nil }
        step("no restore") { $0.restores = nil }
        step("no copies of disks") { $0.copiesDisks = nil }
        step("no flood") { $0.flood = nil }
        step("no HTTP") { $0.http = nil }
        step("no proxies") { $0.http?.hasProxies = false }
        step("no partition group") { $0.partitionGroup = nil }
        step("no records") { $0.records = nil }
        step("no credentials") { $0.identities?.credentialInterval = nil }
        step("no changes of rights") { $0.identities?.rightsInterval = nil }
        step("no identities") { $0.identities = nil }
        step("default workload") { plan in
            let (names, contention) = (plan.work.names, plan.work.contention)
            plan.work = quiet.work
            plan.work.names = names
            plan.work.contention = contention
        }
    }

    /// Finds the shortest fault phase by bisection.
    private mutating func reduceTime() {
        if step("no fault phase", { $0.truncate(to: 0) }) { return }
        var (shortest, longest) = (0, smallest.faultDuration)
        while longest - shortest > max(1, longest / 50), !shouldStop() {
            let middle = (shortest + longest) / 2
            if step("shorter fault phase", { $0.truncate(to: middle) }) { longest = middle } else { shortest = middle }
        }
    }
}

extension Plan {
    /// Ends the fault phase earlier and removes later faults.
    mutating func truncate(to milliseconds: Int) {
        guard milliseconds < faultDuration else { return }
        faultDuration = max(0, milliseconds)
        faults.removeAll { $0.at >= milliseconds }
        changes.removeAll { $0.at >= milliseconds }
        members?.removeAll { $0.at >= milliseconds }
    }

    /// Removes the last clients.
    mutating func keepClients(_ count: Int) {
        clients = count
        changes.removeAll { $0.client >= count }
        members?.removeAll { $0.client >= count }
        let end = nodes + count
        remapProcesses { $0 < end ? $0 : nil }
    }

    /// Removes the last nodes. The indices of clients change.
    mutating func keepNodes(_ count: Int) {
        let dropped = nodes - count
        let before = nodes
        nodes = count
        if declared != nil { declared = DeclaredPlan(list: Array(0..<count), nodes: count) }
        core = core.filter { $0 < count }
        if core.count <= count / 2 { core = Array(0..<count) }
        remapProcesses { $0 < count ? $0 : $0 < before ? nil : $0 - dropped }
    }

    /// Maps process indices. Faults without a remaining target are removed.
    private mutating func remapProcesses(_ position: (Int) -> Int?) {
        var kept: [Fault] = []
        for var fault in faults {
            if case .processIndices(let processIndices) = fault.target {
                let left = processIndices.compactMap(position)
                if left.isEmpty { continue }
                fault.target = .processIndices(left)
            }
            if !fault.others.isEmpty {
                fault.others = fault.others.compactMap(position)
                // An empty list would mean all processes.
                if fault.others.isEmpty { continue }
            }
            kept.append(fault)
        }
        faults = kept
    }
}

extension Shrinker {
    private mutating func dropMistakes() {
        for index in (smallest.mistakes?.steps ?? []).indices.reversed() {
            step("a mistake") { $0.mistakes?.steps.remove(at: index) }
        }
    }
}
