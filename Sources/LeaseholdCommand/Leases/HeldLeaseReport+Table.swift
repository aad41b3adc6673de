internal import LeaseModel
internal import LeaseholdBase
package import LeaseholdReports

extension HeldLeaseReport {
    package var table: String {
        let recordRow = (record ?? nil).map { [("record", $0.contentText)] } ?? []
        let rows = [
            ("name", name), ("claim", "\(claim)"), ("token", "\(token)"), ("holder", holder ?? ""),
            ("ttl", ttl.map(formatDuration) ?? ""), ("valid for", formatRemaining(validFor)),
        ]
        return fieldTable(rows + recordRow)
    }
}
