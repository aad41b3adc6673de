internal import LeaseholdBase

/// Decides whether a node takes on a request. All queues of requests are shared between identities by ``FairShare``.
///
/// Each resource has two pools: one for urgent requests, on which a lease depends, and one for all others. A request
/// takes units of its pool with a ticket, and returns them when it leaves its queue. So a flood delays a renewal only
/// by what the pools can hold, and is refused before an identity that asks for little.
struct Admission: Sendable {
    /// What requests compete for.
    enum Resource: UInt8, CaseIterable, Sendable {
        /// Entries that the leader has not applied and written yet, by their estimated work. That includes their bytes.
        case proposals
        /// Reads that wait for a quorum or for their turn.
        case reads
        /// Requests that the leader has not answered yet, by their bytes and those of their responses.
        case forwarding
        /// Denied watches that wait until this node has caught up.
        case deferredRefusals
        /// Responses from this node's own state, by their bytes in the current turn.
        case localReads
        /// Records in the responses to grants, by their bytes in the current turn.
        case grantedRecords

        /// What the resource holds, for people.
        var name: String {
            switch self {
            case .proposals: "commands"
            case .reads: "reads"
            case .forwarding: "forwarded requests"
            case .deferredRefusals: "denied watches"
            case .localReads: "stale reads"
            case .grantedRecords: "records of grants"
            }
        }
    }

    /// The units that one request uses.
    struct Ticket: Sendable, BitwiseCopyable {
        var owner: FairShare.Owner
        var units: Int
        var resource: Resource
        var isUrgent = false
    }

    /// The identities whose requests were refused.
    var throttled = ThrottledIdentities()
    private var pools = [FairShare](repeating: FairShare(capacity: 0), count: 2 * Resource.allCases.count)
    private let hash: SeededHash

    init(limits: AdmissionLimits, hashSeed: UInt64) {
        hash = SeededHash(seed: hashSeed)
        setLimits(limits)
    }

    /// Changes the capacities. Tickets stay valid.
    mutating func setLimits(_ limits: AdmissionLimits) {
        for resource in Resource.allCases {
            pools[Self.pool(resource, isUrgent: false)].capacity = limits.ordinary[resource]
            pools[Self.pool(resource, isUrgent: true)].capacity = limits.urgent[resource]
        }
    }

    /// The owner of an identity's shares.
    func owner(_ identity: RawSpan) -> FairShare.Owner {
        return FairShare.Owner(identity, hash: hash)
    }

    /// Whether the share of a ticket's owner has room for it.
    func admits(_ ticket: Ticket) -> Bool {
        let pool = Self.pool(ticket.resource, isUrgent: ticket.isUrgent)
        if pools[pool].admits(ticket.units, for: ticket.owner) { return pools[pool].capacity > 0 }
        // The size of a local read is known only afterwards, so one identity can exceed the capacity by one response.
        return ticket.resource == .localReads && pools[pool].used < 2 * pools[pool].capacity
            && pools[pool].usage(of: ticket.owner) == 0
    }

    mutating func take(_ ticket: Ticket) {
        pools[Self.pool(ticket.resource, isUrgent: ticket.isUrgent)].take(ticket.units, for: ticket.owner)
    }

    /// Returns the units of a ticket.
    mutating func release(_ ticket: Ticket) {
        pools[Self.pool(ticket.resource, isUrgent: ticket.isUrgent)].release(ticket.units, of: ticket.owner)
    }

    /// Returns the units of the local reads and the records of a turn.
    mutating func beginTurn() {
        pools[Self.pool(.localReads, isUrgent: false)].releaseAll()
        pools[Self.pool(.localReads, isUrgent: true)].releaseAll()
        pools[Self.pool(.grantedRecords, isUrgent: false)].releaseAll()
    }

    /// The units that all owners use.
    func used(_ resource: Resource) -> Int {
        pools[Self.pool(resource, isUrgent: false)].used + pools[Self.pool(resource, isUrgent: true)].used
    }

    /// The units that one owner uses.
    func usage(of resource: Resource, by owner: FairShare.Owner) -> Int {
        pools[Self.pool(resource, isUrgent: false)].usage(of: owner)
            + pools[Self.pool(resource, isUrgent: true)].usage(of: owner)
    }

    private static func pool(_ resource: Resource, isUrgent: Bool) -> Int {
        2 * Int(resource.rawValue) + (isUrgent ? 1 : 0)
    }
}

/// How much a node takes on. Only tests and the simulator change these limits.
package struct AdmissionLimits: Sendable {
    /// The capacities of the pools for one kind of request.
    package struct Capacities: Sendable {
        /// The estimated work of unapplied entries, in nanoseconds.
        package var proposalWork = ReplicaLimits.proposalWork
        /// Reads that wait.
        package var reads = ReplicaLimits.pendingReads / 2
        /// The bytes of forwarded requests and their responses.
        package var forwardedBytes = ReplicaLimits.forwardedBytes / 2

        fileprivate subscript(resource: Admission.Resource) -> Int {
            switch resource {
            case .proposals: proposalWork
            case .reads: reads
            case .forwarding: forwardedBytes
            case .deferredRefusals: ReplicaLimits.pendingRefusals
            case .localReads: ReplicaLimits.localReadBytesPerTurn
            case .grantedRecords: ReplicaLimits.recordBytesPerTurn
            }
        }
    }

    /// For requests on which no lease depends.
    package var ordinary = Capacities()
    /// For renewals and their like.
    package var urgent = Capacities()
    package var watches = ReplicaLimits.watches
    /// The least work that a command is charged. With it, a few commands fill a pool.
    package var minProposalWork = 0
    /// The work after which a turn applies no further entry, in nanoseconds.
    package var applyWorkPerTurn = ReplicaLimits.applyWorkPerTurn

    /// Creates the limits of production.
    package init() {}

    /// The units of a command with this estimated work: at most three fifths of its pool.
    ///
    /// A command that filled the pool would have all others refused until it is applied, and its sender can repeat it.
    /// It would also never be admitted at a busy leader. An identity still has only one such command at a time.
    func charge(_ work: Int, isUrgent: Bool) -> Int {
        max(min(work, (isUrgent ? urgent : ordinary).proposalWork / 5 * 3), minProposalWork, 1)
    }
}
