import Foundation
import Leasehold
import Synchronization

/// The body of a lease or of a registration, which further commands control.
final class Work: Sendable {
    enum Order { case step, finish, fail, block(milliseconds: Int) }

    /// The running bodies, by the ID of their command.
    static let running = Mutex<[Int: [Work]]>([:])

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
        report("started", ["tokens": leases.map { "\($0.token.rawValue)" }, "records": records])
        var offset = leases.first?.record?.contentString.flatMap { Int($0) } ?? 0
        if command.steps != false, !leases.isEmpty { orders.continuation.yield(.step) }
        for await order in orders.stream where !Task.isCancelled {
            switch order {
            case .finish: return
            case .fail: throw DriverError(code: "work_failed")
            case .block(let milliseconds): usleep(UInt32(milliseconds * 1_000))
            case .step: break
            }
            let time = microseconds()
            if let reason = lossReason() { return await cleanUp(by: "check", reason) }
            emit("valid", keys, at: time)
            guard case .step = order else { continue }
            if let words = command.command, try await succeeds(words, offset) {
                offset += 1
                _ = try? await leases[0].save("\(offset)".utf8)
            }
            DispatchQueue.global().asyncAfter(deadline: .now() + 0.01) { self.orders.continuation.yield(.step) }
        }
        await cleanUp(by: "signal", lossReason() ?? leases.compactMap(\.pendingEndReason).first)
    }

    private func lossReason() -> TenureEndReason? {
        do throws(LeaseLostError) { for lease in leases { try lease.ensureHeld() } } catch { return error.reason }
        return nil
    }

    private func cleanUp(by cause: String, _ reason: TenureEndReason?) async {
        report("interrupted", ["by": cause, "reason": reason?.code])
        // The cancellation does not reach a new task. A partition can save without one.
        if let time = command.cleanupMs { await Task { try? await Task.sleep(for: .milliseconds(time)) }.value }
        guard let content = command.saveAtEnd else { return }
        let save: @Sendable () async -> Void = { _ = try? await self.leases[0].save(content.utf8) }
        if command.op == "partitions" { await save() } else { await Task(operation: save).value }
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
