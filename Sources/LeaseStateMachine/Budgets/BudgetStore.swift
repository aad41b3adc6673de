internal import LeaseModel
internal import LeaseholdBase

struct BudgetRow: BitwiseCopyable, Sendable {
    var rule: PackedBudgetRule
    /// The claim's slot.
    var claim: ClaimSlot
    var service: ServiceSlot
    /// The neighbors in the service's list of budgets.
    var previous = BudgetSlot.none
    var next = BudgetSlot.none
}

/// A service with disruption budgets. Its lease exists only while the service has members.
struct ServiceRow: BitwiseCopyable, Sendable {
    var nameSlot: UInt32
    var nameLength: UInt8
    var firstBudget = BudgetSlot.none
    var budgetCount: UInt32 = 0
    /// The last count, or nil if something has changed since.
    var availability: ServiceAvailability?
    /// Whether the service is in the list of changed services.
    var isChanged = false
    /// The last entry that recorded all due expirations of the service.
    var expirationsRecordedAt = LogIndex.zero
}

/// The disruption budgets of all claims by service. Derived from the claims, and not stored in snapshots.
struct BudgetStore: Sendable {
    var budgets = Table<BudgetRow>()
    var services = Table<ServiceRow>()
    /// Services that have changed in this entry. At its end, the first waiters that depend on them are checked again.
    private(set) var changedServices: [ServiceSlot] = []
    private var texts = TextArena()
    private var serviceByName = HashIndex<ServiceRow>(segmentBits: 4)
    private let hash: SeededHash

    init(hash: SeededHash) { self.hash = hash }

    var serviceCount: Int { services.count }

    func service(named name: RawSpan) -> ServiceSlot? {
        guard services.count > 0 else { return nil }
        var probe = serviceByName.probe(hash(name))
        while let slot = serviceByName.next(&probe) {
            if self.name(slot).hasSameBytes(as: name) { return slot }
        }
        return nil
    }

    /// The number of claims with a budget of a service, including those in their lock-delay.
    func count(ofService name: RawSpan) -> Int { service(named: name).map { Int(services[$0].budgetCount) } ?? 0 }

    @_lifetime(borrow self)
    func name(_ service: ServiceSlot) -> RawSpan {
        texts.bytes(services[service].nameSlot, length: Int(services[service].nameLength))
    }

    /// Records that the members or drains of a service have changed.
    mutating func markChanged(_ service: ServiceSlot) {
        services[service].availability = nil
        guard !services[service].isChanged else { return }
        services[service].isChanged = true
        changedServices.append(service)
    }

    /// Records that every service may have changed.
    mutating func markAllChanged() {
        // This includes free slots, which have no budgets.
        for service in services.allSlots { markChanged(service) }
    }

    /// Whether any service has changed since it was last checked.
    var hasChangedServices: Bool { !changedServices.isEmpty }

    /// Removes and returns a changed service, or nil if there is none.
    mutating func popChangedService() -> ServiceSlot? {
        guard let service = changedServices.popLast() else { return nil }
        services[service].isChanged = false
        return service
    }

    mutating func add(_ rule: PackedBudgetRule, of name: RawSpan, claim: ClaimSlot) -> BudgetSlot {
        let service = service(named: name) ?? addService(named: name)
        let slot = budgets.insert(
            BudgetRow(rule: rule, claim: claim, service: service, next: services[service].firstBudget))
        let next = services[service].firstBudget
        if next != .none { budgets[next].previous = slot }
        services[service].firstBudget = slot
        services[service].budgetCount += 1
        markChanged(service)
        return slot
    }

    mutating func remove(_ slot: BudgetSlot) {
        let budget = budgets[slot]
        let service = budget.service
        if budget.previous == .none {
            services[service].firstBudget = budget.next
        } else {
            budgets[budget.previous].next = budget.next
        }
        if budget.next != .none { budgets[budget.next].previous = budget.previous }
        budgets.remove(slot)
        services[service].budgetCount -= 1
        markChanged(service)
        guard services[service].budgetCount == 0 else { return }
        // The slot may still be in the list of changed services. It then has no budgets, and checking it has no effect.
        serviceByName.remove(service, hash: hash(name(service)))
        texts.remove(services[service].nameSlot, length: Int(services[service].nameLength))
        services.remove(service)
    }

    private mutating func addService(named name: RawSpan) -> ServiceSlot {
        let slot = services.insert(
            ServiceRow(nameSlot: texts.insert(name), nameLength: UInt8(truncatingIfNeeded: name.byteCount)))
        serviceByName.insert(slot, hash: hash(name))
        return slot
    }
}
