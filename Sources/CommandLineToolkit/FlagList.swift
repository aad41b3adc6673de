internal import LeaseholdBase

/// The flags in the help of a command. A long list has a heading for each group.
package struct FlagList {
    /// The group of the flags that most commands have.
    package static let commonGroup = "Common"
    private static let maxUngroupedCount = 12
    private static let maxWidth = 100

    private let flags: [Flag]

    init(_ flags: [Flag]) { self.flags = flags }

    var text: String {
        guard flags.count > Self.maxUngroupedCount else { return Self.section("", flags) }
        var groups: [String] = []
        for flag in flags where !groups.contains(flag.group) { groups.append(flag.group) }
        return groups.map { group in Self.section(group, flags.filter { $0.group == group }) }.joined(separator: "\n")
    }

    private static func section(_ group: String, _ flags: [Flag]) -> String {
        let names = flags.map { "--\($0.name)" + ($0.placeholder.map { " \($0)" } ?? "") }
        let helpWidth = maxWidth - 4 - (names.map(\.displayWidth).max() ?? 0)
        let rows = zip(names, flags).flatMap { name, flag in
            lines(of: flag.help, width: helpWidth).enumerated().map { ($0.offset == 0 ? name : "", $0.element) }
        }
        return (group.isEmpty ? "Flags:\n" : "\(group) flags:\n") + formatColumns(rows)
    }

    private static func lines(of text: String, width: Int) -> [String] {
        var lines: [String] = []
        for word in text.split(at: " ") {
            if let last = lines.last, last.displayWidth + 1 + word.displayWidth <= width {
                lines[lines.count - 1] += " " + word
            } else {
                lines.append(word)
            }
        }
        return lines
    }
}
