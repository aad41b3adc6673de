internal import LeaseholdBase

extension OperationLog.Record {
    /// Parses a line as ``append(_:to:)`` writes it; nil if it is invalid. Ignores unknown keys.
    package init?(_ text: ArraySlice<UInt8>) {
        guard case .object(let members)? = try? JSON(parsing: text) else { return nil }
        func string(_ key: String) -> String? {
            guard case .string(let text)? = members.first(where: { $0.key == key })?.value else { return nil }
            return text
        }
        func number(_ key: String) -> UInt64? {
            guard case .integer(let number)? = members.first(where: { $0.key == key })?.value else { return nil }
            return UInt64(exactly: number)
        }
        guard let operation = string("op").flatMap(OperationLog.Operation.init), let name = string("name"),
            let sent = number("t_send_ns")
        else { return nil }
        let replied = number("t_reply_ns")
        guard operation == .unknown || replied != nil else { return nil }
        self.init(
            operation, name: name, claim: string("claim").flatMap { UInt64($0) }.map { ClaimID($0) },
            token: string("token").flatMap { UInt64($0) }.map { FencingToken($0) }, sent: MonotonicTime(sent),
            replied: replied.map { MonotonicTime($0) },
            ttl: number("ttl_ms").map { .milliseconds(Int64(clamping: $0)) })
    }
}
