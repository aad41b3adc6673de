internal import LeaseholdBase

/// The part of JSON Schema that the OpenAPI description uses.
struct JSONSchema {
    typealias Keys = KeyValuePairs<String, JSONSchema>

    private let keywords: [JSON.Member]

    private init(_ keywords: [JSON.Member]) { self.keywords = keywords }

    init(type: String, _ keywords: [JSON.Member] = []) { self.keywords = [("type", .string(type))] + keywords }

    var json: JSON { .object(keywords) }

    static let string = JSONSchema(type: "string")
    static let boolean = JSONSchema(type: "boolean")
    /// Without the format, some generators choose 32 bits.
    static let integer = JSONSchema(type: "integer", [("format", .string("int64"))])

    static func integer(in range: ClosedRange<Int>) -> JSONSchema {
        integer.adding("minimum", .number(range.lowerBound)).adding("maximum", .number(range.upperBound))
    }

    static func matching(_ pattern: String) -> JSONSchema { string.adding("pattern", .string(pattern)) }

    /// Words to which a later version can add. With `enum`, a generated client would refuse the new ones.
    static func extensibleEnum(_ words: [String]) -> JSONSchema {
        string.adding("x-extensible-enum", .array(words.map(JSON.string)))
    }

    static func reference(to name: String) -> JSONSchema {
        JSONSchema([("$ref", .string("#/components/schemas/\(name)"))])
    }

    static func one(_ schema: APISchema) -> JSONSchema { reference(to: schema.name) }

    static func nullable(_ schema: APISchema) -> JSONSchema { one(schema).orNull }

    static func list(_ schema: APISchema) -> JSONSchema { one(schema).inArray }

    static func anyOf(_ choices: [JSONSchema]) -> JSONSchema { JSONSchema([("anyOf", .array(choices.map(\.json)))]) }

    /// An object that always has the keys of all `groups`.
    static func object(_ groups: Keys..., optional: Keys = [:]) -> JSONSchema {
        let required = groups.flatMap { Array($0) }
        return object(properties: required + Array(optional), required: required.map(\.key))
    }

    static func object(properties: [Keys.Element], required: [String]) -> JSONSchema {
        JSONSchema(type: "object").adding("required", .array(required.map(JSON.string)))
            .adding("properties", .object(properties.map { ($0.key, $0.value.json) }))
    }

    var orNull: JSONSchema { .anyOf([self, JSONSchema(type: "null")]) }
    var inArray: JSONSchema { JSONSchema(type: "array", [("items", json)]) }
    /// Only for requests: a later version can add keys to responses.
    var withoutOtherKeys: JSONSchema { adding("additionalProperties", .bool(false)) }

    func described(_ text: String) -> JSONSchema { adding("description", .string(text)) }

    func adding(_ keyword: String, _ value: JSON) -> JSONSchema { JSONSchema(keywords + [(keyword, value)]) }
}
