import Simulator

extension RunStatistics {
    /// The statistics as text, each line with a label of 12 columns.
    var lines: [String] {
        func line(_ label: String, _ counts: (count: UInt64, name: String)...) -> String {
            label.padding(to: 12) + counts.map { "\(formatNumber($0.count)) \($0.name)" }.joined(separator: ", ")
        }
        return [
            line("network", (packets, "packets"), (lostPackets, "lost"), (shortWrites, "short writes")),
            line("faults", (faults, "faults"), (overflows, "overflows"), (wrongClocks, "wrong clocks")),
            line(
                "cluster", (elections, "elections"), (entries, "entries"), (memberships, "memberships"),
                (snapshots, "snapshots"), (comparedSnapshots, "of them compared")),
            line(
                "disks", (diskFailures, "disk errors"), (detectedDamage, "damaged disks detected"),
                (comparedStarts, "restarts compared"), (backups, "backups restored")),
            line(
                "leases", (tenures, "tenures"), (queuedGrants, "after waiting"), (expirations, "expirations"),
                (acceptedWrites, "writes"), (rejectedStaleWrites, "stale writes rejected")),
            line(
                "clients", (reads, "reads"), (retries, "retries"), (watchEvents, "watch events"),
                (watchResyncs, "watches resynchronized"), (saves, "snapshots saved")),
            line(
                "checks", (checkedOperations, "operations ordered"), (undecidedNames, "leases undecided"),
                (sharedNames, "shared"), (durabilityChecks, "promises compared with disks")),
            line(
                "", (checkedExpirations, "expirations checked in \(formatNumber(expirationWatchTime / 1_000)) s"),
                (termWatchTime / 1_000, "s with stable terms")),
            line(
                "", (checkedClockEvidence, "clock deviations compared"),
                (excusedOverlaps, "overlapping holds because of wrong clocks")),
            line(
                "", (excusedMistakes, "runs with mistakes that void a guarantee"),
                (servedMistakes, "runs that must serve after their mistakes")),
            line("slowest", (driftingLeaderWatchTime, "ms for a leader with a wrong clock")),
        ] + (Percentiles(recoveryTimes).map { ["recovery    \($0.text)"] } ?? [])
    }
}

/// The distribution of times in milliseconds, by the nearest-rank method.
struct Percentiles: Encodable {
    let p50, p90, p99, max: UInt64

    init?(_ times: [UInt64]) {
        guard !times.isEmpty else { return nil }
        let sorted = times.sorted()
        func rank(_ percent: Int) -> UInt64 { sorted[(sorted.count * percent + 99) / 100 - 1] }
        (p50, p90, p99, max) = (rank(50), rank(90), rank(99), rank(100))
    }

    var text: String { "p50 \(p50) ms, p90 \(p90) ms, p99 \(p99) ms, max \(max) ms" }
}

extension String {
    /// Appends spaces up to a width.
    func padding(to width: Int) -> String { self + String(repeating: " ", count: max(0, width - count)) }
}
