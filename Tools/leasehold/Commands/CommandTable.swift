package import CommandLineToolkit

extension Subcommand {
    /// All commands, in the order of the help text.
    package static let all: [Subcommand] = [
        .dev, .serve, .gateway, .acquire, .renew, .release, .update, .cancel, .run, .get, .list, .watch, .leadObserve,
        .recordGet, .recordList, .recordPut, .recordDelete, .serviceRegister, .serviceLookup,
        .check, .history, .breakLease, .revoke, .transfer, .settingsShow, .settingsSet, .quotaShow, .quotaSet,
        .rightsShow, .rightsSet, .rightsCheck, .rightsBlock, .rightsUnblock,
        .tokenCreate, .tokenList, .tokenRevoke,
        .status, .health, .transferLeader,
        .memberList, .memberAdd, .memberPromote, .memberRemove, .memberReplace, .bench,
        .journalInspect, .snapshotSave, .snapshotInspect, .snapshotRestore, .quarantineEnd,
        .certCreate, .certNode, .certClient, .certAdmin, .certList, .certRenew, .certAuthority, .completion,
    ]
}
