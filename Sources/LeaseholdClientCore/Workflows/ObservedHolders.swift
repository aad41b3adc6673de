import LeaseModel
package import LeaseholdBase
package import LeaseholdWire

/// The holders of a lease: first as read, then updated by the events of a watch.
package struct ObservedHolders: Hashable, Sendable {
    package struct Holder: Hashable, Sendable {
        package var claim: ClaimID
        package var token: FencingToken
        /// The label that the holder has chosen.
        package var label: String
        /// The data that the holder lets others read.
        package var value: [UInt8]
    }

    /// The limit on holders, as for a read. Further holders are omitted.
    package static let maxHolders = 1_000

    /// The holders, the oldest claim first.
    package private(set) var holders: [Holder]
    /// The position of the last change, or of the read. A watch has to start here.
    package private(set) var position: EventPosition

    /// Whether the lease must be read again. A listed holder has left, so there is room for a holder that was omitted,
    /// and only a new read can find that holder.
    package private(set) var needsRead = false
    private var hasOmittedHolders: Bool

    /// The only holder of an exclusive lease; nil if there is none.
    package var holder: Holder? { holders.first }

    /// Starts with the result of a read.
    package init(_ answer: LeaseResponse) {
        position = .end(of: answer.metadata.index)
        hasOmittedHolders = answer.lease.holderCount > answer.lease.holders.count
        holders = answer.lease.holders.map {
            Holder(claim: $0.claimID, token: $0.token, label: $0.label, value: $0.value)
        }
    }

    /// Applies an event. Returns whether a holder or its value has changed. Events that the read has already seen are
    /// ignored.
    package mutating func apply(_ event: WatchedEvent) -> Bool {
        guard event.position > position else { return false }
        let index = holders.firstIndex { $0.claim == event.claim }
        switch (event.kind, index) {
        case (.granted, nil) where holders.count < Self.maxHolders:
            holders.append(
                Holder(claim: event.claim, token: event.token, label: event.holder, value: event.value))
        case (.granted, nil):
            hasOmittedHolders = true
            return false
        case (.updated, let index?): holders[index].value = event.value
        case (.ended, let index?):
            holders.remove(at: index)
            needsRead = hasOmittedHolders
        default: return false
        }
        position = event.position
        return true
    }
}
