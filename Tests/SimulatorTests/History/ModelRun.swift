import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import Raft

@testable import Simulator

/// A random log that is applied to two state machines and to the model.
struct ModelRun {
    var random: RandomSource
    var first: StateMachine
    var second: StateMachine
    var model = ReferenceModel()
    private var statuses: [ClaimStatus] = []
    private var output = ApplyOutput()
    var otherOutput = ApplyOutput()
    var index: UInt64 = 0
    var snapshots: SnapshotsInProgress?
    private(set) var now = LogTime.zero
    private(set) var sent: [Command] = []
    var sequences: [UInt64] = [0, 0, 0, 0, 0, 0]
    var marks: [UInt64] = [1, 1, 1, 1, 1, 1]
    /// The lease that half of the commands use.
    let hotName: String
    /// Whether half of the commands concern records.
    let usesRecords: Bool
    /// Whether a third of the commands are those of the workers of a partition group.
    let usesGroup: Bool
    /// Copies of the state that must not change.
    private var frozen: [(StateMachine, ReferenceModel, Digest)] = []
    /// The next commands, in reverse order.
    var planned: [Command] = []
    var differences: [String] = []
    var coverage = LogCoverage()

    init(seed: UInt64) {
        random = RandomSource(seed: seed)
        hotName = Self.names[random.integer(in: 0...Self.names.count - 1)]
        usesRecords = seed % 3 == 0
        usesGroup = seed % 5 == 0
        var settings = Settings.initial
        settings.expirationsPerEntry = 1 + random.below(3)
        settings.retention = .seconds(Int64(2 + random.below(40)))
        settings.endedClaims = 1 + random.below(12)
        settings.requestsPerInstance = 3 + random.below(9)
        settings.keyedRequests = 4 + random.below(6)
        settings.stateBytes = random.chance(1, in: 3) ? 3_000 + random.below(8_000) : 100_000
        settings.claimsPerLease = 2 + random.below(8)
        settings.tenuresPerLease = random.below(5)
        settings.tenures = random.below(12)
        settings.jobs = [1, 2, 8, 100][Int(seed % 4)]
        settings[.level] = [1, 1, 2, 2, 3, 3, 3][Int(seed % 7)]
        first = StateMachine(settings: settings, hashSeed: seed)
        second = StateMachine(settings: settings, hashSeed: ~seed &* 7919)
        model.settings = settings
    }

    mutating func step() {
        index += 1 + random.below(2)
        // Mostly coarse steps, so that deadlines coincide with each other and with entries.
        let steps = random.chance(1, in: 6) ? random.below(18) : random.below(2)
        now = now + .milliseconds(Int64(steps) * 500) + Nanoseconds(random.chance(1, in: 30) ? 1 : 0)
        let stamp = EntryStamp(index: LogIndex(index), logTime: now, wallTime: WallTime(index))
        if planned.isEmpty, random.chance(1, in: 60) { planned = crowd() }
        if planned.isEmpty, let success = awaitedSuccess() { planned = [success] }
        if planned.isEmpty, model.settings.level < 3, random.chance(1, in: 300) {
            planned = [Command(header(), .settings([SettingChange(.level, model.settings.level + 1)]))]
        }
        let command = planned.popLast() ?? (random.chance(1, in: 8) ? nil : self.command())
        var bytes: [UInt8] = []
        command?.encode(into: &bytes)
        let expected = model.apply(
            EntryHeader(
                index: stamp.index, term: Term(1), logTime: stamp.logTime, wallTime: stamp.wallTime,
                kind: command == nil ? .empty : .command, payloadCount: bytes.count), bytes)
        statuses = expected.statuses
        if let command {
            sent.append(command)
            do {
                try first.apply(bytes.span.bytes, at: stamp, into: &output)
                try second.apply(bytes.span.bytes, at: stamp, into: &otherOutput)
            } catch {
                differences.append("\(command) is not supported")
            }
        } else {
            first.applyEmpty(at: stamp, into: &output)
            second.applyEmpty(at: stamp, into: &otherOutput)
        }
        compare(command, expected)
        continueSnapshots(command == nil ? nil : bytes, stamp)
        if random.chance(1, in: 150) { restore() }
        if random.chance(1, in: 40) { frozen.append((first, model, first.digest)) }
    }

    /// Two clients hold a lease with equal deadlines, and two wait for it.
    private mutating func crowd() -> [Command] {
        (0..<4).map { position in
            var acquire = Acquire(
                name: "a/b", holder: "holder\(position)", ttl: position < 2 ? .seconds(20) : .seconds(3), value: [])
            (acquire.capacity, acquire.wait) = (2, .forever)
            return Command(header(), .acquire(acquire))
        }
    }

    private mutating func compare(_ command: Command?, _ expected: ReferenceModel.Result) {
        func differ(_ what: String) { differences.append("entry \(index), \(String(describing: command)): \(what)") }
        if output.outcome != expected.outcome {
            differ("\(String(describing: output.outcome)) instead of \(String(describing: expected.outcome))")
        }
        if output.statuses != expected.statuses { differ("\(output.statuses) instead of \(expected.statuses)") }
        let events = Self.events(of: output)
        if events != expected.events { differ("\(events) instead of \(expected.events)") }
        if otherOutput.outcome != output.outcome || otherOutput.statuses != output.statuses
            || Self.events(of: otherOutput) != events
        {
            differ("the outcome depends on the hash seed")
        }
        if first.digest != second.digest { differ("the digests of equal logs differ") }
        if (first.stateBytes, first.historyBytes) != (model.stateBytes(), model.historyBytes) {
            differ("the state weighs \(first.stateBytes), and its history \(first.historyBytes)")
        }
        if first.nextDue != model.nextDue { differ("due \(String(describing: first.nextDue))") }
        differences += first.violations().map { "entry \(index): \($0)" }
        compareReads(first, model)
        for worker in (1...3).map(WorkerID.init) where usesGroup {
            var examinedClaims = 0
            let found = first.assignment(of: worker, inGroupNamed: Array("a".utf8), examinedClaims: &examinedClaims)
            if found.partitions != model.assignment(of: worker, in: "a") { differ("worker \(worker) gets \(found)") }
        }
        note(expected.outcome, events)
    }

    /// The events of claims. Records are compared by their state.
    private static func events(of output: ApplyOutput) -> [ReferenceModel.Event] {
        output.events.filter { $0.claimID.rawValue > 0 }.map { ReferenceModel.Event($0, of: output) }
    }

    private mutating func compareReads(_ machine: StateMachine, _ model: ReferenceModel) {
        if usesRecords { compareRecords(machine, model) }
        compareJobs(machine, model)
        let prefix = random.chance(1, in: 2) ? "" : ["a", "a/", "b", "a/b", "é"][random.integer(in: 0...4)]
        let expected = model.page(prefix: prefix, after: "", limit: Limits.leasesPerPage).leases
        var found: [LeaseView] = []
        var after = ""
        let limit = random.integer(in: 1...4)
        while true {
            let page = machine.list(prefix: prefix, after: after, limit: limit)
            var bytes: [UInt8] = []
            var encoded: [UInt8] = []
            var details: [UInt8] = []
            page.encode(into: &bytes)
            machine.encodeList(
                prefix: Array(prefix.utf8).span.bytes, after: Array(after.utf8).span.bytes, limit: limit,
                into: &encoded, details: &details)
            if bytes != encoded { differences.append("the page has a different encoding in place") }
            found += page.leases
            after = page.leases.last?.name ?? after
            if !page.hasMore { break }
            if page.leases.count != limit {
                differences.append("a page before the last is not full")
                break
            }
        }
        if found != expected { differences.append("entry \(index): list \(found) instead of \(expected)") }
        for name in Self.names.prefix(4) {
            let bytes = Array(name.utf8)
            if machine.history(ofLeaseNamed: bytes.span.bytes) != model.history(of: name) {
                differences.append("entry \(index): the history of \(name) differs")
            }
            if machine.queue(ofLeaseNamed: bytes.span.bytes).waiters != model.queueView(for: name) {
                differences.append("entry \(index): the queue of \(name) differs")
            }
            if machine.pauses(covering: bytes.span.bytes) != model.pauses(covering: name) {
                differences.append("entry \(index): the pauses of \(name) differ")
            }
            let token = model.claims.last { $0.name == name && $0.grant != nil }?.grant?.token ?? FencingToken(index)
            if machine.validity(of: token, ofLeaseNamed: bytes.span.bytes) != model.tokenStatus(of: token, name) {
                differences.append("entry \(index): the validity of \(token) differs")
            }
        }
        for view in expected.prefix(2) where machine.lease(named: view.name) != view {
            differences.append("get of \(view.name) differs from list")
        }
    }

    private mutating func compareJobs(_ machine: StateMachine, _ model: ReferenceModel) {
        for (prefix, after, limit) in [("", "", 100), ("a", "a", 1)] {
            let page = machine.jobPage(
                prefix: Array(prefix.utf8).span.bytes, after: Array(after.utf8).span.bytes, limit: limit, maxBytes: .max
            )
            let expected = model.jobPage(prefix: prefix, after: after, limit: limit)
            if page != expected { differences.append("entry \(index): jobs \(page) instead of \(expected)") }
        }
        let overdue = model.jobPage(after: "", limit: 100).jobs.count(where: \.isOverdue)
        if overdue > 0 { coverage.note("job overdue") }
        if machine.jobCounts.all.overdue != overdue {
            differences.append("entry \(index): \(overdue) jobs are overdue")
        }
        let missed = model.jobPage(after: "", limit: 100).jobs.count(where: \.isMissed)
        if machine.jobCounts.all.missed != missed { differences.append("entry \(index): \(missed) jobs are missed") }
    }

    /// Checks that the copies have not changed, and that changing them does not affect the original.
    mutating func finish() {
        let digest = first.digest
        for (machine, model, frozenDigest) in frozen {
            coverage.note("frozen")
            if machine.digest != frozenDigest { differences.append("a copy has changed") }
            differences += machine.violations().map { "frozen: \($0)" }
            compareReads(machine, model)
            var branch = machine
            for _ in 0..<4 {
                index += 1
                let stamp = EntryStamp(index: LogIndex(index), logTime: now + .seconds(5), wallTime: .zero)
                var bytes: [UInt8] = []
                command().encode(into: &bytes)
                try? branch.apply(bytes.span.bytes, at: stamp, into: &otherOutput)
            }
            differences += branch.violations().map { "branch: \($0)" }
        }
        if first.digest != digest { differences.append("the original has changed with its copies") }
        differences += first.violations()
        coverage.marks.formUnion(first.marks)
        coverage.marks.formUnion(second.marks)
    }
}

extension ModelRun {
    /// Records which cases an entry has reached.
    private mutating func note(_ outcome: Outcome?, _ events: [ReferenceModel.Event]) {
        for event in events {
            switch event.kind {
            case .ended(let reason): coverage.note("event \(reason)")
            case .granted where event.claim.rawValue != index: coverage.note("event granted to waiter")
            default: break
            }
        }
        for status in statuses {
            if case .waiting = status { coverage.note("renewed waiting") }
            if case .ending = status { coverage.note("renewed ending") }
        }
        if let due = first.nextDue, due <= now { coverage.note("many expirations") }
        switch outcome {
        case .acquired(let claim, .holding):
            coverage.note(claim.rawValue == index ? "acquired" : "duplicate acquired")
        case .acquired(let claim, .waiting):
            coverage.note(claim.rawValue == index ? "acquired waiting" : "duplicate waiting")
        case .acquired(_, .ending): coverage.note("duplicate ending")
        case .acquired(_, .ended(.restored, _)): coverage.note("duplicate restored")
        case .acquired: coverage.note("duplicate ended")
        case .renewed: coverage.note("renewed")
        case .released(_, .released): coverage.note("released")
        case .released: coverage.note("released expired")
        case .cancelled(.ended): coverage.note("cancelled")
        case .cancelled(.remembered): coverage.note("cancelled remembered")
        case .cancelled(.nothing): coverage.note("cancelled without effect")
        case .cancelled(.hadEnded): coverage.note("cancelled after end")
        case .updated: coverage.note("updated")
        case .settingsChanged: coverage.note("settings")
        case .endForced(_, .ending, _): coverage.note("forced end scheduled")
        case .endForced: coverage.note("forced end")
        case .transferred: coverage.note("transferred")
        case .quotaChanged: coverage.note("quota")
        case .pauseChanged: coverage.note("pause")
        case .jobForgotten: coverage.note("job forgotten")
        case .quarantineEnded: coverage.note("quarantine ended")
        case .rightsChanged, .rightsUnchanged: coverage.note("rights")
        case .credential: coverage.note("credential")
        case .recordWritten: coverage.note("record")
        case .refused(let error): coverage.note(error.nameInHistory)
        case nil: break
        }
    }
}

extension ReferenceModel {
    /// The time of the next expiration, or zero if a waiter can be granted.
    fileprivate var nextDue: LogTime? {
        let isGrantable = claims.contains { claim in
            claim.grant == nil && !isPaused(claim.name) && hasFreeSlot(claim.name, for: claim.capacity)
                && claims.first { $0.name == claim.name && $0.grant == nil }?.id == claim.id && allows(claim.budget)
        }
        let expirations = records.values.map(\.expiresAt).filter { $0 != .never } + pauses.compactMap(\.until)
        return isGrantable ? .zero : (claims.map { expiration(of: $0) } + lockDelays.map(\.until) + expirations).min()
    }
}

extension ReferenceModel.Event {
    /// Converts an event of the state machine.
    init(_ event: AppliedEvent, of output: ApplyOutput) {
        let bytes = output.holderBytes(of: event)
        self.init(
            kind: event.kind, claim: event.claimID, token: event.token, name: output.name(of: event),
            holder: String(decoding: (0..<bytes.byteCount).map { bytes[$0] }, as: UTF8.self), note: event.note)
    }
}
