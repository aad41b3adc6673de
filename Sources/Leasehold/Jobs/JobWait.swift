/// How long the run of a job waits while another client holds its lease. See ``LeaseWait``.
@nonexhaustive public enum JobWait: Hashable, Sendable {
    /// The run waits for one period, or for a day if the caller names its occurrence.
    case onePeriod
    /// The run does not wait, and fails with `.refused(.held)` or `.refused(.paused)`.
    case none
    /// The run waits for this time, and then fails with `.refused(.held)` or `.refused(.paused)`.
    case upTo(Duration)
    /// The run waits until it is granted or skipped.
    case forever

    func resolved(period: Duration) -> LeaseWait {
        switch self {
        case .onePeriod: .upTo(period)
        case .none: .none
        case .upTo(let time): .upTo(time)
        case .forever: .forever
        }
    }
}
