package import LeaseholdBase

/// The current leader, as far as one node knows.
package struct LeaderHint: Hashable, Sendable {
    /// Why a node knows no leader, if that is more than an election.
    package enum Outage: Hashable, Sendable, CustomStringConvertible {
        /// Its data directory is empty.
        case noCluster
        /// It has lacked a leader for longer than an election takes, and is connected to this many voters, including
        /// itself.
        case noQuorum(reached: UInt8, voters: UInt8)

        /// The cause, and what to do next.
        package var description: String {
            switch self {
            case .noCluster:
                "the node belongs to no cluster yet: for a new cluster, start all nodes and run leasehold init; "
                    + "otherwise it waits to join, or for a restore if most disks are lost"
            case .noQuorum(let reached, let voters) where reached > voters / 2:
                "no majority elects a leader, although the node reaches \(reached) of \(voters) voters; see "
                    + "leasehold status"
            case .noQuorum(let reached, let voters):
                "no majority: the node reaches \(reached) of \(voters) voters, including itself; start or connect the "
                    + "others, and see leasehold status"
            }
        }
    }

    /// The leader's ID. Nil if no leader is known.
    package var node: NodeID?
    /// Where clients reach the leader. Empty if no leader is known.
    package var clientAddress: String
    /// The leader's term. Of two hints, the one with the greater term is newer.
    package var term: Term
    /// Only without a leader.
    package private(set) var outage: Outage?

    package init(node: NodeID?, clientAddress: String, term: Term = .zero) {
        self.node = node
        self.clientAddress = clientAddress
        self.term = term
    }

    package init(_ outage: Outage) {
        self = .none
        self.outage = outage
    }

    /// No leader is known.
    package static let none = LeaderHint(node: nil, clientAddress: "")

    /// Layout: node 8, term 8, address. Without a node, the kind of the outage, the reached voters and all voters follow,
    /// one byte each.
    func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: node?.rawValue ?? 0)
        bytes.append(uint64: term.rawValue)
        bytes.append(shortText: clientAddress)
        guard node == nil else { return }
        switch outage {
        case nil: bytes += [0, 0, 0]
        case .noCluster: bytes += [1, 0, 0]
        case .noQuorum(let reached, let voters): bytes += [2, reached, voters]
        }
    }

    init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        let id = try reader.uint64()
        node = id == 0 ? nil : NodeID(id)
        term = Term(try reader.uint64())
        clientAddress = try reader.shortText(upTo: WireLimits.addressBytes)
        guard node == nil else { return }
        let (kind, reached, voters) = (try reader.byte(), try reader.byte(), try reader.byte())
        outage = kind == 1 ? .noCluster : kind == 2 ? .noQuorum(reached: reached, voters: voters) : nil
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
