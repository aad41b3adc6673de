internal import LeaseModel
internal import LeaseholdBase
package import LeaseholdReports
internal import LeaseholdWire

extension LeaseReport {
    /// The text form of a single lease. An exclusive lease shows its claim only together with the queue.
    package var table: String { claimTables + pauses.notice }

    private var claimTables: String {
        let isWide = queue != nil
        var fields = [("name", lease.name), ("held", lease.holders.isEmpty ? "no" : "yes")]
        if isWide { fields.append(("index", "\(index)")) }
        if let staleness { fields.append(("staleness", formatRemaining(staleness))) }
        if lease.capacity != 1 {
            fields.append(("capacity", Self.text(capacity: lease.capacity)))
        }
        if lease.waiterCount > 0 { fields.append(("waiting", "\(lease.waiterCount)")) }
        if lease.recordVersion > 0 { fields.append(("record version", "\(lease.recordVersion)")) }
        if let run = lastSuccess ?? nil {
            fields.append(
                ("last success", "for \(run.occurrence) by \(run.holder) at \(calendarTime(run.endedAt)) UTC"))
        }
        if let holder = lease.holders.first, lease.capacity == 1, lease.holders.count == 1, !isWide {
            fields += [
                ("holder", holder.label), ("token", "\(holder.token)"),
                ("remaining", formatRemaining(holder.remaining)),
            ]
            fields += holder.details?.fields ?? []
            if !holder.value.isEmpty { fields.append(("value", holder.valueText)) }
            return fieldTable(fields)
        }
        var text = fieldTable(fields)
        if !lease.holders.isEmpty {
            text += "\n" + holderTable.text
        }
        if !lease.lockDelays.isEmpty {
            var table = Table([.text("lock-delay of"), .number("token"), .number("claim"), .number("remaining")])
            for delay in lease.lockDelays {
                table.append([delay.label, "\(delay.token)", "\(delay.claimID)", formatRemaining(delay.remaining)])
            }
            text += "\n" + table.text
        }
        if let queue, !queue.isEmpty {
            var table = Table([
                .text("waits"), .number("claim"), .number("capacity"), .number("remaining"), .number("waited"),
            ])
            for waiter in queue {
                table.append([
                    waiter.label, "\(waiter.claimID)", Self.text(capacity: waiter.capacity),
                    formatRemaining(waiter.remaining), waiter.waited.map { formatRemaining($0) } ?? "",
                ])
            }
            text += "\n" + table.text
        }
        return text
    }

    /// The holders, with a further column for each detail that any of them has.
    private var holderTable: Table {
        let details: [(title: String, text: (HolderDetails) -> String)] = [
            ("identity", \.identity), ("occurrence", \.occurrence), ("ending", \.revocationText),
        ]
        let shown = details.filter { detail in lease.holders.contains { $0.details.map(detail.text)?.isEmpty == false }
        }
        var table = Table(Self.columns + shown.map { .text($0.title) })
        for holder in lease.holders {
            table.append(Self.cells(of: holder) + shown.map { holder.details.map($0.text) ?? "" })
        }
        return table
    }

    private static let columns: [Table.Column] = [
        .text("holder"), .number("token"), .number("claim"), .number("capacity"), .number("held for"),
        .number("remaining"), .text("value"),
    ]

    private static func cells(of holder: LeaseView.Holder) -> [String] {
        [
            holder.label, "\(holder.token)", "\(holder.claimID)", text(capacity: holder.capacity),
            holder.details.map { formatRemaining($0.duration) } ?? "", formatRemaining(holder.remaining),
            holder.valueText,
        ]
    }

    /// The columns of a list. They add the name and the version of the record.
    package static let listColumns: [Table.Column] = [.text("name"), .number("record")] + columns

    /// The lease's rows in a list, one per holder and lock-delay. A lease that has only waiters gets one row.
    package var rows: [[String]] {
        let version = lease.recordVersion > 0 ? "\(lease.recordVersion)" : "-"
        var rows = lease.holders.map { holder in
            var cells = Self.cells(of: holder)
            if let revocation = holder.details?.revocation { cells[0] += " (revoked by \(revocation.by))" }
            return cells
        }
        for delay in lease.lockDelays {
            let remaining = formatRemaining(delay.remaining)
            rows.append(["(lock-delay of \(delay.label))", "\(delay.token)", "\(delay.claimID)", "", "", remaining, ""])
        }
        if rows.isEmpty, lease.waiterCount > 0 { rows = [["(\(lease.waiterCount) waiting)", "", "", "", "", "", ""]] }
        return rows.map { [lease.name, version] + $0 }
    }
}

extension LeaseView.Holder {
    /// The value as text, or in Base64 if it is not text.
    var valueText: String { LeaseReport.text(value) ?? "base64:" + base64(value) }
}

extension HolderDetails {
    /// When the lease was granted, and how long ago.
    var sinceText: String { "\(calendarTime(grantedAt)) UTC (\(formatRemaining(duration)))" }

    fileprivate var revocationText: String { revocation.map { "revoked" + $0.attribution } ?? "" }

    /// The fields of a single holder that have a value.
    fileprivate var fields: [(String, String)] {
        [("since", sinceText), ("identity", identity), ("occurrence", occurrence), ("ending", revocationText)]
            .filter { !$1.isEmpty }
    }
}
