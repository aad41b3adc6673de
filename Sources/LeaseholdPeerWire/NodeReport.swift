package import LeaseholdBase
package import LeaseholdWire
package import Raft

/// For how long leaders have seen a member silent, or caught up.
package struct MemberTimer: Hashable, Sendable {
    package let id: NodeID
    package var silent = Nanoseconds.zero
    package var caughtUp = Nanoseconds.zero

    package init(id: NodeID) { self.id = id }
}

/// What a declared node says about itself. Nodes exchange it by name, whatever their IDs and clusters are.
///
///     | protocols | peer address | client address | progress | sequence u64 | identity | cluster | levels |
///     | fault u8 | rolled-back process u64 | committed index u64 | its term u64 |
///     | count u8 | declared addresses | join request | seen cluster | mistaken restore | 6 flags | rivals u8 |
///     | stop stage u8 | newest membership u64 |
///     | has membership u8 | membership | length u32 | first entry |
///     | count u8 | timers: ID u64, silent and caught up in ms | has condition u8 | condition |
///     | count u8 | hints: name, address | count u8 | checkpoints | optional fields |
package struct NodeReport: Hashable, Sendable {
    /// How far a node is in stopping.
    package enum StopStage: UInt8, Sendable {
        case running = 0
        /// It was asked to stop, and serves until its exit is safe.
        case waiting = 1
        /// It no longer waits.
        case exiting = 2
    }

    /// The kinds of other clusters that have a leader at the declared names of a restored cluster.
    ///
    /// A *relative* is the predecessor of that cluster, or another restore of the same predecessor. Any other cluster is a
    /// *stranger*. An *unused* cluster was restored, and has granted nothing since.
    package struct Rivals: OptionSet, Hashable, Sendable {
        package let rawValue: UInt8
        package init(rawValue: UInt8) { self.rawValue = rawValue }

        package static let unusedRelative = Rivals(rawValue: 1)
        package static let usedRelative = Rivals(rawValue: 2)
        package static let unusedStranger = Rivals(rawValue: 4)
        package static let usedStranger = Rivals(rawValue: 8)
    }

    /// What a restored cluster has done since the restore. The defaults are those of any other cluster.
    package struct Restore: Hashable, Sendable {
        /// Whether it has granted no lease.
        package var isUnused = false
        package var isInQuarantine = false
        /// Whether it has ever held its quarantine for another cluster.
        package var hasMetRival = false

        package init(isUnused: Bool = false, isInQuarantine: Bool = false, hasMetRival: Bool = false) {
            (self.isUnused, self.isInQuarantine, self.hasMetRival) = (isUnused, isInQuarantine, hasMetRival)
        }
    }

    /// The most nodes that can be declared.
    package static let maxDeclaredNodes = 9

    /// Where other nodes reach the sender. This is its name.
    package var peerAddress: String
    /// Where clients reach the sender.
    package var clientAddress: String
    /// Random for each start of the sender. If it joins a cluster, this becomes the incarnation of its new directory. So
    /// no incarnation is used twice, whatever happens to the disk.
    package var process: Incarnation { progress.process }
    package var progress: DirectoryProgress
    /// Counts the reports of that process. They arrive over two connections, in any order.
    package var sequence: UInt64 = 0
    /// The sender's data directory. Its incarnation is unknown if it has a fault and waits to be replaced.
    package var identity: NodeIdentity
    /// The cluster of that directory, or uninitialized.
    package var cluster = ClusterID.uninitialized
    package var levels = CommandLevels.first
    /// Why the sender takes no part in consensus.
    package var fault: DirectoryFault?
    /// A process with the receiver's name, of which the sender has evidence that it runs on a copy of its directory.
    package var rolledBackProcess = Incarnation.unknown
    /// The last entry that the sender knows to be committed.
    package var committed = LogPosition.zero
    /// The peer addresses in the sender's list, in order.
    package var declared: [String] = []
    /// The cluster that the sender asks to add it with a new ID, or uninitialized.
    package var joinRequest = ClusterID.uninitialized
    /// A cluster that the sender has seen while its directory was empty, or uninitialized.
    package var seenCluster = ClusterID.uninitialized
    /// Whether the sender's directory is empty, and it agrees to initialize a cluster.
    package var mayBootstrap = false
    /// Whether the sender leads, or has just heard from a leader.
    package var hasLeader = false
    /// Whether the sender is a voter that keeps up with a leader.
    package var isReady = false
    package var restore = Restore()
    /// What the sender sees itself. Its leader may not reach that node.
    package var rivals: Rivals = []
    /// A restore of the sender's cluster that has run while that cluster had a leader, or uninitialized.
    package var mistakenRestore = ClusterID.uninitialized
    package var stopStage = StopStage.running
    /// The index of the newest membership in the sender's log, committed or not.
    package var newestMembershipIndex = LogIndex.zero
    /// The newest committed membership that the sender knows. Nil in the first frame of a connection, which is small.
    package var membership: Membership?
    /// The payload of the cluster's first entry, for a founder that may not have it yet. Otherwise empty.
    package var firstEntry: [UInt8] = []
    /// The sender's timers of the members. Empty in the first frame of a connection.
    package var timers: [MemberTimer] = []
    /// What the sender knows about its health and its links. Nil in the first frame of a connection.
    package var condition: NodeCondition?
    /// The IP addresses of the other declared nodes that the sender hears. Empty in the first frame of a connection.
    package var hints: [AddressHint] = []
    /// Recent digests of the sender's state, the newest last. Empty in the first frame of a connection.
    package var checkpoints: [StateCheckpoint] = []

    /// False in the first frame of a connection, and while the sender has applied no entry. Such a report does not show
    /// whether its cluster was restored.
    package var hasState: Bool { !checkpoints.isEmpty }

    package init(peerAddress: String, clientAddress: String, process: Incarnation, identity: NodeIdentity) {
        self.peerAddress = peerAddress
        self.clientAddress = clientAddress
        progress = DirectoryProgress(process: process)
        self.identity = identity
    }

    package func encodeFrame(into bytes: inout [UInt8]) {
        let start = FrameWriter.begin(.nodeReport, in: &bytes)
        ProtocolRange.current.encode(into: &bytes)
        bytes.append(shortText: peerAddress)
        bytes.append(shortText: clientAddress)
        progress.encode(into: &bytes)
        bytes.append(uint64: sequence)
        identity.encode(into: &bytes)
        bytes.append(cluster: cluster)
        levels.encode(into: &bytes)
        bytes.append(fault?.rawValue ?? 0)
        bytes.append(uint64: rolledBackProcess.rawValue)
        bytes.append(uint64: committed.index.rawValue)
        bytes.append(uint64: committed.term.rawValue)
        let names = declared.prefix(Self.maxDeclaredNodes)
        bytes.append(UInt8(names.count))
        for name in names { bytes.append(shortText: name) }
        bytes.append(cluster: joinRequest)
        bytes.append(cluster: seenCluster)
        bytes.append(cluster: mistakenRestore)
        for flag in [mayBootstrap, hasLeader, isReady] { bytes.append(flag: flag) }
        for flag in [restore.isUnused, restore.isInQuarantine, restore.hasMetRival] { bytes.append(flag: flag) }
        bytes.append(rivals.rawValue)
        bytes.append(stopStage.rawValue)
        bytes.append(uint64: newestMembershipIndex.rawValue)
        bytes.append(flag: membership != nil)
        membership?.encode(into: &bytes)
        bytes.append(uint32: UInt32(firstEntry.count))
        bytes.append(contentsOf: firstEntry)
        bytes.append(UInt8(timers.count))
        for timer in timers {
            bytes.append(uint64: timer.id.rawValue)
            bytes.append(milliseconds: timer.silent)
            bytes.append(milliseconds: timer.caughtUp)
        }
        bytes.append(flag: condition != nil)
        condition?.encode(into: &bytes)
        let sentHints = hints.prefix(Self.maxDeclaredNodes)
        bytes.append(UInt8(sentHints.count))
        for hint in sentHints {
            bytes.append(shortText: hint.name)
            bytes.append(shortText: hint.address)
        }
        let sentCheckpoints = checkpoints.suffix(StateCheckpoint.maxCount)
        bytes.append(UInt8(sentCheckpoints.count))
        for checkpoint in sentCheckpoints { checkpoint.encode(into: &bytes) }
        bytes.appendNoOptionalFields()
        FrameWriter.finish(at: start, in: &bytes)
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        guard try ProtocolRange(decoding: &reader).newestCommonVersion(with: .current) != nil else {
            throw .unsupported
        }
        peerAddress = try reader.shortText(upTo: WireLimits.addressBytes)
        clientAddress = try reader.shortText(upTo: WireLimits.addressBytes)
        progress = try DirectoryProgress(decoding: &reader)
        sequence = try reader.uint64()
        identity = try NodeIdentity(decoding: &reader)
        cluster = try reader.cluster()
        levels = try CommandLevels(decoding: &reader)
        let faultCode = try reader.byte()
        fault = DirectoryFault(rawValue: faultCode)
        guard fault != nil || faultCode == 0 else { throw .unsupported }
        rolledBackProcess = Incarnation(try reader.uint64())
        committed = LogPosition(index: LogIndex(try reader.uint64()), term: Term(try reader.uint64()))
        let count = Int(try reader.byte())
        guard count <= Self.maxDeclaredNodes, process != .unknown else { throw .invalid }
        for _ in 0..<count { declared.append(try reader.shortText(upTo: WireLimits.addressBytes)) }
        joinRequest = try reader.cluster()
        seenCluster = try reader.cluster()
        mistakenRestore = try reader.cluster()
        (mayBootstrap, hasLeader, isReady) = (try reader.flag(), try reader.flag(), try reader.flag())
        restore = Restore(
            isUnused: try reader.flag(), isInQuarantine: try reader.flag(), hasMetRival: try reader.flag())
        rivals = Rivals(rawValue: try reader.byte())
        guard let stopStage = StopStage(rawValue: try reader.byte()) else { throw .unsupported }
        self.stopStage = stopStage
        newestMembershipIndex = LogIndex(try reader.uint64())
        if try reader.flag() { membership = try Membership(decoding: &reader) }
        guard membership?.clusterID ?? cluster == cluster else { throw .invalid }
        firstEntry.append(bytes: try reader.slice(Int(try reader.uint32())))
        for _ in 0..<(try reader.byte()) {
            var timer = MemberTimer(id: NodeID(try reader.uint64()))
            (timer.silent, timer.caughtUp) = (try reader.milliseconds(), try reader.milliseconds())
            timers.append(timer)
        }
        if try reader.flag() { condition = try NodeCondition(decoding: &reader) }
        let hintCount = Int(try reader.byte())
        guard hintCount <= Self.maxDeclaredNodes else { throw .invalid }
        for _ in 0..<hintCount {
            let name = try reader.shortText(upTo: WireLimits.addressBytes)
            hints.append(AddressHint(name: name, address: try reader.shortText(upTo: WireLimits.addressBytes)))
        }
        let checkpointCount = Int(try reader.byte())
        guard checkpointCount <= StateCheckpoint.maxCount else { throw .invalid }
        for _ in 0..<checkpointCount { checkpoints.append(try StateCheckpoint(decoding: &reader)) }
        try reader.skipOptionalFields()
        try reader.expectEnd()
    }
}
