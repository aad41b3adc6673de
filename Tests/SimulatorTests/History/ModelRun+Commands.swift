import LeaseModel
import LeaseholdBase

@testable import Simulator

/// The random commands.
extension ModelRun {
    static let names = ["a", "a/", "a/b", "a/bb", "b", "é", "a/b/c", "zz"]

    mutating func command() -> Command {
        if usesRecords, random.chance(1, in: 2) { return recordCommand() }
        if usesGroup, random.chance(1, in: 3) { return Command(header(), .acquire(workerAcquire())) }
        if random.chance(1, in: 30) { return pause() }
        return switch random.below(24) {
        case 0...5: acquireWithNextRun()
        case 6...8: .renew((0..<random.integer(in: 0...5)).map { _ in renewal() })
        case 9...10:
            random.chance(1, in: 2) ? Command(header(), .complete(success())) : release()
        case 11...12: Command(header(), .cancel(cancel()))
        case 13: Command(header(), .update(Update(claim: reference(), value: value())))
        case 14: random.chance(1, in: 3) ? Command(operatorHeader(), .settings(changes())) : .renew([renewal()])
        case 15...16 where !sent.isEmpty: sent[random.integer(in: max(0, sent.count - 12)...(sent.count - 1))]
        case 17 where !sent.isEmpty: sent[random.integer(in: 0...(sent.count - 1))]
        case 18 where !sent.isEmpty: altered(sent[random.integer(in: max(0, sent.count - 12)...(sent.count - 1))])
        case 20, 21:
            Command(
                header(),
                .forceEnd(
                    ForcedEnd(claim: reference(), mode: end(), by: random.chance(1, in: 30) ? "" : "ops", note: "n")))
        case 22: random.chance(1, in: 10) ? Command(header(), .quota(quota())) : transfer()
        case 23 where random.chance(1, in: 6): Command(header(), .forgetJob(name: name()))
        case 19 where random.chance(1, in: 4): rights()
        case 23 where model.logTime < model.quarantineEnd && random.chance(1, in: 2):
            Command(operatorHeader(), .endQuarantine)
        default: Command(header(), .acquire(acquire()))
        }
    }

    private mutating func acquireWithNextRun() -> Command {
        var command = Command(header(), .acquire(acquire()))
        if random.chance(1, in: 2) { command.nextRunIn = .seconds(30 * Int64(random.below(4))) }
        return command
    }

    private mutating func release() -> Command {
        var command = Command(header(), .release(reference()))
        if model.settings.level >= 2, random.chance(1, in: 2) { command.failureReason = "exit status 3" }
        return command
    }

    private mutating func pause() -> Command {
        if let known = model.pauses.first, random.chance(2, in: 3) {
            return Command(operatorHeader(), .resume(prefix: known.prefix))
        }
        let duration = random.chance(1, in: 4) ? nil : Nanoseconds.milliseconds(500 * Int64(random.below(12)))
        return Command(header(), .pause(PauseRequest(prefix: name(), duration: duration, by: "ops", note: "n")))
    }

    private mutating func quota() -> Quota {
        let prefix = random.chance(1, in: 20) ? name() : ["a", "a/", "b", "a/b", "zz"][random.integer(in: 0...4)]
        return Quota(prefix: prefix, maxClaims: random.chance(1, in: 4) ? nil : UInt32(random.below(8)))
    }

    /// After the first rules, anonymous clients can no longer administer.
    private mutating func operatorHeader() -> RequestHeader {
        var header = header()
        if model.rights.version > 0, !random.chance(1, in: 4) { header.identity = "admin/q" }
        return header
    }

    /// Mostly rules that allow much, so that other commands still have an effect.
    private mutating func rights() -> Command {
        var header = header()
        if !random.chance(1, in: 8) { header.identity = "admin/q" }
        if random.chance(1, in: 4) { return Command(header, .changeCredentials(credentialChange())) }
        if random.chance(1, in: 5) {
            let identity = ["client/p", "cn/r"][random.integer(in: 0...1)]
            return Command(header, .changeRights(random.chance(1, in: 3) ? .block(identity) : .unblock(identity)))
        }
        let all = RightsRule(identity: "*", right: .manage, prefix: "")
        let lists = [
            random.chance(1, in: 4) ? [] : [all], [all],
            [
                RightsRule(identity: "client/*", right: .hold, prefix: "a/"),
                RightsRule(identity: "cn/r", right: .read, prefix: ""),
                RightsRule(identity: "*", right: .hold, prefix: "a"),
            ],
        ]
        let version = random.chance(1, in: 10) ? 0 : model.rights.version
        // The owners learn from the next renewal that they have lost their right.
        planned = [
            .renew(model.claims.prefix(8).map { Renewal(claimID: $0.id, name: $0.name, identity: $0.identity) })
        ]
        // Sometimes a slot becomes free before, for a waiter that has lost its right.
        let waiter = model.claims.first { $0.grant == nil && !$0.identity.isEmpty }
        if let waiter, let holder = model.claims.first(where: { $0.name == waiter.name && $0.grant != nil }) {
            var release = self.header()
            release.identity = holder.identity
            planned.append(Command(release, .release(ClaimReference(id: holder.id))))
        }
        return Command(header, .changeRights(.setRules(lists[random.integer(in: 0...2)], replacing: version)))
    }

    private mutating func credentialChange() -> CredentialChange {
        if let known = model.credentials.last, random.chance(1, in: 3) { return .revoke(CredentialID(known.id)) }
        let secret = [UInt8](repeating: UInt8(random.below(4)), count: CredentialHash.byteCount)
        guard let hash = CredentialHash(secret.span.bytes) else { return .revoke(CredentialID(1)) }
        let identity = ["client/p", "client/q", "admin/q"][random.integer(in: 0...2)]
        return .create(hash, identity: identity, note: "n", ttl: secret[0] == 0 ? .seconds(1) : nil)
    }

    /// Mostly a transfer to a waiter.
    private mutating func transfer() -> Command {
        let waiting = model.claims.filter { $0.grant == nil }
        var pair = (reference(), claim())
        if !waiting.isEmpty, random.chance(4, in: 5) {
            let next = waiting[random.integer(in: 0...waiting.count - 1)]
            if let holder = holder(of: next.name) { pair.0.id = holder }
            pair = (ClaimReference(id: pair.0.id), next.id)
        }
        return Command(header(), .transfer(LeaseTransfer(claim: pair.0, successor: pair.1)))
    }

    private mutating func end() -> ForcedEndMode {
        switch random.below(3) {
        case 0: .afterGrace(.zero)
        case 1: .now
        default: .afterGrace(.milliseconds(500 * Int64(random.below(12))))
        }
    }

    mutating func header() -> RequestHeader {
        let client = random.integer(in: 0...5)
        if random.chance(4, in: 5) { sequences[client] += 1 }
        let sequence = max(1, sequences[client])
        if random.chance(1, in: 2) { marks[client] = min(sequence, marks[client] + random.below(6)) }
        let mark = random.chance(1, in: 40) ? sequence + 1 : marks[client]
        let seen = random.chance(1, in: 12) ? now - .seconds(Int64(random.below(60))) : now
        return RequestHeader(
            request: RequestID(
                instance: ClientInstance(random.chance(1, in: 60) ? 0 : UInt64(client + 1)),
                sequence: RequestSequence(sequence)),
            lowestUnanswered: RequestSequence(mark), newestSeen: seen,
            identity: random.chance(1, in: 6) ? ["client/p", "admin/q", "cn/r"][random.integer(in: 0...2)] : "")
    }

    private mutating func name() -> String {
        let bad = ["", "a\u{7}", String(repeating: "n", count: 256)]
        if random.chance(1, in: 40) { return bad[random.integer(in: 0...2)] }
        return random.chance(1, in: 2) ? hotName : Self.names[random.integer(in: 0...Self.names.count - 1)]
    }

    mutating func value() -> [UInt8] { [UInt8](repeating: 7, count: random.integer(in: 0...20)) }

    /// A registration or the acquire of a partition in the group `a`. Some have another count, or invalid terms.
    private mutating func workerAcquire() -> Acquire {
        let isRegistration = random.chance(1, in: 3)
        var acquire = Acquire(
            name: isRegistration ? "a/workers" : "a/\(random.below(5))", holder: "worker",
            ttl: .seconds(Int64(1 + random.below(20))), capacity: isRegistration ? Limits.unlimited : 1)
        if isRegistration { acquire.value = Array(String(random.below(64) & random.below(64), radix: 16).utf8) }
        if random.chance(isRegistration ? 1 : 10, in: 20) { acquire.wait = .forever }
        if random.chance(1, in: 30) { acquire.lockDelay = .seconds(1) }
        if random.chance(1, in: 30) { acquire.capacity = 2 }
        let count = random.chance(1, in: 10) ? 4 : 5
        if random.chance(9, in: 10) {
            acquire.worker = GroupWorker(id: WorkerID(1 + random.below(3)), partitionCount: count)
        }
        return acquire
    }

    private mutating func acquire() -> Acquire {
        let name = name()
        var acquire = Acquire(
            name: name, holder: random.chance(1, in: 40) ? "" : "holder\(random.below(3))",
            ttl: .milliseconds(500 * Int64(1 + random.below(16))), value: value())
        if random.chance(1, in: 25) { acquire.ttl = .milliseconds(Int64(random.below(499))) }
        acquire.capacity = name.hasPrefix("a/b") ? 2 : name == "zz" ? .max : name == "b" ? 3 : 1
        if acquire.capacity != .max, acquire.capacity > 1, random.chance(1, in: 2) {
            acquire.capacity = [1, 2, 4, Limits.shared, Limits.shared][random.integer(in: 0...4)]
        }
        if random.chance(1, in: 40) { acquire.capacity = UInt32(random.below(4)) }
        if random.chance(1, in: 2) { acquire.wait = .forever }
        if random.chance(1, in: 4) { acquire.wait = .upTo(.milliseconds(500 * Int64(1 + random.below(12)))) }
        // Some wait longer than others hold, so that several slots become free for several waiters.
        if acquire.wait != .none, random.chance(1, in: 2) { acquire.ttl = .seconds(20) }
        if random.chance(1, in: 4) { acquire.waitingTTL = .milliseconds(500 * Int64(random.below(12))) }
        if random.chance(1, in: 4) { acquire.lockDelay = .milliseconds(500 * Int64(1 + random.below(8))) }
        if random.chance(1, in: 60) { acquire.lockDelay = .seconds(90_000) }
        // Mostly for the same leases, because clients must request the same work.
        if random.chance(name.utf8.count == 2 ? 4 : 1, in: 5), acquire.capacity == 1 || random.chance(1, in: 40) {
            let periods: [Int64] = [0, 60, 60, 90, 366 * 86_400, random.chance(1, in: 10) ? 59 : 60]
            let number = random.chance(1, in: 4) ? random.below(66) : 1 + model.index.rawValue / 100 % 60
            acquire.job = JobRequest(
                String(repeating: "o", count: Int(number)), period: .seconds(periods[random.integer(in: 0...5)]),
                maxAttempts: UInt16(random.below(3)), isForced: random.chance(1, in: 5))
        }
        if random.chance(1, in: 8) { acquire.budget = budget() }
        return acquire
    }

    /// Any lease may be the service, mostly the one with the most holders. Some budgets are invalid.
    private mutating func budget() -> BudgetRule {
        let service = random.chance(2, in: 3) ? "zz" : Self.names[random.integer(in: 0...Self.names.count - 1)]
        let amount: BudgetRule.Amount =
            random.chance(1, in: 2) ? .count(UInt32(random.below(4))) : .percentage(UInt8(random.below(11) * 10))
        let members = model.claims.filter { $0.name == service }
        let member = random.chance(1, in: 3) ? members.first?.id ?? claim() : nil
        return BudgetRule(
            of: service, random.chance(1, in: 2) ? .maxUnavailable(amount) : .minAvailable(amount), member: member)
    }

    mutating func claim() -> ClaimID {
        let live = model.claims
        if !live.isEmpty, random.chance(2, in: 3) { return live[random.integer(in: 0...live.count - 1)].id }
        return ClaimID(random.below(index + 2))
    }

    private mutating func reference() -> ClaimReference {
        let claim = claim()
        let own = model.claims.first { $0.id == claim }?.name ?? ""
        return ClaimReference(id: claim, name: random.chance(1, in: 6) ? name() : random.chance(1, in: 2) ? own : "")
    }

    /// The first holder of a lease.
    private func holder(of name: String) -> ClaimID? {
        model.claims.first { $0.name == name && $0.grant != nil }?.id
    }

    /// Mostly the run of a job.
    private mutating func success() -> ClaimReference {
        let holder = model.claims.first { $0.grant != nil && $0.job != nil }
        guard let holder, random.chance(4, in: 5) else { return reference() }
        return ClaimReference(id: holder.id)
    }

    /// Sometimes the success of work that other clients wait for.
    mutating func awaitedSuccess() -> Command? {
        let waiter = model.claims.first { $0.grant == nil && $0.job != nil }
        guard let waiter, let holder = holder(of: waiter.name), random.chance(1, in: 4) else { return nil }
        return Command(header(), .complete(ClaimReference(id: holder)))
    }

    private mutating func renewal() -> Renewal {
        let reference = reference()
        let own = model.claims.first { $0.id == reference.id }?.identity ?? ""
        return Renewal(
            claimID: reference.id, name: reference.name, identity: random.chance(1, in: 20) ? "q" : own)
    }

    private mutating func cancel() -> Cancel {
        let live = model.claims
        if !live.isEmpty, random.chance(1, in: 2) {
            let claim = live[random.integer(in: 0...live.count - 1)]
            return Cancel(target: claim.request, name: claim.name)
        }
        let client = random.integer(in: 0...5)
        return Cancel(
            target: RequestID(
                instance: ClientInstance(UInt64(client + 1)),
                sequence: RequestSequence(sequences[client] + random.below(5) - min(sequences[client], 2))),
            name: random.chance(1, in: 3) ? "" : name())
    }

    private mutating func changes() -> [SettingChange] {
        switch random.below(6) {
        case 0: [SettingChange(.expirationsPerEntry, random.below(4))]
        case 1: [SettingChange(.retention, (1 + random.below(30)) * 1_000_000_000)]
        case 2:
            [
                SettingChange(.endedClaims, 1 + random.below(6)),
                SettingChange(.stateBytes, 4_000 + random.below(40_000)),
            ]
        case 3: [SettingChange(.ttlMinimum, 2_000_000_000), SettingChange(.ttlMaximum, 1_000_000_000)]
        case 4 where random.chance(1, in: 2):
            [SettingChange(.tenures, random.below(9)), SettingChange(.tenuresPerLease, random.below(4))]
        case 4:
            [
                SettingChange(.requestsPerInstance, 2 + random.below(9)),
                SettingChange(.keyedRequests, 3 + random.below(6)),
            ]
        default: [SettingChange(.ttlMinimum, 500_000_000), SettingChange(.ttlMaximum, 5_000_000_000)]
        }
    }

    /// The same request with other content.
    private mutating func altered(_ command: Command) -> Command {
        var header = command.header
        switch command.operation {
        case .acquire(var acquire):
            acquire.ttl = acquire.ttl + .milliseconds(1)
            return Command(header, .acquire(acquire))
        case .release: return Command(header, .acquire(acquire()))
        case .cancel(let cancel): return Command(header, .cancel(Cancel(target: cancel.target, name: name())))
        case .update(let update): return Command(header, .release(update.claim))
        case .settings(let changes):
            header.identity = "other"
            return Command(header, .settings(changes))
        case .complete(let claim): return Command(header, .release(claim))
        case .writeRecord(var write):
            write.flags += 1
            return Command(header, .writeRecord(write))
        case .renew, .forceEnd, .transfer, .quota, .endQuarantine, .holdQuarantine, .changeRights, .changeCredentials,
            .forgetJob, .pause, .resume:
            return command
        }
    }
}
