import LeaseModel
import LeaseholdBase
import Raft

/// A simple second implementation of the lease state machine, for comparison.
///
/// It uses only arrays, dictionaries and linear searches. It was written from the documentation and shares only command
/// decoding, outcomes and settings with ``LeaseStateMachine``.
///
/// A claim expires when the log time reaches its deadline. An entry records a limited number of expirations. Recording
/// affects limits, the time of the next grant and what is remembered, but not whether a claim is valid.
struct ReferenceModel {
    /// A claim that holds or waits.
    struct Claim {
        var id: ClaimID
        var name: String
        var holder: String
        var ttl: Nanoseconds
        var deadline: LogTime
        var value: [UInt8]
        var identity: String
        var request: RequestID
        /// The claim takes a slot only while at most this many are taken.
        var capacity: UInt32
        var lockDelay: Nanoseconds
        /// The drain budget that the claim needs.
        var budget: BudgetRule?
        var job: JobRequest?
        /// The worker of a partition group.
        var worker: GroupWorker?
        /// When the claim stops waiting, or nil.
        var waitDeadline: LogTime?
        /// The TTL of the acquire, until a renewal after the grant has replaced the waiting TTL.
        var fullTTL: Nanoseconds?
        /// The credential of a waiter, until a renewal after its end.
        var credential: UInt64 = 0
        /// When it joined the queue, from level 2 on.
        var queuedAt: WallTime?
        /// The start of the tenure, or nil while it waits.
        var grant: Grant?
        /// The end that an administrator has set.
        var scheduledEnd: ScheduledEnd?
    }

    /// The start of a tenure.
    struct Grant {
        var token: FencingToken
        var at: LogTime
        var wallTime: WallTime
    }

    /// An end set by an administrator.
    struct ScheduledEnd {
        let reason = EndReason.revoked
        var note: EndNote
        var hasMovedDeadline: Bool
    }

    /// A slot that stays blocked after an involuntary end.
    struct LockDelay {
        var claim: ClaimID
        var token: FencingToken
        var name: String
        var holder: String
        var identity: String
        var capacity: UInt32
        var budget: BudgetRule?
        /// When the claim ended.
        var from: LogTime
        var until: LogTime
    }

    /// A claim that has ended.
    struct EndedClaim {
        var id: ClaimID
        var reason: EndReason
        var note: EndNote?
        var at: LogTime
        var name: String
        var identity: String
    }

    /// A change of a lease for watchers.
    struct Event: Hashable {
        var kind: EventKind
        var claim: ClaimID
        var token: FencingToken
        var name: String
        var holder: String
        var note: EndNote?
    }

    /// What is remembered about a client instance.
    struct Instance {
        var number: ClientInstance
        /// The owner. Two identities may use the same number. Empty at older command levels.
        var identity: String
        var lastContactAt: LogTime
        var lowestUnanswered = RequestSequence(0)
        var requests: [RequestSequence: RequestRecord] = [:]
    }

    /// What is remembered about a request. It includes the command, so that a reused ID is detected.
    enum RequestRecord {
        case acquired(ClaimID, asked: Command)
        case answered(Outcome, asked: Command)
        /// A cancel arrived before the request.
        case undone
    }

    /// A request and its owner.
    struct OwnedRequest: Hashable {
        var request: RequestID
        var identity: String
    }

    /// The result of applying an entry.
    struct Result {
        var outcome: Outcome?
        var statuses: [ClaimStatus] = []
        /// Changes of leases in order.
        var events: [Event] = []
        /// Whether this entry executed the request. False if an earlier entry did.
        var isFirstExecution = false
    }

    private(set) var index = LogIndex.zero
    private(set) var logTime = LogTime.zero
    private(set) var wallTime = WallTime.zero
    var settings = Settings.initial
    /// Holding and waiting claims, ordered by ID.
    var claims: [Claim] = []
    /// Slots blocked by lock-delays.
    var lockDelays: [LockDelay] = []
    /// Scheduled jobs. Their order never matters.
    var jobs: [Job] = []
    /// Past tenures in the order in which they were recorded.
    var pastTenures: [(name: String, tenure: TenureView)] = []
    /// The last periods in which only the wall clock has advanced, each with the entry before it.
    private(set) var outages: [(index: UInt64, at: LogTime, duration: Nanoseconds)] = []
    /// Records by name. Their order never matters.
    var records: [String: Record] = [:]
    /// Who may do what.
    var rights = RightsModel()
    /// Limits of claims under a prefix, in byte order.
    var quotas: [(prefix: String, limit: UInt32, countedThrough: String?)] = []
    /// The paused prefixes. Their order never matters.
    var pauses: [PausedPrefix] = []
    /// The reason that the command of this entry gives for its release.
    private(set) var failureReason = ""
    /// The credentials.
    var credentials: [(id: UInt64, hash: CredentialHash, identity: String, lastSecond: UInt64)] = []
    /// Leases that this entry has granted. Each may be granted once per entry.
    var grantedByEntry: Set<String> = []
    /// Events of this entry.
    var events: [Event] = []
    /// Ended claims in the order in which they were recorded.
    var endedClaims: [EndedClaim] = []
    /// Client instances in the order of their last contact.
    var instances: [Instance] = []
    /// Number of expirations that this entry has recorded.
    var recordedExpirations = 0
    /// Number of claims of each lease that this entry has renewed, added up.
    var claimsOfRenewedLeases = 0
    /// Number of waiters that this entry has ended because they have lost their right.
    var refusedWaiters = 0
    /// The size up to which the command of this entry may fill the state.
    var limitOfCommand = 0
    /// Requests that were executed without space to remember them. If repeated, they are not a first execution.
    private var executedWithoutRecord: Set<OwnedRequest> = []
    /// Older records may be removed.
    private var retentionStart = LogTime.zero
    /// The last claim of the old cluster if the state was restored from a backup.
    private(set) var restoredThrough = ClaimID(0)
    /// No claim is granted before this time after a restoration.
    private(set) var quarantineEnd = LogTime.zero

    /// Applies the next entry.
    mutating func apply(_ header: EntryHeader, _ payload: [UInt8]) -> Result {
        if index == .zero, let first = unsafe try? BootstrapEntry(payload: payload.span.bytes) {
            settings[.level] = first.applicationVersion
        }
        let gap: Nanoseconds = (header.wallTime - wallTime) - max(Nanoseconds.zero, header.logTime - logTime)
        if gap >= .milliseconds(200), !claims.isEmpty, index.rawValue > restoredThrough.rawValue {
            outages = Array(outages.suffix(63)) + [(index.rawValue, logTime, gap)]
        }
        index = header.index
        logTime = max(logTime, header.logTime)
        wallTime = header.wallTime
        retentionStart = max(retentionStart, logTime - settings.retention)
        pauses = pauses.filter { $0.until ?? .never > logTime }
        grantedByEntry.removeAll()
        events.removeAll()
        recordedExpirations = 0
        claimsOfRenewedLeases = 0
        refusedWaiters = 0
        var result = Result()
        if header.kind == .command { result = unsafe perform(try? Command(decoding: payload.span.bytes)) }
        performMaintenance()
        result.events = events
        return result
    }

    /// Removes old records in the order of their age, a limited number of each kind per entry.
    private mutating func performMaintenance() {
        let most = Int(settings.expirationsPerEntry)
        recordDueExpirations()
        if !records.isEmpty { deleteExpiredRecords(max: most) }
        countForQuotas(max: most)
        var left = most
        while left > 0, let first = instances.first, first.lastContactAt < retentionStart {
            left -= 1 + first.requests.count
            instances.removeFirst()
        }
        endedClaims.removeFirst(endedClaims.prefix { $0.at < retentionStart }.prefix(most).count)
    }

    private mutating func perform(_ command: Command?) -> Result {
        guard let command else { return Result(outcome: .refused(.malformed)) }
        guard case .renew(let items) = command.operation else { return executeOnce(command) }
        return Result(outcome: .renewed, statuses: items.map { renew($0) }, isFirstExecution: true)
    }

    /// Executes a command that is not a retry, without checking its rights.
    mutating func execute(_ command: Command) -> Outcome {
        let header = command.header
        guard settings.level >= 2 || !command.needsLevel2 else { return .refused(.notSupported) }
        failureReason = command.failureReason
        switch command.operation {
        case .pause(let request): return pause(request, by: header.identity)
        case .resume(let prefix): return resume(prefix)
        case .renew: return .refused(.malformed)
        case .acquire(let request):
            if let error = validationError(of: request) { return .refused(error) }
            guard !isReserved(request.name) else { return .refused(.nameReserved) }
            let outcome = acquire(request, header, by: command.credential.rawValue)
            recordNextRun(in: command.nextRunIn, of: request, by: header.identity, outcome)
            return outcome
        case .writeRecord(let request): return write(request, header)
        case .release(let claim): return release(claim, header)
        case .complete(let claim): return complete(claim, header)
        case .endQuarantine: return endQuarantine()
        // The model follows one cluster, and only a second one causes this command.
        case .holdQuarantine: return .refused(.malformed)
        case .changeRights(let change): return changeRights(change)
        case .changeCredentials(let change): return changeCredentials(change, by: command.header.identity)
        case .cancel(let request): return cancel(request, header)
        case .update(let request): return update(request, header)
        case .settings(let changes): return changeSettings(changes)
        case .forceEnd(let forcedEnd): return forceEnd(forcedEnd, header)
        case .transfer(let request): return transfer(request, header)
        case .quota(let quota): return change(quota)
        case .forgetJob(let name): return forgetJob(name)
        }
    }

    /// Executes a request once. A remembered request returns its old outcome, and one that may have been forgotten is
    /// refused.
    private mutating func executeOnce(_ command: Command) -> Result {
        let (header, request) = (command.header, command.header.request)
        guard request.instance.rawValue > 0, request.sequence.rawValue > 0, header.lowestUnanswered <= request.sequence,
            request.sequence - header.lowestUnanswered < Limits.sequenceWindow
        else { return Result(outcome: .refused(.malformed)) }
        guard header.newestSeen >= retentionStart else { return Result(outcome: .refused(.requestExpired)) }
        let identity = header.identity
        let known = instance(request.instance, identity)
        if let known, request.sequence < known.lowestUnanswered { return Result(outcome: .refused(.requestExpired)) }
        let isKeyed = header.lowestUnanswered >= .keyed
        if isKeyed, let known, known.lowestUnanswered < .keyed { return Result(outcome: .refused(.requestReused)) }
        let memory = self.requestRecord(for: request, identity)
        if let memory {
            let answer = replayOutcome(of: memory, for: command)
            recordContact(of: request.instance, identity, lowestUnanswered: header.lowestUnanswered)
            return Result(outcome: answer)
        }
        var reserve: UInt64 = 0
        switch command.operation {
        case .settings, .changeRights, .changeCredentials, .pause, .resume: reserve = Limits.operatorReserve
        default: break
        }
        let isWithoutRights = known == nil && holdsNothing(identity)
        limitOfCommand = stateLimit(for: command)
        if known != nil { recordContact(of: request.instance, identity, lowestUnanswered: header.lowestUnanswered) }
        let hasCapacity =
            hasRequestCapacity(for: request, identity, reserve: reserve)
            && (known != nil || !isKeyed || hasKeyCapacity(of: identity))
        let isRemembered = !isWithoutRights && hasCapacity && fitsRequest(request, of: identity, under: limitOfCommand)
        guard isRemembered || isWithoutRights || command.endsClaim else {
            return Result(outcome: .refused(hasCapacity ? stateFull(for: identity) : .overloaded))
        }
        if isRemembered, known == nil {
            recordContact(of: request.instance, identity, lowestUnanswered: header.lowestUnanswered)
        }
        let outcome = executeIfAllowed(command)
        if case .refused(let error) = outcome, error.isAttemptSpecific { return Result(outcome: outcome) }
        let owned = OwnedRequest(request: request, identity: identity)
        let isFirst = !executedWithoutRecord.contains(owned)
        guard isRemembered else {
            executedWithoutRecord.insert(owned)
            return Result(outcome: outcome, isFirstExecution: isFirst)
        }
        if case .acquired(let claim, _) = outcome {
            recordRequest(request, identity, .acquired(claim, asked: command.withoutAttemptFields))
        } else {
            recordRequest(request, identity, .answered(outcome, asked: command.withoutAttemptFields))
        }
        return Result(outcome: outcome, isFirstExecution: isFirst)
    }

    private mutating func replayOutcome(of memory: RequestRecord, for command: Command) -> Outcome {
        switch memory {
        case .undone:
            if case .acquire = command.operation { return .refused(.ended(.cancelled)) }
            return .refused(.requestReused)
        case .acquired(let claim, let asked):
            guard asked == command.withoutAttemptFields else { return .refused(.requestReused) }
            expireAndGrant(leaseOf: claim)
            return .acquired(claim: claim, status(of: claim))
        case .answered(let outcome, let asked):
            guard asked == command.withoutAttemptFields else { return .refused(.requestReused) }
            guard case .recordWritten(let version, let claim, _) = outcome else { return outcome }
            expireAndGrant(leaseOf: claim)
            return .recordWritten(version: version, claim: claim, status(of: claim))
        }
    }

    // MARK: Restoration

    /// Turns the state into that of a cluster that was restored from a backup. Its log starts after `base`.
    mutating func restore(from base: LogIndex, at clock: WallTime, quarantine: Nanoseconds) {
        for claim in claims where claim.grant == nil { endClaim(claim, .restored) }
        index = base
        wallTime = clock
        restoredThrough = ClaimID(base.rawValue)
        quarantineEnd = quarantine == .zero ? .zero : logTime + quarantine
    }

    private mutating func endQuarantine() -> Outcome {
        let remaining = max(.zero, quarantineEnd - logTime)
        quarantineEnd = min(quarantineEnd, logTime)
        return .quarantineEnded(remaining: remaining)
    }

    // MARK: Clients

    /// The record of a client instance.
    func instance(_ number: ClientInstance, _ identity: String) -> Instance? {
        instances.first { $0.number == number && $0.identity == identity }
    }

    func requestRecord(for request: RequestID, _ identity: String) -> RequestRecord? {
        instance(request.instance, identity)?.requests[request.sequence]
    }

    /// The remembered outcomes of the requests that a client has numbered after this one.
    func outcomes(after header: RequestHeader) -> [Outcome] {
        (instance(header.request.instance, header.identity)?.requests ?? [:]).compactMap { sequence, record in
            guard sequence > header.request.sequence, case .answered(let outcome, _) = record else { return nil }
            return outcome
        }
    }

    /// Whether another request with a key can be remembered. An identity may use a quarter of them.
    private func hasKeyCapacity(of identity: String) -> Bool {
        let keys = instances.filter { $0.lowestUnanswered >= .keyed }
        return UInt64(keys.count) < settings.keyedRequests
            && keys.count { $0.identity == identity } < share(of: settings.keyedRequests, for: identity)
    }

    /// Whether another request of the instance can be remembered. Later requests never keep out the lowest unanswered
    /// one.
    func hasRequestCapacity(for request: RequestID, _ identity: String, reserve: UInt64 = 0) -> Bool {
        let known = instance(request.instance, identity)
        if let known, !known.requests.isEmpty, request.sequence == known.lowestUnanswered { return true }
        return UInt64(known?.requests.count ?? 0) < settings.requestsPerInstance + reserve
    }

    /// Updates the last contact of an instance and removes requests that it has acknowledged.
    mutating func recordContact(of number: ClientInstance, _ identity: String, lowestUnanswered: RequestSequence) {
        var known =
            instance(number, identity) ?? Instance(number: number, identity: identity, lastContactAt: logTime)
        known.lastContactAt = logTime
        known.lowestUnanswered = max(known.lowestUnanswered, lowestUnanswered)
        known.requests = known.requests.filter { $0.key >= known.lowestUnanswered }
        instances.removeAll { $0.number == number && $0.identity == identity }
        instances.append(known)
    }

    /// Stores the outcome of a request.
    mutating func recordRequest(_ request: RequestID, _ identity: String, _ memory: RequestRecord) {
        let position = instances.firstIndex { $0.number == request.instance && $0.identity == identity }
        guard let position else { return }
        instances[position].requests[request.sequence] = memory
    }

    // MARK: Settings

    /// Applies all changes or none.
    private mutating func changeSettings(_ changes: [SettingChange]) -> Outcome {
        var changed = settings
        for change in changes {
            guard let key = SettingKey(rawValue: change.key), key.range.contains(change.value) else {
                return .refused(.settingInvalid)
            }
            if key == .level, change.value < settings.level { return .refused(.settingInvalid) }
            changed[key] = change.value
        }
        guard changed.ttlMinimum <= changed.ttlMaximum else { return .refused(.settingInvalid) }
        if changed.stateBytes < settings.stateBytes, exceeds(Int(changed.stateBytes)) {
            return .refused(stateFull(for: ""))
        }
        settings = changed
        return .settingsChanged
    }
}

extension Command {
    /// Whether the command ends a claim. Such commands are executed even if they cannot be remembered, because
    /// repeating them has no effect.
    fileprivate var endsClaim: Bool {
        switch operation {
        case .release, .complete, .cancel, .forceEnd: true
        case .acquire, .renew, .update, .settings, .transfer, .quota, .endQuarantine, .holdQuarantine, .changeRights,
            .changeCredentials, .writeRecord, .forgetJob, .pause, .resume:
            false
        }
    }

    fileprivate var needsLevel2: Bool {
        operation.kind == .pause || operation.kind == .resume || !failureReason.isEmpty
    }

    /// The command without fields that may differ between attempts.
    fileprivate var withoutAttemptFields: Command {
        Command(
            RequestHeader(
                request: header.request, lowestUnanswered: RequestSequence(0), newestSeen: .zero,
                identity: header.identity), operation)
    }
}
