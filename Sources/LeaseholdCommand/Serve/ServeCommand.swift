package import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdGateway
package import LeaseholdReplica
internal import LeaseholdServer
internal import LeaseholdSystem

extension Subcommand {
    static let serve = Subcommand(
        name: "serve",
        flags: [
            .config, .check, .nodes, .nodeName,
            .value(
                "stop-wait", "TIME", "serve this long after SIGTERM if a majority needs it (default 0)"),
            .value("data", "DIR", "the data directory (default /var/lib/leasehold)"),
            .value("listen-client", "ADDRESS", "the address for clients"),
            .value("listen-peer", "ADDRESS", "the address for other nodes"),
            .value("listen-http", "ADDRESS", "the address for HTTP clients, or off"),
            .httpHost, .httpCORS,
            .httpDirect, .httpTLS,
            .value("tls", "DIR", "the folder with the node's certificate (default: no TLS)"),
            .boolean("insecure", "listen without TLS at an address that other machines can reach"),
            .value(
                "plaintext", "accept", "with --tls: also accept connections without TLS, during a migration",
                choices: ["accept"]),
            .value("audit", "FILE", "append who got, lost or changed what to this file"),
            .value("backup-dir", "DIR", "save backups to this directory on a schedule (default: no backups)"),
            .value("backup-every", "TIME", "the time between backups: 1s to 30d (default 6h)"),
            .value("backup-keep", "N", "how many of its backups the node keeps (default 12)"),
            .value("election-timeout", "TIME", "500ms to 30s; six round trips, if these exceed 400 ms (default 500ms)"),
            .value("max-clients", "N", "client connections (default: what memory and open files allow)"),
            .value("max-clients-per-identity", "N", "client connections of one identity (default: three quarters)"),
            .value(
                "snapshot-log", "BYTES",
                "preview: log size between snapshots (default 268435456, less on a small volume)"),
        ],
        summary: "Run one node of a cluster.",
        details: """
            Run the same line on every machine: leasehold serve --nodes a.example,b.example,c.example --tls DIR. A name is
            HOST[:PORT[:HTTP_PORT]]. Clients connect to PORT (default 7401), other nodes to PORT+100, and HTTP clients to
            HTTP_PORT (default PORT+200). When all nodes run, initialize the cluster once with leasehold init. From then
            on, the cluster adds and removes nodes to match the list, and replaces a node that has lost its data. If the
            list is in the file of --config, a running node notices changes. leasehold status shows what the cluster
            does or waits for.

            SIGTERM transfers leadership, closes the journal and exits with 0; a second SIGTERM exits immediately.

            The node logs to standard error. With -o json, each line is a JSON object with time, level, event and message.

            Every flag can also come from the file in --config, or from the environment:
            --listen-peer is LEASEHOLD_SERVE_LISTEN_PEER. The variables of clients have no effect.
            The command line takes precedence over the environment, and the environment over the file.
            An unknown LEASEHOLD_SERVE_ variable is an error. No shell reads the values, so a path cannot begin with ~.

            At its start, a node waits until the machine has its name and its addresses, and its certificate is valid by the
            clock. With --check, the command fails instead of waiting. A check changes nothing, so you can use it while
            the node runs.

            The first token of a new cluster comes from the wall clock of the node whose name sorts first, so that it is
            above the tokens of earlier clusters. No cluster is initialized while that clock is before 2020 or after
            2106.

            Nodes and clients connect to the names. Behind a port mapping, a name has the outer port, and --listen-client,
            --listen-peer and --listen-http have the inner ones.

            Without --tls, anyone who can connect can do everything. The node therefore listens only at loopback addresses
            and unix: sockets, unless --insecure allows others. leasehold cert create makes the certificates. A running node
            notices new ones within 10 seconds, or at SIGHUP.

            With --audit, the node appends JSON lines to a file. All nodes write the same lines. After renaming the file, send
            SIGHUP, and the node begins a new one.

            With --backup-dir, the node saves backups from its own data directory. After each success it deletes its
            backups beyond --backup-keep, oldest first, but never backups of another node or of an earlier cluster.

            The node also serves HTTP clients such as curl, and probes at /livez and /readyz.

            The default timing suits round trips of up to 400 ms between nodes. For 500 ms, start every node with
            --election-timeout 3s, one node at a time: nodes with different timing work together. A dead leader is then
            replaced more slowly, and the shortest TTL that the cluster accepts grows to the election timeout.

            After each snapshot the log before it is deleted, except for a quarter of --snapshot-log for nodes that are
            slightly behind. The data directory needs about twice --snapshot-log plus two snapshots. A small value makes
            restarts fast; a large one makes snapshots rare.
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
