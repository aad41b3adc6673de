package import LeaseholdBase

/// The stable name of a kind of problem. The page `operate/monitoring.md` has a row for each.
package enum ProblemCode: String, Sendable, CaseIterable {
    case noQuorum = "no_quorum"
    case notGranting = "not_granting"
    case nodeUnreachable = "node_unreachable"
    case nodeCutOff = "node_cut_off"
    case linkDown = "link_down"
    case nodeBehind = "node_behind"
    case stopWaiting = "stop_waiting"
    case changePending = "change_pending"
    case clockWrong = "clock_wrong"
    case diskLow = "disk_low"
    case diskSlow = "disk_slow"
    case diskHung = "disk_hung"
    case diskRolledBack = "disk_rolled_back"
    case logDiverged = "log_diverged"
    case stateDiverged = "state_diverged"
    case stateDisputed = "state_disputed"
    case fileHung = "file_hung"
    case fileMissing = "file_missing"
    case configurationInvalid = "configuration_invalid"
    case nodeListsDiffer = "node_lists_differ"
    case automationWaiting = "automation_waiting"
    case certificateInvalid = "certificate_invalid"
    case certificateExpires = "certificate_expires"
    case clientAuthExpires = "client_auth_expires"
    case clientsRefused = "clients_refused"
    case overloaded
    case auditFailed = "audit_failed"
    case backupFailed = "backup_failed"
    case restoreConflict = "restore_conflict"
    case quarantine
    case stateFull = "state_full"
    /// A kind that only a later version knows.
    case other

    /// Whether the problem can be the reason why a voter does not count.
    var explainsMissingVoter: Bool {
        switch self {
        case .nodeUnreachable, .nodeCutOff, .linkDown, .diskLow, .diskSlow, .diskHung, .diskRolledBack, .logDiverged,
            .stateDiverged:
            true
        default: false
        }
    }
}

/// Something that an operator should repair.
package struct Problem: Hashable, Sendable, CustomStringConvertible {
    package let code: ProblemCode
    /// Set by ``Diagnosis``. Nil there if the problem concerns the whole cluster.
    package var node: NodeID?
    package let cause: String
    package let nextStep: String

    private static var maxCauseBytes: Int { 512 }

    package init(_ code: ProblemCode, _ cause: String, next nextStep: String) {
        (self.code, self.cause, self.nextStep) = (code, cause, nextStep)
    }

    /// The same problem, attributed to a node.
    func at(_ node: NodeID) -> Problem {
        var problem = self
        problem.node = node
        return problem
    }

    package var description: String { "\(sentence) (\(code.rawValue))" }

    /// The description without the code.
    package var sentence: String { "\(Self.subject(node)): \(cause); \(nextStep)" }

    package static func subject(_ node: NodeID?) -> String { node.map { "node \($0)" } ?? "cluster" }

    func encode(into bytes: inout [UInt8]) {
        bytes.append(shortText: code.rawValue)
        bytes.append(longText: cause, upTo: Self.maxCauseBytes)
        bytes.append(shortText: nextStep)
    }

    init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        let name = try reader.shortText(upTo: 255)
        code = ProblemCode.allCases.first { $0.rawValue == name } ?? .other
        cause = try reader.longText(upTo: Self.maxCauseBytes)
        nextStep = try reader.shortText(upTo: 255)
    }
}

extension PortLoad {
    /// The problem of a lasting overload.
    /// - Parameter port: Such as "HTTP port".
    package func problem(at port: String, now: MonotonicTime) -> Problem? {
        switch overload.lastingOverload(now: now) {
        case .renewals: problemWithRenewals(at: port)
        case .handshakes:
            Problem(
                .overloaded, "it lacks CPU time for the TLS handshakes at its \(port)",
                next: "give it more CPU, or start clients more slowly, and restart no node meanwhile")
        case .otherRequests:
            Problem(
                .overloaded, "it lacks CPU time for the requests at its \(port), and serves holders first",
                next: "give it more CPU, or find the clients that send so many")
        case nil: nil
        }
    }

    private func problemWithRenewals(at port: String) -> Problem {
        let shortage = "it lacks CPU time for the renewals at its \(port)"
        let remedy = "give it more CPU, or use longer TTLs or fewer clients"
        return switch cause {
        case .severalIdentities, .identity(.anonymous):
            Problem(.overloaded, "\(shortage), and refuses new claims", next: remedy)
        case .identity(let identity):
            Problem(
                .overloaded, "\(shortage), and refuses new claims of \(identity), its busiest holder",
                next: "\(remedy); if that client misbehaves, stop it with leasehold rule block")
        case .otherInput:
            Problem(
                .overloaded, "\(shortage), because their connections carry much other input",
                next: "find the clients that send so much, or give it more CPU")
        }
    }
}

extension MetricsPage {
    /// Adds the number of problems of each kind.
    package mutating func addProblems(_ problems: [Problem]) {
        addGauges(
            "leasehold_problems", "The problems that this process knows of, by code.", by: "code",
            ProblemCode.allCases.map { code in (code.rawValue, UInt64(problems.count { $0.code == code })) })
    }
}
