import Foundation
import Leasehold
import Synchronization

/// The body of a lease or of a registration, which further commands control.
final class Work: Sendable {
    enum Order { case step, stall, finish, fail, block(milliseconds: Int) }

    /// The running bodies, by the ID of their command.
    static let running = Mutex<[Int: [Work]]>([:])
    /// The commands whose `fail_names` no longer apply.
    static let recovered = Mutex<Set<Int>>([])

    let leases: [Lease]
    let registration: Registration?
    private let command: Command
    /// Ends when the task of the body is cancelled.
    let orders = AsyncStream<Order>.makeStream()

    init(_ command: Command, _ leases: [Lease], registration: Registration? = nil) {
        (self.command, self.leases, self.registration) = (command, leases, registration)
    }

    private var keys: [String: Any?] { ["id": command.id, "name": leases.first?.name ?? command.name] }

    private func report(_ event: String, _ more: [String: Any?]) { emit(event, keys.merging(more) { $1 }) }

    func run() async throws {
        Self.running.withLock { $0[command.id, default: []].append(self) }
        defer {
            Self.running.withLock { $0[command.id]?.removeAll { $0 === self } }
            emit("stopped", keys)
        }
        let records = leases.map { lease -> Any in if let text = lease.record?.contentString { text } else { NSNull() }
        }
        latestLeases.withLock { $0[command.id] = leases.first }
        report("started", ["tokens": leases.map { "\($0.token.rawValue)" }, "records": records])
        if command.failNames?.contains(leases[0].name) == true, !Self.recovered.withLock({ $0.contains(command.id) }) {
            throw DriverError(code: "work_failed")
        }
        if let time = command.sleepMs {
            try? await leases[0].sleep(for: .milliseconds(time))
            return try await end()
        }
        var isStalled = false
        var finishAt: Int?
        var offset = leases.first?.record?.contentString.flatMap { Int($0) } ?? 0
        if command.steps != false, !leases.isEmpty { orders.continuation.yield(.step) }
        for await order in orders.stream where !Task.isCancelled {
            switch order {
            case .finish: return
            case .fail: throw DriverError(code: "work_failed")
            case .block(let milliseconds): usleep(UInt32(milliseconds * 1_000))
            case .stall: isStalled = true
            case .step: break
            }
            if isStalled { continue }
            let time = microseconds()
            if let reason = lossReason() { return try await cleanUp(by: "check", reason) }
            emit("valid", keys, at: time)
            guard case .step = order else { continue }
            if let duration = command.finishMs, finishAt == nil, leases[0].isStopping, lossReason() == nil {
                emit("stopping", keys)
                finishAt = time + duration * 1_000
            }
            if let finishAt, time >= finishAt { return try await end() }
            if let words = command.command, try await succeeds(words, offset) {
                offset += 1
                _ = try? await leases[0].save("\(offset)".utf8)
            }
            DispatchQueue.global().asyncAfter(deadline: .now() + 0.01) { self.orders.continuation.yield(.step) }
        }
        try await cleanUp(by: "signal", lossReason() ?? leases.compactMap(\.pendingEndReason).first)
    }

    private func lossReason() -> TenureEndReason? {
        do throws(LeaseLostError) { for lease in leases { try lease.check() } } catch { return error.reason }
        return nil
    }

    private func cleanUp(by cause: String, _ reason: TenureEndReason?) async throws {
        report("interrupted", ["by": cause, "reason": reason?.code == "transferred" ? nil : reason?.code])
        // The cancellation does not reach a new task.
        if let time = command.cleanupMs { await Task { try? await Task.sleep(for: .milliseconds(time)) }.value }
        try await end()
    }

    private func end() async throws {
        if let content = command.saveAtEnd { _ = try? await leases[0].save(content.utf8) }
        if command.failAtEnd == true { throw DriverError(code: "work_failed") }
    }

    private func succeeds(_ words: [String], _ offset: Int) async throws -> Bool {
        let process = Process()
        process.executableURL = URL(filePath: "/usr/bin/env")
        process.arguments = words + [leases[0].name, "\(leases[0].token)", "\(offset)"]
        (process.standardInput, process.standardOutput) = (FileHandle.nullDevice, FileHandle.standardError)
        return try await withCheckedThrowingContinuation { continuation in
            process.terminationHandler = { continuation.resume(returning: $0.terminationStatus == 0) }
            do { try process.run() } catch { continuation.resume(throwing: error) }
        }
    }
}
