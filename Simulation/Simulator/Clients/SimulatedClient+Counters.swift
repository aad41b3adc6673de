extension SimulatedClient {
    /// Results of a client's requests.
    package struct Counters: Hashable, Sendable {
        /// Requests with a response from the cluster.
        package var completed = 0
        /// Successful acquires.
        package var granted = 0
        /// Acquires refused because the lease was held.
        package var foundHeld = 0
        /// Requests with an unknown outcome.
        package var outcomeUnknown = 0
        /// Requests that had no effect.
        package var notDone = 0
        /// Completed releases.
        package var released = 0
        /// Tenures that ended without a release.
        package var lost = 0
        /// Those of them that were not renewed because their work stalled.
        package var lostToStalledWork = 0
        /// Tenures that the cluster renewed after the work had seen them expire.
        package var renewedAfterExpiration = 0
        /// Renewals for overdue work after the client was closed.
        package var renewedAfterClose = 0
        /// Graceful shutdowns.
        package var stops = 0
        /// Releases that had to wait for a free request slot during a shutdown.
        package var delayedReleases = 0
        /// Releases that failed during a shutdown.
        package var failedReleases = 0
        /// Saved snapshots.
        package var saves = 0
        /// Completed reads.
        package var reads = 0
        /// Retries by client processes that have ended.
        package var retries = 0
    }
}
