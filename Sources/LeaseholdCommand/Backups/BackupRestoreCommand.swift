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
            .boolean("force", "restore in spite of all reasons that the command has listed"),
            .value("data", "DIR", "the node's data directory (default /var/lib/leasehold)"),
            .value(
                "quarantine", "TIME",
                "grant no leases for this long (default 24h; backup inspect proposes a shorter time)"),
            .repeated("block", "WHO", "also block this identity, such as client/worker; can be given several times"),
            .repeated(
                "drop", "PART",
                "leave out rules or credentials; can be given twice. With TLS and no rules, clients have no rights"),
            .value("tls", "DIR", "the certificate folder of the new node (default LEASEHOLD_SERVE_TLS, or no TLS)"),
        ],
        summary: "Start a new cluster from a backup or a volume snapshot.",
        details: """
            Restore only once, on one node: each restore creates a separate cluster. If FILE is -, the command reads
            standard input. FILE can also be a data directory, such as the node's own or a mounted volume snapshot. Never
            start a majority of the nodes from volume snapshots: restore the newest data, and move the data of the other
            nodes away.

            Give the same settings as to leasehold serve, and run the command as the node's user.
            The command replaces the data directory atomically. The old data moves to the subdirectory previous, and
            replaces the data there. But if previous has data, a restored directory that has never left its quarantine is
            deleted instead, and previous stays. The report says which has happened.
            Surviving nodes can keep running: this node restarts automatically, and the others join the new cluster once
            they have had no leader for 30s. But make sure that the nodes that you cannot reach stay down.

            The command refuses if the old cluster may still be working, if this node or another running node has newer
            data of the same cluster, if it would delete data that the backup may lack, or if --quarantine is shorter
            than a known TTL. It lists all reasons that apply.

            New tokens are higher than all tokens of the old cluster and of earlier restores, whichever backup is used.
            Clients of the old cluster learn that their leases have ended (restored). The clock of this machine must be
            right. If the date in the backup is in the future, a later restore may grant lower tokens than this restore.

            A backup does not contain the leases that were granted after it was saved. So the new cluster grants no
            leases until all of those must have expired: after 24h, the longest possible TTL, unless you give
            --quarantine. The command shows the longest TTL that clients had requested before the backup. A quarantine
            of that length is enough if no client has requested a longer TTL since. leasehold backup end-quarantine ends
            the quarantine early.

            The rules, blocks and credentials of the backup apply again, and the command lists them. Later changes are
            lost: use --block for identities that were blocked since, and revoke credentials again. Without TLS, a
            cluster has no administrators who could change the rules. So a backup with rules needs --tls or
            --drop rules.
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
