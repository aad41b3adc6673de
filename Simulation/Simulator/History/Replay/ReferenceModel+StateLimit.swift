import LeaseModel
import LeaseholdBase

/// The limit on the size of the state. The weights are those of the manual, and are added up again for each decision.
extension ReferenceModel {
    // MARK: Weights

    private func padded(_ texts: String..., bytes: Int = 0, note: EndNote? = nil) -> Int {
        let noteBytes: Int =
            switch note {
            case nil: 0
            case .administrator(let by, let text): 11 + by.utf8.count + text.utf8.count
            case .transferred, .succeeded: 11
            case .attemptsExhausted(let attempts): 15 + attempts.occurrence.utf8.count
            case .alreadyDone(let success): 37 + success.holder.utf8.count + success.occurrence.utf8.count
            }
        return texts.reduce(bytes + noteBytes) { $0 + $1.utf8.count } * 3 / 2
    }

    func weight(of claim: Claim) -> Int {
        var weight = 384
        weight += padded(
            claim.name, claim.holder, claim.identity, bytes: claim.value.count, note: claim.scheduledEnd?.note)
        if claim.budget != nil { weight += 512 }
        if claim.worker != nil { weight += 512 }
        if claim.job != nil { weight += 6_400 + claim.name.utf8.count + claim.identity.utf8.count }
        return weight
    }

    func weight(of record: Record) -> Int {
        768 + 2 * record.shown.name.utf8.count + record.owner.utf8.count + record.shown.content.count
    }

    private func weight(of instance: Instance) -> Int {
        instance.requests.values.reduce(128) { sum, request in
            var answer: [UInt8] = []
            if case .answered(let outcome, _) = request { outcome.encode(into: &answer) }
            return sum + 96 + padded(bytes: answer.count)
        }
    }

    func weight(of ended: EndedClaim) -> Int { 64 + padded(note: ended.note) }

    func weight(of past: (name: String, tenure: TenureView)) -> Int {
        var details: [UInt8] = []
        if !past.tenure.details.isEmpty {
            // The details follow the length of the note, which is then present even without a note.
            if past.tenure.note == nil { details = [0, 0] }
            past.tenure.details.encode(into: &details)
        }
        return 160
            + padded(past.name, past.tenure.holder, past.tenure.identity, bytes: details.count, note: past.tenure.note)
    }

    /// The weight of the state of one identity, or of all.
    func stateBytes(of identity: String? = nil) -> Int {
        StateKind.allCases.reduce(identity == nil ? 1_024 * credentials.count : 0) { $0 + bytes(of: $1, identity) }
    }

    private func bytes(of kind: StateKind, _ identity: String?) -> Int {
        func counts(_ owner: String) -> Bool { identity.map { $0 == owner } ?? true }
        var sum = 0
        switch kind {
        case .leases:
            for claim in claims where counts(claim.identity) { sum += weight(of: claim) }
            for delay in lockDelays where counts(delay.identity) {
                sum += 384 + padded(delay.name, delay.holder, delay.identity) + (delay.budget == nil ? 0 : 512)
            }
        case .requests: for instance in instances where counts(instance.identity) { sum += weight(of: instance) }
        case .records: for record in records.values where counts(record.owner) { sum += weight(of: record) }
        case .jobs:
            for job in jobs where counts(job.owner) { sum += 6_400 + job.name.utf8.count + job.owner.utf8.count }
        }
        return sum
    }

    /// The error that names the largest kind: of a large identity, or else of all.
    func stateFull(for identity: String) -> LeaseError {
        let scope = stateBytes(of: identity) >= stateLimit / 4 ? identity : nil
        return .stateFull(StateKind.allCases.max { bytes(of: $0, scope) < bytes(of: $1, scope) } ?? .leases)
    }

    var historyBytes: Int {
        pastTenures.reduce(0) { $0 + weight(of: $1) } + endedClaims.reduce(0) { $0 + weight(of: $1) }
    }

    /// How many of the oldest items leave, so that all fit into a part of the limit. The newest stays.
    func evictionCount<Item>(_ items: [Item], part: Int, weight: (Item) -> Int) -> Int {
        // No item of the history weighs 3,000 bytes. This saves the sum in most runs.
        guard items.count * 3_000 > stateLimit / part else { return 0 }
        var (count, sum) = (0, items.reduce(0) { $0 + weight($1) })
        while sum > stateLimit / part, count < min(32, items.count - 1) {
            sum -= weight(items[count])
            count += 1
        }
        return count
    }

    // MARK: Decisions

    var stateLimit: Int { Int(settings.stateBytes) }
    var reserveLimit: Int { stateLimit + stateLimit / 8 }
    private var renewalLimit: Int { reserveLimit + stateLimit / 16 }

    /// The size up to which a command may fill the state.
    func stateLimit(for command: Command) -> Int {
        func limit(taking name: String) -> Int {
            let isKnown =
                isService(name) != nil || records[name] != nil || jobs.contains { $0.name == name }
                || pastTenures.lastIndex { $0.name == name } != nil
            return isKnown && !claims.contains { $0.name == name && $0.grant == nil } ? reserveLimit : stateLimit
        }
        let who = command.header.identity
        let administers =
            rights.allows(who, .administer, "") || who.isEmpty && command.header.request.instance.isReserved
        switch command.operation {
        case .acquire(let acquire): return limit(taking: acquire.name)
        case .update, .transfer: return reserveLimit
        case .renew, .release, .complete, .cancel: return stateLimit
        case .forgetJob, .pause, .resume: return administers ? .max : reserveLimit
        case .forceEnd, .settings, .quota, .endQuarantine, .holdQuarantine, .changeRights, .changeCredentials:
            return administers ? .max : stateLimit
        case .writeRecord(let write):
            if write.content == nil { return renewalLimit }
            switch write.claim {
            case .renew, .release, .complete: return renewalLimit
            case .keep: return reserveLimit
            case .none, .vacate, .acquire, .lock: return limit(taking: write.name)
            }
        }
    }

    private func fits(_ weight: Int, of identity: String, under limit: Int) -> Bool {
        // No item weighs 20,000 bytes. This saves the sums in most runs.
        let others = claims.count + lockDelays.count + records.count + jobs.count + credentials.count
        let count = instances.reduce(others) { $0 + 1 + $1.requests.count }
        if weight <= 0 || (count + 1) * 20_000 <= limit / 2 { return true }
        let total = stateBytes() + weight
        if identity.isEmpty { return total <= limit }
        let own = stateBytes(of: identity) + weight
        // The most that the identity can have taken of the reserve.
        let taken = min(own, total - stateLimit)
        return total <= limit && own <= limit / 2 && taken <= (limit - stateLimit) / 2
    }

    /// Whether the state is above a limit, or an identity above half of it.
    func exceeds(_ limit: Int) -> Bool {
        var owners: [String] = claims.map(\.identity) + lockDelays.map(\.identity)
        owners += instances.map(\.identity)
        owners += records.values.map(\.owner) + jobs.map(\.owner)
        return stateBytes() > limit || owners.contains { !$0.isEmpty && stateBytes(of: $0) > limit / 2 }
    }

    /// Whether the current command may add a weight. More than 1 KiB of new content gets no reserve.
    func fits(_ weight: Int, of identity: String, newContent: Int) -> Bool {
        fits(weight, of: identity, under: newContent > 1_024 ? stateLimit : limitOfCommand)
    }

    /// Whether a request can be remembered. For renewals, each identity has a 64th for requests.
    func fitsRequest(_ request: RequestID, of identity: String, under limit: Int) -> Bool {
        let added = instance(request.instance, identity) == nil ? 128 + 96 : 96
        if fits(added, of: identity, under: limit) { return true }
        let own = instances.filter { $0.identity == identity }.reduce(added) { $0 + weight(of: $1) }
        return limit == renewalLimit && stateBytes() + added <= limit && own <= stateLimit / 64
    }
}
