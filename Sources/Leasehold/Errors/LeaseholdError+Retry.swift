extension LeaseholdError {
    /// Whether the same call may succeed later.
    ///
    /// After an unknown outcome, check the state first: a blind retry could act twice.
    ///
    /// ```swift
    /// catch let error as LeaseholdError where error.isTransient { … }   // call again later
    /// ```
    public var isTransient: Bool {
        switch self {
        case .refused(let refusal):
            switch refusal {
            case .held, .ended, .claimUnknown, .notWaiting, .transferBlocked, .quotaExceeded, .recordQuotaExceeded,
                .budgetExceeded,
                .requestExpired:
                true
            case .nameInvalid, .holderInvalid, .valueTooLong, .ttlOutOfRange, .capacityMismatch, .budgetInvalid,
                .notSupported, .malformed, .recordTooLong, .versionMismatch, .versionRequired, .nameReserved,
                .partitionCountMismatch, .jobInvalid, .attemptsExhausted:
                false
            }
        case .notDone(.stopped), .notDone(.system), .notDone(.leaseLost), .notDone(.deadlock), .unknown(.stopped),
            .notDone(.tooManyNames), .unknown(.unexpectedAnswer):
            false
        case .notDone, .unknown: true
        }
    }

    /// The delay before the next call that the cluster asked for, if it did.
    public var retryAfter: Duration? {
        switch self {
        case .notDone(.unavailable(_, let delay)), .notDone(.notReady(_, let delay)): delay
        case .notDone(.quarantined(let remaining)): remaining
        default: nil
        }
    }
}
