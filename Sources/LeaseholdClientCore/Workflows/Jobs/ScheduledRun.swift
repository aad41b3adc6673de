package import LeaseModel
package import LeaseholdBase

/// What a schedule of any form says about a run that starts now.
package struct ScheduledRun: Hashable, Sendable {
    package var request: JobRequest
    /// The time from the start of this run until the next one, if the schedule states it.
    package var nextRunIn: Nanoseconds?
    /// Set if the run starts long after its scheduled time, which suggests that the scheduler has another schedule or
    /// zone. It is the time of the start, spelled like the occurrence.
    package var lateStart: String?

    package init(_ occurrence: String, period: Nanoseconds = .zero, nextRunIn: Nanoseconds? = nil) {
        request = JobRequest(occurrence, period: period)
        self.nextRunIn = nextRunIn
    }

    /// With one period, at most two runs of a job pile up on a machine.
    package var defaultWait: Nanoseconds { request.terms.period == .zero ? .seconds(86_400) : request.terms.period }

    /// - Parameter gap: The time from the run's firing until the next one.
    static func isLate(by delay: Nanoseconds, gap: Nanoseconds) -> Bool {
        delay >= .seconds(120) && delay > min(.seconds(900), gap / 2)
    }

    /// How long before its time a firing already counts, because this machine's clock may be behind the scheduler's.
    /// - Parameter gap: The time since the firing before it.
    static func earlyTolerance(after gap: Nanoseconds) -> Nanoseconds { min(gap / 10, .seconds(60)) }
}
