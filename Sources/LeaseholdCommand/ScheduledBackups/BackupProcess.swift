internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdReplica
internal import LeaseholdServer
internal import LeaseholdSystem

/// A child process of a node that writes one backup from the node's data directory.
///
/// It needs no connection and no certificate. As a process, it can run with a lower priority, returns its copy of the
/// state to the system, and can crash without the node.
enum BackupProcess {
    /// The exit statuses.
    enum Result: Int32 {
        case saved = 0
        /// The process has logged the reason.
        case failed = 74
        /// The journal records no commit before the first change of a new cluster.
        case nothingToSave = 75
    }

    /// The first argument, which is not a command for users.
    private static var subcommand: String { "scheduled-backup" }
    /// The last argument if the node logs JSON, because both write to the same standard error.
    private static var jsonFlag: String { "--output=json" }
    private static var timeout: Nanoseconds { .seconds(3_600) }
    /// What the process needs beside the state: the program, and the recent part of the log.
    private static var otherBytes: Int { 96 << 20 }
    /// Small syncs with pauses leave the disk to the journal. The rate is that of a node's own snapshots.
    private static var bytesPerSync: Int { 1 << 20 }
    private static var pauseAfterSync: Nanoseconds { .milliseconds(60) }

    /// Starts the process and waits for it.
    static func run(from data: String, to path: String, stateBytes: Int) throws(CommandError) -> Result {
        // At its limit, the kernel may kill all processes of a container.
        let limit = CurrentProcess.memoryQuota()
        if let used = CurrentProcess.residentBytes(), used + min(used, stateBytes + otherBytes) > limit {
            throw CommandError(
                .ioError,
                "a backup needs a copy of the state, but the node uses \(used >> 20) of its "
                    + "\(limit >> 20) MiB; raise the memory limit")
        }
        let format = EventLogWriter.writesJSON ? [jsonFlag] : []
        var options = ChildProcess.Options(arguments: ["leasehold", subcommand, data, path] + format)
        options.diesWithParent = true
        let status: ExitStatus
        let deadline = SystemClocks.monotonic + timeout
        do throws(SystemError) {
            let child = try ChildProcess.spawn(executable: try CurrentProcess.respawnPath(), options)
            status = try wait(for: child, writingTo: FileSystem.directory(of: path), until: deadline)
        } catch { throw CommandError(.ioError, "its process cannot be started: \(error.descriptionWithPath)") }
        if case .exited(let code) = status, let result = Result(rawValue: code) { return result }
        let reason = SystemClocks.monotonic >= deadline ? "took more than an hour" : "has ended (\(status))"
        throw CommandError(.ioError, "its process \(reason); check the disk and the free memory")
    }

    private static func wait(for child: ChildProcess, writingTo directory: String, until deadline: MonotonicTime)
        throws(SystemError) -> ExitStatus
    {
        while SystemClocks.monotonic < deadline {
            let before = activity(of: child)
            if let status = try child.poll() { return status }
            FileWatchdog.watch(.backups, at: directory) {
                repeat {
                    SystemClocks.sleep(.milliseconds(50))
                } while !before.isEmpty && activity(of: child) == before && SystemClocks.monotonic < deadline
            }
        }
        try child.send(.kill)
        return try FileWatchdog.watch(.backups, at: directory) { () throws(SystemError) in try child.wait() }
    }

    /// The state, processor time and page faults of the process. They stay the same while it hangs. Empty if unknown.
    private static func activity(of child: ChildProcess) -> [UInt8] {
        var bytes: [UInt8] = []
        _ = try? File("/proc/\(child.id)/stat", .read).read(at: 0, count: 1_024, appendingTo: &bytes)
        return bytes
    }

    /// Writes a backup if the arguments say so. Returns the exit status, or nil for any other process.
    static func runIfRequested(_ words: [String]) -> Int32? {
        let writesJSON = words.last == jsonFlag
        guard words.count == (writesJSON ? 4 : 3), words[0] == subcommand else { return nil }
        EventLogWriter.writesJSON = writesJSON
        CurrentProcess.setName("lease-backup")
        CurrentProcess.lowerPriority()
        do throws(CommandError) {
            var file = try AtomicFile(for: words[2])
            guard let backup = try recover(words[1]) else { return Result.nothingToSave.rawValue }
            // The state is released before the check loads it again.
            let id = try write(consume backup, to: file)
            try file.commit { (path) throws(CommandError) in
                guard try BackupFile.read(path).id == id else {
                    throw CommandError(.corrupt, "\(path) differs from what was written")
                }
            }
            return Result.saved.rawValue
        } catch {
            logFailure(error)
            return Result.failed.rawValue
        }
    }

    static func logFailure(_ error: CommandError) {
        EventLogWriter().write(LogLine(.warning, "backup_failed", "no backup was saved: \(error.message)"))
    }

    /// Reads the directory while its node writes to it. Returns nil if the journal records no commit.
    private static func recover(_ data: String) throws(CommandError) -> Backup? {
        let seed = try CommandError.randomBits()
        do throws(BackupError) {
            return try StoppedNode.newest(seed: seed, knownLevel: Dispatcher.knownLevel) { DataDirectory(data) }.backup
        } catch {
            if error == .nothingCommitted { return nil }
            throw CommandError(.ioError, "\(StoppedNode.maxReads) attempts to read \(data) have failed: \(error)")
        }
    }

    private static func write(_ backup: consuming Backup, to file: borrowing AtomicFile) throws(CommandError)
        -> SnapshotID
    {
        let directory = FileSystem.directory(of: file.path)
        var syncedCount = 0
        return try BackupFile.encode(backup) { (bytes, offset) throws(CommandError) in
            try requireSpace(for: bytes.count, in: directory)
            unsafe try file.write(bytes.span.bytes, at: offset)
            guard offset - syncedCount >= bytesPerSync else { return }
            try file.synchronize()
            syncedCount = offset
            SystemClocks.sleep(pauseAfterSync)
        }
    }

    /// The volume may be that of the journal. A quarter of it stays free, at most 1 GiB.
    private static func requireSpace(for byteCount: Int, in directory: String) throws(CommandError) {
        let (free, reserve): (Int, Int)
        do throws(SystemError) {
            free = try FileSystem.freeBytes(at: directory)
            reserve = min(try FileSystem.size(ofVolumeAt: directory) / 4, 1 << 30)
        } catch { throw CommandError(.ioError, "\(directory): \(error)") }
        guard free - byteCount >= reserve else {
            throw CommandError(
                .ioError,
                "it would leave less than \(reserve >> 20) MiB free on the volume of \(directory); free some space")
        }
    }
}
