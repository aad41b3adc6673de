package import LeaseholdBase
package import LeaseholdWire

/// Logs the changes of a node's list of problems, in the words of `leasehold status`.
///
/// The event of a line is the code of its problem. A problem that comes and goes is logged once a minute.
package struct ProblemLog: Sendable {
    private struct Entry: Sendable {
        let code: ProblemCode
        let node: NodeID?
        /// Nil after the problem has ended.
        var since: MonotonicTime?
        var isLogged = false
        var nextLine = MonotonicTime.zero
    }

    /// How long a problem between nodes lasts before it is logged. Restarts and elections take less.
    package static let delay: Nanoseconds = .seconds(2)
    private static let interval: Nanoseconds = .seconds(60)

    /// At most one for each code and each member of the last minute.
    private var entries: [Entry] = []

    package init() {}

    /// Returns the lines about the problems that have begun or ended.
    /// - Parameter own: The node that logs. Other nodes log their own problems themselves.
    package mutating func update(_ problems: [Problem], at own: NodeID, now: MonotonicTime) -> [LogLine] {
        var lines: [LogLine] = []
        for problem in problems
        where problem.code.isBetweenNodes || problem.node == own && !problem.code.isLoggedByItsSource {
            let known = entries.firstIndex { $0.code == problem.code && $0.node == problem.node }
            if known == nil { entries.append(Entry(code: problem.code, node: problem.node)) }
            let index = known ?? entries.count - 1
            let since = entries[index].since ?? now
            entries[index].since = since
            guard !entries[index].isLogged, now >= entries[index].nextLine,
                !problem.code.isBetweenNodes || now - since >= Self.delay
            else { continue }
            (entries[index].isLogged, entries[index].nextLine) = (true, now + Self.interval)
            let isError = [.noQuorum, .notGranting, .restoreConflict].contains(problem.code)
            lines.append(LogLine(isError ? .error : .warning, problem.code.rawValue, problem.sentence))
        }
        for (index, entry) in entries.enumerated() {
            guard let since = entry.since, !problems.contains(where: { $0.code == entry.code && $0.node == entry.node })
            else { continue }
            (entries[index].since, entries[index].isLogged) = (nil, false)
            guard entry.isLogged else { continue }
            let (subject, seconds) = (Problem.subject(entry.node), (now - since).milliseconds / 1_000)
            lines.append(
                LogLine(.info, "problem_ended", "\(subject): \(entry.code.rawValue) has ended after \(seconds) s"))
        }
        entries.removeAll { $0.since == nil && now >= $0.nextLine }
        return lines
    }
}

extension ProblemCode {
    /// Whether the problem is derived from the reports of several nodes.
    fileprivate var isBetweenNodes: Bool {
        switch self {
        case .noQuorum, .notGranting, .nodeUnreachable, .nodeCutOff, .linkDown, .nodeBehind: true
        default: false
        }
    }

    /// Whether the code that finds the problem logs it, under the same code: because the node's loop may hang or end,
    /// because a gateway has the problem too, or because each occurrence matters.
    fileprivate var isLoggedByItsSource: Bool {
        switch self {
        case .diskHung, .fileHung, .diskRolledBack, .logDiverged, .stateDiverged, .stateDisputed, .stopWaiting,
            .certificateInvalid, .certificateExpires, .configurationInvalid, .backupFailed, .automationWaiting,
            .clockWrong:
            true
        default: false
        }
    }
}
