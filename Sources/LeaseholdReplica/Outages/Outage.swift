package import LeaseholdBase

/// The log lines about one thing that can be down, such as a peer, the leader or the quorum.
///
/// An outage is reported once it has lasted long enough, and its end with its duration. If the subject keeps failing
/// and recovering, there is one report per ``reportInterval``, which counts the unreported outages.
package struct Outage: Sendable {
    /// What to log.
    package enum Report: Hashable, Sendable {
        /// The outage has lasted this long, and continues. `unreported` earlier ones were not logged.
        case started(lasted: Nanoseconds, unreported: Int)
        case ended(lasted: Nanoseconds)
    }

    /// The shortest time between two reports about the same subject.
    package static let reportInterval: Nanoseconds = .seconds(60)

    private let reportAfter: Nanoseconds
    private(set) var startedAt: MonotonicTime?
    private var isReported = false
    private var reports = Throttle(interval: reportInterval)
    private var unreportedCount = 0

    /// Creates the state of a subject that is up.
    /// - Parameter reportAfter: How long an outage lasts before it is reported.
    package init(reportAfter: Nanoseconds) { self.reportAfter = reportAfter }

    /// Whether the subject has been down long enough for a report.
    func isLasting(at now: MonotonicTime) -> Bool { startedAt.map { now - $0 >= reportAfter } ?? false }

    /// Records the subject's current state.
    /// - Returns: What to log, if anything.
    package mutating func update(isDown: Bool, now: MonotonicTime) -> Report? {
        guard let startedAt else {
            if isDown { self.startedAt = now }
            return nil
        }
        let lasted = now - startedAt
        if isDown {
            guard !isReported, lasted >= reportAfter, reports.allow(now: now) else { return nil }
            defer { unreportedCount = 0 }
            isReported = true
            return .started(lasted: lasted, unreported: unreportedCount)
        }
        defer { (self.startedAt, isReported) = (nil, false) }
        if isReported { return .ended(lasted: lasted) }
        if lasted >= reportAfter { unreportedCount += 1 }
        return nil
    }
}
