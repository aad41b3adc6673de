internal import LeaseholdBase

/// A text table with headings in capitals and two spaces between columns.
package struct Table: Sendable {
    /// One column.
    package struct Column: Sendable {
        let heading: String
        let isNumber: Bool

        /// A left-aligned column.
        package static func text(_ heading: String) -> Column { Column(heading: heading, isNumber: false) }
        /// A right-aligned column.
        package static func number(_ heading: String) -> Column { Column(heading: heading, isNumber: true) }
    }

    private let columns: [Column]
    private var rows: [[String]] = []
    /// Whether the table has no rows.
    package var isEmpty: Bool { rows.isEmpty }

    /// Creates a table without rows.
    package init(_ columns: [Column]) { self.columns = columns }

    /// Appends a row with one cell per column.
    package mutating func append(_ cells: [String]) {
        precondition(cells.count == columns.count, "a row has a cell for each column")
        rows.append(cells.map { $0.isEmpty ? "-" : printable($0) })
    }

    /// The formatted table.
    package var text: String {
        let headings = columns.map { $0.heading.uppercased() }
        let widths = columns.indices.map { column in
            ([headings] + rows).reduce(0) { max($0, $1[column].displayWidth) }
        }
        return ([headings] + rows).map { line($0, widths) + "\n" }.joined()
    }

    private func line(_ cells: [String], _ widths: [Int]) -> String {
        var text = ""
        for (column, cell) in cells.enumerated() {
            let padding = String(repeating: " ", count: widths[column] - cell.displayWidth)
            if column > 0 { text += "  " }
            if columns[column].isNumber {
                text += padding + cell
            } else {
                text += cell + (column == cells.count - 1 ? "" : padding)
            }
        }
        return text
    }
}

/// Formats the fields of a single object, one per line.
package func fieldTable(_ members: [(key: String, value: String)]) -> String {
    let width = members.reduce(0) { max($0, $1.key.displayWidth) }
    return members.map { member in
        let padding = String(repeating: " ", count: width - member.key.displayWidth)
        return member.key + padding + "  " + (member.value.isEmpty ? "-" : printable(member.value)) + "\n"
    }.joined()
}
