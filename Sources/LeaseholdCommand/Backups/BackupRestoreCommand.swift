internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdReplica
internal import LeaseholdSystem

extension Subcommand {
    static let backupRestore = Subcommand(
        name: "backup restore",
        parameters: [.required("FILE")],
        flags: [
            .value("config", "FILE", "the configuration file of the node (default LEASEHOLD_SERVE_CONFIG)"), .nodes,
            .nodeName,
            .boolean("force", "accept all the risks that a refused restore has listed"),
            .value("data", "DIR", "the node's data directory (default /var/lib/leasehold)"),
            .value(
                "quarantine", "TIME",
                "grant no leases for this long (default 24h; backup inspect proposes a shorter time)"),
            .repeated("block", "WHO", "also block this identity, such as client/worker; repeatable"),
            .repeated(
                "drop", "PART",
                "leave out rules or credentials; repeatable. With TLS and no rules, clients have no permissions"),
            .value("tls", "DIR", "the node's certificate directory (default LEASEHOLD_SERVE_TLS, or no TLS)"),
        ],
        summary: "Start a new cluster from a backup or a volume snapshot.",
        details: """
            FILE is a backup, a data directory such as a mounted volume snapshot, or - for
            standard input. Run the command as the node's user, with the same settings as
            leasehold serve and a correct wall clock. The node's old data normally moves to
            the subdirectory previous, and overwrites what is there.

            Restore only once, on one node, because each restore creates a separate cluster.
            Surviving nodes can keep running, and join the new cluster automatically. Make
            sure that the nodes that you cannot reach stay down, and never start a majority
            of the nodes from volume snapshots.

            The new cluster grants no leases during its quarantine, so that the leases of
            the old cluster can expire. Access control returns to its state in the backup,
            so repeat later blocks with --block, and revoke credentials again.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            leasehold backup save /tmp/leases-to-restore.backup
            leasehold backup restore /tmp/leases-to-restore.backup --data /tmp/leasehold-restored \
            --nodes 127.0.0.1:7801
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        let dropped = arguments.texts("drop")
        for part in dropped where part != "rules" && part != "credentials" {
            throw CommandError(.usage, "--drop takes rules or credentials, not '\(part)'")
        }
        var arguments = arguments
        let declaration = try arguments.takeDeclaration()
        let node = declaration.own.listed(as: NodeID(1))
        let directory = try DevClusterLayout.directory(try arguments.required("data"))
        var rights = RestoredRights(
            usesTLS: DialCertificates.folder != nil, dropsRules: dropped.contains("rules"),
            dropsCredentials: dropped.contains("credentials"))
        for identity in arguments.texts("block") { rights.blocked.append(try parseIdentity(identity)) }
        let quarantine = try quarantine(arguments)
        var guards = RestoreGuards(isForced: arguments.has("force"))
        try guards.lookForLeader(among: declaration)
        let restored = try RestoredNode(
            arguments.positionals[0], as: node, in: directory, at: SystemClocks.wall, quarantine: quarantine,
            rights: rights, guards: guards)
        let done = "\(directory) was created for node \(node.id) of the new cluster"
        try arguments.output.write(.object(restored.jsonFields), done: done) { restored.table }
        return 0
    }

    private static func quarantine(_ arguments: Arguments) throws(CommandError) -> Nanoseconds {
        let time = try arguments.duration("quarantine") ?? Limits.ttl.upperBound
        guard time <= Limits.ttl.upperBound else { throw CommandError(.usage, "--quarantine takes 0s to 24h") }
        return time
    }
}
