import LeaseModel
import LeaseholdBase

/// Why a line of a history is invalid.
struct HistoryLineError: Error {
    var message: String
}

/// The members of a JSON object by name. All numbers are unsigned.
struct JSONFields {
    private let members: [JSON.Member]

    /// Parses a line.
    init(parsing line: ArraySlice<UInt8>) throws(HistoryLineError) {
        let value: JSON
        do throws(JSON.SyntaxError) { value = try JSON(parsing: line) } catch {
            throw HistoryLineError(message: "\(error)")
        }
        try self.init(value)
    }

    init(_ value: JSON) throws(HistoryLineError) {
        guard case .object(let members) = value else { throw .init(message: "expected an object") }
        self.members = members
    }

    func has(_ name: String) -> Bool { members.contains { $0.key == name } }

    func value(_ name: String) throws(HistoryLineError) -> JSON {
        guard let member = members.first(where: { $0.key == name }) else {
            throw .init(message: "\"\(name)\" is missing")
        }
        return member.value
    }

    func number(_ name: String) throws(HistoryLineError) -> UInt64 {
        guard let number = try value(name).unsigned else {
            throw .init(message: "\"\(name)\" is not an unsigned 64-bit integer")
        }
        return number
    }

    /// A number that must not exceed `limit`.
    func number(_ name: String, max limit: UInt64) throws(HistoryLineError) -> UInt64 {
        let number = try number(name)
        guard number <= limit else { throw .init(message: "\"\(name)\" is greater than \(limit)") }
        return number
    }

    func bool(_ name: String) throws(HistoryLineError) -> Bool { try number(name, max: 1) == 1 }

    func time(_ name: String) throws(HistoryLineError) -> Nanoseconds {
        Nanoseconds(Int64(try number(name, max: UInt64(Int64.max))))
    }

    func string(_ name: String) throws(HistoryLineError) -> String {
        guard case .string(let text) = try value(name) else { throw .init(message: "\"\(name)\" is not a string") }
        return text
    }

    func list(_ name: String) throws(HistoryLineError) -> [JSON] {
        guard case .array(let values) = try value(name) else { throw .init(message: "\"\(name)\" is not an array") }
        return values
    }

    func fields(_ name: String) throws(HistoryLineError) -> JSONFields { try JSONFields(try value(name)) }

    func bytes(_ name: String) throws(HistoryLineError) -> [UInt8] {
        var bytes: [UInt8] = []
        for value in try list(name) {
            guard let number = value.unsigned, let byte = UInt8(exactly: number) else {
                throw .init(message: "\"\(name)\" is not an array of bytes")
            }
            bytes.append(byte)
        }
        return bytes
    }

    func numbers(_ name: String) throws(HistoryLineError) -> [UInt64] {
        var numbers: [UInt64] = []
        for value in try list(name) {
            guard let number = value.unsigned else {
                throw .init(message: "\"\(name)\" is not an array of numbers")
            }
            numbers.append(number)
        }
        return numbers
    }

    func reason(_ name: String) throws(HistoryLineError) -> EndReason {
        let word = try string(name)
        guard let reason = EndReason.allCases.first(where: { $0.description == word }) else {
            throw .init(message: "\"\(name)\" is not a known reason: \(word)")
        }
        return reason
    }

    /// Who ended a claim and why, or who received the lease, or nil if unknown.
    func note() throws(HistoryLineError) -> EndNote? {
        if has("succeeded") { return .succeeded }
        if has("done") { return .alreadyDone(try fields("done").completion()) }
        if has("attempts") { return .attemptsExhausted(try failedAttempts()) }
        if has("successor") { return EndNote(successor: ClaimID(try number("successor"))) }
        return has("by") ? EndNote(by: try string("by"), note: try string("note")) : nil
    }

    func failedAttempts() throws(HistoryLineError) -> FailedAttempts {
        FailedAttempts(try string("occurrence"), count: UInt16(try number("attempts", max: 0xFFFF)))
    }

    func completion() throws(HistoryLineError) -> Completion {
        Completion(
            of: try string("occurrence"), claimID: try claim(), token: try token(), holder: try string("holder"),
            startedAt: WallTime(try number("started")), endedAt: WallTime(try number("ended")))
    }

    func claim() throws(HistoryLineError) -> ClaimID { ClaimID(try number("claim")) }
    func index() throws(HistoryLineError) -> LogIndex { LogIndex(try number("index")) }
    func token() throws(HistoryLineError) -> FencingToken { FencingToken(try number("token")) }
}

extension JSON {
    fileprivate var unsigned: UInt64? {
        guard case .integer(let number) = self else { return nil }
        return UInt64(exactly: number)
    }
}
