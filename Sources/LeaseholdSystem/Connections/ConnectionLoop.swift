internal import CLeaseholdSystem
package import LeaseholdBase

/// An event loop for connections, listeners and wake-ups on one thread.
///
/// In each turn, the owner calls ``wait(until:into:)``, reads the clock, and handles the events. For received data, it
/// parses ``input(of:)`` and calls ``consume(_:of:)``. It queues output with ``send(_:to:)`` and finally calls
/// ``flush()``, which writes to each connection once.
///
/// ```swift
/// var loop = try ConnectionLoop(maxConnections: 10_000)
/// let listener = try Listener(at: endpoint)
/// try loop.listen(listener, tag: 0)
/// var events: [LoopEvent] = []
/// while true {
///     try loop.wait(until: deadline, into: &events)
///     for event in events {
///         if case .received(let id) = event {
///             let bytes = loop.input(of: id)
///             …
///         }
///     }
///     loop.flush()
/// }
/// ```
/// Under constant load, the loop does not allocate. Only bursts of more than a quarter of a connection's output limit
/// do, because their memory is freed once they are sent, and connections that were idle.
package struct ConnectionLoop: ~Copyable {
    var poller: Poller
    var table: ConnectionTable
    var listeners: [ListeningSocket] = []
    /// Connections with output to write in this turn.
    var scheduledWrites: [Int] = []
    /// Events for the next ``wait(until:into:)``.
    var deferredEvents: [LoopEvent] = []
    /// The input that was not consumed, of the connections that the other side has closed in the last wait.
    package internal(set) var unconsumedInput: [ConnectionID: [UInt8]] = [:]
    /// Time limits for connection attempts and for closing.
    var deadlines = DeadlineHeap()
    /// No connection ends with its certificate, or needs a replacement, before this.
    var nextLifetimeCheck = WallTime.never
    var random: RandomSource
    /// Runs the handshakes of a loop that accepts TLS.
    var handshakes: (thread: HandshakeThread, inbox: HandshakeThread.Inbox)?
    /// Handshakes that wait for their next step in a loop that only dials.
    var handshakeQueue = HandshakeQueue<ConnectionID>()
    /// The addresses that this node has dialed, and those from which other nodes have connected.
    var memberSources = KnownSources(limit: 32)
    var clientSources = KnownSources(limit: 4_096)
    var shared: SharedResources
    var nextNotice = MonotonicTime.zero
    /// How often idle buffers are freed, and unread output is checked.
    var sweepInterval = Nanoseconds.seconds(1)
    /// Connections with received data that is not decrypted.
    var scheduledDecryptions: [ConnectionID] = []
    var resolver: Resolver?
    var addressCache = AddressCache()
    /// Whether the loop dials for a client, and not for a node. See ``prepareClientDials(of:)``.
    var dialsForClient = false
    /// Dials for which an alternative is scheduled. Some may have ended.
    var slowDials: [ConnectionID] = []
    var nextAlternative = MonotonicTime.never
    /// A reserved descriptor. It is closed when descriptors run out, so that waiting connections can be accepted and
    /// rejected.
    var reservedDescriptor: Int32

    /// The number of connections that were rejected because of a connection limit.
    package internal(set) var rejectedConnections = 0
    /// Whether the loop keeps up with the clients of its shared listeners.
    package var overload = OverloadDetector()
    /// The last lookup that has failed or is overdue. Nil if that name has resolved since.
    package internal(set) var lastResolutionError: ResolutionError?
    /// The time limit for establishing an outgoing connection.
    package var dialTimeout = ConnectionTimeouts.dial
    /// The time limit for the lookup of a name, before the ``dialTimeout`` begins. Nil: the lookup is part of the dial.
    package var lookupTimeout: Nanoseconds?
    /// The time limit from accepting a connection to the end of its TLS handshake.
    package var handshakeTimeout = ConnectionTimeouts.dial
    /// The time limit for the other side to close after this side did.
    package var lingerTimeout = ConnectionTimeouts.linger
    /// The time limit for a client to read any of its queued output.
    package var outputTimeout = ConnectionTimeouts.output

    struct ListeningSocket {
        var descriptor: Int32
        let tag: Int
        let limits: ConnectionLimits
        let maxConnections: Int
        let isShared: Bool
        /// Nil: without TLS.
        var security: ListenerSecurity?
        var connections = 0
        var queueLength = OverloadDetector.longListenQueue
        var handshakes = PendingHandshakes()
        /// The connections that this side has closed, by their time limits.
        var closing = DeadlineHeap()

        /// A heartbeat or a completed sync that waits behind thousands of clients can cause an election.
        var priority: Poller.Priority { isShared ? .newcomer : .normal }
    }

    /// Poller data of events that do not belong to a connection.
    enum Source {
        static var resolver: UInt64 { 1 << 31 }
        static var handshakes: UInt64 { 1 << 29 }
        static var watched: UInt64 { 1 << 30 }
        /// Combined with the slot of a dial.
        static var earlierSocket: UInt64 { 1 << 28 }
        static var maxTag: Int { 1 << 24 }
    }

    package init(maxConnections: Int) throws(SystemError) {
        let (seed, randomSeed) = (try SystemRandom.next(), try SystemRandom.next())
        poller = try Poller()
        random = RandomSource(seed: randomSeed)
        shared = SharedResources(hash: SeededHash(seed: seed))
        table = ConnectionTable(capacity: maxConnections)
        reservedDescriptor = Self.openReservedDescriptor()
    }

    deinit {
        for slot in 0..<table.initializedCount where table[slot].descriptor >= 0 {
            if let ticket = table[slot].handshakeTicket { handshakes?.thread.cancel(ticket) }
            _ = leasehold_close(table[slot].descriptor)
            if let earlier = table[slot].dial?.earlierSocket { _ = leasehold_close(earlier.descriptor) }
        }
        for listener in listeners { _ = leasehold_close(listener.descriptor) }
        if reservedDescriptor >= 0 { _ = leasehold_close(reservedDescriptor) }
    }

    /// The number of connections, including those that are being established or closed.
    package var count: Int { table.count }

    /// Accepts connections from a listener, up to a limit.
    /// - Parameters:
    ///   - security: How the connections are protected. Nil: they do not use TLS.
    ///   - isShared: Whether the identities of the connections share the budget for buffers and the reads of a turn.
    ///     However many of them are ready, each turn also serves the other connections and the wake-ups.
    package mutating func listen(
        _ listener: consuming Listener, tag: Int, limits: ConnectionLimits = ConnectionLimits(),
        maxConnections: Int = .max, security: ListenerSecurity? = nil, isShared: Bool = false
    ) throws(SystemError) {
        let number = listener.release()
        listeners.append(
            ListeningSocket(
                descriptor: number, tag: tag, limits: limits, maxConnections: maxConnections, isShared: isShared,
                security: security))
        let index = listeners.count - 1
        try poller.add(number, .readable, data: UInt64(index), priority: listeners[index].priority)
        guard let thread = security?.thread, handshakes == nil else { return }
        let inbox = try HandshakeThread.Inbox()
        try thread.start()
        try poller.add(inbox.wakeUp.number, .readable, data: Source.handshakes)
        handshakes = (thread, inbox)
    }

    /// Stops accepting connections. Existing connections continue.
    package mutating func stopListening() {
        // Connections refer to their listener by index, so the entries must stay.
        for index in listeners.indices where listeners[index].descriptor >= 0 {
            poller.remove(listeners[index].descriptor, priority: listeners[index].priority)
            _ = leasehold_close(listeners[index].descriptor)
            listeners[index].descriptor = -1
        }
    }

    /// Reports `ready(tag:)` when the wake-up is signalled. The caller clears it and keeps it alive.
    package mutating func watch(_ wakeUp: WakeUp, tag: Int) throws(SystemError) {
        precondition(tag >= 0 && tag < Source.maxTag, "the tag is out of range")
        try poller.add(wakeUp.number, .readable, data: Source.watched | UInt64(tag))
    }

    /// Reports `ready(tag:)` when a signal arrives. The caller takes it from the queue and keeps the queue alive.
    package mutating func watch(_ signals: borrowing SignalQueue, tag: Int) throws(SystemError) {
        precondition(tag >= 0 && tag < Source.maxTag, "the tag is out of range")
        try poller.add(signals.descriptor.number, .readable, data: Source.watched | UInt64(tag))
    }

    /// Stops watching a signal queue. Do this if nobody reads it any more, because pending signals would wake the loop
    /// again and again.
    package mutating func unwatch(_ signals: borrowing SignalQueue) { poller.remove(signals.descriptor.number) }

    /// Reports `ready(tag:)` when a message arrives or the other end closes. The caller receives it and keeps the
    /// channel alive.
    package mutating func watch(_ channel: borrowing MessageChannel, tag: Int) throws(SystemError) {
        precondition(tag >= 0 && tag < Source.maxTag, "the tag is out of range")
        try poller.add(channel.descriptor.number, .readable, data: Source.watched | UInt64(tag))
    }

    /// Reports `ready(tag:)` once the timer has expired, until it is set again. The caller keeps the timer alive.
    package mutating func watch(_ timer: borrowing MonotonicTimer, tag: Int) throws(SystemError) {
        precondition(tag >= 0 && tag < Source.maxTag, "the tag is out of range")
        try poller.add(timer.descriptor.number, .readable, data: Source.watched | UInt64(tag))
    }

    /// Stops watching a channel. Do this when its other end has closed, because it would wake the loop again and again.
    package mutating func unwatch(_ channel: borrowing MessageChannel) { poller.remove(channel.descriptor.number) }

    /// Flushes queued output, waits for events or the deadline, and replaces `events`. Each readable connection is read
    /// once. Those of shared listeners take turns if they have more than 256 KiB.
    package mutating func wait(until deadline: MonotonicTime, into events: inout [LoopEvent]) throws(SystemError) {
        flush()
        if shared.isOverBudget { enforceBufferBudget() }
        table.recycleReportedSlots()
        events.removeAll(keepingCapacity: true)
        if !unconsumedInput.isEmpty { unconsumedInput = [:] }
        let batch = try poller.wait(atMost: timeout(until: deadline))
        overload.recordTurn(
            holderCount: batch.holderCount,
            renewals: batch.firstDelayedHolder.map { sampleDelay(ofHoldersFrom: $0) },
            otherRequests: batch.firstDelayedNewcomer.map { sampleDelay(ofEvent: $0) })
        // Data that is decrypted in this turn is handled before the end of its connection, so further data waits.
        var decryptions: [ConnectionID] = []
        if !scheduledDecryptions.isEmpty { swap(&decryptions, &scheduledDecryptions) }
        // Deferred events come first, so that the end of a connection is reported before events of its successor.
        swap(&events, &deferredEvents)
        if nextLifetimeCheck != .never { checkLifetimes(&events) }
        var earlierSockets: [Int] = []
        for index in 0..<batch.count {
            let (data, readiness) = poller.event(index)
            let id = ConnectionID(data)
            if id.generation != 0 {
                if let slot = table.slot(of: id) { handleReadiness(slot, readiness, &events) }
            } else if data == Source.resolver {
                handleLookupResults(&events)
            } else if data == Source.handshakes {
                handleFinishedSteps(&events)
            } else if data & Source.watched != 0 {
                events.append(.ready(tag: Int(data & ~Source.watched)))
            } else if data & Source.earlierSocket != 0 {
                earlierSockets.append(Int(data & ~Source.earlierSocket))
            } else {
                accept(at: Int(data), atMost: HolderPriority.acceptsPerTurn(besideHolders: batch.holderCount), &events)
            }
        }
        for slot in earlierSockets { finishEarlierSocket(slot, &events) }
        if shared.hasQueuedReads { readInTurns(areHoldersWaiting: batch.firstDelayedHolder != nil, &events) }
        for id in decryptions { continueDecryption(id, &events) }
        if !handshakeQueue.isEmpty { continueHandshakes(&events) }
        if nextDeadline != .never { expireDeadlines(&events) }
        if shared.nextSweep != .never { sweepBuffers() }
        table.markRetiredSlotsReported()
    }

    private func timeout(until deadline: MonotonicTime) -> Nanoseconds? {
        if !deferredEvents.isEmpty || !scheduledDecryptions.isEmpty || !handshakeQueue.isEmpty { return .zero }
        if shared.hasQueuedReads { return .zero }
        let next = min(deadline, nextDeadline, shared.nextSweep, lifetimeDeadline)
        if next == .never { return nil }
        if next == .zero { return .zero }
        return max(next - SystemClocks.monotonic, .zero)
    }

    private mutating func handleReadiness(_ slot: Int, _ readiness: Readiness, _ events: inout [LoopEvent]) {
        switch table[slot].phase {
        case .free, .resolving: break
        case .connecting: finishConnecting(slot, &events)
        case .tlsHandshake:
            if readiness.contains(.writable) { handleWritable(slot) }
            if readiness.contains(.readable), !table[slot].isHandshakeQueued {
                receiveHandshake(slot, &events)
            } else if readiness.contains(.broken) {
                abandonHandshake(slot, &events)
            }
        case .open:
            if readiness.contains(.writable) { handleWritable(slot) }
            if readiness.contains(.readable) {
                table[slot].isClosedByPeer = readiness.contains(.closedByPeer)
                if let owner = table[slot].owner { return queueRead(slot, of: owner) }
                receive(slot, atMost: Connection.maxReadSize, &events)
            } else if readiness.contains(.broken) {
                // The socket has failed in both directions. The poller reports this even while reading is paused.
                handleClosed(slot, .closedByPeer, &events)
            }
        case .closing:
            if readiness.contains(.broken) {
                releaseConnection(slot)
            } else if readiness.contains(.writable) {
                handleWritable(slot)
            }
        case .draining: drain(slot)
        }
    }

    // MARK: Accepting

    private static var maxFailedAccepts: Int { 64 }

    private static func openReservedDescriptor() -> Int32 { unsafe leasehold_open("/dev/null", 0, 0) }

    private mutating func accept(at index: Int, atMost limit: Int, _ events: inout [LoopEvent]) {
        if listeners[index].isShared { updateQueueLength(ofListener: index) }
        var hasRoom = true
        for count in 1...limit {
            let number = acceptOne(listeners[index].descriptor)
            guard number >= 0 else {
                if listeners[index].isShared { overload.recordEmptyListenQueue() }
                return
            }
            if count == limit, listeners[index].isShared {
                overload.recordDelayedAccept(Self.sampleDelay(ofSocket: number))
            }
            hasRoom = hasRoom && makeRoom(at: index)
            guard hasRoom, !table.isFull else {
                rejectedConnections += 1
                _ = leasehold_close(number)
                continue
            }
            let slot = table.allocateSlot()
            let security = listeners[index].security
            table[slot].activate(
                security == nil ? .open : .tlsHandshake, descriptor: number, listener: index,
                limits: listeners[index].limits)
            listeners[index].connections += 1
            let id = table.id(at: slot)
            guard registerInterest(slot) == nil else {
                releaseConnection(slot)
                continue
            }
            let source = NetworkSource(ofSocket: number)
            table[slot].source = HandshakeSource(address: source, port: listeners[index].descriptor)
            table[slot].awaitsIdentity = true
            if listeners[index].isShared { table[slot].owner = FairShare.Owner(number: source.rawValue) }
            if let security {
                beginAccepting(slot, security)
            } else {
                table[slot].expectsFirstBytes = true
                events.append(.accepted(id, listener: listeners[index].tag))
            }
        }
    }

    private mutating func updateQueueLength(ofListener index: Int) {
        let length = overload.listenQueueLength(now: SystemClocks.monotonic)
        guard exchange(&listeners[index].queueLength, with: length) != length else { return }
        _ = leasehold_set_backlog(listeners[index].descriptor, Int32(length))
    }

    /// Accepts a connection. Returns its descriptor, or a negative number if there is none.
    ///
    /// When descriptors have run out, waiting connections are accepted with the help of the reserved descriptor and
    /// rejected. Otherwise they would wake the loop again and again.
    private mutating func acceptOne(_ listener: Int32) -> Int32 {
        // The error may concern only this connection, which ended while it was waiting. The number of attempts is
        // limited in case it persists.
        for _ in 0..<Self.maxFailedAccepts {
            let number = leasehold_accept(listener)
            if number >= 0 { return number }
            let code = Errno(rawValue: -number)
            if code == .wouldBlock || code == .invalidArgument { return -1 }
            guard code.isOutOfDescriptors else { continue }
            if reservedDescriptor < 0 { reservedDescriptor = Self.openReservedDescriptor() }
            guard reservedDescriptor >= 0 else { return -1 }
            _ = leasehold_close(reservedDescriptor)
            let extra = leasehold_accept(listener)
            if extra >= 0 {
                rejectedConnections += 1
                _ = leasehold_close(extra)
            }
            reservedDescriptor = Self.openReservedDescriptor()
            if extra < 0 { return -1 }
        }
        return -1
    }

    // MARK: Registration and release

    func priority(of slot: Int) -> Poller.Priority {
        if table[slot].isHolder { return .holder }
        return table[slot].listener < 0 ? .normal : listeners[table[slot].listener].priority
    }

    mutating func registerInterest(_ slot: Int) -> SystemError? {
        let interest = table[slot].desiredInterest
        do throws(SystemError) {
            try poller.add(
                table[slot].descriptor, interest, data: table.id(at: slot).rawValue, priority: priority(of: slot))
            table[slot].interest = interest
            return nil
        } catch { return error }
    }

    /// Updates the poller if a connection now waits for different events.
    @inline(__always)
    mutating func updateInterest(_ slot: Int) {
        let interest = table[slot].desiredInterest
        if interest != table[slot].interest { changeInterest(slot, interest) }
    }

    private mutating func changeInterest(_ slot: Int, _ interest: Readiness) {
        do throws(SystemError) {
            try poller.change(
                table[slot].descriptor, interest, data: table.id(at: slot).rawValue, priority: priority(of: slot))
            table[slot].interest = interest
        } catch { deferClosed(slot, .failed(error)) }
    }

    /// Closes the descriptor of a connection and frees its slot. The kernel removes closed descriptors from the poller.
    mutating func releaseConnection(_ slot: Int) {
        let listener = table[slot].listener
        if listener >= 0 {
            listeners[listener].connections -= 1
            listeners[listener].closing.remove(slot)
        }
        deadlines.remove(slot)
        if let ticket = table[slot].handshakeTicket { handshakes?.thread.cancel(ticket) }
        if table[slot].isHandshakeQueued, table[slot].owner != nil {
            overload.recordUnservedHandshake(queuedAt: table[slot].handshakeQueuedAt, now: SystemClocks.monotonic)
        }
        endHandshake(slot, hasFailed: true)
        setCharge(slot, 0)
        closeEarlierSocket(slot)
        if table[slot].descriptor >= 0 { _ = leasehold_close(table[slot].descriptor) }
        table.freeSlot(slot)
    }

    /// Frees a connection that the other side or an error has ended, and reports its end.
    mutating func handleClosed(_ slot: Int, _ reason: CloseReason, _ events: inout [LoopEvent]) {
        let id = table.id(at: slot)
        let isClosedHere = table[slot].phase == .closing || table[slot].phase == .draining
        if table[slot].isClosedByPeer || reason == .closedByPeer, !table[slot].input.isEmpty {
            unconsumedInput[id] = unsafe table[slot].input.readableBytes.withUnsafeBytes { unsafe Array($0) }
        }
        releaseConnection(slot)
        if !isClosedHere { events.append(.closed(id, reason)) }
    }

    /// Like ``handleClosed(_:_:_:)``, but reports the end with the next ``wait(until:into:)``.
    mutating func deferClosed(_ slot: Int, _ reason: CloseReason) {
        var events: [LoopEvent] = []
        swap(&events, &deferredEvents)
        handleClosed(slot, reason, &events)
        swap(&events, &deferredEvents)
    }
}
