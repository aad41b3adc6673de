import LeaseholdBase

/// How far the work under a tenure has come.
///
///     notBegun ──▶ running ──(its grace ends)──▶ interrupted ──(allowance ends, or client closes)──▶ overdue
///                     └──────────(no grace and its time ends, or client closes)─────────────────────────▲
///
/// Every phase can lead to `returned`, which is final. A request to stop, a hang and the end of the lease can come in any
/// phase, so ``TenureValidity`` keeps them separately.
enum WorkPhase: Hashable, Sendable {
    /// Whether the work had missed a deadline when it returned.
    enum Lateness: Hashable, Sendable {
        case none
        case interrupted
        case overdue(OverdueWork)
    }

    /// A lease without a scope stays in this phase, because the client does not know its work.
    case notBegun
    case running
    /// The grace has ended, so the work cannot use the lease, except for one save.
    case interrupted(at: MonotonicTime, hasSaved: Bool)
    /// The work has not returned in time after a stop. It too gets one save, unless it has had that before.
    case overdue(OverdueWork, hasSaved: Bool)
    case returned(Lateness)

    var isRunning: Bool {
        switch self {
        case .running, .interrupted, .overdue: true
        case .notBegun, .returned: false
        }
    }

    var hasReturned: Bool {
        if case .returned = self { true } else { false }
    }

    var lateness: Lateness {
        switch self {
        case .notBegun, .running: .none
        case .interrupted: .interrupted
        case .overdue(let work, _): .overdue(work)
        case .returned(let lateness): lateness
        }
    }

    mutating func becomeOverdue(_ work: OverdueWork) {
        switch self {
        case .notBegun, .running: self = .overdue(work, hasSaved: false)
        case .interrupted(_, let hasSaved), .overdue(_, let hasSaved): self = .overdue(work, hasSaved: hasSaved)
        case .returned: break
        }
    }

    /// Returns whether late work still had its one save.
    mutating func takeLateSave() -> Bool {
        switch self {
        case .interrupted(let time, hasSaved: false): self = .interrupted(at: time, hasSaved: true)
        case .overdue(let work, hasSaved: false): self = .overdue(work, hasSaved: true)
        case .notBegun, .running, .interrupted, .overdue, .returned: return false
        }
        return true
    }
}

/// The first request that the work under a tenure should stop.
struct StopRequest: Hashable, Sendable {
    let time: MonotonicTime
    /// Whether the request came from the client, because it closes.
    let isByClose: Bool
    /// When the grace of the work ends, once it has begun.
    var graceEnd = MonotonicTime.never
}
