internal import CLeaseholdSystem
package import LeaseholdBase

/// What the connections of clients share: memory for buffers, and the bytes that one turn reads.
///
/// A connection belongs to its identity. While that is unknown, it belongs to its source address.
struct SharedResources {
    /// The memory of buffers beyond ``Connection/retainedCapacity``, in bytes.
    var buffers = FairShare(capacity: 128 << 20)
    /// The connections that wait to be read.
    private var holderTurns = ConnectionTurns()
    private var newcomerTurns = ConnectionTurns()
    let hash: SeededHash
    var nextSweep = MonotonicTime.never
    var evictionCount = 0
    /// The owner that has last lost a connection, if no notice has named it yet.
    var evictedOwner: String?

    var isOverBudget: Bool { buffers.used > buffers.capacity }
    var hasQueuedReads: Bool { holderTurns.ownerCount > 0 || newcomerTurns.ownerCount > 0 }

    subscript(readsOf priority: Poller.Priority) -> ConnectionTurns {
        _read { if priority == .holder { yield holderTurns } else { yield newcomerTurns } }
        _modify { if priority == .holder { yield &holderTurns } else { yield &newcomerTurns } }
    }

    init(hash: SeededHash) { self.hash = hash }
}

extension ConnectionLoop {
    /// The most bytes that one turn reads from holders, and from newcomers.
    static var turnReadBytes: Int { 256 << 10 }
    /// The least that an owner may read in its turn, in bytes.
    private static var minReadShare: Int { 16 << 10 }
    /// A short read counts as this many bytes, because of its system call. Half of a turn must suffice for the holders
    /// that one wait reports. Otherwise they would queue here beside a flood, where no ``OverloadDetector`` sees them.
    private static var minReadCost: Int { 512 }
    /// After this many evictions at once, connections are closed only while the budget is still exceeded.
    private static var maxEarlyEvictions: Int { 256 }
    static var noticeInterval: Nanoseconds { .seconds(10) }

    // MARK: Owners

    /// Whether ``identify(_:as:)`` can still be called for a connection.
    package func awaitsIdentity(_ id: ConnectionID) -> Bool {
        table.slot(of: id).map { table[$0].awaitsIdentity } ?? false
    }

    /// Records the identity that the caller of an accepted connection has proved, for example with a credential.
    package mutating func identify(_ id: ConnectionID, as identity: Identity) {
        guard let slot = table.slot(of: id), table[slot].awaitsIdentity else { return }
        table[slot].awaitsIdentity = false
        if table[slot].owner != nil { overload.recordIdentifiedCaller() }
        endHandshake(slot, hasFailed: false)
        assign(slot, to: identity)
    }

    /// Moves a connection to the share of an identity. Anonymous callers keep the share of their address.
    mutating func assign(_ slot: Int, to identity: Identity) {
        guard table[slot].owner != nil, identity != .anonymous else { return }
        clientSources.insert(table[slot].source.address)
        setCharge(slot, 0)
        table[slot].owner = unsafe FairShare.Owner(identity.bytes.span.bytes, hash: shared.hash)
        table[slot].identity = identity
        updateCharge(slot)
    }

    // MARK: Reading

    /// Sets whether a connection of a shared listener is read before those of newcomers.
    package mutating func setHolder(_ id: ConnectionID, _ isHolder: Bool) {
        guard let slot = table.slot(of: id), table[slot].owner != nil, table[slot].isHolder != isHolder else { return }
        poller.remove(table[slot].descriptor, priority: priority(of: slot))
        table[slot].isHolder = isHolder
        if let error = registerInterest(slot) { deferClosed(slot, .failed(error)) }
    }

    /// Whether the input of a connection is late, and the other side has closed the connection meanwhile.
    package func isAbandoned(_ id: ConnectionID) -> Bool {
        guard let slot = table.slot(of: id), table[slot].isClosedByPeer else { return false }
        // Some tools close their side as soon as they have sent a request, and still read the answer.
        return Self.sampleDelay(ofSocket: table[slot].descriptor).delay >= OverloadDetector.targetDelay
    }

    /// Asks the kernel how long the input of an event has waited. The event of a listener has none.
    func sampleDelay(ofEvent index: Int) -> OverloadDetector.Sample {
        let slot = table.slot(of: ConnectionID(poller.event(index).data))
        return slot.map { Self.sampleDelay(ofSocket: table[$0].descriptor) } ?? (.zero, SystemClocks.monotonic)
    }

    /// The longest delay among a few holders of a full batch. The kernel reports the age of the newest input, so a single
    /// sample could keep hitting a flood that sends without a pause.
    func sampleDelay(ofHoldersFrom first: Int) -> OverloadDetector.Sample {
        var longest = sampleDelay(ofEvent: first)
        for quarter in 1...3 {
            let sample = sampleDelay(ofEvent: first + quarter * HolderPriority.holdersPerTurn / 4)
            if sample.delay > longest.delay { longest = sample }
        }
        return longest
    }

    static func sampleDelay(ofSocket descriptor: Int32) -> OverloadDetector.Sample {
        (.milliseconds(Int64(leasehold_input_age(descriptor))), SystemClocks.monotonic)
    }

    /// Lets a readable connection wait for its turn.
    mutating func queueRead(_ slot: Int, of owner: FairShare.Owner) {
        if table[slot].readTurn == .none {
            table[slot].readTurn = .queued
            shared[readsOf: priority(of: slot)].append(table.id(at: slot), of: owner)
        } else {
            // The poller reports a limited number of connections. Those that wait must not hide the others.
            table[slot].readTurn = .overdue
            updateInterest(slot)
        }
    }

    /// Reads from the connections whose turn it is.
    /// - Parameter areHoldersWaiting: Whether the poller has left holders for the next turn. Long input must not delay
    ///   that turn, or the holders with the most connections would be blamed for the backlog. So the limit for holders is
    ///   then twice the cost of one short read for each of them.
    mutating func readInTurns(areHoldersWaiting: Bool, _ events: inout [LoopEvent]) {
        let shortReadsOfHolders = HolderPriority.holdersPerTurn * Self.minReadCost
        read(.holder, atMost: areHoldersWaiting ? 2 * shortReadsOfHolders : Self.turnReadBytes, &events)
        read(.newcomer, atMost: areHoldersWaiting ? Self.minReadShare : Self.turnReadBytes, &events)
    }

    private mutating func read(_ priority: Poller.Priority, atMost limit: Int, _ events: inout [LoopEvent]) {
        var remaining = limit
        let share = max(limit / max(shared[readsOf: priority].ownerCount, 1), Self.minReadShare)
        while remaining >= Connection.minReadSize, shared[readsOf: priority].ownerCount > 0 {
            remaining -= readForFirstOwner(of: priority, share: min(share, remaining), &events)
        }
    }

    /// Reads connections of the owner whose turn it is, until it has used its share. Returns the bytes that it has used.
    ///
    /// With only one read for each owner, a flood of long reads would leave a fleet a few renewals in each turn.
    private mutating func readForFirstOwner(of priority: Poller.Priority, share: Int, _ events: inout [LoopEvent])
        -> Int
    {
        var used = 0
        while let (id, ownerHasMore) = shared[readsOf: priority].popFirstWithinTurn() {
            used += readQueued(id, atMost: share - used, &events)
            guard ownerHasMore else { break }
            if share - used < Connection.minReadSize {
                shared[readsOf: priority].endTurnOfFirstOwner()
                break
            }
        }
        return used
    }

    /// Reads a connection that has waited for its turn. Returns the cost in bytes.
    private mutating func readQueued(_ id: ConnectionID, atMost limit: Int, _ events: inout [LoopEvent]) -> Int {
        guard let slot = table.slot(of: id) else { return 0 }
        table[slot].readTurn = .none
        guard table[slot].phase == .open else { return 0 }
        updateInterest(slot)
        guard table.slot(of: id) != nil else { return 0 }
        return max(receive(slot, atMost: limit, &events), Self.minReadCost)
    }

    // MARK: Memory

    /// The memory for the buffers of all connections of shared listeners, in bytes. Set it before listening.
    package var bufferBudget: Int {
        get { shared.buffers.capacity }
        set {
            precondition(listeners.isEmpty, "no connection may use the budget yet")
            shared.buffers = FairShare(capacity: newValue)
        }
    }

    /// Records that a connection was used, and how much memory its buffers have now.
    @inline(__always)
    mutating func updateCharge(_ slot: Int) {
        guard table[slot].owner != nil else { return }
        table[slot].wasUsed = true
        let bytes = table[slot].chargeableBytes
        if bytes != table[slot].chargedBytes { setCharge(slot, bytes) }
        if shared.nextSweep == .never, bytes > 0 || table[slot].flowControl.isWriteBlocked {
            shared.nextSweep = SystemClocks.monotonic + sweepInterval
        }
    }

    mutating func setCharge(_ slot: Int, _ bytes: Int) {
        guard let owner = table[slot].owner else { return }
        let change = bytes - exchange(&table[slot].chargedBytes, with: bytes)
        if change > 0 { shared.buffers.take(change, for: owner) } else { shared.buffers.release(-change, of: owner) }
    }

    private mutating func freeEmptyBuffers(_ slot: Int) {
        if table[slot].input.isEmpty {
            table[slot].input.removeAll(keeping: Connection.retainedCapacity)
            table[slot].readSize = Connection.minReadSize
        }
        if table[slot].output.isEmpty { table[slot].output.removeAll(keeping: Connection.retainedCapacity) }
        setCharge(slot, table[slot].chargeableBytes)
    }

    /// Frees memory until an eighth of the budget is free, so that this is rarely needed.
    ///
    /// Output that the kernel accepts and empty buffers go first. Then the owner with the most memory loses its largest
    /// connection. So an owner may use all memory that no other needs, and never loses a connection for another's.
    /// - Complexity: O(n log n) for n connections.
    mutating func enforceBufferBudget() {
        flush()
        for slot in 0..<table.initializedCount where table[slot].chargedBytes > 0 { freeEmptyBuffers(slot) }
        let target = shared.buffers.capacity / 8 * 7
        guard shared.buffers.used > target else { return }
        for (count, victim) in evictionOrder().enumerated() {
            guard shared.buffers.used > target, shared.isOverBudget || count < Self.maxEarlyEvictions else { return }
            shared.evictionCount += 1
            shared.evictedOwner = table[victim].identity.map { "\($0)" } ?? "\(table[victim].source.address)"
            deferClosed(victim, .bufferBudgetExceeded)
        }
    }

    /// The slots that use the budget. Each is the largest of the owner that has the most once the earlier ones are gone.
    func evictionOrder() -> [Int] {
        let charged = (0..<table.initializedCount).filter { table[$0].chargedBytes > 0 }
        var remaining = shared.buffers
        var ranked: [(slot: Int, ownerBytes: Int)] = []
        for slot in charged.sorted(by: { table[$0].chargedBytes > table[$1].chargedBytes }) {
            guard let owner = table[slot].owner else { continue }
            ranked.append((slot, remaining.usage(of: owner)))
            remaining.release(table[slot].chargedBytes, of: owner)
        }
        return ranked.sorted { $0.ownerBytes > $1.ownerBytes }.map(\.slot)
    }

    /// Frees the empty buffers of idle connections, and ends connections whose output is not read.
    /// - Complexity: O(connections).
    mutating func sweepBuffers() {
        let now = SystemClocks.monotonic
        guard now >= shared.nextSweep else { return }
        var hasBlockedOutput = false
        for slot in 0..<table.initializedCount where table[slot].owner != nil {
            if !exchange(&table[slot].wasUsed, with: false), table[slot].chargedBytes > 0 { freeEmptyBuffers(slot) }
            guard table[slot].flowControl.isWriteBlocked else { continue }
            hasBlockedOutput = true
            // The poller reports a socket only when a third of its buffer is free. A write shows less progress.
            let before = table[slot].queuedOutputCount
            write(slot)
            guard table[slot].owner != nil else { continue }
            if table[slot].queuedOutputCount < before || table[slot].blockedSince == .never {
                table[slot].blockedSince = now
            } else if now - table[slot].blockedSince >= outputTimeout {
                deferClosed(slot, .outputTimedOut)
            }
        }
        shared.nextSweep = hasBlockedOutput || shared.buffers.used > 0 ? now + sweepInterval : .never
    }

    // MARK: Reports

    /// Adds the metrics of shared buffers. Their names begin with the prefix.
    package func writeMetrics(to page: inout MetricsPage, prefix: String) {
        page.addGauge(prefix + "_buffer_bytes", "Memory of the buffers of connections.", shared.buffers.used)
        page.addCounter(
            prefix + "_evictions_total", "Connections closed because the buffers were full.", shared.evictionCount)
    }

    /// Returns a message for the log that names who is being throttled. There is at most one every ten seconds.
    package mutating func takeThrottledNotice(now: MonotonicTime) -> String? {
        guard now >= nextNotice else { return nil }
        var parts: [String] = []
        if let owner = shared.evictedOwner.take() {
            parts.append("\(owner) has the most data in the buffers of connections, and loses connections")
        }
        if let source = handshakes?.thread.takeThrottledSource(now: now) {
            parts.append("\(source) uses the most time for TLS handshakes, and has to wait")
        }
        nextNotice = now + (parts.isEmpty ? .milliseconds(100) : Self.noticeInterval)
        return parts.isEmpty ? nil : parts.joined(separator: "; ")
    }
}
