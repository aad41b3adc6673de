package import LeaseModel
package import LeaseholdBase

/// Asks whether a fencing token belongs to a current holder of the lease. For resources that cannot remember the
/// highest token themselves.
///
///     | token u64 | name length u16 | name | optional fields …
package struct TokenRequest: ~Escapable {
    package let token: FencingToken
    /// The lease's name, not validated.
    package let name: RawSpan

    @_lifetime(copy body)
    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        token = FencingToken(try reader.uint64())
        name = try reader.slice(Int(try reader.uint16()))
        try reader.skipOptionalFields()
        try reader.expectEnd()
    }

    package static func encode(name: String, token: FencingToken, into bytes: inout [UInt8]) {
        bytes.append(uint64: token.rawValue)
        bytes.append(longText: name, upTo: 65_535)
        bytes.appendNoOptionalFields()
    }
}

/// The response to a ``TokenRequest``.
package struct TokenResponse: Hashable, Sendable {
    package var metadata: ReadMetadata
    package var validity: TokenValidity

    /// Decodes a response's body.
    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        metadata = try ReadMetadata(decoding: &reader)
        validity = try TokenValidity(decoding: &reader)
        try reader.expectEnd()
    }
}

/// Requests the past tenures of a lease.
///
///     | name length u16 | name | optional fields …
package struct HistoryRequest: ~Escapable {
    /// The lease's name, not validated.
    package let name: RawSpan
    package let wantsDetails: Bool

    @_lifetime(copy body)
    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        name = try reader.slice(Int(try reader.uint16()))
        wantsDetails = try reader.wantsDetails()
        try reader.expectEnd()
    }

    package static func encode(name: String, into bytes: inout [UInt8]) {
        bytes.append(longText: name, upTo: 65_535)
        bytes.appendRequestForDetails()
    }
}

/// The response to a ``HistoryRequest``.
package struct HistoryResponse: Hashable, Sendable {
    package var metadata: ReadMetadata
    /// The last tenures, newest first.
    package var tenures: [TenureView]

    /// Decodes a response's body: the metadata, a 4-byte count and the tenures. The details are the `EndDetails` of each.
    package init(decoding body: RawSpan, details: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        metadata = try ReadMetadata(decoding: &reader)
        tenures = []
        for _ in 0..<(try reader.uint32()) { tenures.append(try TenureView(decoding: &reader)) }
        try reader.expectEnd()
        var details = ByteReader(details)
        for position in tenures.indices { tenures[position].details = try EndDetails(decoding: &details) }
    }
}

/// The claims that wait for a lease.
package struct QueueResponse: Hashable, Sendable {
    package var metadata: ReadMetadata
    /// The first thousand claims, in the order in which they will be granted.
    package var waiters: [QueueView.Waiter]

    package init(metadata: ReadMetadata, waiters: [QueueView.Waiter]) {
        self.metadata = metadata
        self.waiters = waiters
    }

    /// Decodes a response's body: the metadata and an encoded `QueueView`.
    package init(decoding body: RawSpan, details: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        metadata = try ReadMetadata(decoding: &reader)
        var view = try QueueView(decoding: &reader)
        try reader.expectEnd()
        var details = ByteReader(details)
        try view.decodeDetails(from: &details)
        waiters = view.waiters
    }
}
