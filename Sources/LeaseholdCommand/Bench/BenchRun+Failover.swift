internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdReports
internal import LeaseholdSystem
internal import LeaseholdWire

/// The failover workload.
extension BenchRun {
    /// The longest time for a new grant, and for a node to return.
    private static var recoveryTimeout: Nanoseconds { .seconds(30) }
    /// How long the load runs before a kill, and after the next grant.
    private static var settleTime: Nanoseconds { .milliseconds(200) }

    /// Kills the leader repeatedly under load.
    mutating func failover() throws(CommandError) -> BenchReport {
        var gaps = LatencyHistogram()
        var children: [ChildProcess] = []
        try prepare()
        driver.start()
        var round = 0
        while round < driver.plan.rounds, !isStopRequested {
            guard let leader = try healthyLeader() else { break }
            try run(for: Self.settleTime)
            guard !isStopRequested else { break }
            let process = try node(leader)
            let killed = SystemClocks.monotonic
            process.kill()
            driver.measureFirstGrant(after: killed)
            let end = killed + Self.recoveryTimeout
            while driver.firstGrant == nil, SystemClocks.monotonic < end, !isStopRequested { try turn(until: end) }
            defer { round += 1 }
            let granted = driver.firstGrant
            while !process.isGone, SystemClocks.monotonic < end { SystemClocks.sleep(.milliseconds(1)) }
            for child in children where child.id == process.id { _ = try? child.wait() }
            children.removeAll { $0.id == process.id }
            do throws(SystemError) { children.append(try process.start()) } catch {
                throw CommandError(.ioError, "node \(leader.identity.node) could not be started again: \(error)")
            }
            guard let granted else {
                if isStopRequested { break }
                throw CommandError(.unreachable, "nothing was granted within 30s after the leader was killed")
            }
            gaps.record(granted - killed)
            printRound(round, leader, granted - killed)
            try run(for: Self.settleTime)
        }
        // Leave a healthy cluster behind.
        if !isStopRequested { _ = try healthyLeader() }
        try finish()
        return driver.statistics.report(driver.plan, gaps: gaps)
    }

    private mutating func run(for time: Nanoseconds) throws(CommandError) {
        let end = SystemClocks.monotonic + time
        while SystemClocks.monotonic < end, !isStopRequested { try turn(until: end) }
    }

    /// Waits, under load, until all nodes follow the leader closely. Returns the leader, or nil if the benchmark was
    /// stopped.
    private mutating func healthyLeader() throws(CommandError) -> NodeStatus? {
        let end = SystemClocks.monotonic + Self.recoveryTimeout
        while SystemClocks.monotonic < end {
            if isStopRequested { return nil }
            if let leader = try leader() { return leader }
            try run(for: .milliseconds(50))
        }
        throw CommandError(
            .unreachable, "not all nodes returned within 30s; leasehold status shows which are missing")
    }

    private func leader() throws(CommandError) -> NodeStatus? {
        let statuses: [NodeStatus]
        do throws(SystemError) {
            statuses = try ClusterProbe.statuses(from: driver.endpoints, within: .milliseconds(500))
        } catch { throw CommandError(error) }
        guard let cluster = ClusterStatus(statuses), let id = cluster.leader,
            cluster.nodesFollowingLeader == cluster.nodes.count
        else { return nil }
        let leader = cluster.nodes.first { $0.id == id }?.status
        guard let leader, statuses.allSatisfy({ $0.applied + 10_000 >= leader.applied }) else { return nil }
        return leader
    }

    private func node(_ leader: NodeStatus) throws(CommandError) -> NodeProcess {
        let process: NodeProcess
        do throws(SystemError) { process = try NodeProcess(Int32(clamping: leader.process)) } catch {
            throw CommandError(
                .usage,
                "the leader's process \(leader.process) cannot be inspected (\(error)): failover must run on "
                    + "the machine of the nodes, as their user")
        }
        guard process.isNode else {
            throw CommandError(.usage, "process \(leader.process) is not a Leasehold node on this machine")
        }
        return process
    }

    private func printRound(_ round: Int, _ leader: NodeStatus, _ gap: Nanoseconds) {
        guard StandardStream.error.isTerminal else { return }
        StandardStream.error.write(
            "\r\u{1B}[Kround \(round + 1): killed node \(leader.identity.node), granted again after "
                + "\(gap.milliseconds)ms\n"
        )
    }
}
