package import LeaseModel
package import LeaseholdBase

/// The contents of a response.
package enum ResponseKind: UInt8, Hashable, Sendable, CaseIterable {
    /// The command's outcome, as the state machine encoded it. The command was applied. Each `GrantedRecord` follows.
    case outcome = 1
    /// A ``LeaseResponse``.
    case lease = 2
    /// A ``LeasePageResponse``.
    case page = 3
    /// A ``NodeStatus``.
    case status = 4
    /// A ``SettingsResponse``.
    case settings = 5
    /// *Not done* by this node, because it does not lead. Contains a ``LeaderHint``.
    case notLeader = 6
    /// *Not done* by this node. Contains a ``Refusal``.
    case refused = 7
    /// *Unknown*: the command was proposed, and the node will not learn its outcome.
    case unknown = 8
    /// *Not done*, because the request itself is invalid. Contains a `LeaseError`.
    case invalidRequest = 9
    /// Leadership was transferred as requested. Contains a ``LeaderHint``.
    case transferred = 10
    /// The members of the cluster, after the requested change if there was one. Contains a ``MemberList``.
    case members = 11
    /// A snapshot's reference or a chunk of it: ``SnapshotResponse``.
    case snapshot = 12
    /// The validity of a fencing token: ``TokenResponse``.
    case token = 13
    /// The past tenures of a lease: ``HistoryResponse``.
    case history = 14
    /// A watch has started: ``WatchStartedResponse``.
    case watchStarted = 15
    /// The claims that wait for a lease: ``QueueResponse``.
    case queue = 16
    /// *Unknown* for this attempt: the node forwarded the request, and then lost the connection to the leader, or the
    /// leader changed. Contains a ``LeaderHint``. The client retries with the same request ID.
    case attemptOutcomeUnknown = 17
    /// Who may do what: `ClusterRights`.
    case rights = 18
    /// A part of the list of credentials: ``CredentialsResponse``.
    case credentials = 19
    /// The last entry that the leader has applied: ``ReadMetadata``.
    case readIndex = 20
    /// A ``IdentityStatus``.
    case identityStatus = 21
    /// A ``RecordsResponse``.
    case records = 22
    /// A ``FollowedClaims``. A second one may follow, with the same correlation ID.
    case followedClaims = 23
    /// A ``JobsResponse``.
    case jobs = 24
    /// An ``AssignmentResponse``. A second one may follow, with the same correlation ID.
    case assignment = 25
    /// An ``InitializeResponse``.
    case initialization = 26
}

/// The header of every response.
///
///     | correlation u64 | log time u64 | kind u8 | optional fields | body … | details …
///
/// A later version adds the new fields of any response to the optional fields. So a body never changes its layout, and
/// may give a meaning to all its remaining bytes.
///
/// The *details* of a read are further fields of its items. They can exceed the 64 KiB of optional fields, so they
/// follow the body, and a field has their size. A node refuses a read that does not ask for them, except a status.
/// Clients skip bytes after the details that they know.
package struct ResponseHeader: Hashable, Sendable {
    /// The size without any optional field.
    package static let byteCount = 19
    /// Where the optional fields begin.
    static var fieldsOffset: Int { byteCount - MemoryLayout<UInt16>.size }

    /// The correlation ID of the request.
    package var correlation: CorrelationID
    /// The log time of the last entry that the node has applied.
    package var logTime: LogTime
    package var kind: ResponseKind

    @inlinable package init(correlation: CorrelationID, logTime: LogTime, kind: ResponseKind) {
        self.correlation = correlation
        self.logTime = logTime
        self.kind = kind
    }

    /// Starts a frame with a response and returns its offset. Append the body, then call
    /// ``FrameWriter/finish(at:in:)``.
    package func begin(in bytes: inout [UInt8]) -> Int {
        let start = FrameWriter.begin(.response, in: &bytes)
        bytes.append(uint64: correlation.rawValue, logTime.rawValue)
        bytes.append(kind.rawValue)
        bytes.appendNoOptionalFields()
        return start
    }

    /// Adds to an unfinished response who has revoked the claim of its command.
    package static func add(revocation: EndNote?, at start: Int, in bytes: inout [UInt8]) {
        guard revocation != nil else { return }
        var value: [UInt8] = []
        revocation.encode(into: &value)
        bytes.insert(.revocation, value: value, intoBlockAt: start + FrameHeader.byteCount + fieldsOffset)
    }

    /// Adds to an unfinished response that the entry of its attempt has created its claim.
    package static func addCreatedClaim(at start: Int, in bytes: inout [UInt8]) {
        bytes.insert(.createdClaim, value: [], intoBlockAt: start + FrameHeader.byteCount + fieldsOffset)
    }

    /// Appends the details to a response whose body is complete, if there are any, and finishes its frame.
    package static func finish(at start: Int, details: [UInt8], in bytes: inout [UInt8]) {
        if !details.isEmpty {
            var size: [UInt8] = []
            size.append(uint32: UInt32(clamping: details.count))
            bytes.insert(.detailBytes, value: size, intoBlockAt: start + FrameHeader.byteCount + fieldsOffset)
            bytes += details
        }
        FrameWriter.finish(at: start, in: &bytes)
    }

    /// Appends a response as a complete frame.
    /// - Returns: False if the frame would be longer than 1 MiB. Nothing is appended then.
    @discardableResult
    package func encodeFrame(body: RawSpan, into bytes: inout [UInt8]) -> Bool {
        let start = begin(in: &bytes)
        bytes.append(bytes: body)
        return FrameWriter.finish(at: start, in: &bytes)
    }
}

/// A received response. It borrows the connection's buffer.
package struct ClientResponseView: ~Escapable {
    package let header: ResponseHeader
    /// The body, with the layout of its kind.
    package let body: RawSpan
    /// Empty if the response has none, or if it has nothing to add to its body.
    package let details: RawSpan
    private let frameBody: RawSpan

    /// Decodes a frame's body.
    /// - Complexity: O(1). Does not allocate.
    @_lifetime(copy frameBody)
    package init(decoding frameBody: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(frameBody)
        let correlation = CorrelationID(try reader.uint64())
        let logTime = LogTime(try reader.uint64())
        guard let kind = ResponseKind(rawValue: try reader.byte()) else { throw .unsupported }
        let detailBytes = Int(try reader.optionalFields(finding: .detailBytes) ?? 0)
        guard detailBytes <= reader.remaining else { throw .truncated }
        body = try reader.slice(reader.remaining - detailBytes)
        details = try reader.slice(detailBytes)
        header = ResponseHeader(correlation: correlation, logTime: logTime, kind: kind)
        self.frameBody = frameBody
    }

    /// Whether the node says that the entry of the answered attempt has created a waiting claim.
    package func hasCreatedClaim() throws(ByteDecodingError) -> Bool {
        var fields = ByteReader(frameBody.extracting(droppingFirst: ResponseHeader.fieldsOffset))
        return try fields.optionalFields(joining: .createdClaim) != nil
    }

    /// Who has revoked the claim of a refused command. Nil if the node has not said it.
    package func revocation() throws(ByteDecodingError) -> EndNote? {
        var fields = ByteReader(frameBody.extracting(droppingFirst: ResponseHeader.fieldsOffset))
        guard let value = try fields.optionalFields(joining: .revocation) else { return nil }
        var reader = ByteReader(unsafe value.span.bytes)
        return try EndNote?(decoding: &reader)
    }

    /// Appends this response as a complete frame, with another correlation ID. It keeps the optional fields, because
    /// the leader and the client may both be newer than the follower between them.
    package func encodeFrame(correlation: CorrelationID, into bytes: inout [UInt8]) {
        let start = FrameWriter.begin(.response, in: &bytes)
        bytes.append(uint64: correlation.rawValue)
        bytes.append(bytes: frameBody.extracting(droppingFirst: MemoryLayout<UInt64>.size))
        FrameWriter.finish(at: start, in: &bytes)
    }
}

extension LeaderHint {
    /// Appends a `notLeader` response as a complete frame. Sets the header's kind.
    package func encodeFrame(_ header: ResponseHeader, into bytes: inout [UInt8]) {
        encodeFrame(header, as: .notLeader, into: &bytes)
    }

    func encodeFrame(_ header: ResponseHeader, as kind: ResponseKind, into bytes: inout [UInt8]) {
        var header = header
        header.kind = kind
        let start = header.begin(in: &bytes)
        encode(into: &bytes)
        FrameWriter.finish(at: start, in: &bytes)
    }

    /// Appends an `attemptOutcomeUnknown` response as a complete frame. Sets the header's kind.
    package func encodeAttemptOutcomeUnknownFrame(_ header: ResponseHeader, into bytes: inout [UInt8]) {
        encodeFrame(header, as: .attemptOutcomeUnknown, into: &bytes)
    }

    /// Decodes the body of a `notLeader`, `transferred` or `attemptOutcomeUnknown` response.
    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        self = try LeaderHint(decoding: &reader)
        try reader.expectEnd()
    }
}

extension ResponseHeader {
    /// Appends an `invalidRequest` response as a complete frame. Sets the header's kind.
    package func encodeFrame(invalidRequest error: LeaseError, into bytes: inout [UInt8]) {
        var header = self
        header.kind = .invalidRequest
        let start = header.begin(in: &bytes)
        error.encode(into: &bytes)
        FrameWriter.finish(at: start, in: &bytes)
    }
}
