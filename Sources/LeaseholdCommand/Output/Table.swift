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
    /// The headings, and then the rows. A table can have a million rows, so they share one array.
    private var cells: [String]
    private var widths: [Int]
    /// Whether the table has no rows.
    package var isEmpty: Bool { cells.count == columns.count }

    /// Creates a table without rows.
    package init(_ columns: [Column]) {
        self.columns = columns
        cells = columns.map { $0.heading.uppercased() }
        widths = cells.map(\.displayWidth)
    }

    /// Appends a row with one cell per column.
    package mutating func append(_ row: [String]) {
        precondition(row.count == columns.count, "a row has a cell for each column")
        for column in row.indices {
            let cell = row[column].isEmpty ? "-" : printable(row[column])
            widths[column] = max(widths[column], cell.displayWidth)
            cells.append(cell)
        }
    }

    /// The formatted table.
    package var text: String {
        var text: [UInt8] = []
        func pad(_ count: Int) {
            text.append(addingCapacity: count) { $0.append(repeating: UInt8(ascii: " "), count: count) }
        }
        for index in cells.indices {
            let column = index % columns.count
            let (padding, isLast) = (widths[column] - cells[index].displayWidth, column == columns.count - 1)
            if columns[column].isNumber { pad(padding) }
            text.append(text: cells[index])
            if isLast { text.append(UInt8(ascii: "\n")) } else { pad(columns[column].isNumber ? 2 : 2 + padding) }
        }
        return String(decoding: text, as: UTF8.self)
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
