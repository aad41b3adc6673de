package import CommandLineToolkit
internal import LeaseModel
internal import LeaseStateMachine
package import LeaseholdBase
package import LeaseholdJournal
package import LeaseholdReplica
internal import LeaseholdReports
internal import LeaseholdServer
internal import LeaseholdSystem

/// What a restore does with the rights in a backup.
package struct RestoredRights: Hashable, Sendable {
    /// Whether the new cluster uses TLS, and so has administrators.
    package let usesTLS: Bool
    /// Whether to leave out the rules.
    package let dropsRules: Bool
    /// Whether to leave out the credentials.
    package let dropsCredentials: Bool
    /// Identities to block, in addition to those of the backup.
    package var blocked: [String]

    package init(
        usesTLS: Bool = false, dropsRules: Bool = false, dropsCredentials: Bool = false,
        blocked: [String] = []
    ) {
        self.usesTLS = usesTLS
        self.dropsRules = dropsRules
        self.dropsCredentials = dropsCredentials
        self.blocked = blocked
    }
}

/// A data directory that was created from a backup.
package struct RestoredNode {
    private let path: String
    private let directory: String
    private let plan: Restoration
    private let backup: Backup
    private let rights: RestoredRights
    /// What the directory contained before.
    private let target: RestoreTarget

    /// How long a running node may take to notice a restore and to restart.
    private static var adoptionTimeout: Nanoseconds { .seconds(30) }

    /// Creates the directory, or replaces it.
    package init(
        _ path: String, as node: ListedNode, in directory: String, at clock: WallTime, quarantine: Nanoseconds,
        rights: RestoredRights = RestoredRights(), guards: RestoreGuards = RestoreGuards(),
        journal: JournalConfiguration = JournalConfiguration()
    ) throws(CommandError) {
        // Without a lock: the directory may be read-only, or its node may wait for a majority.
        let isDirectory = path != BackupFile.standardStream && (try? FileSystem.kind(of: path)) == .directory
        let backup =
            isDirectory ? try StoppedNodeBackup.recover(path, isRunning: true).backup : try BackupFile.read(path).backup
        self.backup = backup
        self.rights = rights
        guard backup.machine.rights.areOpenWithoutTLS || rights.usesTLS || rights.dropsRules else {
            throw CommandError(
                .tlsRequired,
                "\(path) was not restored: its clients need rules, and without TLS nobody is an administrator who "
                    + "could change them; use --tls DIR with the node's certificate directory, or leave out the rules "
                    + "with --drop rules")
        }
        let itself = ExpectedNode(peerAddress: node.peerAddress)
        let blocked = (rights.blocked + backup.machine.rights.blocked).compactMap { Identity($0) }
        if let identity = blocked.first(where: itself.isIdentified) {
            let advice =
                identity.kind == .anyNode
                ? "replace the CA instead" : "give it another name"
            throw CommandError(.usage, "\(identity) is the new node itself, and is blocked; \(advice)")
        }
        let plan: Restoration
        let seed = try CommandError.randomBits()
        do throws(RestoreError) {
            plan = try Restoration(
                backup, as: node, at: clock, quarantine: quarantine, seed: seed, droppingRules: rights.dropsRules,
                usesTLS: rights.usesTLS, droppingCredentials: rights.dropsCredentials, blocking: rights.blocked)
        } catch { throw CommandError(error, restoring: path) }
        target = try Self.replace(directory, with: plan, journal) { (target) throws(CommandError) in
            try guards.requireNone(restoring: backup, from: path, onto: target, in: directory, quarantine: quarantine)
        }
        (self.path, self.directory, self.plan) = (path, directory, plan)
    }

    /// Stages the restored directory, and waits until it is in place.
    /// - Parameter approve: Throws if the contents of the directory must not be replaced.
    /// - Returns: What the directory contained before.
    private static func replace(
        _ directory: String, with plan: Restoration, _ journal: JournalConfiguration,
        approve: (RestoreTarget) throws(CommandError) -> Void
    ) throws(CommandError) -> RestoreTarget {
        // A refusal leaves no new directory behind.
        if try BackupFile.kind(of: directory) == .missing { try approve(RestoreTarget()) }
        let lock: File
        let isOwn: Bool
        do throws(SystemError) {
            // After a crash, a half-restored directory must not be missing.
            try FileSystem.makeDirectoryDurably(directory)
            isOwn = try FileSystem.isOwn(directory)
        } catch { throw CommandError(.ioError, "\(directory): \(error)") }
        guard isOwn else {
            throw CommandError(
                .usage, "\(directory) belongs to another user, who could not read the new files; run this as that user")
        }
        do throws(SystemError) { lock = try DataDirectory.lockReplacement(in: directory) } catch {
            throw CommandError(.inUse, "\(directory) is being replaced by another process: \(error)")
        }
        // An earlier replacement may have been interrupted.
        try completeReplacement(in: directory)
        let reading = ProgressLine("reading \(directory)")
        let target = RestoreTarget(seed: try CommandError.randomBits(), knownLevel: Dispatcher.knownLevel) {
            ProgressReportingDisk(DataDirectory(directory), reading)
        }
        reading.end()
        try approve(target)
        var (made, disk) = (plan, ProgressReportingDisk(DataDirectory(directory), ProgressLine("writing \(directory)")))
        do throws(JournalError) {
            defer { disk.progress.end() }
            let keepsCurrent = target.keepsCurrent
            try DirectoryReplacement.stage(on: &disk, keepsCurrent: keepsCurrent) { (staged) throws(JournalError) in
                try made.make(on: &staged, configuration: journal)
            }
        } catch { throw CommandError(error, making: directory) }
        try completeReplacement(in: directory)
        withExtendedLifetime(lock) {}
        return target
    }

    /// Waits until a running node has completed a pending replacement, or completes it for a stopped one.
    private static func completeReplacement(in directory: String) throws(CommandError) {
        var disk = DataDirectory(directory)
        let start = SystemClocks.monotonic
        // A node that restarts releases its lock for a moment, and must not find it taken.
        var wasLocked = false
        do throws(JournalError) {
            while try DirectoryReplacement.isPending(on: &disk) {
                let isLate = SystemClocks.monotonic - start >= adoptionTimeout
                if !wasLocked || isLate, let lock = try? DirectoryLock(directory) {
                    try DirectoryReplacement.complete(on: &disk)
                    withExtendedLifetime(lock) {}
                } else if isLate {
                    break
                } else {
                    wasLocked = true
                    SystemClocks.sleep(.milliseconds(100))
                }
            }
            guard try DirectoryReplacement.isPending(on: &disk) else { return }
        } catch { throw CommandError(error, making: directory) }
        throw CommandError(
            .inUse,
            "a restored directory is ready in \(directory), but the running node has not taken it; restart that node")
    }

    package var jsonFields: [JSON.Member] {
        let old = backup.header
        return [
            ("data", .string(directory)), ("node", .number(plan.identity.node.rawValue)),
            ("incarnation", .string(hexadecimal(plan.identity.incarnation.rawValue))),
            ("cluster", .string(plan.header.cluster.description)),
            ("first_index", .number(plan.firstIndex.rawValue)),
            ("quarantine_ms", .number(plan.quarantine.milliseconds)),
            ("leases", .number(backup.machine.leaseCount)), ("claims", .number(backup.machine.claimCount)),
            ("file", .string(path)), ("old_cluster", .string(old.cluster.description)),
            ("old_last", .number(old.lastIndex.rawValue)),
            ("old_wall_time_ms", .number(old.wallTime.rawValue / 1_000_000)),
            ("proposed_quarantine_ms", .number(proposal.duration.milliseconds)),
            ("rules", .array(plan.rights.jsonRules)), ("blocked", .array(plan.rights.blocked.map { .string($0) })),
            ("credentials", .array(credentials.map { .decimalString($0.id.rawValue) })),
            ("pauses", plan.pauses.json),
        ]
    }

    private var proposal: QuarantineProposal { QuarantineProposal(longestHold: target.longestHold(restoring: backup)) }

    private var credentials: [Credential] {
        plan.credentials.page(after: CredentialID(0), maxBytes: .max).credentials.filter {
            $0.expiresAt > plan.header.wallTime
        }
    }

    /// What the new cluster allows, and what is lost. Empty if the old one has never used rights.
    private var rightsText: String {
        guard rights.usesTLS || plan.rights.areRestricted || !credentials.isEmpty else { return "" }
        let list =
            plan.rights.areRestricted
            ? "These rules and blocks apply in the new cluster:\n\(plan.rights.list)"
            : "There are no rules and no blocks in the new cluster. With TLS, clients have no permissions.\n"
        let lines = credentials.map { "\($0.id) \($0.identity) \"\(printable($0.note))\"\n" }
        let secrets = lines.isEmpty ? "" : "These credentials are valid in the new cluster:\n\(lines.joined())"
        return "\n\(list)\(secrets)Changes, blocks and revocations after the backup are lost: repeat them with "
            + "leasehold rule and leasehold credential.\n"
    }

    /// A pause that was ended after the backup would otherwise stop work unnoticed when the quarantine is over.
    private var pausesText: String {
        guard !plan.pauses.isEmpty else { return "" }
        return "\nThese pauses of the backup apply again. End those that are over with leasehold resume:"
            + plan.pauses.notice
    }

    /// The text form, with the next steps.
    package var table: String {
        let quarantine =
            plan.quarantine > .zero
            ? "no leases for the first \(formatRemaining(plan.quarantine))" : "none: only fencing tokens protect"
        let rows = [
            ("data", directory), ("node", "\(plan.identity.node)"),
            ("incarnation", hexadecimal(plan.identity.incarnation.rawValue)),
            ("cluster", plan.header.cluster.description), ("first index", "\(plan.firstIndex)"),
            ("quarantine", quarantine), ("leases", "\(backup.machine.leaseCount)"),
            ("claims", "\(backup.machine.claimCount)"),
            ("old cluster", backup.header.cluster.description),
            ("from", "entry \(backup.header.lastIndex) of \(calendarTime(backup.header.wallTime)) UTC"),
        ]
        let advice =
            proposal.duration < plan.quarantine
            ? "\n\(proposal.advice)\n" : proposal.longestHold > plan.quarantine ? "\n\(proposal.warning)\n" : ""
        let fields = fieldTable((rows + oldDataRows).map { (key: $0.0, value: $0.1) })
        return fields + advice + dateWarning + rightsText + pausesText + nextSteps
    }

    private var oldDataRows: [(String, String)] {
        let previous = "\(directory)/\(DirectoryReplacement.previous)"
        if target.deletesCurrent {
            return [("old data", "deleted, because it had never left its quarantine; \(previous) is unchanged")]
        }
        let loss = target.deletesPrevious ? ", whose earlier data was deleted" : ""
        return target.keepsCurrent ? [("old data", "moved to \(previous)\(loss)")] : []
    }

    private var dateWarning: String {
        guard backup.header.wallTime > plan.header.wallTime else { return "" }
        return "\nThe backup is from the future: this machine's clock says \(calendarTime(plan.header.wallTime)) UTC. "
            + "The new tokens are above both dates.\nFrom now on, restore only backups of the new cluster: older ones may give lower tokens.\n"
    }

    private var nextSteps: String {
        let others =
            backup.machine.settings.automation == 0
            ? "The backup has the automation paused. The others join after: leasehold settings set automation on"
            : "Empty declared nodes join automatically. Nodes of the old cluster join after 30s without a leader."
        return "\nStart this node if it is stopped.\n\(others)\n"
            + "Do not start a majority of the old data directories: they would continue the old cluster.\nleasehold status shows the progress.\n"
    }
}

extension CommandError {
    /// 64 random bits.
    static func randomBits() throws(CommandError) -> UInt64 {
        do throws(SystemError) { return try SystemRandom.next() } catch { throw CommandError(error) }
    }
}
