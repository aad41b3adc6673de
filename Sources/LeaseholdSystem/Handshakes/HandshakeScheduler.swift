package import LeaseholdBase

/// Handshakes that can continue. Those that have begun come first, in the order in which their data has arrived. Of the
/// others, the newest comes first.
///
/// Under overload, the oldest handshake is the one whose client is about to time out, so work on it is lost (Maurer,
/// "Fail at Scale", 2015). With round-robin scheduling, all handshakes would finish at the same time, and as late.
struct HandshakeQueue<Item: Equatable & Sendable>: Sendable {
    private var begun: [Item] = []
    private var new: [Item] = []

    var isEmpty: Bool { begun.isEmpty && new.isEmpty }
    var first: Item? { begun.first ?? new.last }
    /// Whether the first handshake has begun.
    var hasBegun: Bool { !begun.isEmpty }

    mutating func append(_ item: Item, hasBegun: Bool) { if hasBegun { begun.append(item) } else { new.append(item) } }

    mutating func popFirst() -> Item? { hasBegun ? begun.removeFirst() : new.popLast() }

    mutating func remove(_ item: Item) {
        if let index = begun.firstIndex(of: item) { begun.remove(at: index) }
        if let index = new.lastIndex(of: item) { new.remove(at: index) }
    }
}

/// The other side of a handshake. The same address counts separately for each port.
package struct HandshakeSource: Hashable, Sendable {
    var address: NetworkSource
    /// Distinguishes the listeners of the process. Negative for outgoing connections.
    var port: Int32
    /// Whether this is the address of a member of the cluster, on a connection between nodes.
    var isMember = false
    /// Whether a caller at this address has proved who it is before.
    var isKnown = false

    package init(address: NetworkSource, port: Int32, isMember: Bool = false, isKnown: Bool = false) {
        (self.address, self.port, self.isMember, self.isKnown) = (address, port, isMember, isKnown)
    }
}

/// Decides which step of a TLS handshake runs next, and when. It has no clock and does no I/O, so the simulator
/// runs it too.
///
/// - Handshakes use idle time, until the whole process takes three quarters of its processors.
/// - Beyond that, they get a quarter of the processors. Unused time is saved for ten seconds, so a burst after a
///   failover runs at full speed.
/// - The source that has used the least time recently goes first. The time of its neighbors counts too, unless a caller
///   at its address was identified before.
/// - A source whose handshakes mostly fail is throttled: it goes last, and gets neither idle nor saved time.
/// - Members go first, with a further twentieth of the processors. Beyond that, they are ordinary sources.
package struct HandshakeScheduler: Sendable {
    /// Identifies a step. Later steps have higher numbers.
    package typealias Ticket = UInt64

    package enum Decision: Hashable {
        case run(Ticket)
        /// Steps are waiting, and the budget allows one after this time.
        case wait(Nanoseconds)
        case idle
    }

    /// A token bucket of processor time. The credit is negative after a step that it did not cover.
    private struct Budget {
        /// Processor time for each unit of elapsed time.
        let rate: Double
        let capacity: Nanoseconds
        var credit: Nanoseconds

        init(rate: Double) {
            self.rate = rate
            capacity = Nanoseconds(Int64(Double(HandshakeScheduler.savedTime.rawValue) * rate))
            credit = capacity
        }

        mutating func refill(after elapsed: Nanoseconds) {
            credit = min(capacity, credit + Nanoseconds(Int64(Double(elapsed.rawValue) * rate)))
        }

        /// The time until the credit reaches a level.
        func delay(until level: Nanoseconds) -> Nanoseconds {
            credit >= level ? .zero : Nanoseconds(Int64(Double((level - credit).rawValue) / rate) + 1)
        }
    }

    /// The processor time that the process has recently left unused.
    private struct IdleTime {
        /// The processor time that the process may use for each unit of elapsed time.
        let rate: Double
        private var credit = Nanoseconds.zero
        private var lastReading: (now: MonotonicTime, processTime: Nanoseconds)?

        /// The period of a container's quota. Time that was unused in an earlier period is gone.
        private static var window: Nanoseconds { .milliseconds(100) }

        init(rate: Double) { self.rate = rate }

        var isAvailable: Bool { credit > .zero }

        mutating func update(now: MonotonicTime, processTime: Nanoseconds) {
            guard let last = exchange(&lastReading, with: (now, processTime)) else { return }
            let (limit, used) = (allowance(for: Self.window), processTime - last.processTime)
            credit = min(max(credit + allowance(for: now - last.now) - used, .zero - limit), limit)
        }

        private func allowance(for time: Nanoseconds) -> Nanoseconds {
            Nanoseconds(Int64(Double(time.rawValue) * rate))
        }
    }

    private struct Account: Hashable {
        var network: NetworkSource
        var port: Int32
        var level: UInt8

        init(_ source: HandshakeSource, level: Int = 0) {
            (network, port, self.level) = (source.address.network(at: level), source.port, UInt8(level))
        }
    }

    /// Recent processor time.
    private struct Usage {
        var total = Nanoseconds.zero
        /// The part for handshakes that have identified nobody.
        var failed = Nanoseconds.zero

        var isThrottled: Bool { failed >= HandshakeScheduler.notableUsage && failed * 2 > total }
    }

    /// Lower ranks go first: by class, by usage, and as in a ``HandshakeQueue``.
    private typealias Rank = (class: Int, usage: Nanoseconds, position: Ticket)

    private static var savedTime: Nanoseconds { .seconds(10) }
    /// Usage is halved this often.
    private static var halfLife: Nanoseconds { .seconds(2) }
    /// Usage up to one expensive handshake does not count. Otherwise the second step of a handshake would wait for the
    /// first steps of all new sources.
    private static var freeUsage: Nanoseconds { .milliseconds(5) }
    /// A source with less usage is never throttled or reported.
    private static var notableUsage: Nanoseconds { .milliseconds(50) }
    /// Usage below this is forgotten.
    private static var minUsage: Nanoseconds { .microseconds(200) }
    /// At this limit, the usage of further networks is not recorded.
    private static var maxAccounts: Int { 1 << 16 }

    private var budget: Budget
    private var memberBudget: Budget
    private var idleTime: IdleTime
    /// Whether the step that runs was given idle time. It costs no budget then.
    private var usesIdleTime = false
    private var usage: [Account: Usage] = [:]
    /// The listeners limit the number of steps.
    private var waiting: [HandshakeSource: HandshakeQueue<Ticket>] = [:]
    private var refilledAt: MonotonicTime
    private var nextDecay: MonotonicTime
    /// The source with the most usage that had to wait for the budget or went last, since the owner last cleared this.
    var throttled: HandshakeSource?

    /// - Parameter processors: How many processors the process may use, such as 0.5 in a container.
    package init(processors: Double, now: MonotonicTime) {
        // One thread cannot use more than one processor.
        let usable = min(max(processors, 0.01), 4)
        (budget, memberBudget) = (Budget(rate: usable / 4), Budget(rate: usable / 20))
        idleTime = IdleTime(rate: usable * 3 / 4)
        (refilledAt, nextDecay) = (now, now + Self.halfLife)
    }

    package mutating func add(_ ticket: Ticket, from source: HandshakeSource, hasBegun: Bool) {
        waiting[source, default: HandshakeQueue()].append(ticket, hasBegun: hasBegun)
    }

    /// Removes a step, if it is waiting.
    package mutating func remove(_ ticket: Ticket, from source: HandshakeSource) {
        waiting[source]?.remove(ticket)
        if waiting[source]?.isEmpty == true { waiting[source] = nil }
    }

    /// Removes and returns the next step, if the budget allows it.
    /// - Parameter processTime: The processor time that all threads have used since the process started.
    /// - Complexity: O(sources that wait).
    package mutating func next(now: MonotonicTime, processTime: Nanoseconds) -> Decision {
        advance(to: now)
        idleTime.update(now: now, processTime: processTime)
        var best: (source: HandshakeSource, ticket: Ticket, rank: Rank)?
        var heaviest: (source: HandshakeSource?, total: Nanoseconds) = (nil, Self.notableUsage)
        for (source, queue) in waiting {
            guard let ticket = queue.first else { continue }
            let own = usage[Account(source)] ?? Usage()
            let rank = rank(of: source, own, position: queue.hasBegun ? ticket : .max - ticket)
            if best.map({ rank < $0.rank }) ?? true { best = (source, ticket, rank) }
            if own.total >= heaviest.total { heaviest = (source, own.total) }
        }
        guard let best else { return .idle }
        usesIdleTime = best.rank.class == Self.ordinaryClass && idleTime.isAvailable
        let delay = usesIdleTime ? .zero : delay(forClass: best.rank.class)
        // On a busy machine, a flood may never exhaust the budget.
        if delay > .zero || best.rank.class == Self.throttledClass { throttled = heaviest.source ?? throttled }
        guard delay == .zero else { return .wait(delay) }
        remove(best.ticket, from: best.source)
        return .run(best.ticket)
    }

    /// Records the processor time of the step that ``next(now:processTime:)`` has returned last.
    package mutating func charge(_ cost: Nanoseconds, to source: HandshakeSource, now: MonotonicTime) {
        if usesMemberBudget(source) {
            memberBudget.credit = memberBudget.credit - cost
        } else if !usesIdleTime {
            budget.credit = budget.credit - cost
        }
        advance(to: now)
        for level in 0..<NetworkSource.levelCount {
            change(Account(source, level: level)) { $0.total = $0.total + cost }
        }
    }

    /// Records that a handshake has identified nobody.
    /// - Parameter cost: The time of all its steps, which was charged before.
    package mutating func recordFailure(costing cost: Nanoseconds, of source: HandshakeSource) {
        change(Account(source)) { $0.failed = $0.failed + cost }
    }

    private static var memberClass: Int { 0 }
    private static var ordinaryClass: Int { 1 }
    private static var throttledClass: Int { 2 }

    private func usesMemberBudget(_ source: HandshakeSource) -> Bool { source.isMember && memberBudget.credit > .zero }

    private func rank(of source: HandshakeSource, _ own: Usage, position: Ticket) -> Rank {
        var total = max(own.total - Self.freeUsage, .zero)
        for level in 1..<NetworkSource.levelCount where !source.isKnown {
            total = total + max((usage[Account(source, level: level)]?.total ?? .zero) - Self.freeUsage, .zero)
        }
        let ownClass = own.isThrottled ? Self.throttledClass : Self.ordinaryClass
        return (usesMemberBudget(source) ? Self.memberClass : ownClass, total, position)
    }

    private func delay(forClass rankClass: Int) -> Nanoseconds {
        if rankClass == Self.memberClass { return .zero }
        return budget.delay(until: rankClass == Self.throttledClass ? budget.capacity - budget.capacity / 100 : .zero)
    }

    private mutating func change(_ account: Account, _ body: (inout Usage) -> Void) {
        if usage.count < Self.maxAccounts || usage[account] != nil { body(&usage[account, default: Usage()]) }
    }

    private mutating func advance(to now: MonotonicTime) {
        guard now > refilledAt else { return }
        budget.refill(after: now - refilledAt)
        memberBudget.refill(after: now - refilledAt)
        refilledAt = now
        guard now >= nextDecay else { return }
        let divisor: Int64 = 2 << min((now - nextDecay).rawValue / Self.halfLife.rawValue, 40)
        nextDecay = now + Self.halfLife
        usage = usage.compactMapValues { old in
            let new = Usage(total: old.total / divisor, failed: old.failed / divisor)
            return max(new.total, new.failed) < Self.minUsage ? nil : new
        }
    }
}
