package import CommandLineToolkit

extension CommandGroup {
    /// All commands by task, in the order of the help text: the common ones first.
    package static let all: [CommandGroup] = [
        CommandGroup("Get started", [.dev, .run, .status]),
        CommandGroup("Hold leases", [.acquire, .renew, .release, .update, .transfer, .cancel]),
        CommandGroup("Read and watch leases", [.get, .list, .watch, .history, .check, .partitions]),
        CommandGroup("Manage scheduled jobs", [.jobList, .jobForget]),
        CommandGroup(
            "Use services and records",
            [.serviceRegister, .serviceMembers, .recordGet, .recordList, .recordPut, .recordDelete]),
        CommandGroup(
            "End and limit leases", [.breakLease, .revoke, .quotaList, .quotaSet, .settingsList, .settingsSet]),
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
            [.certCreate, .certNode, .certClient, .certAdmin, .certSecret, .certList, .certRenew, .certAuthority]),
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
}
