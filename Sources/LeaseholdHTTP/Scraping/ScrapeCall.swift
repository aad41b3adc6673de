internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// Gives Prometheus series by name, from ordinary reads with the caller's permissions.
///
/// If any read fails, so does the scrape. A page without some of its series would look like health.
struct ScrapeCall: HTTPCall {
    private enum Read {
        /// - Parameter count: The jobs of the prefix on earlier pages.
        case jobs(prefix: String, after: String, count: Int)
        case lease(String, hasHistory: Bool)
        case history(ofLease: String)
        /// The first read of a group. It is linearizable, so its index keeps the next one from being stale.
        case pauses(ofGroup: Int)
        case partitions(ofGroup: Int, pauses: [Pause], minIndex: LogIndex)
        case partitionHistory(String, group: Int)
    }

    /// Enough to hide the round trips, and so few that renewals do not wait behind them.
    private static let maxReadsInFlight = 16

    var channel: CallChannel
    private let selection: ScrapeSelection
    private var results = ScrapeResults()
    private var planned: [Read]
    private var inFlight: [(request: RequestHandle, read: Read)] = []
    private var jobCount = 0
    private var partitionCount = 0
    /// For each group of the selection, the most failures of one partition.
    private var groupFailures: [Int]

    init(_ selection: ScrapeSelection, _ channel: CallChannel) {
        self.selection = selection
        self.channel = channel
        groupFailures = selection.groups.map { _ in 0 }
        planned = selection.jobPrefixes.map { .jobs(prefix: $0, after: "", count: 0) }
        planned += selection.leases.map { .lease($0, hasHistory: true) }
        planned += selection.services.map { .lease($0, hasHistory: false) }
        planned += selection.groups.indices.map { .pauses(ofGroup: $0) }
    }

    mutating func handle(_ event: CallEvent, _ core: inout ClientCore, now: MonotonicTime) throws(HTTPError) -> CallStep
    {
        if case .result(let result) = event {
            let pending = channel.pending
            guard let position = inFlight.firstIndex(where: { !pending.contains($0.request) }) else {
                throw .unexpectedAnswer
            }
            try record(try channel.answer(result), to: inFlight.remove(at: position).read, at: core.newestLogTime)
        }
        while inFlight.count < Self.maxReadsInFlight, let read = planned.popLast() { try submit(read, &core, now) }
        guard inFlight.isEmpty else { return .wait }
        for (group, count) in zip(selection.groups, groupFailures) { results.add(.groupFailures, group, count) }
        return .respond(HTTPResponse(results.text, mediaType: MetricsPage.mediaType))
    }

    private mutating func submit(_ read: Read, _ core: inout ClientCore, _ now: MonotonicTime) throws(HTTPError) {
        let groups = selection.groups
        try channel.submit(&core) { (core, timeout) throws(SubmissionError) in
            switch read {
            case .jobs(let prefix, let after, _):
                return try core.listJobs(prefix: prefix, after: after, timeout: timeout, now: now)
            case .lease(let name, _): return try core.get(name: name, timeout: timeout, now: now)
            case .history(ofLease: let name), .partitionHistory(let name, group: _):
                return try core.getHistory(of: name, timeout: timeout, now: now)
            case .pauses(let group):
                return try core.list(prefix: groups[group] + "/", limit: 1, timeout: timeout, now: now)
            case .partitions(let group, _, let minIndex):
                let request = AssignmentRequest(group: groups[group], worker: nil, knownVersion: 0, minIndex: minIndex)
                return try core.getAssignment(request, timeout: timeout, now: now)
            }
        }
        if let request = channel.pending.last { inFlight.append((request, read)) }
    }

    /// Adds the series of an answer, and plans the reads that follow from it.
    private mutating func record(_ answer: RequestAnswer, to read: Read, at logTime: LogTime) throws(HTTPError) {
        switch (read, answer) {
        case (.jobs(let prefix, _, let count), .jobs(let response)): record(response, of: prefix, after: count)
        case (.lease(let name, let hasHistory), .lease(let response)):
            results.add(.leaseHolders, name, Int(response.lease.holderCount))
            results.add(.leasePaused, name, response.pauses.isEmpty ? 0 : 1)
            if hasHistory { planned.append(.history(ofLease: name)) }
        case (.history(ofLease: let name), .history(let response)):
            results.add(.leaseFailures, name, ScrapeResults.recentFailures(in: response.tenures, now: logTime))
        case (.pauses(let group), .page(let response)):
            planned.append(.partitions(ofGroup: group, pauses: response.pauses, minIndex: response.metadata.index))
        case (.partitions(let group, let pauses, _), .assignment(let response)):
            guard case .group(let view) = response.content else { throw .unexpectedAnswer }
            record(view, ofGroup: group, pauses)
        case (.partitionHistory(_, let group), .history(let response)):
            let count = ScrapeResults.recentFailures(in: response.tenures, now: logTime)
            groupFailures[group] = max(groupFailures[group], count)
        default: throw .unexpectedAnswer
        }
    }

    private mutating func record(_ response: JobsResponse, of prefix: String, after earlierCount: Int) {
        let page = response.page
        if !selection.isCoveredByAnother(prefix) {
            let jobs = page.jobs.prefix(ScrapeSelection.maxJobs - jobCount)
            // Names are sorted, so few pauses can cover a job of one page.
            let first = jobs.first?.name ?? ""
            let last = jobs.last?.name ?? ""
            let pauses = response.pauses.filter {
                first.hasPrefix($0.prefix) || (first < $0.prefix && !(last < $0.prefix))
            }
            for job in jobs { results.add(job, pauses: pauses) }
            jobCount += jobs.count
            if jobs.count < page.jobs.count { results.isTruncated = true }
        }
        let count = earlierCount + page.jobs.count
        guard page.hasMore, let last = page.jobs.last, count <= ScrapeSelection.maxJobs else {
            return results.add(.prefixJobs, selection.label(ofPrefix: prefix), count)
        }
        planned.append(.jobs(prefix: prefix, after: last.name, count: count))
    }

    private mutating func record(_ view: GroupView, ofGroup group: Int, _ pauses: [Pause]) {
        let name = selection.groups[group]
        func isPaused(_ lease: String) -> Bool { pauses.contains { lease.hasPrefix($0.prefix) } }
        // A group whose workers have all crashed has no partitions, but the history of its first one remains.
        let partitions = (0..<max(1, view.partitions.count)).map { GroupLeaseName.partition($0, of: name) }
        let unowned = zip(partitions, view.partitions).filter { $1.owner == nil }.map(\.0)
        let pausedCount = unowned.count(where: isPaused)
        results.add(.groupPartitions, name, view.partitions.count)
        results.add(.groupUnowned, name, unowned.count - pausedCount)
        results.add(.groupUnownedInPause, name, pausedCount)
        results.add(.groupDeclined, name, view.workers.reduce(0) { $0 + $1.declinedCount })
        results.add(.groupPaused, name, isPaused(GroupLeaseName.workers(of: name)) ? 1 : 0)
        let active = partitions.filter { !isPaused($0) }
        let read = active.prefix(ScrapeSelection.maxPartitions - partitionCount)
        partitionCount += read.count
        if read.count < active.count { results.isTruncated = true }
        planned += read.map { .partitionHistory($0, group: group) }
    }
}
