package import LeaseModel
package import LeaseholdBase

package enum NodeRole: UInt8, Hashable, Sendable, CaseIterable {
    /// Replicates the log and serves requests.
    case leader = 1
    /// Receives the log from the leader.
    case follower = 2
    /// Requests votes.
    case candidate = 3
    /// Receives the log, and does not vote.
    case learner = 4

    /// The name for output and scripts.
    package var name: String {
        switch self {
        case .leader: "leader"
        case .follower: "follower"
        case .candidate: "candidate"
        case .learner: "learner"
        }
    }
}

package struct NodeTiming: Hashable, Sendable {
    /// The heartbeat interval, in whole milliseconds.
    package var heartbeat: Nanoseconds
    /// The minimum election timeout, in whole milliseconds.
    package var electionTimeout: Nanoseconds

    package init(heartbeat: Nanoseconds, electionTimeout: Nanoseconds) {
        self.heartbeat = heartbeat
        self.electionTimeout = electionTimeout
    }
}

/// The program that a node runs.
package struct ProgramVersion: Hashable, Sendable, CustomStringConvertible {
    /// The version, such as 1.2.3.
    package var number: String
    /// The commit that a packaged program was built from. Nil in other builds.
    package var commit: String?

    /// The version of a node that runs inside another program, such as a test.
    package static let unknown = ProgramVersion(number: "", commit: nil)
    /// The longest number or commit. Longer ones are sent truncated.
    private static var maxBytes: Int { 64 }

    package init(number: String, commit: String?) {
        self.number = number
        self.commit = commit
    }

    fileprivate init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        number = try reader.shortText(upTo: Self.maxBytes)
        let commit = try reader.shortText(upTo: Self.maxBytes)
        self.commit = commit.isEmpty ? nil : commit
    }

    fileprivate func encode(into bytes: inout [UInt8]) {
        bytes.append(shortText: number, upTo: Self.maxBytes)
        bytes.append(shortText: commit ?? "", upTo: Self.maxBytes)
    }

    package var description: String { commit.map { "\(number) (\($0))" } ?? number }
}

/// A member of the cluster, as another node knows it.
package struct MemberStatus: Hashable, Sendable {
    package var node: NodeID
    package var isVoter: Bool
    /// Where other nodes reach the member.
    package var peerAddress: String
    /// Where clients reach the member.
    package var clientAddress: String

    package init(node: NodeID, isVoter: Bool, peerAddress: String, clientAddress: String) {
        self.node = node
        self.isVoter = isVoter
        self.peerAddress = peerAddress
        self.clientAddress = clientAddress
    }
}

/// A node's status and the members that it knows. Clients query each of them.
package struct NodeStatus: Hashable, Sendable {
    /// The cluster's ID, or uninitialized.
    package var cluster: ClusterID
    package var identity: NodeIdentity
    package var role: NodeRole
    package var term: Term
    /// The leader, as far as the node knows.
    package var leader: NodeID?
    /// The index of the last entry in the node's log.
    package var last: LogIndex
    /// The last index that the node knows to be committed.
    package var commit: LogIndex
    /// The last index that the node has applied.
    package var applied: LogIndex
    package var process: UInt64
    package var version: ProgramVersion
    package var clientAddress: String
    /// Where other nodes reach the node.
    package var peerAddress: String
    /// The upper half of the digest of the state at `applied`.
    package var digestHigh: UInt64
    /// The lower half of the digest.
    package var digestLow: UInt64
    /// How the node's clock compares with the others.
    package var clock: ClockStatus
    /// The command levels that the node supports and the cluster uses.
    package var levels: CommandLevels
    /// For how long the node's state may have been out of date, in whole milliseconds. Small on a leader with a quorum,
    /// and on a follower that keeps up.
    package var staleness: Nanoseconds
    /// How much longer the cluster grants no leases after it was restored from a backup. Zero outside of a quarantine.
    package var quarantine: Nanoseconds
    package var timing: NodeTiming
    package var protection: ProtectionStatus
    /// Whether the space for the node's journal is nearly used up.
    package var isDiskLow: Bool
    /// Whether the node should get traffic. Nil for a reason that this build does not know.
    package var readiness: NodeReadiness?
    /// All members, ordered by ID. At most ``WireLimits/statusMembers`` are sent.
    package var members: [MemberStatus]
    /// What the automation of this node does.
    package var automation = AutomationStatus(declared: [], state: .idle, message: "")
    /// The node's own condition, followed by those that other members have reported to it.
    package var conditions: [NodeCondition] = []
    /// The pauses of names that the client may read. They are the details of the response, and not part of its body.
    package var pauses: [Pause] = []

    package init(
        cluster: ClusterID, identity: NodeIdentity, role: NodeRole, term: Term, leader: NodeID?, last: LogIndex,
        commit: LogIndex, applied: LogIndex, process: UInt64, clientAddress: String, peerAddress: String,
        digestHigh: UInt64, digestLow: UInt64, clock: ClockStatus = .unknown, levels: CommandLevels = .first,
        version: ProgramVersion = .unknown,
        staleness: Nanoseconds = .zero, quarantine: Nanoseconds = .zero,
        timing: NodeTiming = NodeTiming(heartbeat: .zero, electionTimeout: .zero),
        protection: ProtectionStatus = .unknown, isDiskLow: Bool = false, readiness: NodeReadiness? = nil,
        members: [MemberStatus]
    ) {
        self.cluster = cluster
        self.identity = identity
        self.role = role
        self.term = term
        self.leader = leader
        self.last = last
        self.commit = commit
        self.applied = applied
        self.process = process
        self.version = version
        self.clientAddress = clientAddress
        self.peerAddress = peerAddress
        self.digestHigh = digestHigh
        self.digestLow = digestLow
        self.clock = clock
        self.levels = levels
        self.staleness = staleness
        self.quarantine = quarantine
        self.timing = timing
        self.protection = protection
        self.isDiskLow = isDiskLow
        self.readiness = readiness
        self.members = members
    }

    /// The maximum staleness of a node that is up to date. It allows for several missed heartbeats, and is shorter than
    /// most TTLs.
    package static let maxStaleness: Nanoseconds = .seconds(3)

    /// Whether the node knows a leader and has a recent state. Then the cluster has a quorum.
    package var isUpToDate: Bool { leader != nil && staleness <= Self.maxStaleness }

    /// The digest as 32 hexadecimal digits.
    package var digest: String { hexadecimal(digestHigh) + hexadecimal(digestLow) }

    /// Appends the body of a status response.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(cluster: cluster)
        identity.encode(into: &bytes)
        bytes.append(role.rawValue)
        bytes.append(uint64: term.rawValue)
        bytes.append(uint64: leader?.rawValue ?? 0)
        bytes.append(uint64: last.rawValue)
        bytes.append(uint64: commit.rawValue)
        bytes.append(uint64: applied.rawValue)
        bytes.append(uint64: process)
        bytes.append(shortText: clientAddress)
        bytes.append(shortText: peerAddress)
        bytes.append(uint64: digestHigh)
        bytes.append(uint64: digestLow)
        let sent = members.prefix(WireLimits.statusMembers)
        bytes.append(uint16: UInt16(sent.count))
        for member in sent {
            bytes.append(uint64: member.node.rawValue)
            bytes.append(flag: member.isVoter)
            bytes.append(shortText: member.peerAddress)
            bytes.append(shortText: member.clientAddress)
        }
        bytes.append(UInt8(min(conditions.count, WireLimits.statusMembers)))
        for condition in conditions.prefix(WireLimits.statusMembers) { condition.encode(into: &bytes) }
        version.encode(into: &bytes)
        bytes.append(clock.rawValue)
        levels.encode(into: &bytes)
        bytes.append(milliseconds: staleness)
        bytes.append(nanoseconds: quarantine)
        bytes.append(milliseconds: timing.heartbeat)
        bytes.append(milliseconds: timing.electionTimeout)
        protection.encode(into: &bytes)
        bytes.append(flag: isDiskLow)
        bytes.append(readiness?.rawValue ?? 0)
        automation.encode(into: &bytes)
    }

    package init(decoding body: RawSpan, details: RawSpan = RawSpan()) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        cluster = try reader.cluster()
        identity = try NodeIdentity(decoding: &reader)
        guard let role = NodeRole(rawValue: try reader.byte()) else { throw .unsupported }
        self.role = role
        term = Term(try reader.uint64())
        let leader = try reader.uint64()
        self.leader = leader == 0 ? nil : NodeID(leader)
        last = LogIndex(try reader.uint64())
        commit = LogIndex(try reader.uint64())
        applied = LogIndex(try reader.uint64())
        process = try reader.uint64()
        clientAddress = try reader.shortText(upTo: WireLimits.addressBytes)
        peerAddress = try reader.shortText(upTo: WireLimits.addressBytes)
        digestHigh = try reader.uint64()
        digestLow = try reader.uint64()
        let count = Int(try reader.uint16())
        guard count <= WireLimits.statusMembers else { throw .invalid }
        members = []
        for _ in 0..<count {
            members.append(
                MemberStatus(
                    node: NodeID(try reader.uint64()), isVoter: try reader.flag(),
                    peerAddress: try reader.shortText(upTo: WireLimits.addressBytes),
                    clientAddress: try reader.shortText(upTo: WireLimits.addressBytes)))
        }
        for _ in 0..<(try reader.count(upTo: WireLimits.statusMembers)) {
            conditions.append(try NodeCondition(decoding: &reader))
        }
        version = try ProgramVersion(decoding: &reader)
        // A later version may report a status that this build does not know.
        clock = ClockStatus(rawValue: try reader.byte()) ?? .unknown
        levels = try CommandLevels(decoding: &reader)
        staleness = try reader.milliseconds()
        quarantine = try reader.nanoseconds()
        timing = NodeTiming(heartbeat: try reader.milliseconds(), electionTimeout: try reader.milliseconds())
        protection = try ProtectionStatus(decoding: &reader)
        isDiskLow = try reader.flag()
        readiness = NodeReadiness(rawValue: try reader.byte())
        automation = try AutomationStatus(decoding: &reader)
        try reader.expectEnd()
        var details = ByteReader(details)
        if details.remaining > 0 { pauses = try [Pause](decoding: &details) }
    }
}
