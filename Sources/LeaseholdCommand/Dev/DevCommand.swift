internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdReplica
internal import LeaseholdSystem

extension Subcommand {
    static let dev = Subcommand(
        name: "dev",
        parameters: [.optional("SIZE")],
        flags: [
            .value("data", "DIR", "the data directory (default ~/.local/state/leasehold/dev)"),
            .value("tls", "DIR", "use TLS with the certificates in this directory, which is created if needed"),
            .value(
                "audit", "FILE", "write the audit logs of the nodes to FILE.1, FILE.2 and so on"),
            .value(
                "port", "PORT",
                "the first client port, or 0 for free ones; peers use PORT+100, HTTP PORT+200 (default 7401)"),
            .value("listen", "HOST", "0.0.0.0 or :: also accepts clients from other machines (default 127.0.0.1)"),
            .httpHost,
            .boolean("temporary", "for tests: one node by default, whose data is deleted at the end"),
        ],
        summary: "Start a cluster on this machine, and show the next steps.",
        details: """
            SIZE is the number of nodes (default 3, or as in the existing data). All nodes
            shut down with this command, and the next start continues with their data.

            In a container, use --listen 0.0.0.0. Without --tls, anyone who can connect can
            then do everything.

            In tests, use --temporary, which also shuts the cluster down when the parent
            process exits. With -o json, the only output is one line with the keys endpoints
            and pids, once the cluster is ready.
            """,
        example: "leasehold dev 5 --data leasehold-five --port 7801"
    ) { (arguments) throws(CommandError) -> Int32 in
        let parent = CurrentProcess.parentID
        let size = try arguments.positionals.first.map(DevClusterLayout.parseSize)
        let listenHost = try DevClusterLayout.parseListenHost(arguments.text("listen"))
        // The nodes would report a mistake only in their logs.
        _ = try httpHosts(arguments, [])
        let isTemporary = arguments.has("temporary")
        let directory = try DevClusterLayout.directory(
            isTemporary
                ? DevClusterLayout.temporaryDirectory(insteadOf: arguments.text("data")) : arguments.text("data"))
        try DevClusterLayout.requirePrivate(directory)
        do throws(SystemError) { try FileSystem.makeDirectory(directory) } catch {
            throw CommandError(.ioError, "\(directory): \(error)")
        }
        // Another user may have created it first.
        try DevClusterLayout.requirePrivate(directory)
        defer { if isTemporary { try? FileSystem.removeTree(directory) } }
        let lock: DirectoryLock
        do throws(DirectoryLockError) { lock = try DirectoryLock(directory) } catch {
            if case .alreadyLocked = error { throw CommandError(.inUse, "\(error)") }
            throw CommandError(.ioError, "\(error)")
        }
        let port = try arguments.integer("port", in: 0...DevClusterLayout.basePortMax + 1)
        guard port != 0 || isTemporary else {
            throw CommandError(.usage, "--port 0 needs --temporary, because a cluster keeps its ports with its data")
        }
        var plan = try DevClusterLayout.choose(
            nodes: size ?? (isTemporary ? 1 : nil),
            basePort: port.map { $0 - 1 }, directory: directory)
        plan.isTemporary = isTemporary
        plan.listenHost = listenHost
        plan.httpHosts = arguments.text(Flag.httpHost.name)
        var reservation: Listener?
        if port == 0 { reservation = try plan.reserveFreePorts() }
        // The nodes must not inherit the settings of a real node.
        for flag in Subcommand.serve.configurableFlags { CurrentProcess.setEnvironment(flag.variable, "") }
        CurrentProcess.setEnvironment(Declaration.initializesAtOnceVariable, "1")
        if let folder = arguments.text("tls") { try plan.useCertificates(in: DevClusterLayout.directory(folder)) }
        if let path = arguments.text("audit") { plan.auditPath = try DevClusterLayout.directory(path) }
        try plan.checkPorts()
        if plan.isUnprotected {
            StandardStream.error.write(
                "leasehold: warning: there is no TLS: everyone who can connect can read, change and destroy all data\n")
        }
        let output = arguments.output
        output.noteDebugBuild()
        var cluster: DevCluster
        do throws(SystemError) { cluster = try DevCluster.prepare(plan, parent: parent, output: output) } catch {
            throw CommandError(error)
        }
        let status = try cluster.run()
        _ = consume lock
        _ = consume reservation
        return status
    }
}

extension DevClusterLayout {
    static func parseSize(_ text: String) throws(CommandError) -> Int {
        guard let size = Int(text), (1...nodesMax).contains(size) else {
            throw CommandError(.usage, "SIZE is a number of nodes from 1 to \(nodesMax), not '\(text)'")
        }
        return size
    }

    /// The nodes keep their loopback names, so that the data survives a new address. They must also listen there.
    static func parseListenHost(_ text: String?) throws(CommandError) -> String? {
        guard let text, text != host else { return nil }
        guard text == "0.0.0.0" || text == "::" else {
            throw CommandError(
                .usage, "--listen takes 0.0.0.0, :: or \(host), not '\(text)'; a host name belongs in --http-host")
        }
        return text
    }

    static func directory(_ given: String?) throws(CommandError) -> String {
        var path: String
        if let given {
            guard !given.isEmpty else { throw CommandError(.usage, "--data needs a directory") }
            path = given
        } else {
            guard let home = CurrentProcess.environment("HOME"), !home.isEmpty else {
                throw CommandError(.usage, "HOME is not set; choose a data directory with --data DIR")
            }
            path = "\(home)/.local/state/leasehold/dev"
        }
        // The printed commands must work in any directory.
        if !path.hasPrefix("/") { path = "\(CurrentProcess.workingDirectory)/\(path)" }
        while let shorter = path.removingSuffix("/"), !shorter.isEmpty { path = shorter }
        return path
    }

    static func temporaryDirectory(insteadOf given: String?) throws(CommandError) -> String {
        guard given == nil else { throw CommandError(.usage, "--temporary deletes its data; leave out --data") }
        do throws(SystemError) { return try FileSystem.temporaryPath() } catch { throw CommandError(error) }
    }

    /// Refuses a directory in which another user could place links or files.
    static func requirePrivate(_ directory: String) throws(CommandError) {
        let path: String?
        do throws(SystemError) { path = try FileSystem.pathControlledByOthers(to: directory) } catch {
            throw CommandError(.ioError, "\(directory): \(error)")
        }
        guard let path else { return }
        throw CommandError(
            .ioError,
            "\(directory) is not safe: another user owns \(path), or can write to it; choose a new directory that only "
                + "you control")
    }

    /// The cluster to start: as requested, or as in the existing data. An existing cluster cannot change its size or
    /// addresses, because they are in its log.
    static func choose(nodes: Int?, basePort: Int?, directory: String) throws(CommandError) -> DevClusterLayout {
        let plan: DevClusterLayout
        do throws(SystemError) {
            guard let found = try existing(in: directory) else {
                return DevClusterLayout(nodes: nodes ?? 3, basePort: basePort ?? 7400, directory: directory)
            }
            plan = found
        } catch { throw CommandError(.ioError, "\(recordPath(directory)): \(error)") }
        return try confirm(plan, nodes, basePort)
    }

    /// Lets the nodes use TLS. Creates the certificates that are missing.
    mutating func useCertificates(in folder: String) throws(CommandError) {
        let administrator = try CertificateIdentity(.admin, "dev")
        let identities = [try CertificateIdentity(.node, Self.host), administrator]
        if (try? FileSystem.kind(of: folder)) == .missing {
            try Self.requirePrivate(folder)
            _ = try AuthorityFolder.create(folder, identities, lifetime: nil)
        }
        try Self.requirePrivate(folder)
        let authority = try AuthorityFolder(folder)
        for identity in identities
        where (try? FileSystem.kind(of: "\(folder)/\(identity.folderName)")) != .directory {
            try authority.issue(identity, lifetime: nil)
        }
        certificates = folder
        CurrentProcess.setEnvironment(DialCertificates.variable, "\(folder)/\(administrator.folderName)")
    }

    /// Whether no earlier start has initialized the cluster, or all its directories were emptied.
    func isNew() throws(SystemError) -> Bool {
        try Self.existing(in: directory) == nil
            || ids.allSatisfy { (try? FileSystem.kind(of: "\(dataDirectory($0))/identity")) == .missing }
    }

    /// Tries for a second to initialize the cluster of the running nodes, and then saves the layout.
    /// - Returns: Whether the cluster exists. If not, the logs of the nodes have the reason.
    func initialize() throws(SystemError) -> Bool {
        let certificates = try DialCertificates.required()
        let cluster = try? initializeCluster(
            at: ids.map(clientEndpoint), certificates: certificates, within: .seconds(1),
            retryInterval: .milliseconds(5))
        guard cluster != nil else { return false }
        try FileSystem.writeAll(Array(record.utf8), to: Self.recordPath(directory))
        return true
    }

    /// The command that stops a node that was started manually.
    func killCommand(for node: Int) -> String { "pkill -f -- \(shellQuoted("--data \(dataDirectory(node))"))" }

    /// Nodes that are running although this command has not started them.
    func manuallyStartedNodes() -> [Int] {
        ids.filter { id in
            guard (try? FileSystem.kind(of: dataDirectory(id))) == .directory else { return false }
            do throws(DirectoryLockError) {
                _ = try DirectoryLock(dataDirectory(id))
                return false
            } catch {
                if case .alreadyLocked = error { return true }
                return false
            }
        }
    }

    private static func recordPath(_ directory: String) -> String { "\(directory)/cluster" }

    private static func existing(in directory: String) throws(SystemError) -> DevClusterLayout? {
        guard try FileSystem.kind(of: recordPath(directory)) == .file else { return nil }
        do throws(FileReadError) {
            let text = String(decoding: try FileSystem.readAll(recordPath(directory)), as: UTF8.self)
            return parseRecord(text, directory: directory)
        } catch {
            // A larger file is no record, like any other that cannot be parsed.
            guard case .failed(let failure) = error else { return nil }
            throw failure
        }
    }

    private static func confirm(_ found: DevClusterLayout, _ nodes: Int?, _ basePort: Int?) throws(CommandError)
        -> DevClusterLayout
    {
        if nodes ?? found.nodes == found.nodes && basePort ?? found.basePort == found.basePort { return found }
        throw CommandError(
            .usage,
            "\(found.directory) holds a cluster of \(found.nodes) nodes at port \(found.basePort + 1); "
                + "leave out SIZE and --port to continue with it, or choose another --data")
    }

    /// Throws if a port is in use or a node is already running.
    func checkPorts() throws(CommandError) {
        if let stray = manuallyStartedNodes().first {
            throw CommandError(
                .inUse,
                "node \(stray) of this cluster is already running, started manually; stop it first: "
                    + "\(killCommand(for: stray))")
        }
        let forClients = ids.flatMap { [clientEndpoint($0), httpEndpoint($0)] }.map(listenEndpoint)
        for endpoint in forClients + ids.map(peerEndpoint) {
            do throws(ListenError) { _ = try Listener(at: endpoint) } catch {
                if case .addressInUse = error {
                    throw CommandError(.inUse, "\(error); choose other ports with --port")
                }
                throw CommandError(.ioError, "\(error)")
            }
        }
    }
}
