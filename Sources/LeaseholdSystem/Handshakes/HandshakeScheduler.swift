package import LeaseholdBase

/// Handshakes that can continue. Those that have begun come first, in the order in which their data has arrived. Of the
/// others, the newest comes first.
///
/// Under overload, the oldest handshake is the one whose client is about to time out, so work on it is lost (Maurer,
/// "Fail at Scale", 2015). With round-robin scheduling, all handshakes would finish at the same time, and as late.
struct HandshakeQueue<Item: Sendable>: Sendable {
    private var begun: [Item] = []
    private var new: [Item] = []

    var isEmpty: Bool { begun.isEmpty && new.isEmpty }
    var first: Item? { begun.first ?? new.last }
    /// Whether the first handshake has begun.
    var hasBegun: Bool { !begun.isEmpty }

    mutating func append(_ item: Item, hasBegun: Bool) { if hasBegun { begun.append(item) } else { new.append(item) } }

    mutating func popFirst() -> Item? { hasBegun ? begun.removeFirst() : new.popLast() }
}

extension HandshakeQueue where Item: Comparable {
    /// Removes an item. The items must have been appended in ascending order.
    mutating func remove(_ item: Item) {
        func remove(from items: inout [Item]) {
            let index = items.partitioningIndex { $0 >= item }
            if index < items.count, items[index] == item { items.remove(at: index) }
        }
        remove(from: &begun)
        remove(from: &new)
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

    /// Recent processor time.
    private struct Usage {
        var total = Nanoseconds.zero
        /// The part for handshakes that have identified nobody.
        var failed = Nanoseconds.zero

        var weight: Int64 { max(total - HandshakeScheduler.freeUsage, .zero).rawValue }
        var isThrottled: Bool { failed >= HandshakeScheduler.notableUsage && failed * 2 > total }
    }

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
    private var usage: [NetworkAccount: Usage] = [:]
    /// The listeners limit the number of steps.
    private var waiting: [HandshakeSource: HandshakeQueue<Ticket>] = [:]
    /// The sources that wait: by their usage, and then as in a ``HandshakeQueue``.
    private var ranking = SourceRanking()
    /// The members among them.
    private var memberRanking = SourceRanking()
    /// The source with the most usage, if that is notable.
    private var heaviest: (source: HandshakeSource?, total: Nanoseconds) = (nil, Self.notableUsage)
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
        updateRank(of: source)
    }

    /// Removes a step, if it is waiting.
    package mutating func remove(_ ticket: Ticket, from source: HandshakeSource) {
        waiting[source]?.remove(ticket)
        if waiting[source]?.isEmpty == true { waiting[source] = nil }
        updateRank(of: source)
    }

    /// Removes and returns the next step, if the budget allows it.
    /// - Parameter processTime: The processor time that all threads have used since the process started.
    /// - Complexity: That of an update of a ``SourceRanking``. Every two seconds, all sources are updated.
    package mutating func next(now: MonotonicTime, processTime: Nanoseconds) -> Decision {
        advance(to: now)
        idleTime.update(now: now, processTime: processTime)
        let member = memberBudget.credit > .zero ? memberRanking.first : nil
        guard let best = member ?? ranking.first, let ticket = waiting[best.source]?.first else { return .idle }
        usesIdleTime = member == nil && !best.rank.isThrottled && idleTime.isAvailable
        if member == nil, !usesIdleTime {
            let neededCredit = best.rank.isThrottled ? budget.capacity - budget.capacity / 100 : .zero
            let delay = budget.delay(until: neededCredit)
            // On a busy machine, a flood may never exhaust the budget.
            if delay > .zero || best.rank.isThrottled { throttled = heaviest.source ?? throttled }
            guard delay == .zero else { return .wait(delay) }
        }
        remove(ticket, from: best.source)
        return .run(ticket)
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
            change(NetworkAccount(source, level: level)) { $0.total = $0.total + cost }
        }
        updateRank(of: source)
    }

    /// Records that a handshake has identified nobody.
    /// - Parameter cost: The time of all its steps, which was charged before.
    package mutating func recordFailure(costing cost: Nanoseconds, of source: HandshakeSource) {
        change(NetworkAccount(source)) { $0.failed = $0.failed + cost }
        updateRank(of: source)
    }

    private func usesMemberBudget(_ source: HandshakeSource) -> Bool { source.isMember && memberBudget.credit > .zero }

    private mutating func updateRank(of source: HandshakeSource) {
        let own = usage[NetworkAccount(source)] ?? Usage()
        var rank: SourceRanking.Rank?
        if let queue = waiting[source], let ticket = queue.first {
            rank = SourceRanking.Rank(
                isThrottled: own.isThrottled, weight: own.weight, position: queue.hasBegun ? ticket : .max - ticket)
            if own.total >= heaviest.total { heaviest = (source, own.total) }
        }
        ranking.update(source, to: rank, ignoresNetworks: source.isKnown) { [usage] in usage[$0]?.weight ?? 0 }
        if source.isMember { memberRanking.update(source, to: rank, ignoresNetworks: true) { _ in 0 } }
    }

    private mutating func change(_ account: NetworkAccount, _ body: (inout Usage) -> Void) {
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
        heaviest = (nil, Self.notableUsage)
        for source in waiting.keys { updateRank(of: source) }
    }
}
