package import CommandLineToolkit
internal import LeaseholdBase
package import LeaseholdReplica
internal import LeaseholdServer
internal import LeaseholdSystem

extension Subcommand {
    static let serve = Subcommand(
        name: "serve",
        flags: [
            .config, .nodes, .nodeName,
            .value(
                "stop-wait", "TIME", "with --nodes: serve this long after SIGTERM if a majority needs it (default 0)"),
            .value("data", "DIR", "the data directory (default with --nodes: /var/lib/leasehold)"),
            .value("id", "N", "without --nodes: the node's ID, at least 1"),
            .value("listen-client", "ADDRESS", "the address for clients"),
            .value("listen-peer", "ADDRESS", "the address for other nodes"),
            .value("listen-http", "ADDRESS", "the address for HTTP clients, or off (default without --nodes: off)"),
            .httpHost, .httpCORS,
            .httpDirect, .httpTLS,
            .value("cluster", "1=PEER/CLIENT,2=…", "with --id: all nodes of a new cluster, including this one"),
            .value("join", "ADDRESS", "instead of --cluster: join the cluster with this client address"),
            .boolean("small-tokens", "for tests: a new cluster counts from 1, and reuses the tokens of earlier ones"),
            .value("advertise-client", "ADDRESS", "with --join: the address to tell clients (default --listen-client)"),
            .value("advertise-peer", "ADDRESS", "with --join: the address to tell other nodes (default --listen-peer)"),
            .value("tls", "DIR", "the folder with the node's certificate (default LEASE_TLS; without one: no TLS)"),
            .boolean("insecure", "listen without TLS at an address that other machines can reach"),
            .value(
                "plaintext", "accept", "with --tls: also accept connections without TLS, during a migration",
                choices: ["accept"]),
            .value("audit", "FILE", "append who got, lost or changed what to this file"),
            .value("backup-dir", "DIR", "save backups to this directory on a schedule (default: no backups)"),
            .value("backup-every", "TIME", "the time between backups: 1s to 30d (default 6h)"),
            .value("backup-keep", "N", "how many of its backups the node keeps (default 12)"),
            .value("election-timeout", "TIME", "500ms to 30s; six round trips, if these exceed 250 ms (default 500ms)"),
            .value("heartbeat", "TIME", "the leader's heartbeat interval: 10ms to 100ms (default 50ms)"),
            .value("max-clients", "N", "client connections (default: what memory and open files allow)"),
            .value("max-clients-per-identity", "N", "client connections of one identity (default: three quarters)"),
            .value("snapshot-log", "BYTES", "log size between snapshots (default 268435456, less on a small volume)"),
        ],
        summary: "Run one node of a cluster.",
        details: """
            Run the same line on every machine: leasehold serve --nodes a.example,b.example,c.example --tls DIR. A name is
            HOST or HOST:PORT. Clients connect to that port (default 7401), other nodes to the port 100 higher, and HTTP
            clients to the port 200 higher. When all nodes run, found the cluster once with leasehold init. From then on, it
            adds and removes members to match the list, and replaces a node that has lost its data. If the list is in the
            file of --config, a running node notices changes. leasehold status shows what the cluster does or waits for.

            SIGTERM transfers leadership, closes the journal and exits with 0; a second SIGTERM exits immediately.

            Every flag can also come from the file in --config, or from the environment: --listen-peer is LEASE_LISTEN_PEER.
            The command line takes precedence over the environment, and the environment over the file.

            The first token of a new cluster comes from the wall clock of the node with the lowest ID, so that it is above
            the tokens of earlier clusters. No cluster is founded while that clock is before 2020 or after 2106.

            With --id instead of --nodes, operators change the members. The cluster begins when every node in --cluster has
            been started with an empty directory. Later, the list only helps to find nodes that have moved. To add a node,
            append it to the list with a higher ID and start it with an empty directory: it joins as a learner.

            With --join and an empty directory, the node asks the cluster at that address to add it. Its ID must never
            have been used before. The node receives all data, but does not vote before leasehold member promote. The
            flag may stay for later starts. If a member starts with new addresses, with --join or --cluster, the leader
            records them.

            Nodes and clients connect to the addresses in the --cluster list. With --join they connect to the listen
            addresses, or to --advertise-client and --advertise-peer. A node may listen on 0.0.0.0 or [::], but cannot
            advertise these.

            Without --tls, anyone who can connect can do everything. The node therefore listens only at loopback addresses
            and unix: sockets, unless --insecure allows others. leasehold cert create makes the certificates. A running node
            notices new ones within 10 seconds, or at SIGHUP.

            With --audit, the node appends JSON lines to a file. All nodes write the same lines. After renaming the file, send
            SIGHUP, and the node begins a new one.

            With --backup-dir, the node saves backups from its own data directory. After each success it deletes its oldest
            ones, but never those of another node or of an earlier cluster.

            With --listen-http, the node also serves HTTP clients such as curl, and probes at /livez and /readyz.

            The default timing suits round trips of up to 250 ms between nodes. For 500 ms, start every node with
            --election-timeout 3s, one node at a time: nodes with different timing work together. A dead leader is then
            replaced more slowly, and the shortest TTL that the cluster accepts grows to the election timeout.

            After each snapshot the log before it is deleted, except for a quarter of --snapshot-log for nodes that are
            slightly behind. The data directory needs about twice --snapshot-log plus two snapshots. A small value makes
            restarts fast; a large one makes snapshots rare.
            """,
        example: "leasehold serve --nodes 127.0.0.1:7801 --data /tmp/leasehold-one"
    ) { (arguments) throws(CommandError) -> Int32 in
        SignalPolicy.blockReloadSignal()
        var arguments = arguments
        let declaration = try arguments.takeDeclaration()
        if arguments.text("listen-http") == "off" { arguments.setText("listen-http", to: nil) }
        var configuration = try configuration(arguments, declaration)
        let backups = try BackupThread(arguments, for: configuration)
        if let text = arguments.text("join") {
            guard let cluster = parseEndpoints(text) else {
                throw CommandError(.usage, "--join takes client addresses of the cluster, not '\(text)'")
            }
            let own = try AdvertisedEndpoints(arguments)
            let knownPeers: KnownPeers
            do throws(SystemError) { knownPeers = try KnownPeers() } catch {
                throw CommandError(error)
            }
            configuration.knownPeers = knownPeers
            let joining = ClusterJoiner(
                clientEndpoint: configuration.clientEndpoint, advertised: own.client, cluster: cluster,
                knownPeers: knownPeers)
            try joining.start()
        }
        var httpThread: HTTPThread?
        if let http = try httpConfiguration(for: configuration, arguments) {
            httpThread = try HTTPThread(http, for: &configuration)
        }
        defer { httpThread?.stop() }
        try backups?.start(for: &configuration)
        do throws(ServerError) { try Server.run(configuration) } catch {
            throw CommandError(CommandErrorCode(rawValue: error.code) ?? .internal, error.description)
        }
        return 0
    }

    private static func configuration(
        _ arguments: Arguments, _ declaration: Declaration?
    ) throws(CommandError) -> ServerConfiguration {
        let number = try arguments.integer("id", in: 1...Int(Int32.max))
        guard let id = declaration?.provisionalID ?? number.map({ NodeID(UInt64($0)) }) else {
            throw CommandError(.usage, "--nodes or --id is missing")
        }
        guard let client = try arguments.endpoint("listen-client") else {
            throw CommandError(.usage, "--listen-client is missing")
        }
        guard let peer = try arguments.endpoint("listen-peer") else {
            throw CommandError(.usage, "--listen-peer is missing")
        }
        var replica =
            if let declaration { ReplicaConfiguration(declaration) } else {
                ReplicaConfiguration(id: id, listed: try listed(arguments, id))
            }
        replica.joinsExistingCluster = arguments.text("join") != nil
        replica.hasSmallTokens = arguments.has("small-tokens")
        replica.processID = CurrentProcess.id
        (replica.version, replica.knownLevel) = (Dispatcher.programVersion, Dispatcher.knownLevel)
        replica.setElectionTiming(try timing(arguments))
        if let bytes = try arguments.integer("snapshot-log", in: 1 << 20...1 << 40) {
            replica.takeSnapshots(afterLogBytes: bytes)
        }
        let clientCounts = 1...ReplicaLimits.clientConnections
        replica.maxConnectionsPerPrincipal = try arguments.integer("max-clients-per-identity", in: clientCounts)
        var configuration = ServerConfiguration(
            replica: replica, directory: try DevClusterLayout.directory(try arguments.required("data")),
            clientEndpoint: client,
            peerEndpoint: peer)
        if declaration != nil { configuration.readNodeList = arguments.nodeListReader }
        configuration.maxClients = try arguments.integer("max-clients", in: clientCounts)
        configuration.auditFile = arguments.text("audit")
        try setSecurity(of: &configuration, arguments)
        return configuration
    }

    /// The heartbeat interval and election timeout.
    package static func timing(_ arguments: Arguments) throws(CommandError) -> ElectionTiming {
        let (heartbeat, timeout) = (try arguments.duration("heartbeat"), try arguments.duration("election-timeout"))
        guard let timing = ElectionTiming(heartbeat: heartbeat, electionTimeout: timeout) else {
            throw CommandError(
                .usage,
                "--heartbeat takes 10ms to 100ms and --election-timeout 500ms to 30s; an election timeout must cover "
                    + "several heartbeats of any node")
        }
        return timing
    }

    /// All nodes of a new cluster; for a node that joins, the node itself.
    private static func listed(
        _ arguments: Arguments, _ id: NodeID
    ) throws(CommandError) -> [ListedNode] {
        guard arguments.text("join") == nil else {
            guard arguments.text("cluster") == nil else {
                throw CommandError(
                    .usage,
                    "--cluster starts a new cluster and --join joins an existing one: give one of them")
            }
            let own = try AdvertisedEndpoints(arguments)
            return [ListedNode(id: id, peerAddress: own.peer.description, clientAddress: own.client.description)]
        }
        for flag in ["advertise-client", "advertise-peer"] where arguments.text(flag) != nil {
            throw CommandError(.usage, "--\(flag) needs --join; with --cluster, the list contains the addresses")
        }
        let listed = try parseClusterList(try arguments.required("cluster"))
        guard listed.contains(where: { $0.id == id }) else {
            throw CommandError(.usage, "--cluster does not list node \(id)")
        }
        return listed
    }

    /// Parses `1=PEER/CLIENT,2=PEER/CLIENT,…`.
    package static func parseClusterList(_ text: String) throws(CommandError) -> [ListedNode] {
        var listed: [ListedNode] = []
        for part in text.split(at: ",", omittingEmptySubsequences: false) {
            let sides = part.split(at: "=", maxSplits: 1)
            let addresses = sides.last?.split(at: "/", maxSplits: 1) ?? []
            guard sides.count == 2, addresses.count == 2, let number = UInt32(sides[0]), number >= 1,
                let peer = Endpoint(addresses[0]), let client = Endpoint(addresses[1]),
                !listed.contains(where: { $0.id == NodeID(UInt64(number)) })
            else {
                throw CommandError(
                    .usage,
                    "--cluster takes a list such as 1=10.0.0.1:7501/10.0.0.1:7401,2=… with unique IDs, not '\(part)'")
            }
            for address in [peer, client] where !address.isAdvertisable {
                throw CommandError(
                    .usage,
                    "--cluster has \(address) for node \(number), which others cannot connect to: list an address of "
                        + "its machine; the node may still listen on \(address)")
            }
            listed.append(
                ListedNode(
                    id: NodeID(UInt64(number)), peerAddress: peer.description, clientAddress: client.description))
        }
        guard listed.count <= 9 else { throw CommandError(.usage, "--cluster can list at most 9 nodes") }
        return listed
    }
}
