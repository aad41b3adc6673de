internal import LeaseholdBase

/// Why a cron expression is refused.
package struct CronError: Error, Hashable, Sendable {
    /// Continues a sentence whose subject is the schedule.
    package let cause: String

    init(_ cause: String) { self.cause = cause }
}

extension CronSchedule {
    private static let maxBytes = 1_000
    private static let shorthands = [
        (word: "@hourly", fields: "0 * * * *"), (word: "@daily", fields: "0 0 * * *"),
        (word: "@midnight", fields: "0 0 * * *"), (word: "@weekly", fields: "0 0 * * 0"),
        (word: "@monthly", fields: "0 0 1 * *"), (word: "@yearly", fields: "0 0 1 1 *"),
        (word: "@annually", fields: "0 0 1 1 *"),
    ]

    /// Parses the five fields of crontab(5), or a word such as `@daily`. Refuses what schedulers read differently.
    /// - Parameter allowsKubernetesForms: Whether to accept `?` and a step after one value, which Debian's cron refuses.
    package init(_ expression: String, allowsKubernetesForms: Bool = true) throws(CronError) {
        guard expression.utf8.count <= Self.maxBytes else { throw CronError("is longer than \(Self.maxBytes) bytes") }
        let kinds: [CronField.Kind] = [.minute, .hour, .dayOfMonth, .month, .dayOfWeek]
        let words = zip(try Self.fields(of: expression), kinds).map { field, kind in
            let text = allowsKubernetesForms ? kind.replacingKubernetesForms(in: field) : field
            return text == "*/1" ? "*" : text
        }
        minutes = try CronField(words[0], as: .minute)
        hours = try CronField(words[1], as: .hour)
        daysOfMonth = try CronField(words[2], as: .dayOfMonth)
        months = try CronField(words[3], as: .month)
        daysOfWeek = try CronField(words[4], as: .dayOfWeek)
        try checkDays(ofMonth: words[2], ofWeek: words[4])
    }

    private static func fields(of expression: String) throws(CronError) -> [String] {
        let words = Array(expression.unicodeScalars).split(whereSeparator: \.properties.isWhitespace).map {
            String(decoding: $0.flatMap(\.utf8), as: UTF8.self)
        }
        if let word = words.first, word.hasPrefix("@") {
            guard word != "@reboot" else {
                throw CronError("has no times, because each machine boots at another one: name the occurrence instead")
            }
            guard words.count == 1, let shorthand = shorthands.first(where: { $0.word == word }) else {
                throw CronError(
                    "is unknown: use five fields, or one of \(shorthands.map(\.word).joined(separator: ", "))")
            }
            return shorthand.fields.split(at: " ")
        }
        if words.first?.contains("=") == true {
            throw CronError("begins with a variable: give the time zone separately")
        }
        guard words.count != 5 else { return words }
        let expected = "give the five of crontab, which are minute, hour, day of the month, month and day of the week"
        guard words.count == 6 || words.count == 7 else {
            throw CronError("has \(words.count) \(words.count == 1 ? "field" : "fields"): \(expected)")
        }
        throw CronError(
            "has \(words.count) fields: \(expected). Leave out blanks in a list, the command, "
                + "and the seconds and years of Quartz and Spring")
    }

    private func checkDays(ofMonth: String, ofWeek: String) throws(CronError) {
        // Debian's cron requires both fields if one begins with a star. Other schedulers fire if either one matches.
        if ofMonth != "*", ofWeek != "*", ofMonth.contains("*") || ofWeek.contains("*") {
            throw CronError(
                "has a * with a step or in a list in one field of days, and restricts the other. Some schedulers then "
                    + "require both fields, and others either one: use only one field, or list the days without a *")
        }
        let longestMonths = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]
        let hasDate = months.values.contains { daysOfMonth.values[0] <= longestMonths[$0 - 1] }
        guard hasDate || isEitherDayEnough else { throw CronError("never fires, because its months lack its days") }
    }
}

/// One field of a cron expression: a list of numbers, names and ranges, with steps.
struct CronField: Hashable, Sendable {
    struct Kind {
        static let minute = Kind(title: "minute", range: 0...59)
        static let hour = Kind(title: "hour", range: 0...23)
        static let dayOfMonth = Kind(title: "day of the month", range: 1...31)
        static let month = Kind(
            title: "month", range: 1...12,
            names: ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"])
        static let dayOfWeek = Kind(
            title: "day of the week", range: 0...7, names: ["sun", "mon", "tue", "wed", "thu", "fri", "sat"])

        let title: String
        let range: ClosedRange<Int>
        /// The names of the values, from the lowest one on.
        var names: [String] = []

        /// Whether both 0 and 7 mean Sunday.
        fileprivate var isWeek: Bool { range == Self.dayOfWeek.range }
    }

    /// In ascending order, and never empty. Sunday is 0.
    let values: [Int]
    let beginsWithStar: Bool

    init(_ text: String, as kind: Kind) throws(CronError) {
        var found: [Int] = []
        for item in text.split(at: ",", omittingEmptySubsequences: false) {
            found += try kind.values(of: item).map { kind.isWeek ? $0 % 7 : $0 }
        }
        values = kind.range.filter(found.contains)
        beginsWithStar = text.hasPrefix("*")
    }

    func contains(_ value: Int) -> Bool { values.contains(value) }
}

extension CronField.Kind {
    /// Writes `*` for `?`, and a range for `5/15`. In Kubernetes, that range ends with the field, and a week on Saturday.
    fileprivate func replacingKubernetesForms(in field: String) -> String {
        field.split(at: ",", omittingEmptySubsequences: false).map { item in
            guard let (start, step) = item.split(atLast: "/") else { return item == "?" ? "*" : item }
            guard value(of: start) != nil else { return start == "?" ? "*/\(step)" : item }
            // Like a star, such a field fires in both copies of a repeated hour.
            if value(of: start) == 0, !isWeek { return "*/\(step)" }
            return "\(start)-\(isWeek ? 6 : range.upperBound)/\(step)"
        }.joined(separator: ",")
    }

    /// Parses `*`, a value or a range. `*` and a range may have a step.
    fileprivate func values(of item: String) throws(CronError) -> StrideThrough<Int> {
        let parts = item.split(at: "/", maxSplits: 1, omittingEmptySubsequences: false)
        guard let step = parts.count == 1 ? 1 : Self.number(parts[1]), step > 0 else {
            throw error(in: item, "a step is a number above 0")
        }
        if parts[0] == "*" { return stride(from: range.lowerBound, through: range.upperBound, by: step) }
        let ends = parts[0].split(at: "-", maxSplits: 1, omittingEmptySubsequences: false)
        guard let first = value(of: ends[0]), let last = value(of: ends[ends.count - 1]) else {
            let words = names.isEmpty ? "" : ", or \(names[0]) to \(names[names.count - 1])"
            throw error(in: item, "use * or \(range.lowerBound) to \(range.upperBound)\(words)")
        }
        guard parts.count == 1 || ends.count == 2 else {
            throw error(in: item, "a step needs * or a range, as in \(first)-\(range.upperBound)/\(step)")
        }
        guard first <= last else {
            throw error(in: item, "a range must ascend" + (isWeek ? "; write 7 for a Sunday at its end" : ""))
        }
        return stride(from: first, through: last, by: step)
    }

    private func value(of text: String) -> Int? {
        if let position = names.firstIndex(of: text.asciiLowercased) { return range.lowerBound + position }
        return Self.number(text).flatMap { range.contains($0) ? $0 : nil }
    }

    private static func number(_ text: String) -> Int? {
        text.utf8.count <= 4 && text.utf8.allSatisfy(\.isDigit) ? Int(text) : nil
    }

    private func error(in item: String, _ advice: String) -> CronError {
        CronError("has '\(printable(item))' as its \(title): \(advice)")
    }
}
