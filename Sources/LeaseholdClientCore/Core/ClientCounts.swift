/// Counters of a client since its start, for metrics and tests.
package struct ClientCounts: Hashable, Sendable {
    /// Connections that were begun, whether they were established or not.
    package var dials = 0
    package var attempts = 0
    /// Attempts that a follower forwarded to the leader.
    package var forwarded = 0
    /// Attempts that used the retry budget.
    package var retries = 0
    /// Renewals of managed leases.
    package var renewals = 0
    /// Claims that the client has ended by a release or a cancel.
    package var endedClaims = 0
    /// Answers to attempts that were no longer waited for.
    package var lateAnswers = 0
    /// Connections that were closed because the node violated the protocol.
    package var protocolErrors = 0
}
