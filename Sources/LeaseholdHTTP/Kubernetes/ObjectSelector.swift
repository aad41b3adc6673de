/// Which objects a list or a watch shows: `labelSelector` and `fieldSelector`.
struct ObjectSelector: Hashable, Sendable {
    private struct Requirement: Hashable, Sendable {
        var key: String
        /// Nil if any value will do.
        var values: [String]?
        var isNegated: Bool

        func isMet(by value: String?) -> Bool { isNegated != (value.map { values?.contains($0) ?? true } ?? false) }
    }

    private var labels: [Requirement]
    private var fields: [Requirement]

    /// The most requirements of each kind. Each is checked for every event.
    private static let maxRequirements = 32

    init(labels: String, fields: String) throws(HTTPError) {
        (self.labels, self.fields) = (try Self.parse(labels), try Self.parse(fields))
        for field in self.fields where field.key != "metadata.name" && field.key != "metadata.namespace" {
            throw .usage(
                "\"\(field.key)\" is not a known field selector: only \"metadata.name\", \"metadata.namespace\"")
        }
    }

    /// Whether labels decide which objects match.
    var hasLabels: Bool { !labels.isEmpty }

    /// The only name that can match, if there is one.
    var onlyName: String? {
        fields.first { $0.key == "metadata.name" && !$0.isNegated && $0.values?.count == 1 }?.values?.first
    }

    func matchesFields(of object: LeaseObject) -> Bool {
        fields.allSatisfy { $0.isMet(by: $0.key == "metadata.name" ? object.name : object.namespace) }
    }

    func matchesLabels(of object: LeaseObject) -> Bool {
        labels.allSatisfy { label in label.isMet(by: object.labels.first { $0.key == label.key }?.value) }
    }

    /// Parses requirements such as `a=b`, `a!=b`, `a in (b, c)`, `a notin (b)`, `a` and `!a`, separated by commas.
    private static func parse(_ text: String) throws(HTTPError) -> [Requirement] {
        var (parts, isInList) = ([""], false)
        for character in text {
            if character == "(" || character == ")" { isInList = character == "(" }
            if character == ",", !isInList { parts.append("") } else { parts[parts.count - 1].append(character) }
        }
        if parts == [""] { return [] }
        let requirements = parts.compactMap(parseRequirement)
        guard requirements.count == parts.count, parts.count <= maxRequirements else {
            throw .usage("the selector cannot be parsed, or has more than \(maxRequirements) requirements")
        }
        return requirements
    }

    private static func parseRequirement(_ text: String) -> Requirement? {
        var rest = text.drop { $0 == " " }
        let isAbsence = rest.first == "!"
        if isAbsence { rest = rest.dropFirst() }
        let key = String(rest.prefix { !" !=()<>".contains($0) })
        let condition = rest.dropFirst(key.count).filter { $0 != " " }
        guard !key.isEmpty, condition.isEmpty || !isAbsence else { return nil }
        if condition.isEmpty { return Requirement(key: key, values: nil, isNegated: isAbsence) }
        for (symbol, isNegated) in [("!=", true), ("==", false), ("=", false)] where condition.hasPrefix(symbol) {
            return Requirement(key: key, values: [String(condition.dropFirst(symbol.count))], isNegated: isNegated)
        }
        for (word, isNegated) in [("in(", false), ("notin(", true)]
        where condition.hasPrefix(word) && condition.last == ")" {
            let values = condition.dropFirst(word.count).dropLast().split(
                separator: ",", omittingEmptySubsequences: false)
            return Requirement(key: key, values: values.map(String.init), isNegated: isNegated)
        }
        return nil
    }
}
