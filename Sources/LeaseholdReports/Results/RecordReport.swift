package import LeaseModel
package import LeaseholdBase

/// Records as commands and HTTP responses report them.
extension JSON {
    /// A record. Content that is not UTF-8 is in `content_base64`.
    /// - Parameter hasContent: Whether the content was read. Otherwise the record has only its size.
    package static func record(_ record: StoredRecord, hasContent: Bool = true) -> JSON {
        let text = LeaseReport.text(record.content)
        var members: [JSON.Member] = [
            ("name", .string(record.name)), ("version", .decimalString(record.version)),
            ("created_version", .decimalString(record.createdIndex)), ("bytes", .number(record.byteCount)),
            ("ttl_ms", record.ttl > .zero ? .number(record.ttl.milliseconds) : .null),
            ("content", hasContent ? .nullable(text.map(JSON.string)) : .null),
        ]
        if hasContent, text == nil { members.append(("content_base64", .string(base64(record.content)))) }
        return .object(members)
    }

    /// The result of writing or deleting a record.
    package static func recordWritten(_ name: String, version: UInt64) -> JSON {
        .object([("name", .string(name)), ("version", .decimalString(version))])
    }
}
