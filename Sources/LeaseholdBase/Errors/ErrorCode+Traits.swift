extension ErrorCode {
    /// How an error is treated.
    package struct Traits: Sendable {
        package let errorClass: ErrorClass
        /// Nil if the JSON interface never reports the error.
        package let httpStatus: Int?
        /// Nil if no command fails with the error.
        package let exitStatus: Int32?

        fileprivate init(_ errorClass: ErrorClass, http: Int? = nil, exit: Int32? = nil) {
            (self.errorClass, httpStatus, exitStatus) = (errorClass, http, exit)
        }
    }

    package var traits: Traits {
        switch self {
        case .alreadyDone: Traits(.final, http: 409)
        case .attemptsExhausted: Traits(.final, http: 409, exit: 69)
        case .backupInterrupted: Traits(.final, exit: 69)
        case .cancelled: Traits(.final)
        case .capacityMismatch: Traits(.final, http: 409, exit: 64)
        case .commandNotFound: Traits(.final, exit: 127)
        case .commandNotRunnable: Traits(.final, exit: 126)
        case .corrupt: Traits(.final, exit: 65)
        case .deadlock: Traits(.final, exit: 64)
        case .directoryReplaced: Traits(.final, exit: 72)
        case .forceRequired: Traits(.final, exit: 69)
        case .ioError: Traits(.final, exit: 74)
        case .keyReused: Traits(.final, http: 422)
        case .malformed: Traits(.final, http: 400, exit: 70)
        case .maxHoldExceeded: Traits(.final, exit: 124)
        case .moved: Traits(.final)
        case .nameInvalid: Traits(.final, http: 400, exit: 64)
        case .notFound: Traits(.final, http: 404, exit: 66)
        case .notSupported: Traits(.final, http: 501, exit: 64)
        case .partitionCountMismatch: Traits(.final, http: 409, exit: 64)
        case .processesHidden: Traits(.final, exit: 78)
        case .stopped: Traits(.final)
        case .tooLarge: Traits(.final, http: 413, exit: 64)
        case .transferRefused: Traits(.final, http: 409, exit: 79)
        case .ttlOutOfRange: Traits(.final, http: 400, exit: 64)
        case .usage: Traits(.final, http: 400, exit: 64)
        case .versionMismatch: Traits(.final, http: 412, exit: 75)
        case .versionRequired: Traits(.final, http: 428, exit: 64)

        case .certificateInvalid: Traits(.access, exit: 78)
        case .denied: Traits(.access, http: 403, exit: 77)
        case .hostUnknown: Traits(.access, http: 421)
        case .tlsNotEnabled: Traits(.access, exit: 78)
        case .tlsRequired: Traits(.access, http: 400, exit: 78)
        case .tlsUnavailable: Traits(.access, http: 503, exit: 69)
        case .unauthenticated: Traits(.access, http: 401, exit: 77)
        case .untrustedNode: Traits(.access, exit: 78)

        case .budgetExceeded: Traits(.busy, http: 409, exit: 75)
        case .clientLimitReached: Traits(.busy)
        case .clusterRolledBack: Traits(.busy, exit: 69)
        case .diskLow: Traits(.busy, http: 503, exit: 69)
        case .held: Traits(.busy, http: 409, exit: 75)
        case .inProgress: Traits(.busy, exit: 69)
        case .inUse: Traits(.busy, exit: 73)
        case .paused: Traits(.busy, http: 409, exit: 75)
        case .quarantined: Traits(.busy, http: 503, exit: 69)
        case .quotaExceeded: Traits(.busy, http: 429, exit: 69)
        case .requestExpired: Traits(.busy, http: 410, exit: 79)
        case .stateFull: Traits(.busy, http: 429, exit: 69)
        case .unhealthy: Traits(.busy, exit: 69)

        case .noQuorum: Traits(.unavailable, http: 503, exit: 69)
        case .notReady: Traits(.unavailable, http: 503, exit: 69)
        case .overloaded: Traits(.unavailable, http: 429, exit: 69)
        case .requestTimeout: Traits(.unavailable, http: 408)
        case .unreachable: Traits(.unavailable, http: 503, exit: 69)
        case .wrongCluster: Traits(.unavailable, http: 409, exit: 78)

        case .internal: Traits(.unknown, http: 500, exit: 70)
        case .outcomeUnknown: Traits(.unknown, http: 504, exit: 76)
        case .unrecognized: Traits(.unknown, http: 500, exit: 70)

        case .claimUnknown: Traits(.ended, http: 404, exit: 79)
        case .lost: Traits(.ended, http: 410, exit: 79)
        case .staleToken: Traits(.ended, http: 409, exit: 79)
        }
    }

    package var errorClass: ErrorClass { traits.errorClass }

    /// The exit status of a command. An error that commands do not expect has the status of ``internal``.
    package var exitStatus: Int32 { traits.exitStatus ?? 70 }
}
