package import LeaseholdBase

package enum RequestOperation: UInt8, Hashable, Sendable, CaseIterable {
    /// Proposes a command. The body is what the log will contain.
    case command = 1
    /// Reads a lease: ``GetRequest``.
    case get = 2
    /// Reads leases by prefix: ``ListRequest``.
    case list = 3
    /// Reads the node's status: ``StatusRequest``.
    case status = 4
    /// Reads the replicated settings. No body.
    case settings = 5
    /// Transfers leadership: ``TransferRequest``.
    case transfer = 6
    /// Changes the membership: ``MembershipChangeRequest``.
    case changeMembers = 7
    /// Reads the members of the cluster. No body.
    case members = 8
    /// Downloads a snapshot: ``SnapshotRequest``.
    case snapshot = 9
    /// Checks a fencing token: ``TokenRequest``.
    case token = 10
    /// Reads the past tenures of a lease: ``HistoryRequest``.
    case history = 11
    /// Starts a watch: ``WatchRequest``.
    case watch = 12
    /// Cancels a watch: ``CancelWatchRequest``. There is no response.
    case cancelWatch = 13
    /// Reads who waits for a lease. Has the body of a ``HistoryRequest``.
    case queue = 14
    /// Reads who may do what. No body.
    case rights = 15
    /// Reads the credentials, without their secrets: ``CredentialsRequest``.
    case credentials = 16
    /// Asks a leader which entry it has applied. No body.
    case readIndex = 17
    /// Asks whether the client of a gateway may use the cluster: ``PresentedIdentity``.
    case checkIdentity = 18
    /// Reads records: ``RecordsRequest``.
    case records = 19
    /// Asks for a notice when one of some claims leaves its queue: ``FollowClaimsRequest``.
    case followClaims = 20
    /// Reads scheduled jobs by prefix. Has the body of a ``ListRequest``, whose flags are ignored.
    case jobs = 21
    /// Reads the assignment of a partition group, or waits for its change: ``AssignmentRequest``.
    case assignment = 22
    /// Initializes a cluster of empty nodes: ``InitializeRequest``.
    case initialize = 23

    /// Whether a follower may forward the operation to the leader.
    ///
    /// Each node serves snapshots from its own disk. Status, watches and notices are about the node that receives the request.
    package var isForwardable: Bool {
        switch self {
        case .command, .get, .list, .settings, .transfer, .changeMembers, .members, .token, .history, .queue, .rights,
            .credentials, .readIndex, .checkIdentity, .records, .jobs, .assignment:
            true
        case .status, .snapshot, .watch, .cancelWatch, .followClaims, .initialize: false
        }
    }
}

/// The header of every request.
///
///     | correlation u64 | timeout ms u32 | operation u8 | body …
package struct ClientRequestHeader: Hashable, Sendable {
    /// Identifies this attempt. The response has the same correlation ID. A client instance never reuses one (trap 21).
    package var correlation: CorrelationID
    /// How much longer the client waits. Whole milliseconds, rounded up.
    package var timeout: Nanoseconds
    package var operation: RequestOperation

    @inlinable package init(correlation: CorrelationID, timeout: Nanoseconds, operation: RequestOperation) {
        self.correlation = correlation
        self.timeout = timeout
        self.operation = operation
    }

    /// Starts a frame with a request and returns its offset. Append the operation's body, then call
    /// ``FrameWriter/finish(at:in:)``.
    /// - Parameter isForwardable: Whether a follower may forward the request to the leader.
    package func begin(in bytes: inout [UInt8], isForwardable: Bool = false) -> Int {
        let start = FrameWriter.begin(isForwardable ? .forwardableRequest : .request, in: &bytes)
        bytes.append(uint64: correlation.rawValue)
        bytes.append(milliseconds: timeout)
        bytes.append(operation.rawValue)
        return start
    }

    /// Appends a request as a complete frame.
    /// - Returns: False if the frame would be longer than 1 MiB. Nothing is appended then.
    package func encodeFrame(body: RawSpan, into bytes: inout [UInt8]) -> Bool {
        let start = begin(in: &bytes)
        bytes.append(bytes: body)
        return FrameWriter.finish(at: start, in: &bytes)
    }
}

/// A received request. It borrows the connection's buffer.
package struct ClientRequestView: ~Escapable {
    /// The correlation ID for the response.
    package let correlation: CorrelationID
    /// How much longer the client waits.
    package let timeout: Nanoseconds
    /// The operation. Nil if this build does not know it. The node then refuses the request and keeps the connection.
    package let operation: RequestOperation?
    /// The operation's body. For a command, the bytes that the log will contain.
    package let body: RawSpan

    /// Decodes a frame's body. After an error, close the connection: there is no correlation ID to respond to.
    /// - Complexity: O(1). Does not allocate.
    @_lifetime(copy frameBody)
    package init(decoding frameBody: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(frameBody)
        correlation = CorrelationID(try reader.uint64())
        timeout = try reader.milliseconds()
        operation = RequestOperation(rawValue: try reader.byte())
        body = try reader.slice(reader.remaining)
    }
}

/// Requests a lease.
package struct GetRequest: ~Escapable {
    /// Whether any node may answer from its applied state.
    package let stale: Bool
    /// The lease's name, not validated. At most 65,535 bytes.
    package let name: RawSpan
    /// Only holders after this claim. Zero for all. A response contains at most a thousand.
    package let after: ClaimID
    package let wantsDetails: Bool

    @_lifetime(copy body)
    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        stale = try reader.flag()
        name = try reader.slice(Int(try reader.uint16()))
        after = ClaimID(try reader.uint64())
        wantsDetails = try reader.wantsDetails()
        try reader.expectEnd()
    }

    /// Appends the request's body. A name longer than 65,535 bytes is truncated, and the node refuses it because of its
    /// length.
    package static func encode(name: String, stale: Bool, after claim: ClaimID = ClaimID(0), into bytes: inout [UInt8])
    {
        bytes.append(flag: stale)
        bytes.append(longText: name, upTo: 65_535)
        bytes.append(uint64: claim.rawValue)
        bytes.appendRequestForDetails()
    }
}

/// Requests the status of a node. The body is empty, or consists of optional fields.
package enum StatusRequest {
    package static func wantsDetails(_ body: RawSpan) -> Bool {
        var reader = ByteReader(body)
        return (try? reader.wantsDetails()) == true
    }

    package static func encode(into bytes: inout [UInt8]) { bytes.appendRequestForDetails() }
}

/// Requests a part of the list of credentials.
package enum CredentialsRequest {
    /// Decodes a request's body. Returns the ID after which the list begins.
    package static func decode(_ body: RawSpan) throws(ByteDecodingError) -> CredentialID {
        var reader = ByteReader(body)
        let id = CredentialID(try reader.uint64())
        try reader.skipOptionalFields()
        try reader.expectEnd()
        return id
    }

    package static func encode(after id: CredentialID, into bytes: inout [UInt8]) {
        bytes.append(uint64: id.rawValue)
        bytes.appendNoOptionalFields()
    }
}

/// Requests a page of leases, in the byte order of their names.
package struct ListRequest: ~Escapable {
    /// Whether any node may answer from its applied state.
    package let stale: Bool
    /// The prefix of the names. Empty for all.
    package let prefix: RawSpan
    /// Only names after this one. Empty for all.
    package let after: RawSpan
    /// The maximum number of leases, at most ``WireLimits/pageLeases``. Zero in the request means the maximum.
    package let limit: Int
    /// Whether the response should contain the identities of the holders. Only administrators get them.
    package let wantsIdentities: Bool
    package let wantsDetails: Bool

    @_lifetime(copy body)
    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        stale = try reader.flag()
        prefix = try reader.slice(Int(try reader.uint16()))
        after = try reader.slice(Int(try reader.uint16()))
        let limit = Int(try reader.uint32())
        wantsIdentities = try reader.flag()
        wantsDetails = try reader.wantsDetails()
        try reader.expectEnd()
        self.limit = limit == 0 ? WireLimits.pageLeases : Swift.min(limit, WireLimits.pageLeases)
    }

    package static func encode(
        prefix: String, after: String, limit: Int, stale: Bool, wantsIdentities: Bool = false,
        into bytes: inout [UInt8]
    ) {
        bytes.append(flag: stale)
        bytes.append(longText: prefix, upTo: 65_535)
        bytes.append(longText: after, upTo: 65_535)
        bytes.append(uint32: UInt32(clamping: limit))
        bytes.append(flag: wantsIdentities)
        bytes.appendRequestForDetails()
    }
}
