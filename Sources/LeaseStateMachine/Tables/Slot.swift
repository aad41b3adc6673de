/// The position of a row in its ``Table``. The type of the row keeps the slots of different tables apart, and costs
/// nothing at run time.
///
/// Slots differ between nodes, so they are not comparable.
struct Slot<Row>: BitwiseCopyable, Hashable, Sendable, CustomStringConvertible {
    let rawValue: UInt32

    init(_ rawValue: UInt32) { self.rawValue = rawValue }

    /// The absence of a slot. An optional would take a fifth byte in every row.
    static var none: Slot { Slot(.max) }

    var index: Int { Int(rawValue) }
    var description: String { "\(rawValue)" }

    static func == (left: Slot, right: Slot) -> Bool { left.rawValue == right.rawValue }
    static func != (left: Slot, right: Slot) -> Bool { left.rawValue != right.rawValue }
}

typealias LeaseSlot = Slot<LeaseRow>
typealias QueueSlot = Slot<QueueRow>
typealias ClaimSlot = Slot<ClaimRow>
typealias EndedClaimSlot = Slot<EndedClaimRow>
typealias BudgetSlot = Slot<BudgetRow>
typealias ServiceSlot = Slot<ServiceRow>
typealias InstanceSlot = Slot<InstanceRow>
typealias RequestSlot = Slot<RequestRow>
typealias IdentitySlot = Slot<IdentityRow>
typealias TenureSlot = Slot<TenureRow>
typealias HistorySlot = Slot<HistoryRow>
typealias JobSlot = Slot<Job>
typealias RecordSlot = Slot<RecordStore.Entry>
