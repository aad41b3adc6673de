internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdReports
internal import LeaseholdSystem

/// Runs the nodes of a development cluster as child processes.
struct DevCluster: ~Copyable {
    private struct Node {
        let id: Int
        let process: ChildProcess
        var isRunning = true
    }

    private let plan: DevClusterLayout
    /// The process that has started this one.
    private let parent: Int32
    private let output: Output
    private let executable: String
    private let signals: SignalQueue
    private var loop: ConnectionLoop
    private var events: [LoopEvent] = []
    private var nodes: [Node] = []

    /// How long the election of the first leader may take.
    private static var readyTimeout: Nanoseconds { .seconds(30) }
    /// How long nodes may take to exit after SIGTERM. The command promises to end within five seconds.
    private static var stopTimeout: Nanoseconds { .milliseconds(3_500) }
    /// How long to wait for all nodes. After that a majority is enough.
    private static var fullClusterTimeout: Nanoseconds { .seconds(5) }
    /// How often to check for a leader.
    private static var probeInterval: Nanoseconds { .milliseconds(50) }
    /// How often a temporary cluster looks for its parent. The kernel's signal would follow the end of a mere thread.
    private static var parentCheckInterval: Nanoseconds { .milliseconds(200) }
    private static var signalTag: Int { 0 }

    /// Prepares to start the nodes.
    static func prepare(_ plan: DevClusterLayout, parent: Int32, output: Output) throws(SystemError) -> DevCluster {
        let executable = try CurrentProcess.executablePath()
        let signals = try SignalQueue([.interrupt, .terminate, .hangUp, .child])
        var loop = try ConnectionLoop(maxConnections: 1)
        try loop.watch(signals, tag: signalTag)
        return DevCluster(
            plan: plan, parent: parent, output: output, executable: executable, signals: signals, loop: loop)
    }

    private init(
        plan: DevClusterLayout, parent: Int32, output: Output, executable: String, signals: consuming SignalQueue,
        loop: consuming ConnectionLoop
    ) {
        self.plan = plan
        self.parent = parent
        self.output = output
        self.executable = executable
        self.signals = signals
        self.loop = loop
    }

    /// Starts the nodes and waits until the command is stopped. Returns the exit status.
    mutating func run() throws(CommandError) -> Int32 {
        do throws(SystemError) {
            let isNew = try plan.isNew()
            try start()
            switch try waitUntilReady(initializing: isNew) {
            case .ready(let leader):
                do throws(CommandError) { try setFirstRule() } catch {
                    StandardStream.error.write("leasehold: the rule for all clients was not set: \(error.message)\n")
                    _ = try stop()
                    return 1
                }
                guard (try? reportReadiness(leader)) != nil else {
                    _ = try stop()
                    return 1
                }
            case .stopRequested: return try stop()
            case .failed:
                // A node that exited by itself has logged the reason.
                let node = nodes.first { !$0.isRunning }?.id ?? 1
                let advice =
                    plan.isTemporary
                    ? "its log ends with:\n" + lastLogLines(node).joined(separator: "\n")
                    : "see \(plan.logFile(node)). To start from scratch, delete \(plan.directory)"
                StandardStream.error.write("leasehold: the cluster did not become ready; \(advice)\n")
                _ = try stop()
                return 1
            }
            while try !wait(until: plan.isTemporary ? SystemClocks.monotonic + Self.parentCheckInterval : .never) {}
            return try stop()
        } catch { throw CommandError(error) }
    }

    // MARK: Start

    private mutating func start() throws(SystemError) {
        for id in plan.ids {
            let process = try spawn(id)
            nodes.append(Node(id: id, process: process))
            printText("node \(id) pid \(process.id) client \(plan.clientEndpoint(id)) peer \(plan.peerEndpoint(id))\n")
        }
    }

    private func spawn(_ id: Int) throws(SystemError) -> ChildProcess {
        // Replacing the file would follow a link.
        try? FileSystem.remove(plan.logFile(id))
        let log = try File(plan.logFile(id), .create)
        let nothing = try File("/dev/null", .read)
        var options = ChildProcess.Options(arguments: [executable] + plan.serveArguments(id))
        options.input = nothing.number
        options.output = log.number
        options.error = log.number
        // Ctrl-C goes only to this process, which stops the nodes in order.
        options.hasOwnGroup = true
        options.diesWithParent = true
        return try ChildProcess.spawn(executable: executable, options)
    }

    private enum Readiness {
        case ready(NodeID)
        /// A signal has asked the command to stop.
        case stopRequested
        case failed
    }

    private mutating func waitUntilReady(initializing isNew: Bool) throws(SystemError) -> Readiness {
        var isInitialized = !isNew
        let start = SystemClocks.monotonic
        while SystemClocks.monotonic < start + Self.readyTimeout {
            if !isInitialized { isInitialized = try plan.initialize() }
            if isInitialized, let leader = try leader(waitedFor: SystemClocks.monotonic - start) {
                return .ready(leader)
            }
            if try wait(until: SystemClocks.monotonic + Self.probeInterval) { return .stopRequested }
            if !nodes.contains(where: \.isRunning) { return .failed }
        }
        return .failed
    }

    /// The leader, once all running nodes follow it. After some time a majority is enough.
    private func leader(waitedFor waited: Nanoseconds) throws(SystemError) -> NodeID? {
        let statuses = try ClusterProbe.statuses(
            from: plan.ids.map { plan.clientEndpoint($0) }, within: .milliseconds(500))
        guard let status = ClusterStatus(statuses), let leader = status.leader else { return nil }
        let running = nodes.filter(\.isRunning).count
        let waitsForAll = waited < Self.fullClusterTimeout
        let required = max(waitsForAll ? running : 0, plan.nodes / 2 + 1)
        return status.nodesFollowingLeader >= required ? leader : nil
    }

    /// With TLS, lets every client hold all leases. Later starts keep the rules of the user. The rule also covers
    /// clients without TLS, for a later start without `--tls`.
    private func setFirstRule() throws(CommandError) {
        guard plan.certificates != nil else { return }
        var session = try ClientSession(plan.ids.map(plan.clientEndpoint), Self.readyTimeout)
        guard try session.readRights().version == 0 else { return }
        try session.changeRights(.setRules([RightsRule(identity: "*", right: .hold, prefix: "")], replacing: 0))
    }

    /// A temporary cluster throws at a closed pipe: its parent may have ended before this process could know it.
    private func reportReadiness(_ leader: NodeID) throws(CommandError) {
        let report = JSON.object([
            ("endpoints", .string(plan.endpoints)),
            ("pids", .array(nodes.map { .number($0.process.id) })),
        ])
        let done = plan.isTemporary ? "the cluster has started" : ""
        try Output(format: output.format == .table ? .table : .jsonl).write(report, done: done) { ready(leader) }
    }

    private func ready(_ leader: NodeID) -> String {
        let program = displayPath(executable)
        // These are the defaults of the client commands.
        let flags = plan.basePort == 7400 ? "" : " --endpoints \(plan.endpoints)"
        let identity = DialCertificates.folder.map { "\n  export LEASEHOLD_TLS=\(shellQuoted($0))" } ?? ""
        let curl =
            plan.certificates == nil
            ? "curl "
            : #"curl --cacert "$LEASEHOLD_TLS/ca.crt" --cert "$LEASEHOLD_TLS/tls.crt" --key "$LEASEHOLD_TLS/tls.key" https://"#
        let api = "\n  \(curl)\(plan.httpEndpoint(1))/leasehold/v1/"
        let http = api + #"acquire -d '{"name": "jobs/http", "ttl": "60s"}'"# + api + "lease/jobs/http"
        return """
            ready leader=\(leader) endpoints=\(plan.endpoints)

            Live page: \(plan.certificates == nil ? "http" : "https")://\(plan.httpEndpoint(1))
            In another terminal:\(identity)
              \(program) acquire jobs/nightly --ttl 60s\(flags)
              \(program) get jobs/nightly\(flags)
              \(program) status\(flags)\(http)
            Ctrl-C here stops the cluster. Its data \(plan.isTemporary ? "is kept until then" : "stays") in \(plan.directory), together with the log of
            each node N in N.log.

            """
    }

    /// The program's path as a user would type it here.
    private func displayPath(_ path: String) -> String {
        let here = CurrentProcess.workingDirectory + "/"
        guard let parts = path.removingPrefix(here)?.split(at: "/") else { return shellQuoted(path) }
        // SwiftPM links .build/release to the folder of the platform.
        if parts.count == 4, parts[0] == ".build",
            let exists = try? FileSystem.kind(of: ".build/\(parts[2])/\(parts[3])"),
            exists == .file
        {
            return ".build/\(parts[2])/\(parts[3])"
        }
        return shellQuoted(parts.joined(separator: "/"))
    }

    // MARK: Running

    /// Waits for signals until the deadline, and reaps children. Returns true if the command must stop.
    private mutating func wait(until deadline: MonotonicTime) throws(SystemError) -> Bool {
        try loop.wait(until: deadline, into: &events)
        var isStopRequested = plan.isTemporary && CurrentProcess.parentID != parent
        while let signal = try signals.next() {
            if signal == .child { try reapChildren(reportingExits: true) } else { isStopRequested = true }
        }
        return isStopRequested
    }

    private mutating func reapChildren(reportingExits reportsExits: Bool) throws(SystemError) {
        for index in nodes.indices where nodes[index].isRunning {
            guard let status = try nodes[index].process.poll() else { continue }
            nodes[index].isRunning = false
            let stream: StandardStream = output.format == .table ? .output : .error
            if reportsExits { stream.write(exitReport(nodes[index], status)) }
        }
    }

    private func exitReport(_ node: Node, _ status: ExitStatus) -> String {
        var text = "node \(node.id) pid \(node.process.id) \(status)\n"
        // A node that exited by itself has logged the reason. A killed one had no chance to.
        if case .exited = status {
            for line in lastLogLines(node.id) { text += "  \(line)\n" }
        }
        let words = ([executable] + plan.serveArguments(node.id)).map(shellQuoted)
        return text + "restart it with:\n  \(words.joined(separator: " "))\n"
    }

    /// The last lines of a node's log.
    private func lastLogLines(_ id: Int) -> [String] {
        guard let bytes = try? FileSystem.readTail(plan.logFile(id), maxBytes: 64 << 10) else { return [] }
        let lines = bytes.split(separator: UInt8(ascii: "\n")).suffix(3)
        return lines.map { printable(String(decoding: $0, as: UTF8.self)) }
    }

    // MARK: Stop

    /// Sends SIGTERM to all nodes. Kills those that do not exit in time, or after another signal.
    private mutating func stop() throws(SystemError) -> Int32 {
        let deadline = SystemClocks.monotonic + Self.stopTimeout
        // A test may have left a node paused, and its data is of no use.
        for node in nodes where node.isRunning { try? node.process.send(plan.isTemporary ? .kill : .terminate) }
        while nodes.contains(where: \.isRunning), SystemClocks.monotonic < deadline {
            try loop.wait(until: deadline, into: &events)
            var isKillRequested = false
            while let signal = try signals.next() { isKillRequested = isKillRequested || signal != .child }
            try reapChildren(reportingExits: false)
            if isKillRequested { break }
        }
        for node in nodes where node.isRunning {
            try? node.process.send(.kill)
            _ = try node.process.wait()
        }
        for stray in plan.manuallyStartedNodes() {
            printText(
                "node \(stray) was started manually and is still running; to stop it: "
                    + "\(plan.killCommand(for: stray))\n")
        }
        return 0
    }

    private func printText(_ text: String) { if output.format == .table { StandardStream.output.write(text) } }
}
