package import LeaseholdBase
package import LeaseholdWire

/// A client's request that a follower forwards to the leader, on its own connection to it.
///
///     | correlation u64 | timeout ms u32 | operation u8 | identity length u8 | identity |
///     | credential u64 | acting node u64 | optional fields … | body … |
///
/// The leader sends the response that a client would get, with this correlation ID. A request is forwarded only once.
/// If the receiver does not lead, it answers ``ResponseKind/notLeader``.
package struct ForwardedRequest: ~Escapable {
    /// Identifies this attempt on the connection. A follower's process never reuses a correlation ID (trap 21).
    package let correlation: CorrelationID
    /// How much longer the client waits.
    package let timeout: Nanoseconds
    /// The operation. Nil if this build does not know it.
    package let operation: RequestOperation?
    /// The client's identity, as authenticated by the follower. Empty without TLS.
    package let identity: RawSpan
    /// The credential with which the client has authenticated, or zero. The leader checks that it still exists.
    package let credential: CredentialID
    /// The node that acts for the client and has named its identity, or zero. The leader checks that it is a member.
    package let actingNode: NodeID
    /// The body of the request, as the client sent it.
    package let body: RawSpan

    /// Decodes a frame's body.
    /// - Complexity: O(1). Does not allocate.
    @_lifetime(copy frameBody)
    package init(decoding frameBody: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(frameBody)
        correlation = CorrelationID(try reader.uint64())
        timeout = try reader.milliseconds()
        operation = RequestOperation(rawValue: try reader.byte())
        identity = try reader.slice(Int(try reader.byte()))
        credential = CredentialID(try reader.uint64())
        actingNode = NodeID(try reader.uint64())
        try reader.skipOptionalFields()
        body = try reader.slice(reader.remaining)
    }

    /// Appends a request as a complete frame.
    /// - Parameter identity: The client's identity, as this node has verified it, at most 255 bytes.
    /// - Returns: False if the frame would be longer than 1 MiB. Nothing is appended then.
    package static func encodeFrame(
        _ operation: RequestOperation, body: RawSpan, as identity: RawSpan,
        credential: CredentialID = CredentialID(0), actingNode: NodeID = NodeID(0), correlation: CorrelationID,
        timeout: Nanoseconds, into bytes: inout [UInt8]
    ) -> Bool {
        let start = FrameWriter.begin(.forwardedRequest, in: &bytes)
        bytes.append(uint64: correlation.rawValue)
        bytes.append(milliseconds: timeout)
        bytes.append(operation.rawValue)
        precondition(identity.byteCount <= Identity.maxBytes, "the identity was verified")
        bytes.append(UInt8(truncatingIfNeeded: identity.byteCount))
        bytes.append(bytes: identity)
        bytes.append(uint64: credential.rawValue)
        bytes.append(uint64: actingNode.rawValue)
        bytes.appendNoOptionalFields()
        bytes.append(bytes: body)
        return FrameWriter.finish(at: start, in: &bytes)
    }
}
