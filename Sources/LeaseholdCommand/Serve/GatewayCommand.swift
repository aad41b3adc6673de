internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdGateway
internal import LeaseholdReplica
internal import LeaseholdServer
internal import LeaseholdSystem
internal import LeaseholdWire

extension Subcommand {
    static let gateway = Subcommand(
        name: "gateway",
        flags: [
            .config, .value("listen-http", "ADDRESS", "the address for HTTP clients"), .httpHost, .httpCORS,
            .httpDirect,
            .httpTLS,
            .boolean("insecure", "listen without TLS at an address that other machines can reach"),
            .value("endpoints", "A,B,C", "the nodes, each HOST[:PORT] (default: those of dev)"),
            .value("tls", "DIR", "the gateway's certificate directory (default: no TLS)"),
        ] + Flag.client.filter { $0.name == "timeout" },
        summary: "Run a standalone gateway for HTTP clients.",
        details: """
            Run a gateway next to an application that cannot connect to the nodes, or to
            keep HTTP load away from them. With TLS, callers authenticate with credentials,
            because a gateway accepts no client certificates. Configuration and logs work as
            for leasehold serve.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold gateway --endpoints 127.0.0.1 --listen-http 127.0.0.1:7700"
    ) { (arguments) throws(CommandError) -> Int32 in
        // A gateway finds new certificates by itself.
        SignalPolicy.blockReloadSignal()
        guard let endpoint = try arguments.endpoint("listen-http") else {
            throw CommandError(.usage, "--listen-http is missing")
        }
        let cluster = try arguments.endpoints()
        var configuration = GatewayConfiguration(endpoint: endpoint, cluster: cluster, version: Dispatcher.version)
        configuration.requestTimeout = try arguments.timeout()
        configuration.hosts = try httpHosts(arguments, cluster + [endpoint])
        configuration.trustedOrigin = try trustedOrigin(arguments)
        configuration.isDirect = arguments.has(Flag.httpDirect.name)
        let refusalLog = Monitor(RefusalLog())
        configuration.reportRefusal = { address, reason in
            let message = "\(RefusedClient(address: address, reason: reason))"
            guard let line = refusalLog.withLock({ $0.line(for: message, now: SystemClocks.monotonic) }) else { return }
            EventLogWriter().write(line)
        }
        configuration.reportThrottled = { EventLogWriter().write(.connectionsThrottled($0)) }
        configuration.limitConnections(descriptors: CurrentProcess.raiseDescriptorLimit())
        let addresses = endpoint.isAdvertisable ? [endpoint] : []
        if let loaded = try loadCertificates(node: nil, httpAddresses: addresses, arguments) {
            let certificates = try keepCurrent(loaded)
            configuration.writeMetrics = { page in certificates.withLock { $0 }.writeMetrics(to: &page) }
            configuration.certificates = loaded.http.map { first in
                { @Sendable in certificates.withLock { $0.http } ?? first }
            }
        } else {
            _ = try isUnprotected([endpoint], arguments)
        }
        let load = Monitor(PortLoad())
        configuration.reportLoad = { current in load.withLock { $0 = current } }
        configuration.writeMetrics = { [others = configuration.writeMetrics] page in
            others(&page)
            let problem = load.withLock { $0.problem(at: "HTTP port", now: SystemClocks.monotonic) }
            page.addProblems(FileWatchdog.problems + [problem].compactMap(\.self))
        }
        try StartWait.awaitAddresses(of: [endpoint], arguments)
        // A server waits for nodes that start later, also at the default endpoints.
        try ClusterProbe.checkPorts(of: cluster, areDefault: false)
        var gateway: Gateway
        do throws(GatewayError) { gateway = try Gateway(configuration) } catch { throw CommandError(error) }
        do throws(SystemError) {
            let signals = try SignalQueue([.interrupt, .terminate])
            try gateway.watch(signals)
            let nodes = cluster.map(\.description).joined(separator: ",")
            EventLogWriter().write(LogLine(.info, "serving", "gateway http \(endpoint) nodes \(nodes)"))
            ServiceNotification.ready.send()
            try gateway.run { () throws(SystemError) in
                guard try signals.next() != nil else { return true }
                ServiceNotification.stopping.send()
                return false
            }
        } catch { throw CommandError(error) }
        return 0
    }

    /// Starts a thread that loads changed certificates.
    private static func keepCurrent(_ loaded: CertificateStore) throws(CommandError) -> Monitor<CertificateStore> {
        let current = Monitor(loaded)
        do throws(SystemError) {
            _ = try SystemThread(name: "lease-certs") {
                var store = loaded
                while true {
                    let lines = FileWatchdog.watch(.certificates, at: loaded.paths) { store.check(SystemClocks.now) }
                    current.withLock { $0 = store }
                    for line in lines { EventLogWriter().write(line) }
                    SystemClocks.sleep(.seconds(1))
                }
            }
        } catch { throw CommandError(error) }
        return current
    }
}
