package import LeaseModel
package import LeaseholdBase

/// The state that a read was served from. Starts the body of every read response.
///
///     | index u64 | staleness u64 | the state machine's bytes …
package struct ReadMetadata: Hashable, Sendable {
    /// The last entry that was applied to the state.
    package var index: LogIndex
    /// For how long the state may have been out of date. Zero for a linearizable read.
    package var staleness: Nanoseconds

    @inlinable package init(index: LogIndex, staleness: Nanoseconds = .zero) {
        self.index = index
        self.staleness = staleness
    }

    /// Appends the metadata. The state machine's bytes follow.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: index.rawValue)
        bytes.append(nanoseconds: staleness)
    }

    init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        index = LogIndex(try reader.uint64())
        staleness = try reader.nanoseconds()
    }

    /// Decodes the body of a ``ResponseKind/readIndex`` response.
    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        try self.init(decoding: &reader)
    }
}

/// The response to a ``CredentialsRequest``.
package struct CredentialsResponse: Hashable, Sendable {
    package var metadata: ReadMetadata
    package var page: CredentialPage

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        metadata = try ReadMetadata(decoding: &reader)
        page = try CredentialPage(decoding: &reader)
        try reader.expectEnd()
    }
}

/// The response to a ``GetRequest``. Its details are the pauses, and then those of the lease.
package struct LeaseResponse: Hashable, Sendable {
    package var metadata: ReadMetadata
    package var lease: LeaseView
    /// The last success of the lease's job.
    package var completion: Completion?
    /// The pauses that apply to the lease.
    package var pauses: [Pause] = []

    package init(metadata: ReadMetadata, lease: LeaseView, completion: Completion? = nil) {
        self.metadata = metadata
        self.lease = lease
        self.completion = completion
    }

    package init(decoding body: RawSpan, details: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        metadata = try ReadMetadata(decoding: &reader)
        lease = try LeaseView(decoding: &reader)
        if reader.remaining > 0 { completion = try Completion(decoding: &reader) }
        try reader.expectEnd()
        var details = ByteReader(details)
        pauses = try [Pause](decoding: &details)
        try lease.decodeDetails(from: &details)
    }
}

/// The response to a ``ListRequest``. Its details are the pauses, and then those of each lease.
package struct LeasePageResponse: Hashable, Sendable {
    package var metadata: ReadMetadata
    package var page: LeaseViewPage
    /// For each lease of the page, the identities of its holders, and then those of its lock-delays. Empty unless an
    /// administrator has requested them.
    package var identities: [String]
    /// The pauses that apply to any name with the prefix of the request.
    package var pauses: [Pause] = []

    package init(metadata: ReadMetadata, page: LeaseViewPage, identities: [String] = []) {
        self.metadata = metadata
        self.page = page
        self.identities = identities
    }

    package init(decoding body: RawSpan, details: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        metadata = try ReadMetadata(decoding: &reader)
        page = try LeaseViewPage(decoding: &reader)
        identities = []
        while reader.remaining > 0 { identities.append(try reader.longText(upTo: Identity.maxBytes)) }
        let claimCount = page.leases.reduce(0) { $0 + $1.holders.count + $1.lockDelays.count }
        guard identities.isEmpty || identities.count == claimCount else { throw .invalid }
        var details = ByteReader(details)
        pauses = try [Pause](decoding: &details)
        try page.decodeDetails(from: &details)
    }
}

/// The replicated settings and the quotas.
///
///     | count u16 | that many: key u16, value u64 | count u16 | that many quotas: limit u32, claims u64, prefix … |
package struct SettingsResponse: Hashable, Sendable {
    /// The settings that this build knows. Those missing from the response have their initial values.
    package var settings: Settings
    /// The settings that this build does not know.
    package var unknownSettings: [SettingChange]
    /// The quotas and their usage, in the byte order of their prefixes.
    package var quotas: [QuotaUsage]

    package static func encode(_ settings: Settings, quotas: [QuotaUsage], into bytes: inout [UInt8]) {
        bytes.append(uint16: UInt16(SettingKey.allCases.count))
        for key in SettingKey.allCases {
            bytes.append(uint16: key.rawValue)
            bytes.append(uint64: settings[key])
        }
        bytes.append(uint16: UInt16(clamping: quotas.count))
        for quota in quotas { quota.encode(into: &bytes) }
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        settings = .initial
        unknownSettings = []
        quotas = []
        let count = Int(try reader.uint16())
        guard count <= WireLimits.settings else { throw .invalid }
        for _ in 0..<count {
            let change = SettingChange(key: try reader.uint16(), value: try reader.uint64())
            if let key = SettingKey(rawValue: change.key) {
                settings[key] = change.value
            } else {
                unknownSettings.append(change)
            }
        }
        let quotaCount = Int(try reader.uint16())
        guard quotaCount <= Limits.quotas else { throw .invalid }
        for _ in 0..<quotaCount { quotas.append(try QuotaUsage(decoding: &reader)) }
        try reader.expectEnd()
    }
}
