/// The stable code of every error that nodes, gateways, commands and libraries report.
///
/// Causes to which a program reacts alike share a code. The message tells them apart.
///
/// ``traits`` is the only table of their classes and statuses. The manual, the OpenAPI description and the table of the
/// conformance suite are generated from it: see `ErrorTableTests`.
package enum ErrorCode: String, Hashable, Sendable, CaseIterable {
    case alreadyDone = "already_done"
    case attemptsExhausted = "attempts_exhausted"
    case backupInterrupted = "backup_interrupted"
    case budgetExceeded = "budget_exceeded"
    case cancelled
    case capacityMismatch = "capacity_mismatch"
    case certificateInvalid = "certificate_invalid"
    case claimUnknown = "claim_unknown"
    case clientLimitReached = "client_limit_reached"
    case clusterRolledBack = "cluster_rolled_back"
    case commandNotFound = "command_not_found"
    case commandNotRunnable = "command_not_runnable"
    case corrupt
    case deadlock
    case denied
    case directoryReplaced = "directory_replaced"
    case diskLow = "disk_low"
    case forceRequired = "force_required"
    case held
    case hostUnknown = "host_unknown"
    case inProgress = "in_progress"
    case inUse = "in_use"
    case `internal`
    case ioError = "io_error"
    case keyReused = "key_reused"
    case lost
    case malformed
    case maxHoldExceeded = "max_hold_exceeded"
    case moved
    case nameInvalid = "name_invalid"
    case noQuorum = "no_quorum"
    case notFound = "not_found"
    case notReady = "not_ready"
    case notSupported = "not_supported"
    case outcomeUnknown = "outcome_unknown"
    case overloaded
    case partitionCountMismatch = "partition_count_mismatch"
    case paused
    case processesHidden = "processes_hidden"
    case quarantined
    case quotaExceeded = "quota_exceeded"
    case requestExpired = "request_expired"
    case requestTimeout = "request_timeout"
    case staleToken = "stale_token"
    case stateFull = "state_full"
    case stopped
    case tlsNotEnabled = "tls_not_enabled"
    case tlsRequired = "tls_required"
    case tlsUnavailable = "tls_unavailable"
    case tooLarge = "too_large"
    case transferRefused = "transfer_refused"
    case ttlOutOfRange = "ttl_out_of_range"
    case unauthenticated
    case unhealthy
    case unreachable
    case unrecognized
    case untrustedNode = "untrusted_node"
    case usage
    case versionMismatch = "version_mismatch"
    case versionRequired = "version_required"
    case wrongCluster = "wrong_cluster"

    /// Nil if this build does not know the name.
    package init?(named name: String) {
        guard let code = Self.allCases.first(where: { $0.rawValue == name }) else { return nil }
        self = code
    }
}
