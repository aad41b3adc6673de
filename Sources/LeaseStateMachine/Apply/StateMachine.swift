package import LeaseModel
package import LeaseholdBase

/// The position and time of a log entry.
package struct EntryStamp: Hashable, Sendable {
    /// The index of the entry. It is also the ID of the claim that the entry creates, and the token of the claim that
    /// it grants.
    package var index: LogIndex
    /// The leader's log clock when it appended the entry. All decisions about time use this value (trap 53).
    package var logTime: LogTime
    /// Wall-clock time, for information and for the expiration of credentials.
    package var wallTime: WallTime

    @inlinable package init(index: LogIndex, logTime: LogTime, wallTime: WallTime) {
        self.index = index
        self.logTime = logTime
        self.wallTime = wallTime
    }
}

/// The replicated state machine: leases and their claims. Only log entries change it, in log order.
///
/// Two state machines that have applied the same entries have the same ``digest`` and have returned the same outcomes.
/// A committed command never traps: invalid commands have an error as their outcome.
///
///     var machine = StateMachine()
///     var output = ApplyOutput()
///     try machine.apply(payload, at: stamp, into: &output)
package struct StateMachine: Sendable {
    private let addressOnlyMarker = AddressOnlyMarker()
    package internal(set) var settings: Settings
    package internal(set) var appliedIndex: LogIndex = .zero
    /// The log time of the last applied entry. A claim has expired if its deadline is not later.
    package internal(set) var logTime: LogTime = .zero
    /// The wall-clock time of the last applied entry, for people and for restores.
    package internal(set) var wallTime: WallTime = .zero
    /// Claims up to this ID are from a cluster whose backup was restored.
    var restoredThrough: ClaimID {
        get { claimStore.restoredThrough }
        set { claimStore.restoredThrough = newValue }
    }
    /// The end of the quarantine after a restore. Nothing is granted earlier.
    package internal(set) var quarantineUntil: LogTime = .zero
    /// The quarantine that the operator has chosen for the restore.
    var quarantineLength = Nanoseconds.zero
    /// No command ends the quarantine before this time, because another cluster was seen.
    var quarantineHeldUntil = LogTime.zero
    /// Whether this cluster was restored, and has created no claim since.
    package internal(set) var isUnusedSinceRestore = false
    /// Requests of clients that had last seen an earlier log time are refused, because their outcomes may already have
    /// been removed. Never decreases, even if the retention grows.
    var retentionFloor: LogTime = .zero
    /// The longest recent hold times.
    var longestHold = LongestHold()

    /// The covered branches. Not part of the replicated state.
    package internal(set) var marks = MarkSet<StateMachineMark>()

    var claimStore: ClaimStore
    var requestStore: RequestStore
    var endedClaimStore: EndedClaimStore
    var historyStore: HistoryStore
    var quotaStore: QuotaStore {
        get { claimStore.quotaStore }
        _modify { yield &claimStore.quotaStore }
    }
    var jobStore: JobStore
    var recordStore: RecordStore
    /// Who may do what.
    package internal(set) var rights = ClusterRights()
    /// The credentials, which identify clients without a certificate.
    package internal(set) var credentials = CredentialStore()
    var snapshotProgress: SnapshotProgress?
    /// By how much the hashes of the items in the last snapshot differ from the ``digest``. Unless it is zero, memory was
    /// damaged, and that snapshot cannot be loaded. Not part of the replicated state.
    package internal(set) var snapshotDigestError: UInt128 = 0
    /// Not part of the replicated state.
    var entryState = EntryState()
    /// The highest command level that this node supports. It is not part of the state, and only decides whether an
    /// entry can be applied.
    package var knownLevel = Settings.knownLevel
    /// A buffer for encoding outcomes.
    private var scratch: [UInt8] = []

    /// Adds the coverage marks of a state machine that this one replaces.
    package mutating func mergeMarks(from other: StateMachine) { marks.formUnion(other.marks) }

    /// Creates an empty state machine.
    ///
    /// - Parameter hashSeed: The seed of the lookup tables. It does not affect any result.
    package init(settings: Settings = .initial, hashSeed: UInt64 = 0) {
        self.settings = settings
        claimStore = ClaimStore(hash: SeededHash(seed: hashSeed))
        requestStore = RequestStore(hash: SeededHash(seed: hashSeed ^ 1))
        endedClaimStore = EndedClaimStore(hash: SeededHash(seed: hashSeed ^ 2))
        historyStore = HistoryStore(hash: SeededHash(seed: hashSeed ^ 3))
        jobStore = JobStore(hash: SeededHash(seed: hashSeed ^ 5))
        recordStore = RecordStore(hash: SeededHash(seed: hashSeed ^ 6))
    }

    /// Sets the command level of a new cluster, before its first entry is applied.
    package mutating func begin(atLevel level: UInt64) throws(UnsupportedCommandError) {
        precondition(appliedIndex == .zero, "only a command changes the level of a running cluster")
        guard level <= knownLevel else { throw UnsupportedCommandError(level: level, known: knownLevel) }
        settings[.level] = level
    }

    /// The log time at which the next deadline, wait, lock-delay, grace period, pause or TTL of a record ends, or zero if a
    /// waiter can be granted now. Nil if nothing is pending. The leader appends an empty entry when its log clock
    /// reaches this time.
    ///
    /// May be too early after renewals, but never too late.
    package var nextDue: LogTime? {
        let claim = claimStore.dueHeap.first.map { LogTime($0.key) } ?? .never
        let record = recordStore.expirations.first.map { LogTime($0.key) } ?? .never
        let next = min(claim, record, claimStore.pauseStore.nextEnd)
        return next == .never ? nil : next
    }

    /// Whether any deadline is pending, so that the leader must append entries regularly. Otherwise a leader change
    /// could delay expirations indefinitely.
    package var hasPendingDeadlines: Bool { claimStore.dueHeap.count > 0 || logTime < quarantineUntil }
    /// Whether any scheduled job is stored. Without regular entries, a leader change would delay the time at which
    /// it is overdue. Entries a few seconds apart are enough.
    package var hasJobs: Bool { jobStore.count > 0 }
    /// Whether any record has a TTL. It needs regular entries for the same reason.
    package var hasExpiringRecords: Bool { recordStore.expirations.count > 0 }

    /// The number of leases. Includes leases that only have running lock-delays.
    package var leaseCount: Int { claimStore.leases.count }
    /// The number of waiting and holding claims, including those whose expiration is not recorded yet.
    package var claimCount: Int { claimStore.claimByID.count }
    package var waiterCount: Int { claimStore.waiterCount }
    /// The number of stored client instances.
    package var instanceCount: Int { requestStore.instances.count }
    package var requestCount: Int { requestStore.requests.count }
    package var endedClaimCount: Int { endedClaimStore.count }
    /// The number of stored past tenures.
    package var tenureCount: Int { historyStore.tenures.count }

    /// The digest of the state. Equal on all nodes that have applied the same entries.
    /// - Complexity: O(1).
    package var digest: Digest {
        var position = StateHash(.position)
        position.add(appliedIndex.rawValue)
        position.add(logTime.rawValue)
        position.add(retentionFloor.rawValue)
        position.add(restoredThrough.rawValue)
        position.add(quarantineUntil.rawValue)
        position.add(UInt64(bitPattern: quarantineLength.rawValue))
        position.add(quarantineHeldUntil.rawValue)
        position.add(isUnusedSinceRestore ? 1 : 0)
        position.add(UInt64(bitPattern: longestHold.current.rawValue))
        position.add(UInt64(bitPattern: longestHold.previous.rawValue))
        position.add(longestHold.since.rawValue)
        let prefixes = quotaStore.digest &+ claimStore.pauseStore.digest
        return Digest(itemDigest &+ prefixes &+ position.value &+ hash(of: settings))
    }

    /// Leaves out initial values, so that a version with a further setting computes the same digest until it is used.
    private func hash(of settings: Settings) -> UInt128 {
        var hash = StateHash(.settings)
        for key in SettingKey.allCases where settings[key] != Settings.initial[key] {
            hash.add(UInt64(key.rawValue))
            hash.add(settings[key])
        }
        return hash.value
    }

    // MARK: Applying

    /// Applies an entry with a command.
    ///
    /// Throws if this build does not support the command. The node must then stop, and must not apply further entries.
    package mutating func apply(
        _ payload: RawSpan, at stamp: EntryStamp, into output: inout ApplyOutput
    ) throws(UnsupportedCommandError) {
        beginEntry(at: stamp, &output)
        claimStore.work += payload.byteCount * Work.byte
        let command: CommandView
        do throws(ByteDecodingError) {
            command = try CommandView(payload)
        } catch {
            if error == .unsupported { throw UnsupportedCommandError(known: knownLevel) }
            output.outcome = .refused(.malformed)
            finishEntry(into: &output)
            return
        }
        output.outcome = try executeOnce(command, into: &output)
        finishEntry(into: &output)
    }

    /// Applies an entry without a command, such as the first entry of a term, a pulse or a membership change. Only time
    /// advances.
    package mutating func applyEmpty(at stamp: EntryStamp, into output: inout ApplyOutput) {
        beginEntry(at: stamp, &output)
        finishEntry(into: &output)
    }

    private mutating func beginEntry(at stamp: EntryStamp, _ output: inout ApplyOutput) {
        precondition(stamp.index > appliedIndex, "entries must be applied once and in order")
        output.removeAll()
        if !claimStore.groupStore.changes.isEmpty { claimStore.groupStore.changes.removeAll() }
        (claimStore.work, requestStore.work) = (Work.entry, 0)
        recordLeaderlessPeriod(before: stamp)
        appliedIndex = stamp.index
        logTime = max(logTime, stamp.logTime)
        wallTime = stamp.wallTime
        retentionFloor = max(retentionFloor, logTime - settings.retention)
        if claimStore.pauseStore.nextEnd <= logTime, hasTimedPauses { endDuePauses(into: &output) }
        entryState.reset(isAnythingDue: claimStore.firstDue(at: logTime) != nil)
    }

    private mutating func executeOnce(
        _ command: borrowing CommandView, into output: inout ApplyOutput
    ) throws(UnsupportedCommandError) -> Outcome {
        // The kind is one byte. A match against the operation has to gather its tag from a large payload.
        if command.kind == .renew, case .renew(let renewals) = command.operation {
            return renew(renewals, into: &output)
        }
        let owner: InstanceSlot?
        switch deduplicate(command, into: &output) {
        case .answered(let outcome): return outcome
        case .new(let slot): owner = slot
        }
        output.isExecuted = true
        let hasFailureReason = command.failureReason.byteCount > 0
        if hasFailureReason { entryState.failureReason = Text.string(command.failureReason) }
        let outcome = try execute(command, into: &output)
        if hasFailureReason { entryState.failureReason = nil }
        if let owner { recordOutcome(outcome, of: command, owner: owner) }
        return outcome
    }

    private mutating func execute(
        _ command: borrowing CommandView, into output: inout ApplyOutput
    ) throws(UnsupportedCommandError) -> Outcome {
        var changed: Settings?
        // Checked first, because an unknown setting must stop the node instead of being refused.
        if command.kind == .settings, case .settings(let changes) = command.operation {
            changed = try changes.applied(to: settings, knownLevel: knownLevel)
        }
        if let error = command.validationError(under: settings, knownLevel: knownLevel) { return .refused(error) }
        if let error = authorizationError(for: command) {
            marks.hit(.commandDenied)
            return .refused(error)
        }
        let identity = command.header.identity
        switch command.operation {
        case .acquire(let request):
            let outcome = acquire(request, command.header, by: command.credential, into: &output)
            if request.job != nil { recordNextRun(in: command.nextRunIn, of: request, by: identity, outcome: outcome) }
            return outcome
        case .renew: preconditionFailure("a renewal is not deduplicated")
        case .release(let claim): return release(claim, by: identity, into: &output)
        case .cancel(let request): return cancel(request, by: identity, into: &output)
        case .update(let request): return update(request, command.header, into: &output)
        case .settings:
            if let changed, !allowsStateLimit(Int(clamping: changed.stateBytes)) {
                return .refused(.stateFull(largestKind(for: RawSpan())))
            }
            settings = changed ?? settings
            return .settingsChanged
        case .forceEnd(let end): return forceEnd(end, by: identity, into: &output)
        case .transfer(let request): return transfer(request, by: identity, into: &output)
        case .quota(let quota): return setQuota(quota)
        case .complete(let claim): return complete(claim, by: identity, into: &output)
        case .endQuarantine: return endQuarantine()
        case .holdQuarantine(let restarts): return holdQuarantine(restarting: restarts, into: &output)
        case .changeRights(let change): return changeRights(change, into: &output)
        case .changeCredentials(let change): return changeCredentials(change, by: identity, into: &output)
        case .writeRecord(let write): return writeRecord(write, command.header, into: &output)
        case .forgetJob(let job): return forgetJob(named: job.name)
        case .pause(let request): return pause(request, by: identity)
        case .resume(let subject): return resume(prefix: subject.name)
        }
    }

    private mutating func recordOutcome(_ outcome: Outcome, of command: borrowing CommandView, owner: InstanceSlot) {
        if case .refused(let error) = outcome, error.isAttemptSpecific { return }
        if case .acquired(let claim, _) = outcome {
            requestStore.add(
                command.header.request.sequence, of: owner, kind: .acquired, contentHash: command.contentHash,
                claimID: claim)
            return
        }
        var answer: [UInt8] = []
        swap(&answer, &scratch)
        answer.removeAll(keepingCapacity: true)
        outcome.encode(into: &answer)
        unsafe requestStore.add(
            command.header.request.sequence, of: owner, kind: .answered, contentHash: command.contentHash,
            answer: answer.span.bytes)
        swap(&answer, &scratch)
    }
}
