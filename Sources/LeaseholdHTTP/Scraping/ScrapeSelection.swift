internal import LeaseModel
internal import LeaseholdBase

/// What a scrape by name reports on. Each list is sorted, and has no duplicates.
package struct ScrapeSelection: Hashable, Sendable {
    /// The most jobs that one scrape reads. Each has up to six series.
    static let maxJobs = 10_000
    /// The most partitions whose history one scrape reads. They have no series of their own.
    static let maxPartitions = Limits.partitionsPerGroup

    /// The empty prefix selects all jobs. So does `*`, because VictoriaMetrics drops an empty parameter.
    let jobPrefixes: [String]
    private let hasStar: Bool
    let leases: [String]
    /// Without those in ``leases``, whose series include those of a service.
    let services: [String]
    let groups: [String]

    init(_ arguments: APIArguments) throws(HTTPError) {
        func values(of key: String) -> [String] {
            let sorted = arguments.texts(key).sorted()
            return sorted.indices.filter { $0 == 0 || sorted[$0] != sorted[$0 - 1] }.map { sorted[$0] }
        }
        let leases = values(of: "leases")
        self.leases = leases
        let prefixes = values(of: "jobs")
        hasStar = prefixes.contains("*")
        jobPrefixes = hasStar ? [""] + prefixes.filter { !$0.isEmpty && $0 != "*" } : prefixes
        services = values(of: "services").filter { !leases.contains($0) }
        groups = values(of: "groups")
        guard !(jobPrefixes + leases + services + groups).isEmpty else {
            throw .usage(
                "select something with 'jobs', 'leases', 'services' or 'groups'; for the process, use /metrics")
        }
        let names = leases + services + groups + groups.map(GroupLeaseName.workers(of:))
        for name in names + jobPrefixes.filter({ !$0.isEmpty }) { try APIRequest.validate(name: name) }
    }

    /// The prefix as the request has spelled it.
    func label(ofPrefix prefix: String) -> String { prefix.isEmpty && hasStar ? "*" : prefix }

    /// Whether a shorter prefix selects all jobs of this one. Prometheus drops a series that a page has twice.
    func isCoveredByAnother(_ prefix: String) -> Bool { jobPrefixes.contains { $0 != prefix && prefix.hasPrefix($0) } }
}
