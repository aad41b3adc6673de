internal import LeaseholdBase
package import LeaseholdReports

extension HeldLeaseReport {
    /// The form for people.
    package var table: String {
        fieldTable([
            ("name", name), ("claim", "\(claim)"), ("token", "\(token)"), ("holder", holder ?? ""),
            ("ttl", ttl.map(formatDuration) ?? ""), ("valid for", formatRemaining(validFor)),
        ])
    }
}
