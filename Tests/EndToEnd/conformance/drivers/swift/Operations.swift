import Foundation
import Leasehold
import Synchronization

/// The commands that have not ended, by their ID.
let tasks = Mutex<[Int: Task<Void, Never>]>([:])
/// The latest lease of each command, also after its end.
let latestLeases = Mutex<[Int: Lease]>([:])
let hasAcquired = Atomic(false)
let wasClosedByCommand = Atomic(false)

extension Command {
    /// Runs the command in a new task, and writes its `done` event.
    func start(with client: LeaseClient) {
        tasks.withLock { running in
            running[id] = Task {
                do { emit("done", ["id": id, "result": try await perform(with: client)]) } catch {
                    emitFailure(error, of: id)
                }
                tasks.withLock { $0[id] = nil }
                if forget == true {
                    latestLeases.withLock { $0[id] = nil }
                    Work.running.withLock { $0[id] = nil }
                }
            }
        }
    }

    private func work() throws -> Work {
        let work = Work.running.withLock { $0[target ?? 0]?.first { name == nil || $0.leases.first?.name == name } }
        guard let work else { throw DriverError(code: "usage") }
        return work
    }

    private func lease() throws -> Lease {
        guard let lease = latestLeases.withLock({ $0[target ?? 0] }) else { throw DriverError(code: "usage") }
        return lease
    }

    private func run(_ lease: Lease) async throws { try await Work(self, [lease]).run() }

    private func describe(_ holders: [LeaseHolder]) -> [[String: String]] {
        holders.map { ["token": "\($0.token)", "value": $0.valueString ?? ""] }
    }

    private func describeInFull(_ holder: LeaseHolder) -> [String: Any] {
        let keys: [String: Any?] = [
            "token": "\(holder.token)", "value": holder.valueString ?? "", "identity": holder.identity,
            "occurrence": holder.occurrence,
            "granted_at_ms": holder.grantedAt.map { Int($0.durationSince1970.attoseconds / 1_000_000_000_000_000) },
            "duration_ms": holder.duration.map { Int($0 / .milliseconds(1)) },
            "revocation": holder.revocation.map { ["by": $0.by, "note": $0.note] },
        ]
        return keys.mapValues { $0 ?? NSNull() }
    }

    private func perform(with client: LeaseClient) async throws -> [String: Any] {
        let (name, prefix) = (name ?? "", prefix ?? "")
        let (value, content) = ((value ?? "").utf8, (content ?? "").utf8)
        let version = version.flatMap { UInt64($0) } ?? 0
        switch op {
        case "hold": try await hold(with: client)
        case "lead" where usesDefaults: try await client.lead(name, value: value, run)
        case "lead":
            try await client.lead(
                name, ttl: ttl, value: value, lockDelay: lockDelay, grace: grace, progressTimeout: progressTimeout,
                onLoss: lossPolicy, onError: errorPolicy, run)
        case "partitions" where usesDefaults: try await client.runPartitions(of: name, count: count ?? 0, run)
        case "partitions":
            try await client.runPartitions(
                of: name, count: count ?? 0, ttl: ttl, grace: grace, progressTimeout: progressTimeout,
                onLoss: lossPolicy, onError: errorPolicy, run)
        case "job":
            switch try await runJob(name, with: client) {
            case .ran(let value, let occurrence): return ["ran": true, "occurrence": occurrence, "value": value]
            case .skipped(let run): return ["ran": false, "occurrence": run.occurrence, "token": "\(run.token)"]
            }
        case "acquire":
            let lease =
                try await usesDefaults ? client.acquire(name, wait: wait) : client.acquire(name, ttl: ttl, wait: wait)
            latestLeases.withLock { $0[id] = lease }
            hasAcquired.store(true, ordering: .relaxed)
            return ["token": "\(lease.token)"]
        case "release": try await lease().release()
        case "transfer": try await lease().transfer(to: .init(claim ?? "") ?? .init(rawValue: 0))
        case "inspect":
            let lease = try lease()
            let (isValid, validFor) = ((try? lease.check()) != nil, Int(lease.validFor / .milliseconds(1)))
            return [
                "is_valid": isValid, "valid_for_ms": validFor, "stopping": lease.isStopping, "interrupted": NSNull(),
            ]
        case "check":
            try await client.check(name, token: .init(rawValue: UInt64(token ?? "") ?? 0))
            return ["is_current": true]
        case "observe":
            for try await change in client.observe(name) {
                emit("holders", ["id": id, "holders": describe(change.holders)])
            }
        case "stall": try work().orders.continuation.yield(.stall)
        case "recover": Work.recovered.withLock { _ = $0.insert(target ?? 0) }
        case "close":
            wasClosedByCommand.store(true, ordering: .relaxed)
            await client.close()
        case "register" where usesDefaults:
            try await client.register(name, value: value) { try await Work(self, [], registration: $0).run() }
        case "register":
            try await client.register(name, value: value, ttl: ttl) { try await Work(self, [], registration: $0).run() }
        case "watch":
            for try await event in client.watch(prefix: prefix, after: after.flatMap { WatchPosition($0) }) {
                report(event)
            }
        case "cancel": tasks.withLock { $0[target ?? 0] }?.cancel()
        case "finish": try work().orders.continuation.yield(.finish)
        case "fail": try work().orders.continuation.yield(.fail)
        case "block": try work().orders.continuation.yield(.block(milliseconds: ms ?? 0))
        case "save": try await lease().save(content)
        case "update":
            if let member = try? work().registration {
                try await member.update(value: value)
            } else {
                try await lease().update(value: value)
            }
        case "get":
            let lease = try await client.get(name)
            let pauses = lease.pauses.map { ["prefix": $0.prefix, "by": $0.by, "note": $0.note] }
            return ["holders": lease.holders.map(describeInFull), "waiter_count": lease.waiterCount, "pauses": pauses]
        case "list":
            var names: [String] = []
            while true {
                let page = try await client.list(prefix: prefix, after: names.last ?? "")
                names += page.leases.map(\.name)
                if !page.hasMore { return ["names": names] }
            }
        case "members": return ["values": try await client.members(of: name).compactMap(\.valueString)]
        case "get_record":
            guard let record = try await client.getRecord(name) else {
                return ["content": NSNull(), "version": NSNull()]
            }
            return ["content": record.contentString ?? "", "version": "\(record.version)"]
        case "put_record": return ["version": "\(try await client.putRecord(name, content, replacing: version))"]
        case "delete_record": try await client.deleteRecord(name, replacing: version)
        case "cycle": return ["pairs": try await cycle(prefix, with: client)]
        default: throw DriverError(code: "usage")
        }
        return [:]
    }

    private func hold(with client: LeaseClient) async throws {
        let value = (value ?? "").utf8
        guard let name = names?.first, names?.count == 1 else {
            return try await client.withLeases(
                names ?? [], ttl: ttl, value: value, wait: wait, lockDelay: lockDelay, grace: grace,
                progressTimeout: progressTimeout, onLoss: lossPolicy
            ) {
                try await Work(self, $0).run()
            }
        }
        switch capacity.map(\.number) ?? 1 {
        case 1 where usesDefaults: try await client.withLease(name, value: value, wait: wait, run)
        case 1:
            try await client.withLease(
                name, ttl: ttl, value: value, wait: wait, lockDelay: lockDelay, grace: grace,
                progressTimeout: progressTimeout, onLoss: lossPolicy, run)
        case let count?:
            try await client.withPermit(
                name, of: count, ttl: ttl, wait: wait, grace: grace, progressTimeout: progressTimeout,
                onLoss: lossPolicy, run)
        case nil:
            try await client.withSharedLease(
                name, ttl: ttl, value: value, wait: wait, lockDelay: lockDelay, grace: grace,
                progressTimeout: progressTimeout, onLoss: lossPolicy, run)
        }
    }

    private func runJob(_ name: String, with client: LeaseClient) async throws -> JobResult<String> {
        let wait: JobWait = waitMs.map { $0.number.map { .upTo(.milliseconds($0)) } ?? .forever } ?? .onePeriod
        let force = force == true
        func body(_ lease: Lease) async throws -> String {
            try await run(lease)
            return "result"
        }
        switch (onceFor, oncePer, zone ?? at) {
        case (let occurrence?, nil, nil) where usesDefaults:
            return try await client.runJob(
                name, onceFor: occurrence, maxAttempts: maxAttempts, force: force, wait: wait, body)
        case (let occurrence?, nil, nil):
            return try await client.runJob(
                name, onceFor: occurrence, maxAttempts: maxAttempts, force: force, ttl: ttl, wait: wait, grace: grace,
                progressTimeout: progressTimeout, onLoss: lossPolicy, body)
        case (nil, let amount?, _):
            let named: [String?: JobPeriod] = ["day": .day, "week": .week, "month": .month]
            let period = named[amount.word] ?? .every(.milliseconds(amount.number ?? 0))
            return try await client.runJob(
                name, oncePer: period, at: at, zone: zone, maxAttempts: maxAttempts, force: force, ttl: ttl,
                wait: wait, grace: grace, progressTimeout: progressTimeout, onLoss: lossPolicy, body)
        // The compiler refuses all other combinations.
        default: throw DriverError(code: "usage")
        }
    }

    private func report(_ event: WatchEvent) {
        switch event {
        case .resyncRequired(let position):
            emit("change", ["id": id, "kind": "resync_required", "name": nil, "token": nil, "position": "\(position)"])
        case .changed(let change):
            let kind = if case .ended(let reason) = change.kind { reason.code } else { "\(change.kind)" }
            let (token, position) = (change.token?.description, change.position.description)
            emit("change", ["id": id, "kind": kind, "name": change.name, "token": token, "position": position])
        }
    }

    private func cycle(_ prefix: String, with client: LeaseClient) async throws -> Int {
        let end = ContinuousClock.now + .milliseconds(ms ?? 0)
        return try await withThrowingTaskGroup(of: Int.self) { group in
            for worker in 0..<(workers ?? 1) {
                group.addTask {
                    var pairs = 0
                    let (name, wait): (String, LeaseWait) =
                        contended == true ? (prefix, .forever) : ("\(prefix)\(worker)", .none)
                    while .now < end {
                        try await client.withLease(name, ttl: ttl, wait: wait) { _ in if .now < end { pairs += 1 } }
                    }
                    return pairs
                }
            }
            return try await group.reduce(0, +)
        }
    }
}
