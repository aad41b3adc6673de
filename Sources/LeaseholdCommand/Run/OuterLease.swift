package import LeaseholdBase

/// A lease that a surrounding `leasehold run` holds. Each runner passes its own leases and the outer ones to its
/// command, so that a nested runner does not wait for its own ancestor.
package struct OuterLease: Sendable {
    /// The environment variable: `CLUSTER:TOKEN:NAME` for each lease, separated by tabs, which no name contains.
    static var variable: String { "LEASE_HELD" }
    /// The most leases that are passed on. They fit into the 128 KiB that Linux allows for one variable.
    private static var maxCount: Int { 400 }

    package let cluster: ClusterID
    package let token: FencingToken
    package let name: String

    /// Parses the variable. Invalid entries are skipped.
    package static func list(from text: String) -> [OuterLease] {
        text.split(at: "\t").compactMap { entry in
            let parts = entry.split(at: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard parts.count == 3, let cluster = ClusterID(parsing: parts[0]), let token = UInt64(parts[1])
            else { return nil }
            return OuterLease(cluster: cluster, token: FencingToken(token), name: parts[2])
        }
    }

    /// The value of the variable. Beyond the limit, the outermost leases are left out.
    package static func text(of leases: [OuterLease]) -> String {
        leases.suffix(maxCount).map { "\($0.cluster):\($0.token):\($0.name)" }.joined(separator: "\t")
    }
}
