import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// An invalid line of a history file.
package struct HistoryError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Line number, starting at 1.
    package var line: Int
    /// The problem.
    package var message: String

    /// For example `line 7: …`.
    package var description: String { "line \(line): \(message)" }
}

extension History {
    /// Parses the output of ``lines()``. Empty lines and unknown members are ignored.
    package init(lines bytes: [UInt8]) throws(HistoryError) {
        self.init()
        var hasHeader = false
        var counts = Counts()
        var number = 0
        for line in bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false) {
            number += 1
            guard !line.allSatisfy({ [0x20, 0x09, 0x0D].contains($0) }) else { continue }
            do throws(HistoryLineError) {
                let fields = try JSONFields(parsing: line)
                if hasHeader { try readLine(fields) } else { counts = try readHeader(fields) }
                hasHeader = true
            } catch {
                throw HistoryError(line: number, message: error.message)
            }
        }
        guard hasHeader else { throw HistoryError(line: max(1, number), message: "not a history: the file is empty") }
        guard counts.calls ?? operations.count == operations.count,
            counts.notifications ?? notifications.count == notifications.count
        else {
            let message =
                "the file contains \(operations.count) calls and \(notifications.count) notifications, but "
                + "its first line declares "
                + "\(counts.calls ?? 0) and \(counts.notifications ?? 0): it is truncated"
            throw HistoryError(line: number - (bytes.last == UInt8(ascii: "\n") ? 1 : 0), message: message)
        }
    }

    /// The number of lines of each kind from the first line, or nil in files without them.
    private struct Counts {
        var calls: Int?
        var notifications: Int?
    }

    private mutating func readHeader(_ fields: JSONFields) throws(HistoryLineError) -> Counts {
        guard fields.has("history") else {
            throw HistoryLineError(message: "the first line of a history must have a member \"history\"")
        }
        let format = try fields.number("history")
        guard format == Self.format else {
            throw HistoryLineError(message: "format \(format) is not supported, only \(Self.format)")
        }
        seed = try fields.number("seed")
        hasReliableClocks = try fields.bool("clocks")
        func count(_ name: String) throws(HistoryLineError) -> Int? {
            fields.has(name) ? Int(try fields.number(name, max: 1 << 40)) : nil
        }
        return Counts(calls: try count("calls"), notifications: try count("tellings"))
    }

    private mutating func readLine(_ fields: JSONFields) throws(HistoryLineError) {
        if fields.has("call") {
            let number = try fields.number("call")
            guard number == UInt64(operations.count) else {
                throw HistoryLineError(message: "expected call \(operations.count), found call \(number)")
            }
            append(try Operation(fields))
        } else if fields.has("notification") {
            let number = try fields.number("notification")
            guard number == UInt64(notifications.count) else {
                throw HistoryLineError(
                    message: "expected notification \(notifications.count), found notification \(number)")
            }
            record(try LeaseNotification(fields))
        } else {
            throw HistoryLineError(message: "neither a call nor a notification")
        }
    }
}

extension Operation {
    fileprivate init(_ fields: JSONFields) throws(HistoryLineError) {
        self.init(
            client: Int(try fields.number("client", max: 1_000_000)), invokedAt: try fields.number("from"),
            input: try Input(fields))
        if fields.has("instance") {
            requestID = RequestID(
                instance: ClientInstance(try fields.number("instance")),
                sequence: RequestSequence(try fields.number("sequence")))
        }
        if fields.has("resumed") { resumedClaim = ClaimID(try fields.number("resumed")) }
        if fields.has("to") { completedAt = try fields.number("to") }
        guard completedAt >= invokedAt else { throw .init(message: "the call ends before it starts") }
        switch try fields.string("result") {
        case "notDone": result = .notDone
        case "unknown": result = .unknown
        case "unanswered": result = .unanswered
        case "done":
            guard fields.has("to") else { throw .init(message: "\"to\" is missing") }
            result = .done(try Output(try fields.fields("answer"), &validUntil))
        case let other: throw .init(message: "unknown result: \(other)")
        }
    }
}

extension Operation.Input {
    fileprivate init(_ fields: JSONFields) throws(HistoryLineError) {
        switch try fields.string("ask") {
        case "acquire":
            self = .acquire(try Acquire(fields), isManaged: try fields.bool("keep"))
        case "renew":
            var items: [Renewal] = []
            for value in try fields.list("claims") {
                let item = try JSONFields(value)
                items.append(Renewal(claimID: try item.claim(), name: try item.string("name")))
            }
            self = .renew(items)
        case "release": self = .release(ClaimReference(id: try fields.claim(), name: try fields.string("name")))
        case "complete": self = .complete(ClaimReference(id: try fields.claim(), name: try fields.string("name")))
        case "cancel":
            self = .cancel(
                Cancel(
                    target: RequestID(
                        instance: ClientInstance(try fields.number("ofInstance")),
                        sequence: RequestSequence(try fields.number("ofSequence"))), name: try fields.string("name")))
        case "update":
            let claim = ClaimReference(id: try fields.claim(), name: try fields.string("name"))
            self = .update(Update(claim: claim, value: try fields.bytes("value")))
        case "administer":
            let claim = ClaimReference(id: try fields.claim(), name: try fields.string("name"))
            let end: ForcedEndMode
            switch try fields.string("end") {
            case "afterGrace": end = .afterGrace(try fields.time("grace"))
            case "now": end = .now
            case let other: throw .init(message: "unknown end by an administrator: \(other)")
            }
            self = .forceEnd(
                ForcedEnd(claim: claim, mode: end, by: try fields.string("by"), note: try fields.string("note")))
        case "transfer":
            let claim = ClaimReference(id: try fields.claim(), name: try fields.string("name"))
            self = .transfer(LeaseTransfer(claim: claim, successor: ClaimID(try fields.number("successor"))))
        case "settings":
            var changes: [SettingChange] = []
            for value in try fields.list("changes") {
                let change = try JSONFields(value)
                let key = UInt16(try change.number("key", max: UInt64(UInt16.max)))
                changes.append(SettingChange(key: key, value: try change.number("value")))
            }
            self = .changeSettings(changes)
        case "get": self = .get(name: try fields.string("name"), isStale: try fields.bool("stale"))
        case "list":
            self = .list(
                prefix: try fields.string("prefix"), after: try fields.string("after"),
                limit: Int(try fields.number("limit", max: 1_000_000)), isStale: try fields.bool("stale"))
        case let other: throw .init(message: "unknown request: \(other)")
        }
    }
}

extension Acquire {
    fileprivate init(_ fields: JSONFields) throws(HistoryLineError) {
        self.init(
            name: try fields.string("name"), holder: try fields.string("holder"), ttl: try fields.time("ttl"),
            value: try fields.bytes("value"))
        if fields.has("capacity") { capacity = UInt32(try fields.number("capacity", max: UInt64(UInt32.max))) }
        if fields.has("wait") {
            wait = try fields.number("wait") == .max ? .forever : .upTo(try fields.time("wait"))
        }
        if fields.has("waitingTTL") { waitingTTL = try fields.time("waitingTTL") }
        if fields.has("lockDelay") { lockDelay = try fields.time("lockDelay") }
        if fields.has("occurrence") {
            job = JobRequest(
                try fields.string("occurrence"), period: try fields.time("period"),
                maxAttempts: UInt16(try fields.number("maxAttempts", max: 0xFFFF)), isForced: try fields.bool("forced"))
        }
        if fields.has("worker") {
            worker = GroupWorker(
                id: WorkerID(try fields.number("worker")),
                partitionCount: Int(try fields.number("partitions", max: UInt64(UInt16.max))))
        }
        if fields.has("budget") { budget = try BudgetRule(try fields.fields("budget")) }
    }
}

extension BudgetRule {
    fileprivate init(_ fields: JSONFields) throws(HistoryLineError) {
        let amount: Amount =
            fields.has("count")
            ? .count(UInt32(try fields.number("count", max: UInt64(UInt32.max))))
            : .percentage(UInt8(try fields.number("percentage", max: UInt64(UInt8.max))))
        let limit: Limit
        switch try fields.string("limit") {
        case "maxUnavailable": limit = .maxUnavailable(amount)
        case "minAvailable": limit = .minAvailable(amount)
        case let other: throw .init(message: "unknown limit of a budget: \(other)")
        }
        self.init(
            of: try fields.string("service"), limit,
            member: fields.has("member") ? ClaimID(try fields.number("member")) : nil)
    }
}

extension Operation.Output {
    fileprivate init(_ fields: JSONFields, _ validUntil: inout [UInt64]) throws(HistoryLineError) {
        switch try fields.string("is") {
        case "acquired":
            validUntil = [try fields.number("until")]
            self = .outcome(
                .acquired(claim: try fields.claim(), try ClaimStatus(try fields.fields("status"))))
        case "renewed":
            validUntil = try fields.numbers("until")
            var statuses: [ClaimStatus] = []
            for value in try fields.list("statuses") { statuses.append(try ClaimStatus(try JSONFields(value))) }
            guard validUntil.count == statuses.count else {
                throw .init(message: "\(statuses.count) statuses, but \(validUntil.count) numbers in \"until\"")
            }
            self = .renewed(statuses)
        case "released":
            self = .outcome(.released(claim: try fields.claim(), try fields.reason("reason")))
        case "cancelled":
            switch try fields.string("found") {
            case "ended": self = .outcome(.cancelled(.ended(claim: try fields.claim())))
            case "hadEnded":
                self = .outcome(.cancelled(.hadEnded(claim: try fields.claim(), try fields.reason("reason"))))
            case "remembered": self = .outcome(.cancelled(.remembered))
            case "nothing": self = .outcome(.cancelled(.nothing))
            case let other: throw .init(message: "unknown result of a cancel: \(other)")
            }
        case "settings": self = .outcome(.settingsChanged)
        case "administered":
            self = .outcome(
                .endForced(
                    claim: try fields.claim(), try ClaimStatus(try fields.fields("status")),
                    isRepeated: fields.has("repeated") ? try fields.bool("repeated") : false))
        case "transferred": self = .outcome(.transferred(to: try fields.claim(), token: try fields.token()))
        case "updated": self = .outcome(.updated(claim: try fields.claim()))
        case "refused": self = .outcome(.refused(try LeaseError(try fields.fields("error"))))
        case "lease":
            let metadata = ReadMetadata(index: try fields.index(), staleness: try fields.time("silence"))
            var response = LeaseResponse(metadata: metadata, lease: try LeaseView(try fields.fields("lease")))
            for pause in fields.has("pauses") ? try fields.list("pauses") : [] {
                response.pauses.append(try Pause(try JSONFields(pause)))
            }
            self = .lease(response)
        case "page":
            let metadata = ReadMetadata(index: try fields.index(), staleness: try fields.time("silence"))
            var leases: [LeaseView] = []
            for value in try fields.list("leases") { leases.append(try LeaseView(try JSONFields(value))) }
            let page = LeaseViewPage(
                leases: leases, hasMore: try fields.bool("more"), index: LogIndex(try fields.number("pageIndex")))
            self = .page(LeasePageResponse(metadata: metadata, page: page))
        case let other: throw .init(message: "unknown answer: \(other)")
        }
    }
}

extension ClaimStatus {
    fileprivate init(_ fields: JSONFields) throws(HistoryLineError) {
        switch try fields.string("is") {
        case "unknown": self = .unknown
        case "waiting": self = .waiting(position: UInt32(try fields.number("position", max: UInt64(UInt32.max))))
        case "holding": self = .holding(token: try fields.token(), validFor: try fields.time("validFor"))
        case "ending":
            self = .ending(
                try fields.reason("reason"), validFor: try fields.time("validFor"), note: try fields.note())
        case "ended": self = .ended(try fields.reason("reason"), note: try fields.note())
        case let other: throw .init(message: "unknown claim status: \(other)")
        }
    }
}

extension LeaseError {
    fileprivate init(_ fields: JSONFields) throws(HistoryLineError) {
        let plain: [LeaseError] = [
            .nameInvalid, .holderInvalid, .valueTooLong, .capacityMismatch, .notSupported, .claimUnknown,
            .requestExpired,
            .requestReused, .overloaded, .malformed, .notWaiting, .transferBlocked, .budgetInvalid,
        ]
        let word = try fields.string("is")
        switch word {
        case "held":
            var held = CurrentHolder(
                name: try fields.string("name"), holder: try fields.string("holder"), token: try fields.token(),
                remaining: try fields.time("remaining"))
            held.waiter = (try? fields.string("waiter")) ?? ""
            held.isLockDelay = fields.has("lockDelay")
            self = .held(held)
        case "ended": self = .ended(try fields.reason("reason"))
        case "state_full":
            let name = try fields.string("largest")
            self = .stateFull(StateKind.allCases.first { $0.name == name } ?? .leases)
        case "paused": self = .paused(try Pause(fields))
        case "already_done": self = .alreadyDone(try fields.completion())
        case "attempts_exhausted": self = .attemptsExhausted(try fields.failedAttempts())
        case "ttl_out_of_range":
            self = .ttlOutOfRange(minimum: try fields.time("minimum"), maximum: try fields.time("maximum"))
        case "partition_count_mismatch":
            self = .partitionCountMismatch(current: Int(try fields.number("partitions", max: UInt64(UInt16.max))))
        case "quota_exceeded":
            self = .quotaExceeded(prefix: try fields.string("prefix"), limit: try fields.number("limit"))
        case "budget_exceeded":
            self = .budgetExceeded(
                service: try fields.string("service"),
                available: UInt32(try fields.number("available", max: UInt64(UInt32.max))),
                expected: UInt32(try fields.number("expected", max: UInt64(UInt32.max))))
        default:
            guard let error = plain.first(where: { $0.nameInHistory == word }) else {
                throw .init(message: "unknown error code: \(word)")
            }
            self = error
        }
    }
}

extension Pause {
    fileprivate init(_ fields: JSONFields) throws(HistoryLineError) {
        let remaining = try fields.time("remaining")
        self.init(
            prefix: try fields.string("prefix"), by: try fields.string("by"), note: try fields.string("note"),
            pausedAt: WallTime(try fields.number("since")), remaining: remaining == .zero ? nil : remaining)
    }
}

extension HolderDetails {
    fileprivate init(_ fields: JSONFields) throws(HistoryLineError) {
        self.init(
            grantedAt: WallTime(try fields.number("since")), duration: try fields.time("duration"),
            identity: try fields.string("identity"), occurrence: try fields.string("run"), revocation: try fields.note()
        )
    }
}

extension LeaseView {
    fileprivate init(_ fields: JSONFields) throws(HistoryLineError) {
        var holders: [Holder] = []
        for value in try fields.list("holders") {
            let holder = try JSONFields(value)
            holders.append(
                Holder(
                    claimID: try holder.claim(), token: try holder.token(), label: try holder.string("holder"),
                    value: try holder.bytes("value"), ttl: try holder.time("ttl"),
                    remaining: try holder.time("remaining"),
                    capacity: holder.has("capacity")
                        ? UInt32(try holder.number("capacity", max: UInt64(UInt32.max))) : 1,
                    details: holder.has("since") ? try HolderDetails(holder) : nil))
        }
        self.init(
            name: try fields.string("name"), capacity: UInt32(try fields.number("capacity", max: UInt64(UInt32.max))),
            holders: holders,
            holderCount: fields.has("holderCount")
                ? UInt32(try fields.number("holderCount", max: UInt64(UInt32.max))) : nil,
            waiterCount: UInt32(try fields.number("waiters", max: UInt64(UInt32.max))),
            recordVersion: fields.has("recordVersion") ? try fields.number("recordVersion", max: .max) : 0)
        for value in fields.has("lockDelays") ? try fields.list("lockDelays") : [] {
            let delay = try JSONFields(value)
            lockDelays.append(
                LockDelay(
                    claimID: try delay.claim(), token: try delay.token(), label: try delay.string("holder"),
                    remaining: try delay.time("remaining")))
        }
    }
}

extension LeaseNotification {
    fileprivate init(_ fields: JSONFields) throws(HistoryLineError) {
        let event: Event
        switch try fields.string("event") {
        case "held": event = .held(until: try fields.number("until"))
        case "ending": event = .ending(try fields.reason("reason"), until: try fields.number("until"))
        case "ended": event = .ended(try fields.reason("reason"))
        case "unknown": event = .unknown
        case let other: throw .init(message: "unknown notification: \(other)")
        }
        self.init(
            client: Int(try fields.number("client", max: 1_000_000)), receivedAt: try fields.number("at"),
            name: try fields.string("name"), token: try fields.token(),
            claim: fields.has("claim") ? try fields.claim() : nil, event: event)
    }
}
