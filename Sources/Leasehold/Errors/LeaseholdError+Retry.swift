package import LeaseholdBase

extension LeaseholdError {
    /// What to do after an error. Decide by the class instead of the code: a later version can add codes.
    @nonexhaustive public enum Class: String, Hashable, Sendable {
        /// No retry helps.
        case final
        /// The identity or the settings of the client are refused.
        case access
        /// A definite refusal that waiting can cure, such as a held lease or a full quota.
        case busy
        /// Nothing has happened. The call can be repeated.
        case unavailable
        /// The call may have taken effect.
        case unknown
        /// The claim is gone.
        case ended

        init(_ errorClass: ErrorClass) {
            self =
                switch errorClass {
                case .final: .final
                case .access: .access
                case .busy: .busy
                case .unavailable: .unavailable
                case .unknown: .unknown
                case .ended: .ended
                }
        }

        package var core: ErrorClass {
            switch self {
            case .final: .final
            case .access: .access
            case .busy: .busy
            case .unavailable: .unavailable
            case .unknown: .unknown
            case .ended: .ended
            }
        }
    }

    /// The class of the error.
    public var errorClass: Class {
        if case .notDone(.unrecognized(_, let errorClass)) = self { errorClass } else { Class(errorCode.errorClass) }
    }

    /// Whether the same call may succeed later.
    ///
    /// After an unknown outcome, check the state first: a blind retry could act twice.
    ///
    /// ```swift
    /// catch let error as LeaseholdError where error.isTransient { … }   // call again later
    /// ```
    public var isTransient: Bool {
        if case .notDone(.leaseLost) = self { return false }
        if case .refused(.staleToken) = self { return false }
        return errorClass != .final && !isStop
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
