import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// The time, the random numbers and the output that all components of a client share.
///
/// ``ClientCore`` passes the context to its components, which append effects to it in order.
package struct ClientContext: Sendable {
    /// The time of the current turn. It never goes back.
    private(set) var now: MonotonicTime
    var random: RandomSource

    /// What the driver does next, in order.
    package internal(set) var effects: [ClientEffect] = []
    /// The bytes that ``ClientEffect/send(_:_:)`` refers to.
    package internal(set) var outgoing: [UInt8] = []
    /// The claims that ``RequestAnswer/renewed(_:)`` refers to.
    package internal(set) var renewedClaims: [RenewedClaim] = []
    /// The events that ``WatchUpdate/events(_:)`` refers to.
    var watchedEvents: [WatchedEvent] = []
    /// How many more bytes of events this turn may read. The last frame can exceed it.
    var watchAllowance = 0
    /// The acquires in ``effects`` that have failed after their claim had been queued.
    var failedWaiters: Set<RequestHandle> = []

    /// The claim statuses of the answer that is being handled.
    var statuses: [ClaimStatus] = []
    /// The records of that answer.
    var grantedRecords: [GrantedRecord] = []
    /// See ``AcquiredClaim/isNew``, for that answer.
    var hasCreatedClaim = false
    var counts = ClientCounts()
    var marks = MarkSet<ClientMark>()
    private var correlationCount: UInt64 = 0

    init(seed: UInt64, now: MonotonicTime) {
        self.now = now
        random = RandomSource(seed: seed)
    }

    mutating func advance(to time: MonotonicTime) { now = Swift.max(now, time) }

    /// Forgets the output that the driver has processed, and keeps the memory.
    mutating func clearOutput() {
        effects.removeAll(keepingCapacity: true)
        outgoing.removeAll(keepingCapacity: true)
        renewedClaims.removeAll(keepingCapacity: true)
        watchedEvents.removeAll(keepingCapacity: true)
        if !failedWaiters.isEmpty { failedWaiters.removeAll() }
    }

    /// Returns a correlation ID that was never used before: the slot in the low 16 bits, a counter above (trap 21).
    mutating func nextCorrelation(slot: Int) -> UInt64 {
        correlationCount += 1
        return correlationCount << 16 | UInt64(slot)
    }

    /// The slot in a correlation ID.
    static func slot(of correlation: UInt64) -> Int { Int(correlation & 0xFFFF) }

    /// The slots of messages that belong to no request. They are above the slot of any request.
    enum CorrelationSlot {
        static let ping = 0xFFFF
        static let watch = 0xFFFE
    }
}
