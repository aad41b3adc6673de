internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdSystem

extension Flag {
    fileprivate static let host = Flag.value(
        "host", "A,B", "host names (also *.NAME) and addresses for HTTP clients; NODE=NAME adds one to that node only")
    fileprivate static let lifetime = Flag.value(
        "ttl", "TIME", "lifetime of the certificates, such as 90d (default 5 years for nodes, 1 year for others)")
}

/// The next steps of a procedure. If an operator omits one, nothing fails until a later restart or leader change.
private enum Reminder {
    static let afterNewNode = """
        Before you start the node, add it to the firewall rules and to the targets of Prometheus.
        If HTTP clients use one name for all nodes, this certificate needs that name too: see --host.

        """
    static let afterRenewal = """

        Copy each directory to its machine, including those of clients and administrators.
        Then wait until every node has logged certificate_loaded.
        If you are replacing the CA, finish with leasehold cert drop-old-ca.

        """
    static let afterAddedAuthority = """
        1. Copy each directory to its machine, and wait until every node has logged certificate_loaded.
        2. Copy ca.crt to clients with credentials, Prometheus, proxies and load balancers.
        3. Run leasehold cert renew with this directory.

        """
    static let afterDroppedAuthority = """
        1. Copy each directory to its machine.
        2. Copy ca.crt to clients with credentials, Prometheus, proxies and load balancers.

        """
}

/// Certificates for nodes, clients and administrators.
extension Subcommand {
    static let certCreate = Subcommand(
        name: "cert create", parameters: [.required("DIR")],
        flags: [
            .value("nodes", "A,B,C", "the host names of the nodes, or any for one shared certificate"),
            .value("admin", "NAME", "the name of the first administrator (default admin)"), .host, .lifetime,
        ],
        summary: "Create the certificates of a new cluster.",
        details: """
            DIR receives the key of a certificate authority (CA), and a directory for each
            node and the administrator. Copy each directory to its machine. Keep ca.key off
            the nodes, because anyone who has it can create administrators.

            With --nodes any, all nodes share one certificate, as the pods of a StatefulSet
            must. Removing a node then revokes nothing, unless you also replace the CA.
            """,
        example:
            "leasehold cert create certs --nodes a.example,b.example,c.example --admin ana --host leases.example.com"
    ) { (arguments) throws(CommandError) -> Int32 in
        let nodes = try arguments.nodes().map { (node) throws(CommandError) in
            try node.adding(hosts: arguments.hosts(of: node.fullName))
        }
        let identities = nodes + [try CertificateIdentity(.admin, arguments.text("admin") ?? "admin")]
        try arguments.checkHostOwners(nodes.map(\.fullName), in: arguments.positionals[0])
        let folder = try AuthorityFolder.create(arguments.positionals[0], identities, lifetime: arguments.lifetime())
        let (path, admin) = (shellQuoted(folder.path), identities[nodes.count].folderName)
        let first = "\(path)/\(nodes[0].folderName)"
        let folders = nodes.count == 1 ? "\(first)/" : "\(first)/ … \(nodes[nodes.count - 1].folderName)/"
        let use =
            nodes[0].name == CertificateIdentity.anyNode
            ? "for all nodes:  leasehold cert kubernetes-secret \(first) leasehold-tls | kubectl apply -f -"
            : "one for each machine:  leasehold serve --tls \(first) …"
        try arguments.output.write(
            .object([
                ("folder", .string(folder.path)),
                ("identities", .array(identities.map { .string("\(folder.path)/\($0.folderName)") })),
            ])
        ) {
            formatRows([
                ("\(path)/ca.key", "makes every other identity: keep it off the nodes"),
                ("\(path)/ca.crt", "public: clients check nodes with it"),
                (folders, use),
                ("\(path)/\(admin)/", "LEASEHOLD_TLS=\(path)/\(admin) leasehold status"),
            ])
        }
        return 0
    }

    /// Creates the certificate of another node.
    static let certNode = command(
        .node, "NODE", "Create the certificate of another node.",
        details: """
            NODE is the node's name, or any for a certificate that all nodes share. Do not
            create spare certificates, because anyone who has the key can act as a node.
            """,
        example: "leasehold cert node certs d.example")

    /// Creates the certificate of a client.
    static let certClient = command(
        .client, "NAME", "Create the certificate of a client.",
        details: """
            Programs that use the same certificate are one identity, so they share their
            permissions and their leases.
            """,
        example: "leasehold cert client certs worker")

    /// Creates the certificate of an administrator.
    static let certAdmin = command(
        .admin, "NAME", "Create the certificate of an administrator.",
        details: """
            This needs only ca.key, so it works even if all administrators have lost their
            certificates.
            """,
        example: "leasehold cert admin certs ben")

    private static func command(
        _ kind: CertificateIdentity.Kind, _ parameter: String, _ summary: String, details: String, example: String
    ) -> Subcommand {
        Subcommand(
            name: "cert \(kind.rawValue)", parameters: [.required("DIR"), .required(parameter)],
            flags: [.host, .lifetime],
            summary: summary, details: details, prerequisite: "after leasehold cert create certs", example: example
        ) { (arguments) throws(CommandError) -> Int32 in
            let name = arguments.positionals[1]
            let owner = try kind == .node ? CertificateIdentity(node: name) : CertificateIdentity(kind, name)
            let identity = try owner.adding(hosts: arguments.hosts(of: owner.fullName))
            let folder = try AuthorityFolder(arguments.positionals[0]).issue(identity, lifetime: arguments.lifetime())
            try arguments.output.write(
                .object([("identity", .string(identity.fullName)), ("folder", .string(folder))])
            ) { "\(folder)/ identifies \(identity.fullName)\n" + (kind == .node ? Reminder.afterNewNode : "") }
            return 0
        }
    }

    static let certList = Subcommand(
        name: "cert list", parameters: [.required("DIR")],
        summary: "Show identities and when their certificates expire.",
        details: """
            DIR is the directory of cert create, or of one identity. Exits with 1 if a
            certificate expires soon.
            """,
        prerequisite: "after leasehold cert create certs", example: "leasehold cert list certs"
    ) { (arguments) throws(CommandError) -> Int32 in
        let path = arguments.positionals[0]
        let isIdentity = (try? FileSystem.kind(of: "\(path)/\(CertificateFolder.certificatesName)")) == .file
        let identities = isIdentity ? [try SignedIdentity(at: path)] : try AuthorityFolder(path).identities()
        try write(identities, to: arguments.output)
        let now = SystemClocks.wall
        return identities.contains { $0.certificate.validity.warningsDue(at: now) > 0 } ? 1 : 0
    }

    static let certRenew = Subcommand(
        name: "cert renew", parameters: [.required("DIR")],
        flags: [
            .value(
                "host", "A,B",
                "add host names and addresses to all nodes; NODE=NAME to one node, client/web=NAME to a client"),
            .value("ttl", "TIME", "new lifetime of all certificates, such as 90d (default: each keeps its own)"),
        ],
        summary: "Replace the certificates and keys of all identities.",
        details: """
            Copy the directories to their machines afterwards. Running nodes and clients
            load the new files automatically.
            """,
        prerequisite: "after leasehold cert create certs", example: "leasehold cert renew certs"
    ) { (arguments) throws(CommandError) -> Int32 in
        let (folder, hosts) = (try AuthorityFolder(arguments.positionals[0]), try arguments.hosts())
        try arguments.checkHostOwners(folder.identities().map(\.identity.fullName), in: folder.path)
        let identities = try folder.renew(lifetime: arguments.lifetime()) { identity in
            hosts.filter { $0.owner == identity.fullName || ($0.owner == nil && identity.kind == .node) }.map(\.host)
        }
        try write(identities, to: arguments.output, reminder: Reminder.afterRenewal)
        return 0
    }

    static let certAddCA = Subcommand(
        name: "cert add-ca", parameters: [.required("DIR")],
        summary: "Create a new CA, and trust it beside the old one.",
        details: """
            To replace the CA without downtime, run cert add-ca, cert renew and cert
            drop-old-ca, and copy the directories to their machines after each step. After
            the first and the last step, also copy ca.crt to clients with credentials,
            Prometheus, proxies and load balancers.
            """,
        prerequisite: "after leasehold cert create certs", example: "leasehold cert add-ca certs"
    ) { (arguments) throws(CommandError) -> Int32 in try changeAuthorities(arguments, adds: true) }

    static let certDropOldCA = Subcommand(
        name: "cert drop-old-ca", parameters: [.required("DIR")],
        summary: "Stop trusting the CA that was replaced.",
        details: """
            Copy the directories to their machines afterwards, and replace every other copy
            of ca.crt. If the old CA's key was stolen, also restart the nodes one by one to
            close existing connections.
            """,
        prerequisite: "after leasehold cert add-ca and cert renew", example: "leasehold cert drop-old-ca certs"
    ) { (arguments) throws(CommandError) -> Int32 in try changeAuthorities(arguments, adds: false) }

    private static func changeAuthorities(_ arguments: Arguments, adds: Bool) throws(CommandError) -> Int32 {
        let folder = try AuthorityFolder(arguments.positionals[0])
        if adds { try folder.addNextAuthority() } else { try folder.dropOldAuthority() }
        let reminder = adds ? Reminder.afterAddedAuthority : Reminder.afterDroppedAuthority
        try arguments.output.write(.object([("folder", .string(folder.path)), ("authorities", .number(adds ? 2 : 1))]))
        {
            "\(folder.path) now trusts \(adds ? "the old and the next CA" : "the new CA only"). Next:\n\(reminder)"
        }
        return 0
    }

    private static func write(
        _ identities: [SignedIdentity], to output: Output, reminder: String = ""
    ) throws(CommandError) {
        let now = SystemClocks.wall
        let rows = identities.map { ($0, days: $0.remaining(at: now).milliseconds / 86_400_000) }
        try output.write(
            .array(
                rows.map { identity, days in
                    .object([
                        ("identity", .string(identity.identity.fullName)), ("folder", .string(identity.path)),
                        ("expires_at_ms", .number(identity.certificate.validUntil.rawValue / 1_000_000)),
                        ("days_left", .number(days)),
                    ])
                })
        ) {
            var table = Table([.text("identity"), .text("folder"), .text("valid until (UTC)"), .number("days left")])
            for (identity, days) in rows {
                table.append([
                    identity.identity.fullName, identity.path, calendarTime(identity.certificate.validUntil),
                    "\(days)",
                ])
            }
            return table.text + reminder
        }
    }
}

extension Arguments {
    /// The nodes in `--nodes`, at least one. Nodes on the same host share an identity.
    fileprivate func nodes() throws(CommandError) -> [CertificateIdentity] {
        let names = splitHostList(try required("nodes"))
        var nodes: [CertificateIdentity] = []
        for name in names {
            let node = try CertificateIdentity(node: name)
            if !nodes.contains(node) { nodes.append(node) }
        }
        guard nodes.count == 1 || (2...9).contains(nodes.count) && !names.contains("any") else {
            throw CommandError(.usage, "--nodes takes 1 to 9 names such as a.example,b.example, or any")
        }
        return nodes
    }

    /// Throws if `--host` limits a host to an identity that is not among these.
    fileprivate func checkHostOwners(_ identities: [String], in folder: String) throws(CommandError) {
        for case (let owner?, _) in try hosts() where !identities.contains(owner) {
            throw CommandError(.usage, "--host names \(owner), which has no certificate in \(folder)")
        }
    }

    /// The hosts in `--host` for everybody, and those for this identity.
    fileprivate func hosts(of identity: String) throws(CommandError) -> [String] {
        try hosts().filter { $0.owner == nil || $0.owner == identity }.map(\.host)
    }

    /// The hosts in `--host`, each with the identity that it is limited to.
    fileprivate func hosts() throws(CommandError) -> [(owner: String?, host: String)] {
        var hosts: [(owner: String?, host: String)] = []
        for item in text("host").map(splitHostList) ?? [] {
            let parts = item.split(at: "=", maxSplits: 1)
            var owner = parts.count == 2 ? parts[0] : nil
            if let node = owner, !node.contains("/") {
                owner = (try? CertificateIdentity(node: node))?.fullName ?? node
            }
            guard let host = parts.last, owner.map({ Identity($0)?.kind ?? .other }) != .other else {
                throw CommandError(.usage, "--host takes a list such as leases.example.com,b.example=10.0.0.2")
            }
            hosts.append((owner, host))
        }
        return hosts
    }

    /// The days in `--ttl`.
    fileprivate func lifetime() throws(CommandError) -> Int? {
        guard let time = try duration("ttl") else { return nil }
        let (days, rest) = time.milliseconds.quotientAndRemainder(dividingBy: 86_400_000)
        guard rest == 0, CertificateIdentity.lifetimes.contains(Int(days)) else {
            throw CommandError(.usage, "--ttl of a certificate takes whole days, from 1d to 3650d")
        }
        return Int(days)
    }
}

/// Formats two aligned columns.
private func formatRows(_ rows: [(String, String)]) -> String {
    let width = rows.reduce(0) { max($0, $1.0.displayWidth) }
    return rows.map { $0 + String(repeating: " ", count: width - $0.displayWidth) + "  " + $1 + "\n" }.joined()
}
