internal import LeaseholdBase
package import LeaseholdWire

/// Decides when work on a file system counts as hung.
///
/// It counts ticks, and reads no clock. So a process that was paused does not blame its disks.
package struct HangDetector: Sendable {
    /// What a server uses files for.
    package enum Purpose: String, Sendable, CaseIterable {
        case data = "the data directory"
        case audit = "the audit log"
        case backups = "the backups"
        case configuration = "the configuration"
        case certificates = "the certificates"
        case log = "standard error"

        fileprivate var code: ProblemCode { self == .data ? .diskHung : .fileHung }
        fileprivate var subject: String { "the disk \(self == .log ? "or reader " : "")of \(rawValue)" }
        fileprivate var advice: String { self == .log ? "check where the log goes" : "check that volume" }
    }

    private struct Operation: Sendable {
        let id: UInt64
        let purpose: Purpose
        let path: String?
        var ticks = 0

        var cause: String { "\(purpose.subject)\(path.map { " (\($0))" } ?? "") has hung for \(ticks) s" }
    }

    private static var hungTicks: Int { 5 }
    private static var ticksPerLine: Int { 60 }

    /// The oldest first. Each thread has at most a few.
    private var operations: [Operation] = []
    private var lastID: UInt64 = 0
    private var logged: [Purpose] = []

    package init() {}

    /// Returns the ID for ``end(_:)``.
    package mutating func begin(_ purpose: Purpose, at path: String?) -> UInt64 {
        lastID += 1
        operations.append(Operation(id: lastID, purpose: purpose, path: path))
        return lastID
    }

    package mutating func end(_ id: UInt64) { operations.removeAll { $0.id == id } }

    /// Call it once a second. Returns the lines for the log.
    package mutating func tick() -> [LogLine] {
        for index in operations.indices { operations[index].ticks += 1 }
        let hung = hung
        let before = exchange(&logged, with: hung.map(\.purpose))
        let due = hung.filter { !before.contains($0.purpose) || $0.ticks % Self.ticksPerLine == 0 }
        return due.map { LogLine(.warning, $0.purpose.code.rawValue, "\($0.cause); \($0.purpose.advice)") }
            + before.filter { !logged.contains($0) }.map {
                LogLine(.info, "problem_ended", "\($0.code.rawValue) has ended: \($0.subject) responds again")
            }
    }

    package var problems: [Problem] {
        hung.map { Problem($0.purpose.code, $0.cause, next: $0.purpose.advice) }
    }

    private var hung: [Operation] {
        Purpose.allCases.compactMap { purpose in
            operations.first { $0.ticks >= Self.hungTicks && $0.purpose == purpose }
        }
    }
}
