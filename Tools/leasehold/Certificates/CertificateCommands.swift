internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdSystem

extension Flag {
    fileprivate static let host = Flag.value(
        "host", "A,B", "host names and addresses for HTTP clients; 2=NAME adds one to node 2 only")
    fileprivate static let days = Flag.value(
        "days", "N", "lifetime of the certificates (default 5 years for nodes, 1 year for others)")
}

/// Certificates for nodes, clients and administrators.
extension Subcommand {
    static let certCreate = Subcommand(
        name: "cert create", parameters: [.required("DIR")],
        flags: [
            .value("nodes", "N", "how many nodes the cluster has (default 3)"),
            .value("admin", "NAME", "the name of the first administrator (default admin)"), .host, .days,
        ],
        summary: "Create the certificates of a new cluster.",
        details: """
            DIR receives the key of a certificate authority (CA), and a folder for each node and the administrator. Copy
            each folder to its machine. Anyone with ca.key can create administrators: keep it off the nodes.
            """,
        example: "leasehold cert create certs --nodes 3 --admin ana --host leases.example.com"
    ) { (arguments) throws(CommandError) -> Int32 in
        let count = try arguments.integer("nodes", in: 1...9) ?? 3
        var identities: [CertificateIdentity] = []
        for id in 1...count {
            identities.append(try CertificateIdentity(.node, "\(id)", hosts: arguments.hosts(of: "node/\(id)")))
        }
        identities.append(try CertificateIdentity(.admin, arguments.text("admin") ?? "admin"))
        let folder = try AuthorityFolder.create(arguments.positionals[0], identities, lifetime: arguments.lifetime())
        let (path, admin) = (shellQuoted(folder.path), identities[count].folderName)
        let nodes = count == 1 ? "\(path)/node-1/" : "\(path)/node-1/ … node-\(count)/"
        try arguments.output.write(
            .object([
                ("folder", .string(folder.path)),
                ("identities", .array(identities.map { .string("\(folder.path)/\($0.folderName)") })),
            ])
        ) {
            formatRows([
                ("\(path)/ca.key", "makes every other identity: keep it off the nodes"),
                ("\(path)/ca.crt", "public: clients check nodes with it"),
                (nodes, "one for each machine:  leasehold serve --tls \(path)/node-1 …"),
                ("\(path)/\(admin)/", "LEASE_TLS=\(path)/\(admin) leasehold status"),
            ])
        }
        return 0
    }

    /// Creates the certificate of another node.
    static let certNode = command(
        .node, "ID", "Create the certificate of another node.",
        details: "A certificate that was never used is worth as much as a member: create it when it is needed.",
        example: "leasehold cert node certs 4")

    /// Creates the certificate of a client.
    static let certClient = command(
        .client, "NAME", "Create the certificate of a client.",
        details:
            "One folder is one identity: programs that use the same folder have the same rights and share their leases.",
        example: "leasehold cert client certs worker")

    /// Creates the certificate of an administrator.
    static let certAdmin = command(
        .admin, "NAME", "Create the certificate of an administrator.",
        details: "The owner of ca.key can always do this, also when all administrators are lost.",
        example: "leasehold cert admin certs ben")

    private static func command(
        _ kind: CertificateIdentity.Kind, _ parameter: String, _ summary: String, details: String, example: String
    ) -> Subcommand {
        Subcommand(
            name: "cert \(kind.rawValue)", parameters: [.required("DIR"), .required(parameter)], flags: [.host, .days],
            summary: summary, details: details, prerequisite: "after leasehold cert create certs", example: example
        ) { (arguments) throws(CommandError) -> Int32 in
            let name = arguments.positionals[1]
            let identity = try CertificateIdentity(kind, name, hosts: arguments.hosts(of: "\(kind.rawValue)/\(name)"))
            let folder = try AuthorityFolder(arguments.positionals[0]).issue(identity, lifetime: arguments.lifetime())
            try arguments.output.write(
                .object([("principal", .string(identity.principal)), ("folder", .string(folder))])
            ) { "\(folder)/ identifies \(identity.principal)\n" }
            return 0
        }
    }

    static let certList = Subcommand(
        name: "cert list", parameters: [.required("DIR")],
        summary: "Show identities and when their certificates expire.",
        details:
            """
            DIR is the folder of cert create, or of one identity. Exits with 1 if a certificate has less than a quarter of its
            lifetime and less than 30 days left.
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
                "add host names and addresses to all nodes; 2=NAME to node 2, client/web=NAME to a client"),
            .days,
        ],
        summary: "Replace the certificates and keys of all identities.",
        details: "The names stay. Copy the folders to their machines: running nodes and programs notice the new files.",
        prerequisite: "after leasehold cert create certs", example: "leasehold cert renew certs"
    ) { (arguments) throws(CommandError) -> Int32 in
        let (folder, hosts) = (try AuthorityFolder(arguments.positionals[0]), try arguments.hosts())
        let principals = try folder.identities().map(\.identity.principal)
        for case (let owner?, _) in hosts where !principals.contains(owner) {
            throw CommandError(.usage, "--host names \(owner), which has no certificate in \(folder.path)")
        }
        let identities = try folder.renew(lifetime: arguments.lifetime()) { identity in
            hosts.filter { $0.owner == identity.principal || ($0.owner == nil && identity.kind == .node) }.map(\.host)
        }
        try write(identities, to: arguments.output)
        return 0
    }

    static let certAuthority = Subcommand(
        name: "cert authority", parameters: [.required("DIR")],
        flags: [
            .boolean("next", "create the next CA, and trust it in addition"),
            .boolean("drop-old", "stop trusting the CA that was replaced"),
        ],
        summary: "Replace the certificate authority without downtime.",
        details: """
            Copy the folders to their machines after each of these steps: cert authority --next, cert renew, cert authority
            --drop-old. If the key of the old CA was stolen, restart the nodes one by one at the end: this closes connections
            that were made with it.
            """,
        prerequisite: "after leasehold cert create certs", example: "leasehold cert authority certs --next"
    ) { (arguments) throws(CommandError) -> Int32 in
        let folder = try AuthorityFolder(arguments.positionals[0])
        let adds = arguments.has("next")
        guard adds != arguments.has("drop-old") else { throw CommandError(.usage, "give either --next or --drop-old") }
        if adds { try folder.addNextAuthority() } else { try folder.dropOldAuthority() }
        let next = adds ? "copy the folders to their machines, then run leasehold cert renew" : "copy the folders again"
        try arguments.output.write(.object([("folder", .string(folder.path)), ("authorities", .number(adds ? 2 : 1))]))
        {
            "\(folder.path) now trusts \(adds ? "the old and the next CA" : "the new CA only"): \(next)\n"
        }
        return 0
    }

    private static func write(_ identities: [SignedIdentity], to output: Output) throws(CommandError) {
        let now = SystemClocks.wall
        let rows = identities.map { ($0, days: $0.remaining(at: now).milliseconds / 86_400_000) }
        try output.write(
            .array(
                rows.map { identity, days in
                    .object([
                        ("principal", .string(identity.identity.principal)), ("folder", .string(identity.path)),
                        ("valid_until_ms", .number(identity.certificate.validUntil.rawValue / 1_000_000)),
                        ("days_left", .number(days)),
                    ])
                })
        ) {
            var table = Table([.text("identity"), .text("folder"), .text("valid until (UTC)"), .number("days left")])
            for (identity, days) in rows {
                table.append([
                    identity.identity.principal, identity.path, calendarTime(identity.certificate.validUntil),
                    "\(days)",
                ])
            }
            return table.text
        }
    }
}

extension Arguments {
    /// The hosts in `--host` for everybody, and those for this principal.
    fileprivate func hosts(of principal: String) throws(CommandError) -> [String] {
        try hosts().filter { $0.owner == nil || $0.owner == principal }.map(\.host)
    }

    /// The hosts in `--host`, each with the principal that it is limited to.
    fileprivate func hosts() throws(CommandError) -> [(owner: String?, host: String)] {
        var hosts: [(owner: String?, host: String)] = []
        for item in (text("host") ?? "").split(at: ",", omittingEmptySubsequences: text("host") == nil) {
            let parts = item.split(at: "=", maxSplits: 1)
            let owner = parts.count == 2 ? Int(parts[0]).map { "node/\($0)" } ?? parts[0] : nil
            guard let host = parts.last, owner.map({ Principal($0)?.kind ?? .other }) != .other else {
                throw CommandError(.usage, "--host takes a list such as leases.example.com,2=10.0.0.2")
            }
            hosts.append((owner, host))
        }
        return hosts
    }

    fileprivate func lifetime() throws(CommandError) -> Int? { try integer("days", in: 1...3_650) }
}

/// Formats two aligned columns.
private func formatRows(_ rows: [(String, String)]) -> String {
    let width = rows.reduce(0) { max($0, $1.0.displayWidth) }
    return rows.map { $0 + String(repeating: " ", count: width - $0.displayWidth) + "  " + $1 + "\n" }.joined()
}
