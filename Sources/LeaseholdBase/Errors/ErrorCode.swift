/// The stable code of every error that nodes, gateways, commands and the Swift library report.
///
/// ``traits`` is the only table of their classes and statuses. The manual, the OpenAPI description and the table of the
/// conformance suite are generated from it: see `ErrorTableTests`.
package enum ErrorCode: String, Hashable, Sendable, CaseIterable {
    case addressInUse = "address_in_use"
    case alreadyDone = "already_done"
    case alreadyExists = "already_exists"
    case attemptsExhausted = "attempts_exhausted"
    case bearerTokenUnknown = "bearer_token_unknown"
    case bodyTooLong = "body_too_long"
    case budgetExceeded = "budget_exceeded"
    case budgetInvalid = "budget_invalid"
    case cancelled
    case capacityMismatch = "capacity_mismatch"
    case certificateInvalid = "certificate_invalid"
    case changeInProgress = "change_in_progress"
    case claimUnknown = "claim_unknown"
    case clientLimitReached = "client_limit_reached"
    case clusterRolledBack = "cluster_rolled_back"
    case commandNotFound = "command_not_found"
    case commandNotRunnable = "command_not_runnable"
    case crossOrigin = "cross_origin"
    case deadlock
    case denied
    case directoryLocked = "directory_locked"
    case directoryReplaced = "directory_replaced"
    case diskLow = "disk_low"
    case ended
    case headerTooLong = "header_too_long"
    case held
    case holderInvalid = "holder_invalid"
    case hostUnknown = "host_unknown"
    case `internal`
    case ioError = "io_error"
    case journalCorrupt = "journal_corrupt"
    case keyReused = "key_reused"
    case levelUnsupported = "level_unsupported"
    case losesHolders = "loses_holders"
    case losesQuorum = "loses_quorum"
    case lost
    case malformed
    case maxHoldExceeded = "max_hold_exceeded"
    case memberRefused = "member_refused"
    case memberUnknown = "member_unknown"
    case methodNotAllowed = "method_not_allowed"
    case nameInvalid = "name_invalid"
    case nameReserved = "name_reserved"
    case noQuorum = "no_quorum"
    case notCaughtUp = "not_caught_up"
    case notFound = "not_found"
    case notReady = "not_ready"
    case notSupported = "not_supported"
    case notWaiting = "not_waiting"
    case outcomeUnknown = "outcome_unknown"
    case overloaded
    case partitionCountMismatch = "partition_count_mismatch"
    case processesHidden = "processes_hidden"
    case quarantined
    case quotaExceeded = "quota_exceeded"
    case recordTooLong = "record_too_long"
    case requestExpired = "request_expired"
    case requestTimeout = "request_timeout"
    case snapshotCorrupt = "snapshot_corrupt"
    case snapshotGone = "snapshot_gone"
    case snapshotInProgress = "snapshot_in_progress"
    case staleToken = "stale_token"
    case stateFull = "state_full"
    case stopped
    case tlsNotSpoken = "tls_not_spoken"
    case tlsRequired = "tls_required"
    case tlsUnavailable = "tls_unavailable"
    case tooManyConnections = "too_many_connections"
    case tooManyNames = "too_many_names"
    case transferBlocked = "transfer_blocked"
    case transferFailed = "transfer_failed"
    case ttlOutOfRange = "ttl_out_of_range"
    case unauthenticated
    case unhealthy
    case unreachable
    case unrecognized
    case untrustedNode = "untrusted_node"
    case uriTooLong = "uri_too_long"
    case usage
    case valueTooLong = "value_too_long"
    case versionMismatch = "version_mismatch"
    case versionRequired = "version_required"
    case versionTooLarge = "version_too_large"
    case wrongCluster = "wrong_cluster"
    case wrongIdentity = "wrong_identity"
}
