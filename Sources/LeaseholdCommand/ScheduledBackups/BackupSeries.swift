package import LeaseholdBase

/// The scheduled backups of one data directory: their names, and which of them retention deletes.
///
/// A name is `20261226T201131Z-node1-INCARNATION-000042.backup`. The incarnation is random for each data directory.
/// So the backups of other nodes, and those from before a reinstallation or a restore, are never part of the series.
/// The last number orders the series, because the time may be wrong.
package struct BackupSeries {
    private struct Entry {
        let name: String
        let time: WallTime
        let number: UInt32
    }

    private static var suffix: String { ".backup" }

    private let owner: String
    /// Oldest first.
    private var entries: [Entry] = []
    /// The temporary files of interrupted backups of this series.
    package private(set) var leftovers: [String] = []

    /// Finds the series among the names in a directory.
    package init(node: NodeID, incarnation: Incarnation, among names: [String]) {
        owner = "node\(node)-\(hexadecimal(incarnation.rawValue))"
        for name in names {
            if let entry = entry(named: name) {
                entries.append(entry)
            } else if let final = name.removingSuffix(".tmp")?.split(atLast: ".")?.before, entry(named: final) != nil {
                leftovers.append(name)
            }
        }
        entries.sort { $0.number < $1.number }
    }

    /// When the last backup began, in whole seconds.
    package var lastTime: WallTime? { entries.last?.time }

    /// The name of the next backup.
    package func nextName(at time: WallTime) -> String { name(time, UInt64(entries.last?.number ?? 0) + 1) }

    /// The backups to delete after the next one has succeeded, so that `count` remain with it.
    package func obsoleteAfterNext(keeping count: Int) -> [String] { entries.dropLast(max(count - 1, 0)).map(\.name) }

    private func name(_ time: WallTime, _ number: UInt64) -> String {
        let date = calendarTime(time, separator: "T").replacingEach("-", with: "").replacingEach(":", with: "")
        let padding = String(repeating: "0", count: max(0, 6 - "\(number)".utf8.count))
        return "\(date)Z-\(owner)-\(padding)\(number)\(Self.suffix)"
    }

    /// Accepts only a name that this series would have chosen.
    private func entry(named name: String) -> Entry? {
        guard let digits = name.removingSuffix(Self.suffix)?.split(atLast: "-")?.after, let number = UInt32(digits),
            let time = Self.time(name.prefix(before: "Z")), name == self.name(time, UInt64(number))
        else { return nil }
        return Entry(name: name, time: time, number: number)
    }

    /// Parses `20261226T201131`.
    private static func time(_ text: String) -> WallTime? {
        guard let parts = text.split(atLast: "T"), let date = UInt32(parts.before).map(Int.init),
            let clock = UInt32(parts.after).map(Int.init)
        else { return nil }
        let days = CalendarTime.unixDay(year: date / 10_000, month: date / 100 % 100, day: date % 100)
        let seconds = days * 86_400 + clock / 10_000 * 3_600 + clock / 100 % 100 * 60 + clock % 100
        guard seconds >= 0, UInt64(seconds) <= UInt64.max / 1_000_000_000 else { return nil }
        return WallTime(UInt64(seconds) * 1_000_000_000)
    }
}
