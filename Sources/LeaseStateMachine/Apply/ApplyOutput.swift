package import LeaseModel
package import LeaseholdBase

/// The results of applying an entry. Reuse the same value for every entry: `apply` empties it and keeps its memory.
package struct ApplyOutput: Sendable {
    /// The outcome of the command; nil for an entry without one.
    package internal(set) var outcome: Outcome?
    /// The state of each renewed claim, in the order of the renewal.
    package internal(set) var statuses: [ClaimStatus] = []
    /// The claim of each status. Empty while there are no records, which are its only use.
    package internal(set) var renewedClaims: [ClaimID] = []
    /// A renewed claim whose ID is beyond this entry. Only a cluster that has lost entries can have issued it.
    package internal(set) var futureClaim: (id: ClaimID, identity: String)?
    /// The time that each extended claim had left before the renewal.
    package internal(set) var renewalMargins: [Nanoseconds] = []
    /// The events of the entry in order: first those of the command, then expirations.
    package internal(set) var events: [AppliedEvent] = []
    /// The claim that an administrator has revoked, if this entry does not end it: it keeps its lease for some more
    /// time, or it was in its lock-delay.
    package internal(set) var revocationWithoutEvent: AppliedEvent?
    /// The ended tenures that have ``EndDetails``, in the order of their events.
    package internal(set) var tenureEnds: [TenureEnd] = []
    /// The prefixes of the pauses whose time has ended with this entry.
    package internal(set) var endedPauses: [String] = []
    /// The rules that the command has replaced.
    package internal(set) var replacedRules: [RightsRule]?
    /// Whether the command has revoked a credential, or removed expired ones.
    package internal(set) var hasRemovedCredentials = false
    /// Whether this entry has executed its command. False for a retry: an earlier entry has.
    package internal(set) var isExecuted = false
    /// The names, labels, values and identities of the events, one after the other.
    var texts: [UInt8] = []

    package init() {}

    package func name(of event: AppliedEvent) -> String { Text.string(nameBytes(of: event)) }

    /// The name of the lease that an event concerns, in UTF-8.
    @_lifetime(borrow self)
    package func nameBytes(of event: AppliedEvent) -> RawSpan {
        unsafe texts.span.bytes.extracting(event.textStart..<event.textStart + event.nameCount)
    }

    /// The label of the claim that an event concerns, in UTF-8.
    @_lifetime(borrow self)
    package func holderBytes(of event: AppliedEvent) -> RawSpan {
        let start = event.textStart + event.nameCount
        return unsafe texts.span.bytes.extracting(start..<start + event.holderCount)
    }

    /// The value of a claim that was granted or updated, or an encoded ``StoredRecord``. Empty for other events.
    @_lifetime(borrow self)
    package func valueBytes(of event: AppliedEvent) -> RawSpan {
        let start = event.textStart + event.nameCount + event.holderCount
        return unsafe texts.span.bytes.extracting(start..<start + event.valueCount)
    }

    /// The identity that the claim belongs to; empty without one.
    @_lifetime(borrow self)
    package func identityBytes(of event: AppliedEvent) -> RawSpan {
        let start = event.textStart + event.nameCount + event.holderCount + event.valueCount
        return unsafe texts.span.bytes.extracting(start..<start + event.identityCount)
    }

    /// Appends the encoded outcome, including the statuses of a renewal. Appends nothing if there is no outcome.
    package func encodeOutcome(into bytes: inout [UInt8]) {
        outcome?.encode(statuses: statuses.span, into: &bytes)
    }

    /// Appends the encoded outcome of one client's part of a combined renewal.
    package func encodeRenewal(of range: Range<Int>, into bytes: inout [UInt8]) {
        Outcome.renewed.encode(statuses: statuses.span.extracting(range), into: &bytes)
    }

    mutating func removeAll() {
        outcome = nil
        isExecuted = false
        revocationWithoutEvent = nil
        futureClaim = nil
        replacedRules = nil
        hasRemovedCredentials = false
        if !statuses.isEmpty { statuses.removeAll(keepingCapacity: true) }
        if !renewedClaims.isEmpty { renewedClaims.removeAll(keepingCapacity: true) }
        if !renewalMargins.isEmpty { renewalMargins.removeAll(keepingCapacity: true) }
        if !events.isEmpty { events.removeAll(keepingCapacity: true) }
        if !tenureEnds.isEmpty { tenureEnds.removeAll(keepingCapacity: true) }
        if !endedPauses.isEmpty { endedPauses.removeAll() }
        if !texts.isEmpty { texts.removeAll(keepingCapacity: true) }
    }

    /// Appends an event with the lease's name and the claim's label. Grants and updates include the value.
    mutating func appendEvent(
        _ kind: EventKind, _ slot: ClaimSlot, of claimStore: borrowing ClaimStore, note: EndNote? = nil
    ) { events.append(makeEvent(kind, slot, of: claimStore, note: note)) }

    /// Appends an event with a record.
    mutating func appendEvent(_ change: RecordChange, _ record: StoredRecord) {
        let start = texts.count
        texts.append(contentsOf: record.name.utf8)
        let nameCount = texts.count - start
        record.encode(into: &texts)
        events.append(
            AppliedEvent(
                kind: .record(change), claimID: ClaimID(0), token: record.token, deadline: .never,
                client: ClientInstance(0), note: nil, textStart: start, nameCount: nameCount, holderCount: 0,
                valueCount: texts.count - start - nameCount, identityCount: 0))
    }

    /// Sets ``revocationWithoutEvent``. Watchers learn only of the actual end of the claim.
    mutating func recordRevocationWithoutEvent(
        _ slot: ClaimSlot, of claimStore: borrowing ClaimStore, note: EndNote
    ) { revocationWithoutEvent = makeEvent(.ended(.revoked), slot, of: claimStore, note: note) }

    private mutating func makeEvent(
        _ kind: EventKind, _ slot: ClaimSlot, of claimStore: borrowing ClaimStore, note: EndNote?
    ) -> AppliedEvent {
        let claim = claimStore.claims[slot]
        let start = texts.count
        texts.append(bytes: claimStore.name(ofLease: claim.lease))
        let nameCount = texts.count - start
        texts.append(bytes: claimStore.holder(ofClaim: slot))
        var valueCount = 0
        if kind == .granted || kind == .updated {
            texts.append(bytes: claimStore.value(ofClaim: slot))
            valueCount = Int(claim.valueLength)
        }
        if claim.identityLength > 0 { texts.append(bytes: claimStore.identity(ofClaim: slot)) }
        return AppliedEvent(
            kind: kind, claimID: claim.id, token: claim.token, deadline: claim.deadline, client: claim.request.instance,
            note: note,
            textStart: start, nameCount: nameCount, holderCount: Int(claim.holderLength), valueCount: valueCount,
            identityCount: Int(claim.identityLength))
    }
}

/// A change of a lease, for watchers.
package struct AppliedEvent: Hashable, Sendable {
    package let kind: EventKind
    package let claimID: ClaimID
    /// The claim's token; zero if it never held the lease.
    package let token: FencingToken
    package let deadline: LogTime
    /// The client instance that made the claim.
    package let client: ClientInstance
    /// Who ended the claim and why, or which claim received the lease.
    package let note: EndNote?
    let textStart: Int
    let nameCount: Int
    let holderCount: Int
    let valueCount: Int
    let identityCount: Int
}

/// The end of a tenure, as the history and the job record it.
package struct TenureEnd: Hashable, Sendable {
    package let claimID: ClaimID
    package internal(set) var reason: EndReason
    package internal(set) var note: EndNote?
    package internal(set) var details = EndDetails()
}
