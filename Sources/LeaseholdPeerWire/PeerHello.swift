package import LeaseholdBase
package import LeaseholdWire

/// The handshake between two nodes: the first frame in each direction.
package struct PeerHello: Hashable, Sendable {
    /// The protocol versions that the sender supports. In a response, the chosen version only.
    package var protocols: ProtocolRange
    /// The sender's cluster, or uninitialized.
    package var cluster: ClusterID
    package var sender: NodeIdentity
    /// The intended receiver. Its incarnation is unknown until the sender has learned it.
    package var receiver: NodeIdentity
    package var progress: DirectoryProgress
    /// Where other nodes reach the sender.
    package var peerAddress: String
    /// Where clients reach the sender.
    package var clientAddress: String
    /// The command levels that the sender's program supports and that its cluster uses.
    package var levels: CommandLevels

    package init(
        protocols: ProtocolRange = .current, cluster: ClusterID,
        sender: NodeIdentity, receiver: NodeIdentity, progress: DirectoryProgress = DirectoryProgress(),
        peerAddress: String,
        clientAddress: String, levels: CommandLevels = .first
    ) {
        self.protocols = protocols
        self.cluster = cluster
        self.sender = sender
        self.receiver = receiver
        self.progress = progress
        self.peerAddress = peerAddress
        self.clientAddress = clientAddress
        self.levels = levels
    }

    /// Appends the handshake as a complete frame.
    package func encodeFrame(isResponse: Bool, into bytes: inout [UInt8]) {
        let start = FrameWriter.begin(isResponse ? .peerHelloResponse : .peerHello, in: &bytes)
        protocols.encode(into: &bytes)
        bytes.append(cluster: cluster)
        sender.encode(into: &bytes)
        receiver.encode(into: &bytes)
        progress.encode(into: &bytes)
        bytes.append(shortText: peerAddress)
        bytes.append(shortText: clientAddress)
        levels.encode(into: &bytes)
        bytes.appendNoOptionalFields()
        FrameWriter.finish(at: start, in: &bytes)
    }

    /// Decodes the body of a handshake or of its response.
    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        protocols = try ProtocolRange(decoding: &reader)
        cluster = try reader.cluster()
        sender = try NodeIdentity(decoding: &reader)
        receiver = try NodeIdentity(decoding: &reader)
        progress = try DirectoryProgress(decoding: &reader)
        peerAddress = try reader.shortText(upTo: WireLimits.addressBytes)
        clientAddress = try reader.shortText(upTo: WireLimits.addressBytes)
        levels = try CommandLevels(decoding: &reader)
        try reader.skipOptionalFields()
        try reader.expectEnd()
    }
}

/// The start of every message between nodes after the handshake.
///
/// It contains both incarnations. A message from or for an earlier data directory of a node is detected and dropped
/// (trap 36).
package struct PeerEnvelope: Hashable, Sendable {
    package static let byteCount = 32 + DirectoryProgress.byteCount
    package var sender: NodeIdentity
    package var receiver: NodeIdentity
    /// The sender's progress. It includes the batch with whatever the message acknowledges.
    package var progress: DirectoryProgress

    @inlinable package init(
        sender: NodeIdentity, receiver: NodeIdentity, progress: DirectoryProgress = DirectoryProgress()
    ) {
        self.sender = sender
        self.receiver = receiver
        self.progress = progress
    }

    func encode(into bytes: inout [UInt8]) {
        sender.encode(into: &bytes)
        receiver.encode(into: &bytes)
        progress.encode(into: &bytes)
    }

    init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        sender = try NodeIdentity(decoding: &reader)
        receiver = try NodeIdentity(decoding: &reader)
        progress = try DirectoryProgress(decoding: &reader)
    }
}
