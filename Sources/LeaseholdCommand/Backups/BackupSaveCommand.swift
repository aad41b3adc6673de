package import CommandLineToolkit
package import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdReplica
internal import LeaseholdServer
internal import LeaseholdSystem

extension Subcommand {
    static let backupSave = Subcommand(
        name: "backup save",
        parameters: [.required("FILE")],
        flags: Flag.client + [
            .value("node", "NODE", "the ID of the node to download from (default: a follower)"),
            .value("data", "DIR", "back up the data directory of a stopped node instead"),
            .boolean("force", "with --data: read the directory even if its node is running"),
        ],
        summary:
            "Save a backup of a cluster, or of a stopped node.",
        details: """
            The backup contains every write that was acknowledged before the command
            started. FILE is never overwritten. Keep it private, because it reveals all
            leases, records and rules.

            If FILE is -, the backup goes to standard output. Run umask 077 first, and check
            the exit status, because the output is incomplete after a failure.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold backup save /tmp/leases.backup",
        synonyms: ["snapshot"]
    ) { (arguments) throws(CommandError) -> Int32 in
        let (path, arguments) = (arguments.positionals[0], arguments)
        guard !path.isEmpty else { throw CommandError(.usage, "FILE is empty: name the backup file") }
        let isStream = path == BackupFile.standardStream
        guard !isStream || !StandardStream.output.isTerminal else {
            throw CommandError(
                .usage,
                "standard output is a terminal, and a backup is binary; redirect it to a file or a pipe, and run "
                    + "kubectl exec or docker exec without -t")
        }
        if isStream { arguments.output.prepareForSecret() }
        let output = Output(format: arguments.output.format, to: isStream ? .error : .output)
        if let data = arguments.text("data") {
            for other in ["endpoints", "timeout", "node"] where arguments.text(other) != nil {
                throw CommandError(
                    .usage,
                    "--\(other) is for a running cluster and --data for a stopped node: give one of them")
            }
            let saved = try StoppedNodeBackup(data, to: path, isRunning: arguments.has("force"))
            try output.write(.object(saved.jsonFields), done: "\(path) is saved") { saved.table }
        } else {
            guard !arguments.has("force") else {
                throw CommandError(.usage, "--force needs --data DIR, the data directory of a stopped node")
            }
            if isStream {
                try ClusterBackup.stream(arguments, reportingTo: output)
            } else {
                let saved = try ClusterBackup(arguments, to: path)
                try output.write(.object(saved.jsonFields), done: "\(path) is saved") { saved.table }
            }
        }
        return 0
    }
}

/// A backup of a stopped node.
package struct StoppedNodeBackup {
    private let report: BackupReport
    private let node: NodeID
    private let uncommittedCount: Int
    private let warning: JournalError?

    /// Saves the backup.
    package init(_ data: String, to path: String, isRunning: Bool = false) throws(CommandError) {
        let isStream = path == BackupFile.standardStream
        if !isStream { try BackupFile.requireAbsent(path) }
        let found = try Self.recover(data, isRunning: isRunning)
        let id: SnapshotID
        if isStream {
            id = try BackupFile.encode(found.backup) { (bytes, _) throws(CommandError) in
                try StandardStream.output.writeBackup(bytes)
            }
            try StandardStream.output.finishBackup()
        } else {
            let signals = try TerminationSignals()
            id = try BackupFile.write(found.backup, to: path) { () throws(CommandError) in try signals.check() }
        }
        report = BackupReport(path, id, found.backup)
        (node, uncommittedCount, warning) = (found.owner.node, found.uncommittedCount, found.warning)
    }

    /// Recovers the state from the directory, and locks the directory of a stopped node meanwhile.
    static func recover(_ data: String, isRunning: Bool) throws(CommandError) -> StoppedNode {
        let directory = try DevClusterLayout.directory(data)
        // Checked before the lock creates a file, in case this is not a node's directory.
        guard try BackupFile.kind(of: "\(directory)/identity") == .file else { throw .notDataDirectory(directory) }
        let seed = try CommandError.randomBits()
        func read() throws(CommandError) -> StoppedNode {
            let progress = ProgressLine("reading \(directory)")
            defer { progress.end() }
            do throws(BackupError) {
                return try StoppedNode.newest(seed: seed, knownLevel: Dispatcher.knownLevel) {
                    ProgressReportingDisk(DataDirectory(directory), progress)
                }
            } catch { throw CommandError(error, inDirectory: directory) }
        }
        guard !isRunning else { return try read() }
        return try withDirectoryLock(
            in: directory, ifLocked: "stop its node first, or add --force if its cluster has no majority",
            ifFailed: "if the directory is read-only, save from a copy of it", read)
    }

    package var jsonFields: [JSON.Member] {
        report.jsonFields + [
            ("node", .number(node.rawValue)), ("uncommitted", .number(uncommittedCount)),
            ("uncommitted_included", .bool(true)),
        ]
    }

    package var table: String {
        var text = report.table
        text += "\nSaved from node \(node)."
        if uncommittedCount > 0 {
            let entries = uncommittedCount == 1 ? "1 entry" : "\(uncommittedCount) entries"
            text += " The backup includes \(entries) at the end of its log that may not be committed."
        }
        if let warning {
            text += " Its newest snapshot is damaged (\(warning)); an older one and the log were used instead."
        }
        return text + "\n"
    }
}

/// Runs a body while no other process can use the data directory.
func withDirectoryLock<Value>(
    in directory: String, ifLocked advice: String, ifFailed help: String, _ body: () throws(CommandError) -> Value
) throws(CommandError) -> Value {
    let lock: DirectoryLock
    do throws(DirectoryLockError) { lock = try DirectoryLock(directory) } catch {
        switch error {
        case .alreadyLocked: throw CommandError(.inUse, "\(error); \(advice)")
        case .failed: throw CommandError(.ioError, "\(error); \(help)")
        }
    }
    let value = try body()
    withExtendedLifetime(lock) {}
    return value
}
