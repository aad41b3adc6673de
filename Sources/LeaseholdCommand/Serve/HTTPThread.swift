internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdGateway
internal import LeaseholdReplica
internal import LeaseholdServer
internal import LeaseholdSystem

/// Serves HTTP clients in the process of a node, on a thread of its own.
struct HTTPThread {
    private let thread: SystemThread
    private let isRunning: Monitor<Bool>
    private let wakeUp: WakeUp

    /// Older metrics are left out, because a node that is stuck would otherwise look healthy.
    private static var maxMetricsAge: Nanoseconds { .seconds(5) }

    /// Opens the port, and starts the thread. HTTP clients get responses from now on, also while the node reads its
    /// data.
    init(_ http: GatewayConfiguration, for configuration: inout ServerConfiguration) throws(CommandError) {
        var http = http
        http.limitConnections(descriptors: CurrentProcess.raiseDescriptorLimit())
        configuration.reservedDescriptors = http.neededDescriptors
        http.node = Self.observe(&configuration)
        if let first = configuration.certificates?.http {
            let certificates = Monitor(first)
            configuration.publishHTTPCertificates = { current in certificates.withLock { $0 = current } }
            http.certificates = { certificates.withLock { $0 } }
        }
        let refused = Monitor(RefusedClients())
        http.reportRefusal = { address, reason in
            refused.withLock { $0.add(RefusedClient(address: address, reason: reason)) }
        }
        http.reportTrouble = { trouble in refused.withLock { $0.add(trouble) } }
        http.reportThrottled = { EventLogWriter().write(.connectionsThrottled($0)) }
        configuration.takeRefusedClients = { refused.withLock { exchange(&$0, with: RefusedClients()) } }
        let load = Monitor(PortLoad())
        http.reportLoad = { current in load.withLock { $0 = current } }
        configuration.readHTTPLoad = { load.withLock { $0 } }
        // The thread creates the gateway, which cannot move to another thread, and reports whether the port is open.
        let started = Monitor<Result<Void, GatewayError>?>(nil)
        isRunning = Monitor(true)
        do throws(SystemError) {
            wakeUp = try WakeUp()
            thread = try SystemThread(name: "lease-http") { [http, isRunning, wakeUp] in
                Self.run(http, started, isRunning, wakeUp)
            }
        } catch { throw CommandError(error) }
        do throws(GatewayError) { try started.wait { $0 }.get() } catch { throw CommandError(error) }
    }

    /// Cancels the acquires of waiting callers through the other nodes, and ends the thread. Takes about a second at
    /// most.
    func stop() {
        isRunning.withLock { $0 = false }
        wakeUp.signal()
        thread.join()
    }

    /// Lets the node report its state to the gateway.
    private static func observe(_ configuration: inout ServerConfiguration) -> GatewayConfiguration.Node {
        let cluster = Monitor(ClusterID.uninitialized)
        configuration.publishCluster = { id in cluster.withLock { $0 = id } }
        // A deadline passes by itself while the node is stuck or paused. A flag would stay set.
        let readyUntil = Monitor(MonotonicTime.zero)
        let metrics = Monitor((page: MetricsPage(), expiresAt: MonotonicTime.zero))
        configuration.publishReadiness = { until in readyUntil.withLock { $0 = until } }
        configuration.publishMetrics = { page in
            metrics.withLock { $0 = (page, SystemClocks.monotonic + maxMetricsAge) }
        }
        return GatewayConfiguration.Node(
            cluster: { cluster.withLock { $0 } },
            isReady: { readyUntil.withLock { SystemClocks.monotonic < $0 } },
            metrics: {
                let latest = metrics.withLock { $0 }
                guard SystemClocks.monotonic >= latest.expiresAt else { return latest.page }
                var page = MetricsPage()
                FileWatchdog.writeMetrics(to: &page)
                return page
            })
    }

    private static func run(
        _ http: GatewayConfiguration, _ started: Monitor<Result<Void, GatewayError>?>, _ isRunning: Monitor<Bool>,
        _ wakeUp: WakeUp
    ) {
        var gateway: Gateway
        do throws(GatewayError) { gateway = try Gateway(http) } catch {
            return started.withLockAndNotify { $0 = .failure(error) }
        }
        started.withLockAndNotify { $0 = .success(()) }
        do throws(SystemError) {
            try gateway.watch(wakeUp)
            try gateway.run { () throws(SystemError) in
                if isRunning.withLock({ $0 }) { return true }
                wakeUp.clear()
                return false
            }
        } catch {
            EventLogWriter().write(LogLine(.error, "http_failed", "HTTP clients are no longer served: \(error)"))
        }
    }
}

extension CommandError {
    /// The gateway could not start.
    init(_ error: GatewayError) {
        self.init(ErrorCode(rawValue: error.code) ?? .internal, error.description)
    }
}

extension Subcommand {
    /// The configuration for `--listen-http`; nil without it.
    static func httpConfiguration(
        for node: ServerConfiguration, _ arguments: Arguments
    ) throws(CommandError) -> GatewayConfiguration? {
        guard let endpoint = try arguments.endpoint("listen-http") else {
            for flag in [Flag.httpHost, .httpCORS, .httpDirect, .httpTLS]
            where arguments.text(flag.name) != nil || arguments.has(flag.name) {
                throw CommandError(.usage, "--\(flag.name) needs --listen-http")
            }
            return nil
        }
        let declaration = node.replica.declaration
        let nodes = [declaration.own] + declaration.list.nodes.filter { $0.peerAddress != declaration.own.peerAddress }
        let listed = nodes.flatMap { [$0.clientAddress, $0.peerAddress] }.compactMap { Endpoint($0) }
        // With port 0, only the system knows the port.
        let own = node.clientEndpoint.port == 0 && !node.clientEndpoint.isUnixSocket ? nil : node.clientEndpoint
        let others = nodes.compactMap { Endpoint($0.clientAddress) }.filter { $0 != own }
        var http = GatewayConfiguration(
            endpoint: endpoint, cluster: [own].compactMap { $0 } + others, version: Dispatcher.version)
        http.trustedOrigin = try trustedOrigin(arguments)
        http.isDirect = arguments.has(Flag.httpDirect.name)
        http.hosts = try httpHosts(arguments, listed + [endpoint])
        return http
    }

    /// The origin in `--http-cors`; nil without it.
    static func trustedOrigin(_ arguments: Arguments) throws(CommandError) -> String? {
        guard let origin = arguments.text(Flag.httpCORS.name) else { return nil }
        guard let host = origin.removingPrefix("https://") ?? origin.removingPrefix("http://"), !host.isEmpty,
            host.isAlphanumeric(or: ".-:[]")
        else {
            throw CommandError(.usage, "--http-cors needs one origin without a path, such as https://ops.example.com")
        }
        return origin
    }

    /// The host names in `--http-host` and in these endpoints.
    static func httpHosts(_ arguments: Arguments, _ endpoints: [Endpoint]) throws(CommandError) -> [String] {
        var given: [String] = []
        for entry in arguments.text(Flag.httpHost.name).map(splitHostList) ?? [] {
            let host = entry.removingPrefix("[")?.removingSuffix("]") ?? entry
            guard CertificateRequest.isHost(host), !host.hasPrefix("*") else {
                throw CommandError(
                    .usage,
                    "--http-host takes names such as a.example,b.example without a scheme, port or *, not '\(entry)'")
            }
            given.append(host)
        }
        return given
            + endpoints.compactMap { endpoint in
                if case .internet(let host, _) = endpoint { host } else { nil }
            }
    }
}

extension Endpoint {
    fileprivate var isUnixSocket: Bool { if case .unixSocket = self { true } else { false } }
}

extension Flag {
    /// Names under which browsers and other HTTP clients reach the server.
    static let httpHost = Flag.value(
        "http-host", "NAME,…", "additional host names that HTTP clients may use")
    /// The operator's promise that a connection belongs to one client.
    static let httpDirect = Flag.boolean(
        "http-direct",
        "preview: free a released Kubernetes Lease immediately; never use this behind a proxy")
    /// A certificate that only HTTP clients see.
    static let httpTLS = Flag.value(
        "http-tls", "DIR",
        "with --tls: a separate certificate directory for HTTPS, such as from a public CA")
    /// Another site whose pages may use the server.
    static let httpCORS = Flag.value(
        "http-cors", "ORIGIN", "allow authenticated CORS requests from this origin (default: none)")
}
