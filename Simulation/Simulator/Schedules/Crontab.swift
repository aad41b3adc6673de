internal import LeaseholdBase
internal import LeaseholdClientCore

/// A time zone whose offset changes once. Times are Unix seconds.
struct SimulatedZone {
    let oldOffset: Int
    let newOffset: Int
    let changesAt: Int

    func offset(at time: Int) -> Int { time < changesAt ? oldOffset : newOffset }

    /// The zone as a client reads it from a TZif file.
    var rules: ZoneRules? {
        func bigEndian(_ number: Int, bytes: Int) -> [UInt8] {
            (0..<bytes).reversed().map { UInt8(truncatingIfNeeded: number >> (8 * $0)) }
        }
        func header(transitions: Int, types: Int) -> [UInt8] {
            let counts = [0, 0, 0, transitions, types, 0].flatMap { bigEndian($0, bytes: 4) }
            return Array("TZif2".utf8) + [UInt8](repeating: 0, count: 15) + counts
        }
        var file = header(transitions: 0, types: 0) + header(transitions: 1, types: 2)
        file += bigEndian(changesAt, bytes: 8) + [1]
        for offset in [oldOffset, newOffset] { file += bigEndian(offset, bytes: 4) + [0, 0] }
        file += "\n\n".utf8
        return try? unsafe ZoneRules(file: file.span.bytes)
    }
}

/// One line of a crontab, and the times at which cron starts it.
///
/// The times come from a daemon that wakes up each minute, as cron does. It shares no code with the clients' parser.
struct Crontab {
    let expression: String
    /// Unix seconds in ascending order, for more than a week before and after the run.
    let firings: [Int]

    /// Draws a schedule whose times and gaps fall into the hours after `start`.
    init(near start: Int, in zone: SimulatedZone, _ random: inout RandomSource) {
        func list(_ values: [Int]) -> (text: String, values: [Int]) {
            (values.map(String.init).joined(separator: ","), values)
        }
        let step = [1, 5, 10, 20, 30][random.integer(in: 0...4)]
        var minutes = (text: "*/\(step)", values: Array(stride(from: 0, to: 60, by: step)))
        if random.chance(1, in: 2) {
            minutes = list((0...random.integer(in: 0...2)).map { _ in random.integer(in: 0...59) })
        }
        let firstHour = (start + zone.oldOffset) / 3_600
        var hours = (text: "*", values: Array(0..<24))
        if random.chance(1, in: 2) { hours = list((0..<2).map { _ in (firstHour + random.integer(in: 0...2)) % 24 }) }
        let everyDay = (text: "*", values: Array(0..<7))
        let days = [everyDay, everyDay, (text: "mon-fri", values: Array(1...5)), (text: "6-7", values: [6, 0])][
            random.integer(in: 0...3)]
        expression = "\(minutes.text) \(hours.text) * * \(days.text)"

        func matches(_ local: Int) -> Bool {
            minutes.values.contains(local / 60 % 60) && hours.values.contains(local / 3_600 % 24)
                && days.values.contains((local / 86_400 + 4) % 7)
        }
        let isWild = minutes.text.hasPrefix("*") || hours.text.hasPrefix("*")
        let wakeUps = stride(from: start - 8 * 86_400, to: start + 8 * 86_400, by: 60)
        // A job with fixed times catches up on skipped minutes, and waits while the clock repeats some.
        var handledThrough = start - 8 * 86_400 + zone.oldOffset
        firings = wakeUps.filter { time in
            let local = time + zone.offset(at: time)
            defer { handledThrough = max(handledThrough, local) }
            return isWild
                ? matches(local) : stride(from: handledThrough + 60, through: local, by: 60).contains(where: matches)
        }
    }
}
