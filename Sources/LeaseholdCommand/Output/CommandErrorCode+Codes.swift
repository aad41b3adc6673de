package import CommandLineToolkit
internal import LeaseholdBase
package import LeaseholdSystem

/// The error codes of `leasehold`. Scripts depend on the codes and on their exit statuses.
extension CommandErrorCode {
    package static let nameInvalid = Self("name_invalid", exitStatus: 64)
    package static let holderInvalid = Self("holder_invalid", exitStatus: 64)
    package static let valueTooLong = Self("value_too_long", exitStatus: 64)
    package static let ttlOutOfRange = Self("ttl_out_of_range", exitStatus: 64)
    package static let capacityMismatch = Self("capacity_mismatch", exitStatus: 64)
    package static let partitionCountMismatch = Self("partition_count_mismatch", exitStatus: 64)
    package static let budgetInvalid = Self("budget_invalid", exitStatus: 64)
    package static let recordTooLong = Self("record_too_long", exitStatus: 64)
    package static let versionRequired = Self("version_required", exitStatus: 64)
    package static let nameReserved = Self("name_reserved", exitStatus: 64)
    package static let deadlock = Self("deadlock", exitStatus: 64)
    package static let notSupported = Self("not_supported", exitStatus: 64)
    package static let memberUnknown = Self("member_unknown", exitStatus: 64)
    package static let memberRefused = Self("member_refused", exitStatus: 64)
    package static let bearerTokenUnknown = Self("bearer_token_unknown", exitStatus: 64)
    package static let levelUnsupported = Self("level_unsupported", exitStatus: 64)
    package static let journalCorrupt = Self("journal_corrupt", exitStatus: 65)
    package static let snapshotCorrupt = Self("snapshot_corrupt", exitStatus: 65)
    package static let unreachable = Self("unreachable", exitStatus: 69)
    package static let noQuorum = Self("no_quorum", exitStatus: 69)
    package static let unhealthy = Self("unhealthy", exitStatus: 69)
    package static let notReady = Self("not_ready", exitStatus: 69)
    package static let overloaded = Self("overloaded", exitStatus: 69)
    package static let diskLow = Self("disk_low", exitStatus: 69)
    package static let losesQuorum = Self("loses_quorum", exitStatus: 69)
    package static let losesHolders = Self("loses_holders", exitStatus: 69)
    package static let notCaughtUp = Self("not_caught_up", exitStatus: 69)
    package static let changeInProgress = Self("change_in_progress", exitStatus: 69)
    package static let snapshotGone = Self("snapshot_gone", exitStatus: 69)
    package static let snapshotInProgress = Self("snapshot_in_progress", exitStatus: 69)
    package static let stateFull = Self("state_full", exitStatus: 69)
    package static let quotaExceeded = Self("quota_exceeded", exitStatus: 69)
    package static let quarantined = Self("quarantined", exitStatus: 69)
    package static let clusterRolledBack = Self("cluster_rolled_back", exitStatus: 69)
    package static let tlsUnavailable = Self("tls_unavailable", exitStatus: 69)
    package static let `internal` = Self("internal", exitStatus: 70)
    package static let directoryReplaced = Self("directory_replaced", exitStatus: 72)
    package static let addressInUse = Self("address_in_use", exitStatus: 73)
    package static let directoryLocked = Self("directory_locked", exitStatus: 73)
    package static let ioError = Self("io_error", exitStatus: 74)
    package static let held = Self("held", exitStatus: 75)
    package static let budgetExceeded = Self("budget_exceeded", exitStatus: 75)
    package static let versionMismatch = Self("version_mismatch", exitStatus: 75)
    package static let outcomeUnknown = Self("outcome_unknown", exitStatus: 76)
    package static let transferFailed = Self("transfer_failed", exitStatus: 76)
    package static let denied = Self("denied", exitStatus: 77)
    package static let unauthenticated = Self("unauthenticated", exitStatus: 77)
    package static let wrongIdentity = Self("wrong_identity", exitStatus: 78)
    package static let certificateInvalid = Self("certificate_invalid", exitStatus: 78)
    package static let untrustedNode = Self("untrusted_node", exitStatus: 78)
    package static let tlsRequired = Self("tls_required", exitStatus: 78)
    package static let tlsNotSpoken = Self("tls_not_spoken", exitStatus: 78)
    package static let processesHidden = Self("processes_hidden", exitStatus: 78)
    package static let ended = Self("ended", exitStatus: 79)
    package static let claimUnknown = Self("claim_unknown", exitStatus: 79)
    package static let requestExpired = Self("request_expired", exitStatus: 79)
    package static let notWaiting = Self("not_waiting", exitStatus: 79)
    package static let transferBlocked = Self("transfer_blocked", exitStatus: 79)
    package static let maxHoldExceeded = Self("max_hold_exceeded", exitStatus: 124)
    package static let commandNotRunnable = Self("command_not_runnable", exitStatus: 126)
    package static let commandNotFound = Self("command_not_found", exitStatus: 127)

    /// All codes, in the order of the documentation.
    package static let allCases: [CommandErrorCode] = [
        .usage, .nameInvalid, .holderInvalid, .valueTooLong, .ttlOutOfRange, .capacityMismatch, .budgetInvalid,
        .partitionCountMismatch, .recordTooLong, .versionRequired, .nameReserved, .deadlock,
        .notSupported, .memberUnknown, .memberRefused, .bearerTokenUnknown, .levelUnsupported, .journalCorrupt,
        .snapshotCorrupt, .unreachable, .noQuorum, .unhealthy, .notReady, .overloaded, .diskLow, .losesQuorum,
        .losesHolders, .notCaughtUp, .changeInProgress,
        .snapshotGone, .snapshotInProgress, .stateFull, .quotaExceeded, .quarantined,
        .clusterRolledBack, .tlsUnavailable, .internal,
        .directoryReplaced, .addressInUse, .directoryLocked, .ioError, .held, .budgetExceeded, .versionMismatch,
        .outcomeUnknown, .transferFailed, .denied, .unauthenticated, .wrongIdentity, .certificateInvalid,
        .untrustedNode, .tlsRequired,
        .tlsNotSpoken, .processesHidden, .ended, .claimUnknown, .requestExpired, .notWaiting, .transferBlocked,
        .maxHoldExceeded,
        .commandNotRunnable, .commandNotFound,
    ]

    /// The code with this name, if it exists.
    package init?(rawValue: String) {
        guard let code = Self.allCases.first(where: { $0.rawValue == rawValue }) else { return nil }
        self = code
    }
}

extension CommandError {
    /// A system call failed.
    package init(_ error: SystemError) { self.init(.ioError, "\(error)") }
}
