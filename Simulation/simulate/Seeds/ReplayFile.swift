package import CommandLineToolkit
package import Foundation
package import Simulator

/// A plan as a JSON file.
package enum ReplayFile {
    /// The maximum size of a file.
    static let maxBytes = 64 << 20

    /// Reads a plan.
    package static func read(_ path: String) throws(CommandError) -> Plan {
        try decode(Data(try TextFile.read(path, maxBytes: maxBytes)), name: path)
    }

    /// The format number. Nil if this is no replay file.
    static func format(of data: Data) -> Int? {
        struct Header: Decodable { var format: Int? }
        return try? JSONDecoder().decode(Header.self, from: data).format
    }

    /// Decodes a plan. `name` is used in error messages.
    package static func decode(_ data: Data, name: String) throws(CommandError) -> Plan {
        guard let format = format(of: data) else {
            throw CommandError("\(name) is not a replay file: it is not JSON with a format number")
        }
        guard 1...Plan.format ~= format else {
            throw CommandError("\(name) has format \(format), but this program supports formats 1 to \(Plan.format)")
        }
        let plan: Plan
        do { plan = try JSONDecoder().decode(Plan.self, from: data) } catch {
            throw CommandError("\(name) is invalid: \(describe(error, in: data))")
        }
        if let message = plan.validationError { throw CommandError("\(name) is invalid: \(message)") }
        if let late = plan.faults.first(where: { $0.at > plan.faultDuration }) {
            throw CommandError("\(name) is invalid: fault #\(late.number) begins after the faultDuration")
        }
        return plan
    }

    /// Describes a decoding error with the path of the member, for example `faults[0].kind`.
    private static func describe(_ error: any Error, in data: Data) -> String {
        guard let error = error as? DecodingError else { return "it cannot be decoded" }
        switch error {
        case .keyNotFound(let key, let context): return "\(path(context.codingPath + [key])) is missing"
        case .valueNotFound(_, let context): return "\(path(context.codingPath)) is null"
        case .typeMismatch(let type, let context): return "\(path(context.codingPath)) is not a valid \(name(of: type))"
        case .dataCorrupted(let context) where context.codingPath.isEmpty:
            // The decoder reports invalid numbers without their path.
            let value = try? JSONSerialization.jsonObject(with: data)
            return value.flatMap { pathOfInvalidNumber(in: $0) }.map { "\($0) is not an integer that fits" }
                ?? "a number in it is negative or too large"
        case .dataCorrupted(let context):
            let place = path(context.codingPath)
            let isFaultKind = place.hasPrefix("faults[") && place.hasSuffix(".kind")
            let kinds = FaultKind.allCases.map(\.rawValue).joined(separator: ", ")
            return "\(place) has an unknown value" + (isFaultKind ? "; the kinds are \(kinds)" : "")
        @unknown default: return "it cannot be decoded"
        }
    }

    /// The path of the first number that is not an integer of at most 64 bits.
    private static func pathOfInvalidNumber(in value: Any, _ path: String = "") -> String? {
        if let number = value as? NSNumber { return Int("\(number)") == nil && UInt64("\(number)") == nil ? path : nil }
        for (index, member) in (value as? [Any] ?? []).enumerated() {
            if let found = pathOfInvalidNumber(in: member, "\(path)[\(index)]") { return found }
        }
        for (name, member) in (value as? [String: Any] ?? [:]).sorted(by: { $0.key < $1.key }) {
            let step = name.hasPrefix("_") ? "" : (path.isEmpty ? "" : ".") + name
            if let found = pathOfInvalidNumber(in: member, path + step) { return found }
        }
        return nil
    }

    private static func path(_ keys: [any CodingKey]) -> String {
        var text = ""
        for key in keys {
            if let index = key.intValue {
                text += "[\(index)]"
            } else if !key.stringValue.hasPrefix("_") {
                text += (text.isEmpty ? "" : ".") + key.stringValue
            }
        }
        return text.isEmpty ? "the file" : text
    }

    private static func name(of type: any Any.Type) -> String {
        if type is any BinaryInteger.Type { return "integer" }
        if type == String.self { return "string" }
        if type is any Collection.Type { return type == [String: Any].self ? "object" : "array" }
        return "object member"
    }

    /// Writes a plan.
    package static func write(_ plan: Plan, to path: String) throws(CommandError) {
        try TextFile.write(JSONText.pretty(plan) + "\n", to: path)
    }
}
