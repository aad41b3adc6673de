import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire

/// Operations on records. The client uses the last version and claim that it has seen, so many of them are outdated.
///
/// Writes to the leases of the main workload leave their claims alone, because the linearizability checker knows no
/// records. Writes that acquire, renew or release use other names.
extension SimulatedClient {
    /// What a client process remembers about records.
    struct RecordKnowledge {
        /// Never iterated.
        var versions: [String: UInt64] = [:]
        /// Never iterated.
        var claims: [String: ClaimID] = [:]
        var session: ClaimReference?
    }

    /// A request about records that is in flight.
    enum RecordCall {
        case write(name: String, RequestID?)
        case read(RecordsRequest)
        case createSession(name: String)
    }

    private static let (job, object, keys) = ("job", "k8s/default/leader", ["consul/a", "consul/b"])

    /// Whether the current operation concerns records. Nodes below level 4 would refuse it.
    func usesRecords(_ world: World) -> Bool {
        var random = randomSource(.records, operationCount)
        return world.plan.records.map { random.below(100) < $0.share } ?? false
    }

    func performRecordOperation(_ world: World, _ now: MonotonicTime) {
        let (ttl, key) = (random.duration(in: workload.ttl), Self.keys[random.integer(in: 0...1)])
        switch random.below(21) {
        case 16...: serveKeyedAcquire(world, now)
        case 0..<4: writeUnderMainLease(world, now)
        case 4, 5: readRecords(world, now)
        case 6, 7: write(Self.job, randomAction(on: Self.job, ttl: ttl), world, now)
        case 8, 9:
            let action = random.chance(1, in: 8) ? .vacate : randomAction(on: Self.object, ttl: ttl)
            write(Self.object, action, world, now)
        case 10:
            write(
                key, records.claims[key].flatMap { random.chance(2, in: 3) ? .release($0) : nil } ?? .none, world, now)
        case 11 where random.chance(1, in: 3): revokeReservedLease(random.chance(1, in: 2) ? key : Self.object, now)
        default: useSession(for: key, ttl: ttl, world, now)
        }
    }

    /// Writes as a holder, as a former holder, or without a claim.
    private func writeUnderMainLease(_ world: World, _ now: MonotonicTime) {
        guard let claim = randomClaim(), random.chance(3, in: 4) else { return write(randomName(), .none, world, now) }
        write(claim.name, .keep(claim.id), world, now)
    }

    private func randomAction(on name: String, ttl: Nanoseconds) -> RecordWrite.ClaimAction {
        guard let claim = records.claims[name], random.chance(3, in: 4) else {
            return random.chance(3, in: 4) ? .acquire(holder: label, ttl: ttl) : .none
        }
        return random.chance(2, in: 3) ? .renew(claim, ttl: ttl) : .release(claim)
    }

    private func write(_ name: String, _ action: RecordWrite.ClaimAction, _ world: World, _ now: MonotonicTime) {
        var write = RecordWrite(name: name, content: random.chance(1, in: 8) ? nil : uniqueValue(), claim: action)
        if action == .none || name == Self.object || random.chance(1, in: 2) {
            write.version = records.versions[name] ?? 0
        }
        if !name.contains("/"), random.chance(1, in: 4) { write.ttl = .seconds(Int64(random.below(3))) }
        let timeout = randomTimeout()
        submit("\(write)", .records(.write(name: name, nil), invokedAt: world.now)) { core throws(SubmissionError) in
            try core.writeRecord(write, timeout: timeout, now: now)
        }
    }

    private func readRecords(_ world: World, _ now: MonotonicTime) {
        let names = [randomName(), Self.job, Self.object] + Self.keys
        let request =
            random.chance(1, in: 3)
            ? RecordsRequest(prefix: "") : RecordsRequest(name: names[random.integer(in: 0...4)])
        let timeout = randomTimeout()
        submit("\(request)", .records(.read(request), invokedAt: world.now)) { core throws(SubmissionError) in
            try core.getRecords(request, timeout: timeout, now: now)
        }
    }

    private func revokeReservedLease(_ name: String, _ now: MonotonicTime) {
        guard let claim = records.claims[name] else { return }
        let end = ForcedEnd(
            claim: ClaimReference(id: claim, name: name), mode: random.chance(1, in: 2) ? .afterGrace(.zero) : .now,
            by: label)
        submit("revoke \(name)", .other) { core throws(SubmissionError) in try core.submit(.forceEnd(end), now: now) }
    }

    /// Creates, renews or destroys the session, or locks a key with it.
    private func useSession(for key: String, ttl: Nanoseconds, _ world: World, _ now: MonotonicTime) {
        guard let session = records.session, !random.chance(1, in: 6) else {
            let acquire = Acquire(name: "consul-session/\(number)-\(random.below(4))", holder: label, ttl: ttl)
            submit("create a session", .records(.createSession(name: acquire.name), invokedAt: world.now)) {
                core throws(SubmissionError) in try core.acquire(acquire, isManaged: false, now: now)
            }
            return
        }
        switch random.below(8) {
        case 0:
            submit("destroy the session", .other) { core throws(SubmissionError) in try core.release(session, now: now)
            }
        case 1..<4:
            submit("renew the session", .other) { core throws(SubmissionError) in
                try core.renew([Renewal(claimID: session.id, name: session.name)], now: now)
            }
        default:
            let delay = random.chance(1, in: 2) ? .zero : random.duration(in: .zero...(.seconds(1)))
            write(
                key, .lock(session: session, lockDelay: delay, deletesWithSession: random.chance(1, in: 3)), world, now)
        }
    }

    /// Learns from an answer, and keeps it for the check at the end of the run.
    func handleRecordResult(_ result: RequestResult, of call: RecordCall, invokedAt: UInt64, _ world: World) {
        guard case .done(let answer) = result else { return }
        switch (call, answer) {
        case (.createSession(let name), .acquired(let acquired)):
            records.session = ClaimReference(id: acquired.claim, name: name)
        case (.write(let name, let request), .outcome(let outcome)):
            if let request { observe(.written(request, outcome.ofEntry), since: invokedAt, world) }
            if case .refused(.versionMismatch(let current)) = outcome { records.versions[name] = current }
            guard case .recordWritten(let version, let claim, _) = outcome else { return }
            records.versions[name] = version
            if claim.rawValue > 0 { records.claims[name] = claim }
        case (.read(let request), .records(let response)):
            observe(
                .read(name: request.name, isPrefix: request.isPrefix, response.page, response.metadata.index),
                since: invokedAt, world)
            for record in response.page.records { records.versions[record.name] = record.version }
        default: break
        }
    }

    /// Keeps the record that came with a grant.
    func observeRecord(of acquired: AcquiredClaim, _ call: Call, _ world: World) {
        guard let operation = call.historyIndex.map({ world.history.operations[$0] }), operation.resumedClaim == nil,
            case .acquire(let acquire, _) = operation.input, acquire.wantsRecord, case .holding = acquired.status
        else { return }
        records.versions[acquire.name] = acquired.record?.version
        observe(.granted(acquired.claim, acquired.record), since: operation.invokedAt, world)
    }

    private func observe(_ fact: RecordObservation.Fact, since time: UInt64, _ world: World) {
        world.recordObservations.append(RecordObservation(client: number, time: time...world.now, fact: fact))
    }
}
