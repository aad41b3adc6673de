import Foundation
import Leasehold
import Synchronization

/// The commands that have not ended, by their ID.
let tasks = Mutex<[Int: Task<Void, Never>]>([:])

extension Command {
    /// Runs the command in a new task, and writes its `done` event.
    func start(with client: LeaseClient) {
        tasks.withLock { running in
            running[id] = Task {
                do { emit("done", ["id": id, "result": try await perform(with: client)]) } catch {
                    emitFailure(error, of: id)
                }
                tasks.withLock { $0[id] = nil }
            }
        }
    }

    private func work() throws -> Work {
        guard let work = Work.running.withLock({ $0[target ?? 0]?.first }) else { throw DriverError(code: "usage") }
        return work
    }

    private func perform(with client: LeaseClient) async throws -> [String: Any] {
        let (name, prefix) = (name ?? "", prefix ?? "")
        let (value, content) = ((value ?? "").utf8, (content ?? "").utf8)
        let version = version.flatMap { UInt64($0) } ?? 0
        switch op {
        case "hold": try await hold(with: client)
        case "lead": try await client.lead(name, ttl: ttl, value: value) { try await Work(self, [$0]).run() }
        case "partitions":
            try await client.withPartitions(of: name, count: count ?? 0, ttl: ttl) {
                try await Work(self, [$0.lease]).run()
            }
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
        case "save": try await work().leases.first?.save(content)
        case "update":
            let work = try work()
            try await work.registration?.update(value: value)
            try await work.leases.first?.update(value: value)
        case "get":
            let lease = try await client.get(name)
            let holders = lease.holders.map { ["token": "\($0.token.rawValue)", "value": $0.valueString ?? ""] }
            return ["holders": holders, "waiter_count": lease.waiterCount]
        case "list":
            var names: [String] = []
            while true {
                let page = try await client.list(prefix: prefix, after: names.last ?? "")
                names += page.leases.map(\.name)
                if !page.hasMore { return ["names": names] }
            }
        case "members": return ["values": try await client.members(of: name).compactMap(\.valueString)]
        case "get_record":
            guard let record = try await client.record(name) else { return ["content": NSNull(), "version": NSNull()] }
            return ["content": record.contentString ?? "", "version": "\(record.version)"]
        case "put_record": return ["version": "\(try await client.saveRecord(name, content, replacing: version))"]
        case "delete_record": try await client.deleteRecord(name, replacing: version)
        case "cycle": return ["pairs": try await cycle(prefix, with: client)]
        default: throw DriverError(code: "usage")
        }
        return [:]
    }

    private func hold(with client: LeaseClient) async throws {
        let value = (value ?? "").utf8
        guard let name = names?.first, names?.count == 1 else {
            return try await client.withLeases(names ?? [], ttl: ttl, value: value, wait: wait) {
                try await Work(self, $0).run()
            }
        }
        let body: @Sendable (Lease) async throws -> Void = { try await Work(self, [$0]).run() }
        switch capacity.map(\.number) ?? 1 {
        case 1: try await client.withLease(name, ttl: ttl, value: value, wait: wait, body)
        case let count?: try await client.withPermit(name, of: count, ttl: ttl, wait: wait, body)
        case nil: try await client.withSharedLease(name, ttl: ttl, value: value, wait: wait, body)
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
                    while .now < end { try await client.withLease("\(prefix)\(worker)", ttl: ttl) { _ in pairs += 1 } }
                    return pairs
                }
            }
            return try await group.reduce(0, +)
        }
    }
}
