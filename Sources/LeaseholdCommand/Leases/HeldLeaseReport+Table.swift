internal import LeaseModel
internal import LeaseholdBase
package import LeaseholdReports

extension HeldLeaseReport {
    package var table: String {
        let recordRow = (record ?? nil).map { [("record", $0.contentText)] } ?? []
        var rows = [("name", name), ("claim", "\(claim)"), ("token", "\(token)")]
        if let holder { rows.append(("holder", holder)) }
        rows += [("ttl", formatDuration(ttl)), ("valid for", formatRemaining(validFor))]
        return fieldTable(rows + recordRow)
    }
}
