package import LeaseModel
package import LeaseholdBase

/// Requests the record of one lease, or a page of records.
///
///     | stale | is prefix | with content | count u16 | name or prefix | count u16 | after | limit u32 | optional …
package struct RecordsRequest: Hashable, Sendable {
    /// The name, or the prefix of the names. Not validated.
    package var name: String
    package var isPrefix = false
    /// Only names after this one. Empty for all.
    package var after = ""
    /// The maximum number of records. A node returns at most ``WireLimits/pageLeases``.
    package var limit = WireLimits.pageLeases
    /// Whether the records have their content. Otherwise they have only its size.
    package var wantsContent = true
    /// Whether any node may answer from its applied state.
    package var isStale = false

    /// Requests the record and the holder of one lease.
    package init(name: String) { self.name = name }

    /// Requests a page of records, in the byte order of their names.
    package init(prefix: String, after: String = "") { (name, isPrefix, self.after) = (prefix, true, after) }

    package func encode(into bytes: inout [UInt8]) {
        for flag in [isStale, isPrefix, wantsContent] { bytes.append(flag: flag) }
        bytes.append(longText: name, upTo: 65_535)
        bytes.append(longText: after, upTo: 65_535)
        bytes.append(uint32: UInt32(clamping: limit))
        bytes.appendNoOptionalFields()
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        (isStale, isPrefix, wantsContent) = (try reader.flag(), try reader.flag(), try reader.flag())
        name = try reader.longText(upTo: Limits.nameBytes)
        after = try reader.longText(upTo: Limits.nameBytes)
        limit = Int(try reader.uint32())
        try reader.skipOptionalFields()
        try reader.expectEnd()
    }
}

/// The response to a ``RecordsRequest``.
package struct RecordsResponse: Hashable, Sendable {
    package var metadata: ReadMetadata
    package var page: RecordPage

    package init(metadata: ReadMetadata, page: RecordPage) {
        self.metadata = metadata
        self.page = page
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        metadata = try ReadMetadata(decoding: &reader)
        page = try RecordPage(decoding: &reader)
        try reader.expectEnd()
    }
}
