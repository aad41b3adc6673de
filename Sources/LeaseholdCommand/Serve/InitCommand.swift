internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReplica
internal import LeaseholdSystem

extension Subcommand {
    static let initialize = Subcommand(
        name: "init",
        flags: [
            .value("endpoints", "A,B,C", "the nodes, each HOST[:PORT] (default: --nodes, or LEASEHOLD_ENDPOINTS)"),
            .nodeConfig,
            .value("nodes", "A,B,C", "the names of the nodes, as for leasehold serve"),
            .value("timeout", "TIME", "give up after this long (default 30s)"), .tls,
        ],
        summary: "Initialize a new cluster of running, empty nodes.",
        details: """
            Run this once, by hand, and never from a service or a provisioning script. If
            the volumes of an existing cluster are lost or not mounted, init creates a
            second cluster, which grants leases that old holders still have. After a loss of
            data, restore a backup instead.

            The command waits until all declared nodes answer, are empty and have the same
            list. If the cluster already exists, it changes nothing and exits with 0. With
            TLS, use an administrator's certificate, or run it on a node with --config.
            """,
        prerequisite: "while the nodes run",
        example: "leasehold init --endpoints 127.0.0.1:7401"
    ) { (arguments) throws(CommandError) -> Int32 in
        let endpoints =
            if arguments.text("endpoints") == nil, let nodes = arguments.text("nodes") {
                try NodeName.parseList(nodes).list.nodes.compactMap { Endpoint($0.clientAddress) }
            } else { try arguments.endpoints() }
        if arguments.hasDefaultEndpoints { try ClusterProbe.checkPorts(of: endpoints, areDefault: true) }
        let certificates: DialCertificates?
        do throws(TLSError) { certificates = try .ofEnvironment() } catch { throw CommandError(error) }
        let result = try initializeCluster(
            at: endpoints, certificates: certificates, within: try arguments.duration("timeout") ?? .seconds(30))
        try arguments.output.write(result.json, done: result.isNew ? result.summary : "") { result.summary + "\n" }
        return 0
    }
}

/// The cluster that `leasehold init` has initialized or found.
struct InitializedCluster {
    let id: ClusterID
    let isNew: Bool
    let isReady: Bool
    /// Whether the response to a request that could initialize it was lost.
    var mayBeNew = false

    var json: JSON {
        .object([("cluster", .string(id.description)), ("initialized", .bool(isNew)), ("ready", .bool(isReady))])
    }

    var summary: String {
        guard !isNew else { return "initialized cluster \(id)" }
        guard !mayBeNew else {
            return "cluster \(id) exists; a response was lost, so this command may have initialized it"
        }
        let advice = isReady ? "" : ". No node that answered is ready: see leasehold status"
        return "cluster \(id) already exists; nothing was changed\(advice)"
    }
}

/// Initializes a cluster of the empty nodes behind these endpoints, unless it exists. Waits for nodes that are
/// starting.
/// - Parameter certificates: Those of an administrator or of a declared node. Nil: no TLS.
func initializeCluster(
    at endpoints: [Endpoint], certificates: DialCertificates?, within timeout: Nanoseconds,
    retryInterval: Nanoseconds = ClusterInitializer.retryInterval
) throws(CommandError) -> InitializedCluster {
    var initializer = ClusterInitializer(endpoints: endpoints.map(\.description))
    switch try initializer.run(
        certificates: certificates, every: retryInterval, until: SystemClocks.monotonic + timeout)
    {
    case .initialized(let id): return InitializedCluster(id: id, isNew: true, isReady: true)
    case .exists(let id, let isReady):
        return InitializedCluster(
            id: id, isNew: false, isReady: isReady, mayBeNew: initializer.outcomeAtTimeout == .unknown)
    case .seen(let id, let name):
        throw CommandError(
            .wrongCluster,
            "no cluster was initialized: \(name) has seen cluster \(id), which may still grant leases. Start its "
                + "nodes and add one of them to the list, or restore a backup. To start from scratch, stop all its "
                + "nodes and holders, empty the data directories of all nodes, start them, and repeat this command")
    case .ambiguous:
        throw CommandError(
            .wrongCluster, "the endpoints belong to different clusters or lists of nodes; give those of one cluster")
    case .sharedName(let name):
        throw CommandError(
            .wrongCluster,
            "no cluster was initialized: several nodes call themselves \(name). Give each node a name of its own, "
                + "and list all names in --nodes")
    case .notInitialized(let reason?):
        throw CommandError(.notReady, "no cluster was initialized: \(reason). Correct that, and repeat this command")
    case .notInitialized(nil):
        let list = initializer.endpoints.joined(separator: ", ")
        throw CommandError(
            .unreachable, "no cluster was initialized: no node answers at \(list); start the nodes first")
    case .unknown:
        throw CommandError(
            .outcomeUnknown,
            "the cluster may have been initialized, but no node is ready after \(formatDuration(timeout)); "
                + "check that all nodes run, and repeat this command")
    }
}

extension ClusterInitializer {
    fileprivate mutating func run(
        certificates: DialCertificates?, every interval: Nanoseconds, until deadline: MonotonicTime
    ) throws(CommandError) -> Outcome {
        while SystemClocks.monotonic < deadline {
            let mistake: CommandError?
            do throws(SystemError) {
                let probe = try ClusterProbe.ask(
                    .initialize(request), at: endpoints.compactMap { Endpoint($0) },
                    within: deadline - SystemClocks.monotonic, answerTime: Self.roundTimeout, certificates: certificates
                )
                let outcome = record(
                    probe.initializeResponses, from: probe.initializeResponders, askedCount: probe.dialCount)
                if let outcome { return outcome }
                mistake = probe.mistake().map { CommandError($0) }
            } catch { throw CommandError(error) }
            if let mistake, outcomeAtTimeout != .unknown { throw mistake }
            SystemClocks.sleep(interval)
        }
        return outcomeAtTimeout
    }
}
