public import LeaseholdBase

/// Creates a cluster from nodes with empty data directories.
///
/// Every node sends announcements to all others on its list. Once the node with the lowest ID has received one from
/// each of them, it creates the bootstrap entry, makes it durable, and sends it to the others. A node persists the
/// first bootstrap entry that it receives. So even if there were two, a majority could have only one of them. No node
/// votes before it has the entry.
///
/// A wiped majority cannot bootstrap a second cluster (trap 36). A node that was not wiped has a bootstrap entry and
/// never announces an empty directory again, so the others wait for it in vain. It also tells them that their data
/// directories are not the ones it knows.
///
/// An announcement counts only if it names the receiver's current incarnation. That proves that it was sent after the
/// sender had heard from this very directory. It also expires, because a directory may be wiped while the nodes wait
/// for others.
///
/// The creator takes the entry's index from its wall clock, so that the tokens of a reinstalled cluster are above those
/// of the previous one (trap 45). It waits while its clock is obviously wrong. The clocks of the others do not matter.
public struct Bootstrap: Sendable {
    /// A node on the list, as last seen.
    struct ObservedNode: Hashable, Sendable {
        let id: NodeID
        var incarnation = Incarnation.unknown
        /// When the node last announced an empty directory, with the same list and this node's incarnation.
        var confirmedEmptyAt: MonotonicTime?
    }

    enum Stage: Hashable, Sendable {
        case discovering
        case storing(BootstrapEntry)
        case completed(BootstrapEntry)
        case refused
    }

    /// The number of announcement intervals after which an announcement expires.
    static let announcementLifetimeIntervals: Int64 = 20

    /// The node's identity and its list of nodes.
    public let configuration: BootstrapConfiguration
    /// The ``BootstrapEntry/applicationVersion`` of the entry, if this node creates it. The driver keeps it current.
    public var applicationVersion: UInt64 = 1
    private let nodeIDs: [NodeID]
    private var stage = Stage.discovering
    private var observedNodes: [ObservedNode]
    private var random: RandomSource
    private var nextAnnouncementAt: MonotonicTime
    #if PLANTED_BUGS
    private var startedAt = MonotonicTime.never
    #endif

    /// Creates the bootstrap of a node with an empty log. Returns nil if the list does not contain the node, names one
    /// twice, or is too long.
    public init?(configuration: BootstrapConfiguration, seed: UInt64, now: TimeReading) {
        let ids = configuration.listed.map(\.id)
        guard ids.contains(configuration.id) else { return nil }
        guard
            Membership(clusterID: .uninitialized, members: configuration.listed, voters: ids) != nil
        else { return nil }
        self.configuration = configuration
        nodeIDs = ids.sorted()
        observedNodes = nodeIDs.filter { $0 != configuration.id }.map { ObservedNode(id: $0) }
        random = RandomSource(seed: seed)
        nextAnnouncementAt = now.monotonic
        #if PLANTED_BUGS
        startedAt = now.monotonic
        #endif
    }

    /// The latest time at which the driver must send ``BootstrapEvent/tick``.
    public var deadline: MonotonicTime { stage == .discovering ? nextAnnouncementAt : .never }

    /// The bootstrap entry, once it is durable.
    public var entry: BootstrapEntry? { if case .completed(let entry) = stage { entry } else { nil } }

    /// The nodes on the list that have not announced an empty directory yet.
    public var missingNodes: [NodeID] { observedNodes.filter { $0.confirmedEmptyAt == nil }.map(\.id) }

    /// Why this node cannot create the bootstrap entry at a time. Nil if it can, or if another node creates it.
    public func clockError(at time: WallTime) -> BootstrapClockError? {
        guard isCreator, !configuration.hasSmallTokens else { return nil }
        return time.isUnset ? .unset : LogIndex(ticksAt: time) > .maxFirst ? .tooFarAhead : nil
    }

    private var isCreator: Bool {
        stage == .discovering && nodeIDs.first == configuration.id
    }

    /// Handles an event.
    public mutating func step(_ event: BootstrapEvent, now: TimeReading, into effects: inout [BootstrapEffect]) {
        switch (event, stage) {
        case (.tick, .discovering):
            guard now.monotonic >= nextAnnouncementAt else { break }
            nextAnnouncementAt = now.monotonic + configuration.announcementInterval
            for node in observedNodes { announce(to: node, into: &effects) }
        case (.received(let sender, .announcement(let list, let incarnation, let heard)), .discovering):
            handleAnnouncement(from: sender, list, incarnation, heard, now.monotonic, into: &effects)
        case (.received(let sender, .initialized(let payload)), .discovering):
            handleInitialized(payload, from: sender, into: &effects)
        case (.received(let sender, .refused(let refusal)), .discovering):
            if refusal != .listsDiffer { stage = .refused }
            effects.append(.refused(by: sender, refusal))
        case (.received(let sender, .announcement(_, let incarnation, _)), .completed(let entry)):
            let answer = Self.response(
                toAnnouncementOf: sender, incarnation, membership: entry.membership, bootstrapPayload: entry.payload)
            effects.append(.send(to: sender, answer))
        case (.stored, .storing(let entry)):
            // The entry is durable, so it can be sent to the others. A node that misses it announces itself again.
            stage = .completed(entry)
            for node in observedNodes {
                effects.append(.send(to: node.id, .initialized(payload: entry.payload)))
            }
            effects.append(.completed(entry))
        default: break
        }
        createEntryIfComplete(now, into: &effects)
    }

    /// How a node of an existing cluster answers an announcement. A node gets the bootstrap entry if the membership has
    /// the same incarnation for it, and a refusal otherwise.
    ///
    /// This is safe however long the log is by now, because that incarnation has neither voted nor acknowledged
    /// anything. A member that was added later is not in the bootstrap entry. It must wait for the leader.
    public static func response(
        toAnnouncementOf sender: NodeID, _ incarnation: Incarnation, membership: Membership, bootstrapPayload: [UInt8]
    ) -> BootstrapMessage {
        guard let member = membership.member(sender) else { return .refused(.unknownMember) }
        guard member.incarnation == incarnation else { return .refused(.otherIncarnation) }
        let founders = unsafe try? Membership(payload: bootstrapPayload.span.bytes)
        return founders?.member(sender) == nil ? .refused(.joinedLater) : .initialized(payload: bootstrapPayload)
    }

    private func announce(to node: ObservedNode, into effects: inout [BootstrapEffect]) {
        let presence = BootstrapMessage.announcement(
            listed: nodeIDs, incarnation: configuration.incarnation, heard: node.incarnation)
        effects.append(.send(to: node.id, presence))
    }

    /// Handles the announcement of an empty directory.
    private mutating func handleAnnouncement(
        from sender: NodeID, _ list: [NodeID], _ incarnation: Incarnation, _ heard: Incarnation, _ now: MonotonicTime,
        into effects: inout [BootstrapEffect]
    ) {
        guard list.sorted() == nodeIDs, let index = observedNodes.firstIndex(where: { $0.id == sender }) else {
            effects.append(.send(to: sender, .refused(.listsDiffer)))
            return
        }
        guard incarnation != .unknown else { return }
        let isNew = observedNodes[index].incarnation != incarnation
        if isNew { observedNodes[index] = ObservedNode(id: sender, incarnation: incarnation) }
        if heard == configuration.incarnation { observedNodes[index].confirmedEmptyAt = now }
        // Answers a new node at once, so that a bootstrap does not have to wait for the next interval.
        if isNew { announce(to: observedNodes[index], into: &effects) }
    }

    /// Handles the bootstrap entry of an existing cluster.
    private mutating func handleInitialized(
        _ payload: [UInt8], from sender: NodeID, into effects: inout [BootstrapEffect]
    ) {
        guard let entry = unsafe try? BootstrapEntry(payload: payload.span.bytes) else { return }
        let membership = entry.membership
        guard let own = membership.member(configuration.id) else { return }
        guard own.incarnation == configuration.incarnation else {
            stage = .refused
            effects.append(.refused(by: sender, .otherIncarnation))
            return
        }
        store(entry, into: &effects)
    }

    /// Creates the bootstrap entry once all nodes have announced empty directories. Only the node with the lowest ID
    /// does so.
    private mutating func createEntryIfComplete(_ time: TimeReading, into effects: inout [BootstrapEffect]) {
        guard isCreator, clockError(at: time.wall) == nil else { return }
        let now = time.monotonic
        let span = configuration.announcementInterval * Self.announcementLifetimeIntervals
        for node in observedNodes {
            #if PLANTED_BUGS
            // Treats nodes that have been silent for this long as lost.
            if planted(.wipedQuorumBootstrapsAgain), now - startedAt > span, missingNodes.count * 2 < nodeIDs.count {
                continue
            }
            #endif
            guard let countedAt = node.confirmedEmptyAt, now - countedAt <= span else { return }
        }
        let members = configuration.listed.map { listed in
            var member = listed
            member.incarnation =
                observedNodes.first { $0.id == listed.id }?.incarnation ?? configuration.incarnation
            return member
        }
        let clusterID = ClusterID(high: random.next() | 1, low: random.next())
        guard let membership = Membership(clusterID: clusterID, members: members, voters: nodeIDs) else { return }
        #if PLANTED_BUGS
        if planted(.bootstrapReusesTokens) { return store(BootstrapEntry(membership), into: &effects) }
        #endif
        let (index, wallTime) =
            configuration.hasSmallTokens ? (LogIndex(1), WallTime.zero) : (LogIndex(ticksAt: time.wall), time.wall)
        let entry = BootstrapEntry(membership, index: index, wallTime: wallTime, applicationVersion: applicationVersion)
        store(entry, into: &effects)
    }

    private mutating func store(_ entry: BootstrapEntry, into effects: inout [BootstrapEffect]) {
        stage = .storing(entry)
        effects.append(.store(entry))
    }
}

extension RaftRecovery {
    /// Replays a bootstrap entry that was just persisted.
    public mutating func recordBootstrap(_ entry: BootstrapEntry) throws(RecoveryError) {
        try recordHardState(term: entry.hardState.term, votedFor: entry.hardState.votedFor)
        unsafe try append(entry.header, payload: entry.payload.span.bytes)
    }
}
