package import LeaseholdBase

/// The current leader, as far as one node knows.
package struct LeaderHint: Hashable, Sendable {
    /// The leader's ID. Nil if no leader is known.
    package var node: NodeID?
    /// Where clients reach the leader. Empty if no leader is known.
    package var clientAddress: String
    /// The leader's term. Of two hints, the one with the greater term is newer.
    package var term: Term

    package init(node: NodeID?, clientAddress: String, term: Term = .zero) {
        self.node = node
        self.clientAddress = clientAddress
        self.term = term
    }

    /// No leader is known.
    package static let none = LeaderHint(node: nil, clientAddress: "")

    func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: node?.rawValue ?? 0)
        bytes.append(uint64: term.rawValue)
        bytes.append(shortText: clientAddress)
    }

    init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        let id = try reader.uint64()
        node = id == 0 ? nil : NodeID(id)
        term = Term(try reader.uint64())
        clientAddress = try reader.shortText(upTo: WireLimits.addressBytes)
    }
}

/// Tells all clients of a node that the leader has changed.
package struct LeaderNotice: Hashable, Sendable {
    /// The new leader, or none.
    package var leader: LeaderHint

    package init(leader: LeaderHint) { self.leader = leader }

    package func encodeFrame(into bytes: inout [UInt8]) {
        let start = FrameWriter.begin(.leaderNotice, in: &bytes)
        leader.encode(into: &bytes)
        bytes.appendNoOptionalFields()
        FrameWriter.finish(at: start, in: &bytes)
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        leader = try LeaderHint(decoding: &reader)
        try reader.skipOptionalFields()
        try reader.expectEnd()
    }
}

/// Checks the connection to a node, and asks for the leader.
package struct Ping: Hashable, Sendable {
    /// Connects the pong with the ping. Never reused on a connection.
    package var correlation: CorrelationID

    @inlinable package init(correlation: CorrelationID) { self.correlation = correlation }

    package func encodeFrame(into bytes: inout [UInt8]) {
        let start = FrameWriter.begin(.ping, in: &bytes)
        bytes.append(uint64: correlation.rawValue)
        FrameWriter.finish(at: start, in: &bytes)
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        correlation = CorrelationID(try reader.uint64())
        try reader.expectEnd()
    }
}

package struct Pong: Hashable, Sendable {
    /// The correlation ID of the ping.
    package var correlation: CorrelationID
    /// The log time of the last entry that the node has applied.
    package var logTime: LogTime
    package var leader: LeaderHint

    package init(correlation: CorrelationID, logTime: LogTime, leader: LeaderHint) {
        self.correlation = correlation
        self.logTime = logTime
        self.leader = leader
    }

    package func encodeFrame(into bytes: inout [UInt8]) {
        let start = FrameWriter.begin(.pong, in: &bytes)
        bytes.append(uint64: correlation.rawValue)
        bytes.append(uint64: logTime.rawValue)
        leader.encode(into: &bytes)
        bytes.appendNoOptionalFields()
        FrameWriter.finish(at: start, in: &bytes)
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        correlation = CorrelationID(try reader.uint64())
        logTime = LogTime(try reader.uint64())
        leader = try LeaderHint(decoding: &reader)
        try reader.skipOptionalFields()
        try reader.expectEnd()
    }
}
