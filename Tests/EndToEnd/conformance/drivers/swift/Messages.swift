import Foundation
import Leasehold

/// A line of standard input.
struct Command: Decodable {
    /// A number, or the word that its key allows, such as `forever` or `shared`.
    struct Amount: Decodable {
        let number: Int?
        let word: String?

        init(from decoder: any Decoder) { (number, word) = (try? Int(from: decoder), try? String(from: decoder)) }
    }

    let id: Int
    let op: String
    let name, prefix, value, content, version, after, saveAtEnd, onLoss, onError, onceFor, at, zone, claim,
        token: String?
    let names, command, failNames: [String]?
    let target, ttlMs, cleanupMs, ms, count, workers, maxAttempts: Int?
    let graceMs, progressTimeoutMs, lossAfterMs, lockDelayMs, finishMs, sleepMs: Int?
    let waitMs, capacity, oncePer: Amount?
    let steps, failAtEnd, force, contended, forget: Bool?

    var ttl: Duration { .milliseconds(ttlMs ?? 15_000) }
    var grace: Duration { .milliseconds(graceMs ?? (finishMs == nil ? 0 : 10_000)) }
    var progressTimeout: Duration? { progressTimeoutMs.map { .milliseconds($0) } }
    var lockDelay: Duration { .milliseconds(lockDelayMs ?? 0) }
    var errorPolicy: ErrorPolicy { onError == "stop" ? .stop : .retry }
    /// Swift cannot leave out single arguments at run time. So only commands without any option test the defaults.
    var usesDefaults: Bool {
        [ttlMs, graceMs, finishMs, progressTimeoutMs, lockDelayMs].allSatisfy { $0 == nil } && onLoss == nil
            && onError == nil
    }
    var lossPolicy: LossPolicy {
        let delay = Duration.milliseconds(lossAfterMs ?? 0)
        return switch onLoss {
        case "call": .notify(after: delay) { emit("loss_handled", ["id": id, "reason": $0.reason.code]) }
        case "exit": .exitProcess(after: delay)
        default: .waitForBody
        }
    }
    var wait: LeaseWait { waitMs.map { $0.number.map { .upTo(.milliseconds($0)) } ?? .forever } ?? .none }
}

/// An error of the driver itself.
struct DriverError: Error {
    let code: String
}

/// The time of events.
func microseconds() -> Int {
    var now = timespec()
    clock_gettime(CLOCK_MONOTONIC, &now)
    return now.tv_sec * 1_000_000 + now.tv_nsec / 1_000
}

private let outputLock = NSLock()

/// Writes an event to standard output.
func emit(_ event: String, _ keys: [String: Any?] = [:], at time: Int = microseconds()) {
    var object: [String: Any] = keys.mapValues { $0 ?? NSNull() }
    (object["event"], object["time_us"]) = (event, time)
    guard let line = try? JSONSerialization.data(withJSONObject: object) else { preconditionFailure("\(object)") }
    outputLock.withLock { FileHandle.standardOutput.write(line + [UInt8(ascii: "\n")]) }
}

/// Ends a command with an error.
func emitFailure(_ error: any Error, of id: Int) {
    var keys = ["message": "\(error)"]
    switch error {
    case is CancellationError, LeaseholdError.notDone(.stopped), LeaseholdError.unknown(.stopped):
        keys["code"] = "cancelled"
    case LeaseholdError.notDone(.leaseLost(let reason)): (keys["code"], keys["reason"]) = ("lost", reason.code)
    case let error as LeaseLostError: (keys["code"], keys["reason"]) = (error.code, error.reason.code)
    case let error as LeaseholdError: keys["code"] = error.code
    case let error as LeaseClient.ConfigurationError: keys["code"] = error.code
    default: keys["code"] = (error as? DriverError)?.code ?? "work_failed"
    }
    keys["class"] = (error as? LeaseholdError)?.errorClass.rawValue
    if case LeaseholdError.refused(.held(let holder, _, _)) = error { keys["holder"] = holder }
    if case LeaseholdError.refused(.paused(let pause)) = error {
        keys["by"] = pause.by
        keys["note"] = pause.note
    }
    if case .revoked(let by, let note)? = (error as? LeaseLostError)?.reason {
        keys["by"] = by
        keys["note"] = note
    }
    emit("done", ["id": id, "error": keys])
}

/// Writes warnings and errors as `log` events.
struct Log: LeaseClient.EventHandler {
    let blocks = ProcessInfo.processInfo.environment["DRIVER_LOG"] == "blocked"

    func handle(_ event: LeaseClient.Event) {
        guard event.level == .warning || event.level == .error else { return }
        emit("log", ["message": "\(event)"])
        while blocks { sleep(3_600) }
    }
}
