import LeaseModel
import LeaseholdBase

@testable import LeaseStateMachine

/// A state machine driven by a test, which sets the indices and the log time.
struct TestLog {
    var machine: StateMachine
    var output = ApplyOutput()
    var index: UInt64 = 0
    var now = Nanoseconds.zero
    /// How far the wall clock is ahead of the log time. Nil if it stands at zero.
    var wallOffset: Nanoseconds?
    /// Whether the invariants are checked after each entry, which takes long for a large state.
    var checksInvariants = true
    /// The next sequence number of each client.
    private var sequences: [UInt64: UInt64] = [:]
    /// The violated invariants. Must always be empty.
    private(set) var violations: [String] = []

    init(settings: Settings = .newCluster, hashSeed: UInt64 = 0) {
        machine = StateMachine(settings: settings, hashSeed: hashSeed)
    }

    var stamp: EntryStamp {
        EntryStamp(
            index: LogIndex(index), logTime: .zero + now, wallTime: wallOffset.map { WallTime.zero + now + $0 } ?? .zero
        )
    }

    /// A header with the client's next sequence number. All earlier requests are answered.
    mutating func header(_ client: UInt64 = 1) -> RequestHeader {
        let sequence = sequences[client, default: 0] + 1
        sequences[client] = sequence
        return RequestHeader(
            request: RequestID(instance: ClientInstance(client), sequence: RequestSequence(sequence)),
            lowestUnanswered: RequestSequence(sequence), newestSeen: machine.logTime)
    }

    /// Applies a command. Until a test sets rules, clients may hold all leases, by a rule that takes no entry and no version.
    @discardableResult mutating func apply(_ command: Command) -> Outcome? {
        if command.header.identity.hasPrefix("client/"), machine.rights.version == 0, machine.rights.rules.isEmpty {
            _ = machine.rights.setRules([RightsRule(identity: "client/*", right: .hold, prefix: "")], version: 0)
        }
        var bytes: [UInt8] = []
        command.encode(into: &bytes)
        return apply(bytes: bytes)
    }

    @discardableResult mutating func apply(bytes: [UInt8]) -> Outcome? {
        index += 1
        do {
            try machine.apply(bytes.span.bytes, at: stamp, into: &output)
        } catch {
            violations.append("an unknown command was applied")
        }
        if checksInvariants { violations += machine.violations() }
        return output.outcome
    }

    /// Applies an entry without a command after some time has passed.
    mutating func pulse(after time: Nanoseconds = .zero) {
        now = now + time
        index += 1
        machine.applyEmpty(at: stamp, into: &output)
        if checksInvariants { violations += machine.violations() }
    }

    @discardableResult mutating func acquire(
        _ name: String, _ client: UInt64 = 1, holder: String = "h", ttl: Nanoseconds = .seconds(10),
        value: [UInt8] = []
    ) -> Outcome? {
        apply(Command(header(client), .acquire(Acquire(name: name, holder: holder, ttl: ttl, value: value))))
    }

    /// An acquire with all options.
    @discardableResult mutating func acquireWithOptions(
        _ name: String, _ client: UInt64, capacity: UInt32 = 1, wait: Wait = .forever, ttl: Nanoseconds = .seconds(10),
        lockDelay: Nanoseconds = .zero, job: JobRequest? = nil
    ) -> Outcome? {
        apply(
            Command(
                header(client),
                .acquire(
                    Acquire(
                        name: name, holder: "h\(client)", ttl: ttl, capacity: capacity, wait: wait,
                        lockDelay: lockDelay,
                        job: job))))
    }

    @discardableResult mutating func forceEnd(_ claim: UInt64, _ end: ForcedEndMode, name: String = "")
        -> Outcome?
    {
        apply(
            Command(
                header(99),
                .forceEnd(
                    ForcedEnd(
                        claim: ClaimReference(id: ClaimID(claim), name: name), mode: end, by: "ops", note: "why"))))
    }

    @discardableResult mutating func transfer(_ claim: UInt64, to successor: UInt64, _ client: UInt64) -> Outcome? {
        apply(
            Command(
                header(client),
                .transfer(LeaseTransfer(claim: ClaimReference(id: ClaimID(claim)), successor: ClaimID(successor))))
        )
    }

    @discardableResult mutating func release(_ claim: UInt64, _ client: UInt64 = 1, name: String = "") -> Outcome? {
        apply(Command(header(client), .release(ClaimReference(id: ClaimID(claim), name: name))))
    }

    /// Releases a claim and records its success.
    @discardableResult mutating func complete(_ claim: UInt64, _ client: UInt64) -> Outcome? {
        apply(Command(header(client), .complete(ClaimReference(id: ClaimID(claim)))))
    }

    @discardableResult mutating func renew(_ claims: UInt64...) -> [ClaimStatus] {
        apply(.renew(claims.map { Renewal(claimID: ClaimID($0)) }))
        return output.statuses
    }

    /// The events of the last entry as strings.
    var events: [String] {
        var words: [String] = []
        for event in output.events {
            let name = output.name(of: event)
            switch event.kind {
            case .granted: words.append("granted \(name) \(event.claimID.rawValue)")
            case .ended(let reason): words.append("\(reason) \(name) \(event.claimID.rawValue)")
            case .queued: words.append("queued \(name) \(event.claimID.rawValue)")
            case .updated: words.append("updated \(name) \(event.claimID.rawValue)")
            case .record(let change): words.append("record \(change) \(name)")
            }
        }
        return words
    }
}

extension Settings {
    /// The settings of a new cluster, which begins at the newest level.
    static var newCluster: Settings { Settings(level: knownLevel) }

    init(level: UInt64) {
        self = .initial
        self[.level] = level
    }
}

/// The outcome of an acquire that is granted.
func granted(_ claim: UInt64, for time: Nanoseconds = .seconds(10)) -> Outcome {
    .acquired(claim: ClaimID(claim), .holding(token: FencingToken(claim), validFor: time))
}

/// The outcome of an acquire that joins the queue.
func queued(_ claim: UInt64, at position: UInt32) -> Outcome {
    .acquired(claim: ClaimID(claim), .waiting(position: position))
}

/// The status of a holding claim.
func holding(_ token: UInt64, for time: Nanoseconds = .seconds(10)) -> ClaimStatus {
    .holding(token: FencingToken(token), validFor: time)
}

func held(_ name: String, _ token: UInt64, _ remaining: Nanoseconds, holder: String = "h", waiter: String = "")
    -> Outcome
{
    var held = LeaseError.CurrentHolder(name: name, holder: holder, token: FencingToken(token), remaining: remaining)
    held.waiter = waiter
    return .refused(.held(held))
}

extension Command {
    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        encode(into: &bytes)
        return bytes
    }
}

extension TestLog {
    /// A log whose wall clock advances with its log time.
    init(level: UInt64) {
        self.init(settings: Settings(level: level))
        wallOffset = .seconds(1_000)
    }

    @discardableResult mutating func apply(_ operation: Command.Operation, reason: String = "") -> Outcome? {
        var command = Command(header(98), operation)
        command.failureReason = reason
        return apply(command)
    }

    /// Replaces the state with one that is loaded from its snapshot.
    mutating func reload() throws {
        var bytes: [UInt8] = []
        machine.beginSnapshot()
        while !machine.writeSnapshot(atMost: 1 << 20, into: &bytes) {}
        var loader = SnapshotLoader(hashSeed: 7)
        try loader.load(bytes.span.bytes)
        machine = try loader.finish()
    }
}
