internal import LeaseholdBase
internal import LeaseholdWire

/// The party whose shares a connection uses.
enum ConnectionOwner: Equatable {
    /// Any client of a port without TLS. That port cannot tell its callers apart, so they may use the whole of each
    /// resource.
    case anonymous
    /// A client whose identity is not verified. The payload stands for its host.
    case stranger(FairShare.Owner)
    /// A certificate, or a credential that the cluster has accepted.
    case caller(FairShare.Owner)

    /// The account that all strangers share. With an account for each host, an attacker with many addresses would get
    /// many shares.
    static var strangers: FairShare.Owner { FairShare.Owner(number: 1) }

    /// The account that is charged when this owner uses a resource.
    func account(for resource: GatewayShares.Resource) -> FairShare.Owner {
        switch self {
        case .anonymous: FairShare.Owner(number: 0)
        case .stranger(let host): resource == .work || resource == .checks ? host : Self.strangers
        case .caller(let owner): owner
        }
    }
}

/// The resources of a gateway that its callers share.
struct GatewayShares {
    /// A resource, with its unit.
    enum Resource: Int, CaseIterable {
        /// Open connections.
        case connections
        /// The processor time of one turn, in bytes that are parsed or written.
        case work
        /// Requests of the gateway's own client: checks of callers, and reads of the status.
        case checks
        /// The bytes in the bodies of requests that have no response yet.
        case bodies
        /// Event streams and blocking reads.
        case streams
        /// Calls that collect several pages for one response. Each can take 8 MiB.
        case lists
        /// The bytes of output that clients have not read, as last measured.
        case output
    }

    /// What one connection has taken, by resource.
    struct Holdings {
        fileprivate var entries = InlineArray<7, (owner: FairShare.Owner, units: Int)>(
            repeating: (ConnectionOwner.strangers, 0))

        /// The owner and the units of a resource.
        subscript(resource: Resource) -> (owner: FairShare.Owner, units: Int) { entries[resource.rawValue] }
    }

    private var shares: [FairShare]
    /// The work that callers get in this turn, whatever others use.
    private var guaranteedWork = FairShare(capacity: 0)
    private let hash: SeededHash

    /// Creates shares of which nothing is used.
    /// - Parameter seed: The secret seed of the hash that maps callers to accounts. It keeps a caller from choosing a
    ///   name that maps to another caller's account.
    init(maxConnections: Int, seed: UInt64) {
        hash = SeededHash(seed: seed)
        shares = Resource.allCases.map { resource in
            switch resource {
            case .connections: FairShare(capacity: maxConnections)
            case .work: FairShare(capacity: HTTPLimits.workPerTurn)
            case .checks: FairShare(capacity: HTTPLimits.checks)
            case .bodies: FairShare(capacity: HTTPLimits.allBodyBytes)
            case .streams: FairShare(capacity: HTTPLimits.streams)
            case .lists: FairShare(capacity: HTTPLimits.lists)
            case .output: FairShare(capacity: HTTPLimits.unreadBytes)
            }
        }
    }

    /// The use of a resource.
    subscript(resource: Resource) -> FairShare { shares[resource.rawValue] }

    /// The owner for a verified identity.
    func owner(_ identity: PresentedIdentity) -> ConnectionOwner {
        switch identity {
        case .credential(let credential): .caller(FairShare.Owner(number: hash(credential.prefix)))
        case .certificate(let identity): .caller(FairShare.Owner(unsafe identity.bytes.span.bytes, hash: hash))
        }
    }

    /// The owner for a stranger at an address with a port.
    func owner(address: String) -> ConnectionOwner {
        let host = Array((address.split(atLast: ":")?.before ?? address).utf8)
        return .stranger(FairShare.Owner(unsafe host.span.bytes, hash: hash))
    }

    /// Whether an owner may take more of a resource.
    func admits(_ units: Int, of resource: Resource, for owner: ConnectionOwner) -> Bool {
        let account = owner.account(for: resource)
        switch owner {
        case .anonymous: return self[resource].used + units <= self[resource].capacity
        // A caller always gets its first step of a turn and its first check, however many others wait. An attacker
        // cannot multiply this allowance, because only administrators can add callers.
        case .caller where (resource == .work || resource == .checks) && self[resource].usage(of: account) == 0:
            return true
        case .caller where resource == .work && self[.work].usage(of: account) < guaranteedWork.usage(of: account):
            return true
        case .caller, .stranger: return self[resource].admits(units, for: account)
        }
    }

    /// Sets how many units of a resource a connection uses, even if that exceeds the share of its owner.
    mutating func set(_ units: Int, of resource: Resource, in connection: inout GatewayConnection) {
        let (old, account) = (connection.holdings[resource], connection.owner.account(for: resource))
        guard old.units != units || units > 0 && old.owner != account else { return }
        shares[resource.rawValue].release(old.units, of: old.owner)
        shares[resource.rawValue].take(units, for: account)
        connection.holdings.entries[resource.rawValue] = (account, units)
    }

    /// Counts work against the share of an owner in this turn.
    mutating func charge(work units: Int, to owner: ConnectionOwner) {
        shares[Resource.work.rawValue].take(units, for: owner.account(for: .work))
    }

    /// Whether this turn has done any work for an owner.
    func hasWorked(for owner: ConnectionOwner) -> Bool { self[.work].usage(of: owner.account(for: .work)) > 0 }

    /// Guarantees an owner the work of one more renewal in this turn. Otherwise a tenant with large requests would make
    /// the renewals of others queue in the gateway, where no ``OverloadDetector`` sees them.
    mutating func guaranteeRenewal(to owner: ConnectionOwner) {
        guaranteedWork.take(HTTPLimits.workPerRenewal, for: owner.account(for: .work))
    }

    /// Ends the guarantees of this turn.
    mutating func endTurn() { guaranteedWork.releaseAll() }

    /// Resets the work that each owner has used, at the start of a turn.
    mutating func beginTurn() { shares[Resource.work.rawValue].releaseAll() }
}
