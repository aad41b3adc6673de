package import CommandLineToolkit

extension CommandGroup {
    /// All commands by task, in the order of the help text: the common ones first.
    package static let all: [CommandGroup] = [
        CommandGroup("Get started", [.dev, .run, .status]),
        CommandGroup("Hold leases", [.acquire, .renew, .release, .update, .transfer, .cancel]),
        CommandGroup("Read and watch leases", [.get, .list, .watch, .history, .check, .partitions]),
        CommandGroup("Manage scheduled jobs", [.crontab, .jobList, .jobForget]),
        CommandGroup(
            "Use services and records",
            [.serviceRegister, .serviceMembers, .recordGet, .recordList, .recordPut, .recordDelete]),
        CommandGroup(
            "End and limit leases", [.revoke, .pause, .resume, .quotaList, .quotaSet, .settingsList, .settingsSet]),
        CommandGroup(
            "Operate a cluster",
            [
                .serve, .initialize, .gateway, .nodeHealth, .nodeList, .nodePromote, .nodeRemove,
                .nodeReplace, .nodeTransferLeader, .nodeRaiseLevel,
            ]),
        CommandGroup(
            "Back up and recover", [.backupSave, .backupInspect, .backupRestore, .backupEndQuarantine, .journalInspect]),
        CommandGroup(
            "Manage certificates",
            [
                .certCreate, .certNode, .certClient, .certAdmin, .certKubernetesSecret, .certList, .certAddCA,
                .certRenew,
                .certDropOldCA,
            ]),
        CommandGroup(
            "Control access",
            [
                .ruleAdd, .ruleList, .ruleSet, .ruleCheck, .ruleBlock, .ruleUnblock, .credentialCreate,
                .credentialList, .credentialRevoke,
            ]),
        CommandGroup("Other commands", [.bench, .completion, .version]),
    ]
}

extension Subcommand {
    package static let all: [Subcommand] = CommandGroup.all.flatMap(\.commands)

    /// The entries of the short help, which must fit on one screen.
    static let everyday: [(word: String, summary: String)] =
        [Subcommand.dev, .run, .acquire, .release, .get, .list, .history, .revoke, .status]
        .map { (word: $0.name, summary: $0.summary) } + everydayGroups

    /// Entries that stand for several commands.
    private static let everydayGroups: [(word: String, summary: String)] = [
        ("pause", "Stop granting leases under a prefix, until leasehold resume."),
        ("serve", "Run one node. A new cluster then needs leasehold init once."),
        ("job", "List and forget scheduled jobs. For cron, see leasehold crontab."),
        ("service", "Register and list the members of a service."),
        ("record", "Read and write the data that a holder leaves to the next one."),
        ("node", "List, probe and replace the nodes of a cluster."),
        ("backup", "Save, inspect and restore backups."),
        ("cert", "Create and renew the certificates for mTLS."),
        ("rule", "Grant permissions to clients (RBAC), and block them."),
    ]
}
