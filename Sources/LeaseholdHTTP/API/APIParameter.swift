internal import LeaseModel
internal import LeaseholdBase

/// A parameter of a route: a key of the JSON body or of the query, or a field of the header.
package struct APIParameter: Sendable {
    /// What values a parameter takes.
    package enum Kind: Hashable, Sendable {
        case text
        /// Text in the query, which may be given several times.
        case texts
        /// The name of a lease.
        case name
        /// Text that matches a regular expression.
        case pattern(String)
        /// A duration such as `15s`. The text names other values that are possible.
        case duration(or: String? = nil)
        /// A claim ID such as `c173`.
        case claim
        case token
        /// A version or ID. It is a string, because many JSON libraries lose digits of 64-bit numbers.
        case identifier
        case number(ClosedRange<Int>, or: [String] = [])
        case boolean
        /// Objects with a `name` and a `claim`.
        case claims
    }

    /// The key.
    package let name: String
    /// The values.
    package let kind: Kind
    /// One line of help.
    package let help: String
    /// Whether a request without it is refused.
    package let isRequired: Bool

    init(_ name: String, _ kind: Kind = .text, _ help: String, isRequired: Bool = false) {
        self.name = name
        self.kind = kind
        self.help = help
        self.isRequired = isRequired
    }

    /// The milliseconds that fit into ``Nanoseconds``.
    static let milliseconds = 0...Int(Int64.max / 1_000_000)

    /// The second form of a duration, in which responses have it.
    var inMilliseconds: APIParameter? {
        guard case .duration = kind else { return nil }
        return APIParameter(name + "_ms", .number(Self.milliseconds), "instead of \(name), in milliseconds")
    }

    /// Whether the parameter is a field of the header. Only their names begin with a capital letter.
    var isField: Bool { name.utf8.first != name.utf8.first?.asciiLowercased }
}

/// The parameters of one request.
struct APIArguments {
    private let object: JSON
    /// Whether the values come from the query and the header, where numbers and Booleans are text too.
    private let isText: Bool

    /// Reads the query or the body. Refuses unknown keys, because a misspelled one would silently have no effect.
    init(_ request: HTTPRequest, _ route: APIRoute) throws(HTTPError) {
        let query = try HTTPQuery(request).pairs
        let values: [JSON.Member]
        isText = !route.hasJSONBody
        if route.hasJSONBody {
            guard query.isEmpty else { throw .usage("\(route.path) takes its parameters in the body, as JSON") }
            values = try Self.members(of: request.body, for: route)
        } else {
            guard request.body.isEmpty || route.method == .put else {
                throw .usage("\(route.path) takes its parameters in the query")
            }
            let fields = route.parameters.filter(\.isField).compactMap { parameter in
                request.value(of: parameter.name.asciiLowercased).map { (name: parameter.name, value: $0) }
            }
            values = (query + fields).map { ($0.name, .string($0.value)) }
        }
        object = .object(values)
        let parameters = route.parameters
        for index in values.indices {
            let name = values[index].key
            guard parameters.indices.contains(where: { parameters[$0].name == name }) || route.hasName && name == "name"
            else {
                let known = parameters.map(\.name).joined(separator: ", ")
                throw .usage("unknown parameter '\(name)'; \(route.path) takes \(known.isEmpty ? "none" : known)")
            }
            let isRepeated = (0..<index).contains { values[$0].key == name }
            guard !isRepeated || parameters.contains(where: { $0.name == name && $0.kind == .texts }) else {
                throw .usage("'\(name)' is given twice")
            }
        }
        for index in parameters.indices where parameters[index].isRequired && value(parameters[index].name) == nil {
            throw .usage("'\(parameters[index].name)' is missing: \(parameters[index].help)")
        }
    }

    private static func members(of body: [UInt8], for route: APIRoute) throws(HTTPError) -> [JSON.Member] {
        let value: JSON
        do throws(JSON.SyntaxError) { value = try JSON(parsing: body[...]) } catch {
            let example = route.parameters.first?.name ?? "name"
            throw .usage("the body must be a JSON object such as {\"\(example)\": \"…\"}: \(error)")
        }
        guard case .object(let members) = value else { throw .usage("the body must be a JSON object") }
        return members
    }

    /// The value of a parameter. Nil if it is missing or null.
    func value(_ name: String) -> JSON? { object[name] }

    /// All values of a parameter of the query.
    func texts(_ name: String) -> [String] {
        guard case .object(let members) = object else { return [] }
        return members.filter { $0.key == name }.compactMap(\.value.stringValue)
    }

    func text(_ name: String) throws(HTTPError) -> String? {
        guard let value = value(name) else { return nil }
        guard case .string(let text) = value else { throw .usage("'\(name)' takes a string, not \(value.text)") }
        return text
    }

    func duration(_ name: String) throws(HTTPError) -> Nanoseconds? {
        if let count = try number(name + "_ms", in: APIParameter.milliseconds) {
            guard value(name) == nil else { throw .usage("give either '\(name)' or '\(name)_ms'") }
            return .milliseconds(Int64(count))
        }
        guard let value = value(name) else { return nil }
        guard case .string(let text) = value, let duration = parseDuration(text) else {
            throw .usage(
                "'\(name)' takes a duration such as \"500ms\", \"1.5s\", \"1m30s\" or \"7d\", not \(value.text)")
        }
        return duration
    }

    func claim(_ name: String) throws(HTTPError) -> ClaimID? {
        guard let value = value(name) else { return nil }
        return try Self.claim(value, name)
    }

    static func claim(_ value: JSON, _ name: String) throws(HTTPError) -> ClaimID {
        let text = value.stringValue ?? value.text
        guard let claim = ClaimID(parsing: text) else { throw .usage("'\(name)' \(ClaimID.explainInvalid(text))") }
        return claim
    }

    func token(_ name: String) throws(HTTPError) -> FencingToken {
        let text = try text(name) ?? ""
        guard let token = FencingToken(parsing: text) else {
            throw .usage("'\(name)' \(FencingToken.explainInvalid(text))")
        }
        return token
    }

    /// A log index. A claim ID stands for the entry that has created the claim.
    func index(_ name: String) throws(HTTPError) -> LogIndex {
        if let text = value(name)?.stringValue, let claim = ClaimID(parsing: text) { return LogIndex(claim.rawValue) }
        return LogIndex(try identifier(name) ?? 0)
    }

    func identifier(_ name: String) throws(HTTPError) -> UInt64? {
        guard let value = value(name) else { return nil }
        guard case .string(let text) = value, let first = text.utf8.first, (0x30...0x39).contains(first),
            let number = UInt64(text), number > 0
        else { throw .usage("'\(name)' takes a string with the number from an earlier response, not \(value.text)") }
        return number
    }

    func number(_ name: String, in range: ClosedRange<Int>) throws(HTTPError) -> Int? {
        guard let value = value(name) else { return nil }
        let number: Int? =
            switch value {
            case .integer(let number): Int(exactly: number)
            case .string(let text) where isText: Int(text)
            default: nil
            }
        guard let number, range.contains(number) else {
            throw .usage(
                "'\(name)' takes a whole number from \(range.lowerBound) to \(range.upperBound), not \(value.text)")
        }
        return number
    }

    func boolean(_ name: String) throws(HTTPError) -> Bool {
        switch value(name) {
        case nil: false
        case .bool(let value): value
        case .string(let text) where isText && ["true", "false"].contains(text): text == "true"
        case .some(let value): throw .usage("'\(name)' takes true or false, not \(value.text)")
        }
    }
}
