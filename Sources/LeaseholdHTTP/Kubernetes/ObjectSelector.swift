internal import LeaseholdBase

/// Which objects a list or a watch shows: `labelSelector` and `fieldSelector`.
struct ObjectSelector: Sendable {
    private struct Requirement: Sendable {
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
    /// The most values in all requirements of one kind.
    private static let maxValues = 256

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
        labels.allSatisfy { label in label.isMet(by: object.label(label.key)) }
    }

    /// Parses requirements such as `a=b`, `a!=b`, `a in (b, c)`, `a notin (b)`, `a` and `!a`, separated by commas.
    private static func parse(_ text: String) throws(HTTPError) -> [Requirement] {
        if text.isEmpty { return [] }
        var isInList = false
        let parts = Array(text.utf8).split(maxSplits: maxRequirements, omittingEmptySubsequences: false) { byte in
            if byte == UInt8(ascii: "(") || byte == UInt8(ascii: ")") { isInList = byte == UInt8(ascii: "(") }
            return byte == UInt8(ascii: ",") && !isInList
        }
        let requirements = parts.compactMap(parseRequirement)
        guard requirements.count == parts.count, parts.count <= maxRequirements else {
            throw .usage("the selector cannot be parsed, or has more than \(maxRequirements) requirements")
        }
        guard requirements.reduce(0, { $0 + ($1.values?.count ?? 0) }) <= maxValues else {
            throw .usage("the selector has more than \(maxValues) values")
        }
        return requirements
    }

    private static func parseRequirement(_ text: ArraySlice<UInt8>) -> Requirement? {
        let space = UInt8(ascii: " ")
        var rest = text.drop { $0 == space }
        let isAbsence = rest.first == UInt8(ascii: "!")
        if isAbsence { rest = rest.dropFirst() }
        let key = String(decoding: rest.prefix { !" !=()<>".utf8.contains($0) }, as: UTF8.self)
        let condition = String(decoding: rest.dropFirst(key.utf8.count).filter { $0 != space }, as: UTF8.self)
        guard !key.isEmpty, condition.isEmpty || !isAbsence else { return nil }
        if condition.isEmpty { return Requirement(key: key, values: nil, isNegated: isAbsence) }
        for (symbol, isNegated) in [("!=", true), ("==", false), ("=", false)] {
            guard let value = condition.removingPrefix(symbol) else { continue }
            return Requirement(key: key, values: [value], isNegated: isNegated)
        }
        for (word, isNegated) in [("in(", false), ("notin(", true)] {
            guard let list = condition.removingPrefix(word)?.removingSuffix(")") else { continue }
            let values = list.split(at: ",", maxSplits: maxValues, omittingEmptySubsequences: false)
            return Requirement(key: key, values: values, isNegated: isNegated)
        }
        return nil
    }
}
