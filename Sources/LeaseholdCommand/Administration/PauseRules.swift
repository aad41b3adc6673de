package import CommandLineToolkit
package import LeaseModel
package import LeaseholdBase

extension PauseRequest {
    /// The request that replaces the pause of the same prefix. It keeps that pause's note unless it has its own.
    ///
    /// The command line decides this from a read, so it misses a pause that arrives between the read and the request.
    /// - Throws: An error if the pause would end sooner than before, unless `isForced` is set.
    package init(
        prefix: String, duration: Nanoseconds?, by: String, note: String?, replacing earlier: Pause?, isForced: Bool
    ) throws(CommandError) {
        if let earlier, let duration, !isForced, duration < (earlier.remaining ?? Nanoseconds(.max)) {
            throw CommandError(
                .forceRequired,
                "nothing was done: \(earlier.summary); a pause of \(formatDuration(duration)) would end it sooner, "
                    + "so add --force if you mean that")
        }
        // The cluster may have put the author's name before a note, which then exceeds the limit of a request.
        var kept = earlier?.note ?? ""
        while kept.utf8.count > Limits.noteBytes { kept.unicodeScalars.removeLast() }
        self.init(prefix: prefix, duration: duration, by: by, note: note ?? kept)
    }
}

/// What the cluster knows under the prefix of a pause.
package struct PauseCoverage: Sendable {
    /// The claims that hold a lease.
    package var holderCount: Int
    /// The scheduled jobs, whether or not they run.
    package var jobCount: Int
    /// Whether there is a record, a queue or a lock-delay.
    package var hasOtherState: Bool

    package init(holderCount: Int = 0, jobCount: Int = 0, hasOtherState: Bool = false) {
        self.holderCount = holderCount
        self.jobCount = jobCount
        self.hasOtherState = hasOtherState
    }

    /// Whether the prefix may be mistyped. That is not certain, because the cluster does not know an idle lock.
    package var isEmpty: Bool { holderCount == 0 && jobCount == 0 && !hasOtherState }

    /// A phrase such as `it covers 2 holders and 1 job`.
    package var summary: String {
        let holders = holderCount == 1 ? "1 holder" : "\(holderCount) holders"
        let jobs = jobCount == 1 ? "1 job" : "\(jobCount) jobs"
        return "it covers \(holders) and \(jobs)" + (holderCount > 0 ? ", and holders keep their leases" : "")
    }
}
