import DiskSimulator
import LeaseModel
package import LeaseholdBase
package import LeaseholdClientCore
import LeaseholdHTTP
import LeaseholdWire

/// A client process: the production client core with a random workload.
///
/// It acquires leases, holds them for a while, writes to a fenced resource and releases. Some claims it renews itself,
/// and some it lets expire. It also reads, lists, cancels and abandons requests. Every call is recorded in the history
/// of the run.
package final class SimulatedClient: SimulatedProcess {
    /// The parameters of a client's random operations.
    package struct Workload: Sendable {
        /// Number of different lease names.
        package var names = 3
        /// The TTL of acquired leases.
        package var ttl: ClosedRange<Nanoseconds> = .milliseconds(500)...(.seconds(3))
        /// How long work under a lease takes.
        package var hold: ClosedRange<Nanoseconds> = .milliseconds(10)...(.seconds(4))
        /// Time between two operations.
        package var operationInterval: ClosedRange<Nanoseconds> = .milliseconds(1)...(.milliseconds(400))
        /// Waiting, shared leases, transfers and administration.
        package var contention: ContentionPlan?

        /// The default workload.
        package init() {}

        /// The workload of a plan.
        package init(_ plan: WorkPlan) {
            func range(_ least: Int, _ most: Int) -> ClosedRange<Nanoseconds> {
                .milliseconds(Int64(least))...(.milliseconds(Int64(max(least, most))))
            }
            names = max(1, plan.names)
            ttl = range(plan.ttlAtLeast, plan.ttlAtMost)
            hold = range(plan.holdAtLeast, plan.holdAtMost)
            operationInterval = range(plan.restAtLeast, plan.restAtMost)
            contention = plan.contention
        }
    }

    /// A claim that the core does not manage: the client renews it itself, or lets it expire.
    struct ManualClaim {
        var claim: ClaimReference
        var token: FencingToken
        var request: RequestID?
        var validity: TenureValidity
        var releaseAt: MonotonicTime
        var random: RandomSource
    }

    enum Purpose {
        case acquire(name: String)
        case get(name: String, isStale: Bool, committed: LogIndex, sent: UInt64)
        case renew([ClaimID])
        /// The status of one node, or of any, with the state of all nodes when it was requested.
        case status(of: NodeID?, before: [NodeObservation])
        case settings(invokedAt: UInt64)
        /// A token, past tenures or a queue.
        case leaseQuery(name: String, token: FencingToken, invokedAt: UInt64)
        case settingsChange
        case membershipChange
        case settingsRestore
        case levelRaise
        case rightsChange(RightsChange, invokedAt: UInt64, isRestore: Bool)
        case release(ClaimID, isAwaited: Bool)
        case transfer(ClaimID)
        case records(RecordCall, invokedAt: UInt64)
        case assignment(WorkerID)
        /// A step of the HTTP interface, for an acquire with a key.
        indirect case keyedAcquire(any HTTPCall)
        case other
    }

    /// A request in flight.
    struct Call {
        var handle: RequestHandle
        var purpose: Purpose
        /// Index in the history. Nil if the request is not part of it.
        var historyIndex: Int?
        /// For traces.
        var description: String
    }

    /// The production core. Nil while the process does not run.
    package internal(set) var core: ClientCore?
    /// Results of all requests.
    package internal(set) var counters = Counters()
    /// From 1.
    let number: Int
    /// Source of the random choices for the current operation.
    var random = RandomSource(seed: 0)
    let choices: SeededChoices
    let workload: Workload
    /// The SDK's lease management.
    var tenureManager = TenureRegistry<SimulatedTenure>()
    /// Tenures with running work, by start time.
    var heldTenures: [SimulatedTenure] = []
    /// How the tenures of this process ended.
    var tenureOutcomes = TenureOutcomes()
    var manualClaims: [ManualClaim] = []
    /// The latest claims that have ended.
    var endedClaims: [ClaimReference] = []
    /// Registrations that expired by the client's clock. The cluster may still have them.
    var lapsedRegistrations: [HeldLease] = []
    /// The latest acquires, with or without a response.
    var recentAcquires: [(request: RequestID, name: String)] = []
    /// Makes values unique. Each process starts at a different number.
    var valueCount: UInt64 = 0
    var callsInFlight: [Call] = []
    var connections: [(connection: ConnectionID, endpoint: DialID, unread: [UInt8])] = []
    var dials: [(tag: UInt64, endpoint: DialID, resolved: ResolvedName?)] = []
    var lastDialTag: UInt64 = 0
    var nextOperationAt = MonotonicTime.zero
    /// Operations and tenures of this process.
    var operationCount: UInt64 = 0
    var tenureCount: UInt64 = 0
    /// Planned changes of settings that were requested, over all restarts.
    var settingsChangesMade = 0
    /// Planned membership changes that were requested, over all restarts.
    var memberChangesMade = 0
    /// Number of requested changes of rights, over all restarts, and when the next one is due.
    var rightsChangesMade: UInt64 = 0
    var nextRightsChangeAt = MonotonicTime.zero
    /// The same for credentials.
    var credentialChangesMade: UInt64 = 0
    var nextCredentialChangeAt = MonotonicTime.zero
    /// True once the default settings are restored.
    var hasDefaultSettings = false
    /// True once the quotas are removed as well.
    var hasRestoredSettings = false
    /// Number of prefixes whose quota was removed at the end.
    var removedQuotaCount = 0
    /// The last failure of a release that nobody waited for.
    var lastReleaseFailure: ReleaseFailure?
    /// Tenures whose work reported progress since the core last learned of it.
    var tenuresWithProgress: [SimulatedTenure] = []
    var turn = Turn()
    /// Writes to make with the token of an ended tenure.
    var lateWrites: [(name: String, token: FencingToken, at: MonotonicTime)] = []
    /// Renewals to send after the claims should have expired.
    var lateRenewals: [(claim: ClaimReference, at: MonotonicTime)] = []
    var watches: [ClientWatch] = []
    var records = RecordKnowledge()
    var partitions = PartitionState()
    /// Whether the client runs workers of a partition group.
    var hasWorkers = false
    /// False once the client only finishes what it has started.
    package var acceptsNewWork = true
    /// True once a graceful shutdown was requested.
    package internal(set) var isStopping = false
    /// When the shutdown ends at the latest, on the client's clock.
    var stopDeadline: MonotonicTime?
    /// True once `close` has returned, while the process lives on for overdue work.
    var isClosed = false
    /// True if the client holds its leases until it is stopped.
    var holdsUntilStopped = false
    /// The snapshot download in progress.
    var snapshotSave: SnapshotSave?
    /// The requests that the client must complete after healing.
    var probe: RecoveryProbe?

    /// The smallest configured limit of simultaneous requests.
    static let minConcurrentRequests = 16

    init(processIndex: Int, number: Int, workload: Workload, choices: SeededChoices, clock: SimulatedClock) {
        self.number = number
        self.choices = choices
        self.workload = workload
        super.init(processIndex: processIndex, label: "client \(number)", clock: clock)
    }

    /// True if no request is in flight and no lease is held.
    package var isIdle: Bool { callsInFlight.isEmpty && heldTenures.isEmpty && snapshotSave == nil }

    var isChangingSettings: Bool {
        callsInFlight.contains {
            if case .settingsChange = $0.purpose { true } else { false }
        }
    }

    override var deadline: MonotonicTime {
        guard let core else { return .never }
        var due = min(core.deadline, workerDeadline)
        if let probe, probe.isStepDue { due = min(due, probe.retryAt ?? .zero) }
        if acceptsNewWork, !isStopping { due = min(due, nextOperationAt) }
        due = min(due, tenureManager.nextWorkDeadline)
        if let stopDeadline, !isClosed { due = min(due, stopDeadline) }
        if let snapshotSave { due = min(due, snapshotSave.download.deadline) }
        for tenure in heldTenures { due = min(due, tenure.releaseAt) }
        for claim in manualClaims { due = min(due, claim.validity.heldUntil) }
        for late in lateWrites { due = min(due, late.at) }
        for late in lateRenewals { due = min(due, late.at) }
        return due
    }

    override func unconsumedBytes(on connection: ConnectionID) -> Int {
        connections.first { $0.connection == connection }?.unread.count ?? 0
    }

    override func beginTurn(_ world: World) { startTurn(world) }

    override func resumeTurn(_ world: World) { continueTurn(world) }

    func start(in world: World) {
        let now = reading(at: world.now).monotonic
        loneEndpoint = world.loneEndpoint(of: self)
        let endpoints = loneEndpoint.map { [$0.address] } ?? (1...world.plan.nodes).map { "node\($0):7401" }
        var seeds = world.choices.randomSource(.seed, processIndex, choiceKey)
        let (instance, seed) = (ClientInstance(max(1, seeds.next())), seeds.next())
        let hasFewRequestSlots = seeds.chance(1, in: 2)
        var configuration = ClientConfiguration.library(endpoints: endpoints, usesTLS: seeds.chance(1, in: 2))
        if hasFewRequestSlots { configuration.maxConcurrentRequests = Self.minConcurrentRequests }
        // The settings in which gateways and commands differ from the library are mixed at random.
        configuration.prefersLeader = seeds.chance(1, in: 3)
        if seeds.chance(1, in: 3) { configuration.watchedBytesPerTurn = 1 }
        configuration.failsWhenRefused = seeds.chance(2, in: 3)
        configuration.hasDefaultEndpoints = seeds.chance(1, in: 4)
        configuration.surveysBeforeAnyRequest = seeds.chance(1, in: 8)
        configuration.hasUnambiguousNames = true
        core = ClientCore(configuration: configuration, instance: instance, seed: seed, now: now)
        core?.surveyAddresses(configuration.endpoints.map { world.addresses(behind: $0, for: self) })
        rotation = AddressRotation(seed: seed)
        tenureManager = TenureRegistry()
        tenureOutcomes = TenureOutcomes()
        (isStopping, stopDeadline) = (false, nil)
        isClosed = false
        heldTenures = []
        manualClaims = []
        endedClaims = []
        lapsedRegistrations = []
        recentAcquires = []
        records = RecordKnowledge()
        partitions = PartitionState()
        snapshotSave = nil
        callsInFlight = []
        connections = []
        dials = []
        tenuresWithProgress = []
        turn = Turn()
        (operationCount, tenureCount) = (0, 0)
        valueCount = UInt64(startCount) << 16
        reseed(.operation, operationCount)
        nextOperationAt = now + random.duration(in: workload.operationInterval)
        startWatches(world, now)
    }

    func terminate(in world: World) {
        for holding in holdings {
            world.exclusion.recordEnd(
                holding.name, holding.token, of: processIndex, label, isRevoked: false, &world.findings)
        }
        counters.retries += core?.counts.retries ?? 0
        core = nil
        snapshotSave = nil
        heldTenures = []
        manualClaims = []
        lateWrites = []
        lateRenewals = []
    }

    // MARK: Random choices

    /// Purposes of random choices. Each process, and each operation in it, has a random source of its own, so that
    /// earlier events do not change later choices. The order is part of the hash of every seed.
    enum RandomStream: Int {
        case operation
        case tenure
        case stop
        case save
        case contention
        case transfer
        case administration
        case period
        case rights
        case credentials
        case records
        case jobs
        case partitions
    }

    func randomSource(_ stream: RandomStream, _ count: UInt64) -> RandomSource {
        choices.randomSource(.work, number << 8 | stream.rawValue, choiceKey, count)
    }

    /// Switches to the random source of an operation.
    func reseed(_ stream: RandomStream, _ count: UInt64) { random = randomSource(stream, count) }
}
