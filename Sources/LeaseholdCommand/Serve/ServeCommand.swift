package import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdGateway
package import LeaseholdReplica
internal import LeaseholdServer
internal import LeaseholdSystem

extension Subcommand {
    static let serve = Subcommand(
        name: "serve",
        flags: Flag.ofNode + Flag.ofNetwork + Flag.ofSecurity + Flag.ofBackups + Flag.ofTuning,
        summary: "Run one node of a cluster.",
        details: """
            Start every node with the same --nodes, and then run leasehold init once. From
            then on, the cluster adds and removes nodes automatically to match that list.
            Each name is HOST[:PORT[:HTTP_PORT]]: clients connect to PORT (default 7401),
            other nodes to PORT+100, and HTTP clients to HTTP_PORT (default PORT+200).

            Without --tls, anyone who can connect can do everything, so the node listens
            only at loopback addresses and unix: sockets unless you add --insecure. To
            create certificates for mutual TLS (mTLS), use leasehold cert create.

            Flags can also come from the file in --config, or from variables such as
            LEASEHOLD_SERVE_LISTEN_PEER for --listen-peer.

            The node logs to standard error, as JSON lines with -o json or the setting
            output = json. SIGTERM starts a graceful shutdown, and SIGHUP reloads the
            certificates and reopens the audit log.
            """,
        example: """
            leasehold serve --nodes 127.0.0.1:7801 --data /tmp/leasehold-one & sleep 1
            leasehold init --nodes 127.0.0.1:7801
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        SignalPolicy.blockReloadSignal()
        var arguments = arguments
        let declaration = try arguments.takeDeclaration(waiting: true)
        var configuration = try configuration(arguments, declaration)
        let backups = try BackupThread(arguments, for: configuration)
        let http = try httpConfiguration(for: configuration, arguments)
        try setSecurity(of: &configuration, arguments)
        try StartWait.awaitAddresses(
            of: [configuration.clientEndpoint, configuration.peerEndpoint, http?.endpoint], arguments)
        guard !arguments.has(Flag.check.name) else {
            try checkPaths(of: configuration)
            return 0
        }
        if let reader = ConfigurationReader(arguments, declaration) {
            configuration.nodeListFile = (reader.path, { reader.read() })
        }
        var httpThread: HTTPThread?
        if let http { httpThread = try HTTPThread(http, for: &configuration) }
        defer { httpThread?.stop() }
        try backups?.start(for: &configuration)
        do throws(ServerError) { try Server.run(configuration) } catch {
            throw CommandError(ErrorCode(rawValue: error.code) ?? .internal, error.description)
        }
        return 0
    }

    /// Finds a wrong path without creating a file. The start creates the data directory, but no other.
    private static func checkPaths(of configuration: ServerConfiguration) throws(CommandError) {
        guard [.directory, .missing].contains(try BackupFile.kind(of: configuration.directory)) else {
            throw CommandError(.ioError, "--data needs a directory, not \(configuration.directory)")
        }
        guard let path = configuration.auditFile else { return }
        let (kind, parent) = (try BackupFile.kind(of: path), FileSystem.directory(of: path))
        let hasParent = try BackupFile.kind(of: parent) == .directory
        guard kind == .file || kind == .missing && (hasParent || parent == configuration.directory) else {
            throw CommandError(.ioError, "--audit needs a regular file in a directory that exists, not \(path)")
        }
    }

    /// Reads the flags, except those about TLS. Opens no file.
    static func configuration(
        _ arguments: Arguments, _ declaration: Declaration
    ) throws(CommandError) -> ServerConfiguration {
        guard let client = try arguments.endpoint("listen-client") else {
            throw CommandError(.usage, "--listen-client is missing")
        }
        guard let peer = try arguments.endpoint("listen-peer") else {
            throw CommandError(.usage, "--listen-peer is missing")
        }
        var replica = ReplicaConfiguration(declaration)
        replica.processID = CurrentProcess.id
        (replica.version, replica.knownLevel) = (Dispatcher.programVersion, Dispatcher.knownLevel)
        replica.setElectionTiming(try timing(arguments))
        if let bytes = try arguments.integer("snapshot-log", in: 1 << 20...1 << 40) {
            replica.takeSnapshots(afterLogBytes: bytes)
        }
        let clientCounts = 1...ReplicaLimits.clientConnections
        replica.maxConnectionsPerIdentity = try arguments.integer("max-clients-per-identity", in: clientCounts)
        var configuration = ServerConfiguration(
            replica: replica, directory: try DevClusterLayout.directory(try arguments.required("data")),
            clientEndpoint: client,
            peerEndpoint: peer)
        configuration.maxClients = try arguments.integer("max-clients", in: clientCounts)
        configuration.auditFile = arguments.text("audit")
        guard configuration.auditFile != "" else { throw CommandError(.usage, "--audit needs a file") }
        return configuration
    }

    /// The heartbeat interval and election timeout.
    package static func timing(_ arguments: Arguments) throws(CommandError) -> ElectionTiming {
        guard let timeout = try arguments.duration("election-timeout") else { return .standard }
        guard let timing = ElectionTiming(electionTimeout: timeout) else {
            throw CommandError(.usage, "--election-timeout takes 500ms to 30s")
        }
        return timing
    }
}

extension Flag {
    fileprivate static let ofNode: [Flag] = [
        Flag.config,
        .check,
        .nodes,
        .nodeName,
        .value("data", "DIR", "the data directory (default /var/lib/leasehold)"),
        .value(
            "stop-wait", "TIME",
            "delay a graceful shutdown up to this long while the quorum needs this node (default 0)"),
    ]

    fileprivate static let ofNetwork: [Flag] = [
        Flag.value("listen-client", "ADDRESS", "the address for clients"),
        .value("listen-peer", "ADDRESS", "the address for other nodes"),
        .value("listen-http", "ADDRESS", "the address for HTTP clients, or off"),
        .httpHost,
        .httpCORS,
        .httpDirect,
    ].grouped("Network")

    fileprivate static let ofSecurity: [Flag] = [
        Flag.value("tls", "DIR", "the node's certificate directory, for mTLS (default: no TLS)"),
        .httpTLS,
        .boolean("insecure", "listen without TLS at an address that other machines can reach"),
        .value(
            "plaintext", "accept", "with --tls: also accept connections without TLS, during a migration",
            choices: ["accept"]),
        .value("audit", "FILE", "append the audit log to this file"),
    ].grouped("Security")

    fileprivate static let ofBackups: [Flag] = [
        Flag.value("backup-dir", "DIR", "save backups to this directory on a schedule (default: no backups)"),
        .value("backup-every", "TIME", "the time between backups, from 1s to 30d (default 6h)"),
        .value("backup-keep", "N", "how many of its backups the node keeps (default 12)"),
    ].grouped("Backup")

    fileprivate static let ofTuning: [Flag] = [
        Flag.value(
            "election-timeout", "TIME",
            "500ms to 30s; use six times the round-trip time if that exceeds 400ms (default 500ms)"),
        .value("max-clients", "N", "maximum client connections (default: what memory and file descriptors allow)"),
        .value(
            "max-clients-per-identity", "N",
            "maximum connections per identity (default: three quarters of --max-clients)"),
        .value(
            "snapshot-log", "BYTES",
            "preview: log size between snapshots (default 268435456, less on a small volume)"),
    ].grouped("Tuning")
}
