import LeaseModel
import LeaseholdBase
import XCTest

@testable import Raft

/// Writes a data directory with every kind of record, entry, command and state.
struct SampleLog {
    private static let (client, administrator) = ("client/worker", "admin/ana")
    private static let hour = Nanoseconds.seconds(3_600)

    private(set) var directory: ScriptedDirectory

    init() throws {
        let start = RestorationTests.clock(0)
        let founders = try ScriptedDirectory.membership([1, 2, 3])
        directory = try ScriptedDirectory(
            firstEntry: BootstrapEntry(founders, index: LogIndex(ticksAt: start), wallTime: start))
        try addAdministration()
        addClaims()
        addEndedClaims()
        addServices()
        addJobs()
        addRecords()
        addLevel2()
        addLevel3()
        try addElectionAndMemberships()
        try directory.takeSnapshot()
        acquire("after-snapshot")
        directory.stop(knowing: directory.index)
    }

    /// Returns the index of the entry, which is also the ID of a claim that it creates.
    @discardableResult
    private mutating func add(
        _ operation: Command.Operation, as identity: String = client, credential: UInt64 = 0, reason: String = "",
        nextRunIn: Nanoseconds? = nil
    )
        -> ClaimID
    {
        var header = directory.header()
        // The state keeps the answers to unanswered requests.
        (header.identity, header.lowestUnanswered) = (identity, RequestSequence(1))
        var command = Command(header, operation)
        command.credential = CredentialID(credential)
        command.failureReason = reason
        command.nextRunIn = nextRunIn
        directory.append(.command, directory.bytes(command))
        return ClaimID(directory.index)
    }

    @discardableResult
    private mutating func acquire(_ name: String, _ change: (inout Acquire) -> Void = { _ in }) -> ClaimReference {
        var request = Acquire(name: name, holder: "höst", ttl: Self.hour)
        change(&request)
        return ClaimReference(id: add(.acquire(request)), name: name)
    }

    private mutating func addAdministration() throws {
        let rules = [
            RightsRule(identity: "client/*", right: .hold, prefix: ""),
            RightsRule(identity: "*", right: .read, prefix: "a/"),
            RightsRule(identity: "client/ops", right: .manage, prefix: "b/"),
            RightsRule(identity: "client/cron", right: .backup, prefix: ""),
        ]
        let operations: [Command.Operation] = [
            .changeRights(.setRules(rules, replacing: 0)), .changeRights(.block("client/eve")),
            .changeRights(.block("client/bob")), .changeRights(.unblock("client/bob")),
            .settings([SettingChange(.tenuresPerLease, 5)]), .quota(Quota(prefix: "jobs/", maxClaims: 9)),
            .quota(Quota(prefix: "a/", maxClaims: nil)), .endQuarantine, .holdQuarantine(restarts: true),
            .changeCredentials(.create(try .sample(1), identity: Self.client, note: "expires", ttl: Self.hour)),
            .changeCredentials(.create(try .sample(2), identity: Self.client, note: "revoked")),
        ]
        for operation in operations { add(operation, as: Self.administrator) }
        add(.changeCredentials(.revoke(CredentialID(directory.index))), as: Self.administrator)
    }

    private mutating func addClaims() {
        let lock = acquire("lock") { ($0.value, $0.lockDelay, $0.wantsRecord) = ([0, 255], .seconds(7), true) }
        add(.update(Update(claim: lock, value: Array("blue".utf8))))
        add(.renew([Renewal(claimID: lock.id, name: lock.name, identity: Self.client)]))
        for wait in [Wait.none, .upTo(.seconds(900)), .forever] { acquire("lock") { $0.wait = wait } }
        var waiter = Acquire(name: "lock", holder: "höst", ttl: Self.hour, wait: .forever)
        waiter.waitingTTL = .seconds(900)
        add(.acquire(waiter), credential: 7)
        acquire("semaphore") { ($0.capacity, $0.nonce) = (3, 0x0102_0304_0506_0708) }
        acquire("shared") { $0.capacity = Limits.shared }
        var keyed = directory.header()
        (keyed.request, keyed.lowestUnanswered) = (RequestID(instance: ClientInstance(77), sequence: .keyed), .keyed)
        keyed.identity = Self.client
        let command = Command(keyed, .acquire(Acquire(name: "retried", holder: "http", ttl: Self.hour)))
        for _ in 1...2 { directory.append(.command, directory.bytes(command)) }
    }

    private mutating func addEndedClaims() {
        acquire("expired") { $0.ttl = .seconds(1) }
        acquire("delayed") { ($0.ttl, $0.lockDelay) = (.seconds(1), Self.hour) }
        let (holder, successor) = (acquire("ended"), acquire("ended") { $0.wait = .forever })
        add(.transfer(LeaseTransfer(claim: holder, successor: successor.id)))
        add(.release(successor))
        let unsent = directory.header().request
        acquire("ended")
        for target in [unsent, RequestID(instance: unsent.instance, sequence: unsent.sequence.next)] {
            add(.cancel(Cancel(target: target, name: "ended")))
        }
        add(.cancel(Cancel(target: unsent, name: "ended", nonce: 9)))
        for mode in [ForcedEndMode.now, .afterGrace(.seconds(600))] {
            add(
                .forceEnd(ForcedEnd(claim: acquire("ended"), mode: mode, by: "ana", note: "why")),
                as: Self.administrator)
        }
    }

    private mutating func addServices() {
        let members = (1...3).map { _ in
            acquire("service") { ($0.capacity, $0.lockDelay) = (Limits.unlimited, Self.hour) }
        }
        let limits: [BudgetRule.Limit] = [
            .maxUnavailable(.count(1)), .maxUnavailable(.percentage(50)), .minAvailable(.count(2)),
            .minAvailable(.percentage(75)),
        ]
        for limit in limits {
            acquire("restart") {
                ($0.budget, $0.wait) = (BudgetRule(of: "service", limit, member: members[0].id), .forever)
            }
        }
        add(.release(members[2]))
        let workers = [5, 6].map { GroupWorker(id: WorkerID($0), partitionCount: 3) }
        for worker in workers {
            acquire("group/workers") {
                ($0.worker, $0.capacity, $0.value) = (worker, Limits.unlimited, PartitionSet([2]).value)
            }
        }
        acquire("group/1") { $0.worker = workers[0] }
    }

    private mutating func addJobs() {
        let job = JobRequest("monday", period: .seconds(86_400), maxAttempts: 2)
        let run = acquire("jobs/daily") { $0.job = job }
        acquire("jobs/daily") { ($0.job, $0.wait) = (job, .forever) }
        add(.complete(run))
        add(
            .release(acquire("jobs/daily") { $0.job = JobRequest("tuesday", period: job.terms.period, maxAttempts: 2) })
        )
        acquire("jobs/daily") { $0.job = JobRequest("monday", period: job.terms.period, isForced: true) }
        let forgotten = acquire("jobs/forgotten") { $0.job = job }
        write(forgotten.name, .complete(forgotten.id))
        add(.forgetJob(name: forgotten.name), as: Self.administrator)
    }

    @discardableResult
    private mutating func write(_ name: String, _ action: RecordWrite.ClaimAction, version: UInt64? = nil) -> ClaimID {
        add(.writeRecord(RecordWrite(name: name, content: Array("4711".utf8), version: version, claim: action)))
    }

    private mutating func addRecords() {
        add(.writeRecord(RecordWrite(name: "expiring", content: [1], version: 0, ttl: Self.hour, flags: 8)))
        add(
            .writeRecord(
                RecordWrite(name: "deleted", content: nil, version: write("deleted", .none, version: 0).rawValue)))
        let claim = acquire("offset").id
        write("offset", .keep(claim))
        write("offset", .release(claim))
        let elected = write("k8s/a/b", .acquire(holder: "pod", ttl: Self.hour), version: 0)
        write("k8s/a/b", .renew(elected, ttl: .seconds(900)), version: directory.index)
        write("k8s/a/b", .vacate, version: directory.index)
        write(
            "consul/a", .lock(session: acquire("consul-session/s"), lockDelay: .seconds(15), deletesWithSession: true))
    }

    /// The earlier entries are at level 1, as in a cluster that was upgraded.
    private mutating func addLevel2() {
        add(.settings([SettingChange(.level, 2)]), as: Self.administrator)
        let operations: [Command.Operation] = [
            .pause(PauseRequest(prefix: "paused/", by: "ana", note: "why")),
            .pause(PauseRequest(prefix: "paused/a", duration: Self.hour, by: "ana")),
            .pause(PauseRequest(prefix: "resumed/", by: "ana")), .resume(prefix: "resumed/"),
        ]
        for operation in operations { add(operation, as: Self.administrator) }
        for wait in [Wait.none, .forever] { acquire("paused/a") { $0.wait = wait } }
        add(.complete(acquire("jobs/many") { $0.job = JobRequest("scheduled", period: Self.hour) }))
        for day in 1...9 { add(.complete(acquire("jobs/many") { $0.job = JobRequest("day \(day)") })) }
        acquire("jobs/many") { $0.job = JobRequest("day 1") }
        let run = acquire("jobs/many") { $0.job = JobRequest("revoked", period: Self.hour) }
        add(.forceEnd(ForcedEnd(claim: run, mode: .afterGrace(.zero), by: "ana", note: "why")), as: Self.administrator)
        add(.release(run), reason: "exit status 3")
    }

    private mutating func addLevel3() {
        var request = Acquire(name: "jobs/cron", holder: "höst", ttl: Self.hour, wait: .forever)
        request.job = JobRequest("2027-01-08T09:00Z", period: .seconds(3 * 86_400))
        // Level 2 ignores the next run.
        add(.release(ClaimReference(id: add(.acquire(request), nextRunIn: Self.hour), name: request.name)))
        add(.settings([SettingChange(.level, 3)]), as: Self.administrator)
        let run = add(.acquire(request), credential: 7, nextRunIn: .seconds(1_461 * 86_400))
        add(.release(ClaimReference(id: run, name: request.name)))
        add(.release(acquire(request.name) { $0.job = JobRequest("backfill") }))
        add(.complete(acquire(request.name) { $0.job = JobRequest("other", isForced: true) }))
        add(.release(acquire(request.name) { $0.job = JobRequest("backfill") }))
        request.name = "paused/job"
        add(.acquire(request), nextRunIn: .zero)
    }

    /// Leaves this node as the only voter, so that it can lead without others.
    private mutating func addElectionAndMemberships() throws {
        acquire("truncated")
        directory.votedFor = NodeID(3)
        directory.truncate(after: directory.index - 1)
        directory.wallOffset += 700
        let (all, voters) = (try ScriptedDirectory.membership([1, 2, 3, 4]), [ScriptedDirectory.node])
        let joint = Membership(
            clusterID: all.clusterID, members: all.members, voters: voters, outgoing: all.voters.dropLast(),
            learners: [NodeID(4)])
        let single = Membership(
            clusterID: all.clusterID, members: [all.members[1]], voters: voters, highestID: NodeID(4))
        directory.append(.membership, try XCTUnwrap(joint).payload(requestedBy: Self.administrator))
        directory.append(.membership, try XCTUnwrap(single).encoded())
    }
}

extension CredentialHash {
    static func sample(_ first: UInt8) throws -> CredentialHash {
        let bytes = Array(first..<first + 32)
        var reader = ByteReader(bytes.span.bytes)
        return try CredentialHash(decoding: &reader)
    }
}
