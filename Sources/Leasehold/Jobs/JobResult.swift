internal import LeaseholdBase

/// Whether a call has run a scheduled job, or skipped it.
@nonexhaustive public enum JobResult<Value> {
    /// The body has run, and returned this value.
    case ran(Value, occurrence: String)
    /// The body has not run, because this run had completed the occurrence. If the cluster remembers the occurrence
    /// only as a hash, the run has an empty holder, and its token and times are zero.
    case skipped(ScheduledJob.Run)

    /// The occurrence of the call.
    public var occurrence: String {
        switch self {
        case .ran(_, let occurrence): occurrence
        case .skipped(let run): run.occurrence
        }
    }
}

extension JobResult: Equatable where Value: Equatable {}
extension JobResult: Sendable where Value: Sendable {}
