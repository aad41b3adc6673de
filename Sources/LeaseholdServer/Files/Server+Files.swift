internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdReplica
internal import LeaseholdSystem

/// The files that a node looks at regularly: its data directory, its configuration and its certificates.
struct WatchedFiles {
    /// Signalled when a worker has finished.
    let wakeUp: WakeUp
    let directoryWorker: FileWorker<DirectoryWatch>
    let listReader: (worker: FileWorker<NodeListWatch.Reading>, read: @Sendable () -> NodeListWatch.Reading)?
    let certificateWorker: FileWorker<(store: CertificateStore, lines: [LogLine])>?
    /// Set by SIGHUP. A check that is in progress may have missed the change.
    var needsCertificateCheck = false
    var directory: DirectoryWatch
    var list = NodeListWatch()
    var nextCheck = MonotonicTime.zero

    init(_ configuration: ServerConfiguration) throws(SystemError) {
        let wakeUp = try WakeUp()
        directoryWorker = try FileWorker(
            name: "lease-directory", for: .data, path: configuration.directory, wakeUp: wakeUp)
        listReader = try configuration.nodeListFile.map { (file) throws(SystemError) in
            (try FileWorker(name: "lease-config", for: .configuration, path: file.path, wakeUp: wakeUp), file.read)
        }
        certificateWorker = try configuration.certificates.map { (store) throws(SystemError) in
            try FileWorker(name: "lease-certs", for: .certificates, path: store.paths, wakeUp: wakeUp)
        }
        (self.wakeUp, directory) = (wakeUp, DirectoryWatch(configuration.directory))
    }
}

extension Server {
    /// Needs no deadline of its own: a node takes several turns a second.
    mutating func startFileChecks(_ now: TimeReading) {
        if files.needsCertificateCheck || now.monotonic >= nextCertificateCheck { startCertificateCheck() }
        guard now.monotonic >= files.nextCheck else { return }
        files.nextCheck = now.monotonic + .seconds(1)
        reportProblems(now)
        let isProbeDue = disk.syncs.takeProbe(now: now.monotonic)
        startDirectoryCheck(probing: isProbeDue)
        if let reader = files.listReader { reader.worker.startIfIdle(reader.read) }
    }

    private func startDirectoryCheck(probing: Bool = false) {
        let (directory, hints, needed) = (files.directory, replica.addressHints, replica.neededFiles)
        files.directoryWorker.startIfIdle { directory.checked(saving: hints, needing: needed, probing: probing) }
    }

    mutating func handleFileResults(_ now: TimeReading) {
        files.wakeUp.clear()
        if let directory = files.directoryWorker.takeOutput() { files.directory = directory }
        finishCertificateCheck(now)
        guard let reading = files.listReader?.worker.takeOutput() else { return }
        switch files.list.record(reading) {
        case .list(let list): replica.declare(list, now: now)
        case .invalid(let reason):
            log.write(LogLine(.warning, "configuration_invalid", "\(reason); this node keeps its list of nodes"))
        case nil: break
        }
    }

    mutating func restartIfRestored() throws(ServerError) {
        guard files.directory.isRestorePending, stopRequestCount == 0 else { return }
        log.write(LogLine(.warning, "starting_over", "a backup was restored, so this node restarts with it"))
        flushFiles()
        try restart()
    }

    /// Waits for the writes in flight, and then for the remaining ones. Gives up after a few seconds.
    mutating func flushFiles() {
        audit?.flush(from: &replica)
        _ = files.directoryWorker.takeOutput(timeout: .seconds(1))
        guard stopReason == .requested else { return }
        startDirectoryCheck()
        _ = files.directoryWorker.takeOutput(timeout: .seconds(1))
    }

    /// Blocks the loop, which serves no client yet. ``FileWatchdog`` reports a hang.
    mutating func recordSeenCluster(_ cluster: ClusterID) {
        var disk = DataDirectory(files.directoryWorker.path)
        do throws(JournalError) { try SeenCluster.record(cluster, on: &disk) } catch {
            stopReason = stopReason ?? .diskFailed(error.description)
        }
    }

    /// Stages the next data directory, and restarts the program.
    func startOver(with next: NextDirectory) throws(ServerError) {
        let path = files.directoryWorker.path
        let lock: File
        do throws(SystemError) {
            lock = try FileWatchdog.watch(.data, at: path) { () throws(SystemError) in
                try DataDirectory.lockReplacement(in: path)
            }
        } catch {
            throw .ioError("\(path) cannot be replaced, perhaps because a restore is running: \(error)")
        }
        var disk = DataDirectory(path)
        do throws(JournalError) {
            try Replica.stage(next, on: &disk, replica.configuration, seed: try Self.seed())
        } catch {
            // Otherwise a restore was first.
            guard case .alreadyInitialized = error else { throw ServerError(error, in: path) }
        }
        withExtendedLifetime(lock) {}
        try restart()
    }

    /// Records the fault of the data directory, and restarts the program.
    func withdraw(for fault: DirectoryFault, of incarnation: Incarnation) throws(ServerError) {
        var disk = DataDirectory(files.directoryWorker.path)
        do throws(JournalError) { try fault.record(for: incarnation, on: &disk) } catch {
            throw ServerError(error, in: disk.path)
        }
        if stopRequestCount == 0 { try restart() }
    }

    /// Runs the program again in this process. That ends all threads and releases all locks and ports. Signals stay
    /// blocked, so none is lost.
    private func restart() throws(ServerError) {
        EventLogWriter.flush()
        throw .ioError("the program cannot be restarted: \(CurrentProcess.restart()); start it again")
    }
}
