package import LeaseholdBase

/// A change of a record, and optionally of a claim on its lease. If one condition fails, nothing changes.
///
/// While a claim holds the lease, the write must name that claim. If the lease has a capacity above 1, the write must
/// also name the version that it replaces. The version alone is enough if the lease has no holder, or if its name is in
/// a ``ReservedNamespace``.
package struct RecordWrite: Hashable, Sendable {
    /// What the write does with a claim.
    package enum ClaimAction: Hashable, Sendable {
        /// Nothing: the version alone decides.
        case none
        /// Requires that the claim holds the lease.
        case keep(ClaimID)
        /// Extends the claim by a TTL, which replaces its own.
        case renew(ClaimID, ttl: Nanoseconds)
        /// Releases the claim.
        case release(ClaimID)
        /// Releases the claim, and records that its work has succeeded.
        case complete(ClaimID)
        /// Acquires the lease with capacity 1, without waiting.
        case acquire(holder: String, ttl: Nanoseconds)
        /// Acquires a key of Consul for a session, unless the session has it already. Renews the session.
        case lock(session: ClaimReference, lockDelay: Nanoseconds, deletesWithSession: Bool)
        /// Clears the holder of a Kubernetes Lease object. Its claim keeps the slot until its deadline.
        case vacate
    }

    /// The lease name.
    package var name: String
    /// The new content, up to ``Limits/recordBytes``. Nil deletes the record.
    package var content: [UInt8]?
    /// The version that the record must have. Zero: it must not exist. Nil: any.
    package var version: UInt64?
    /// What happens to a claim.
    package var claim: ClaimAction
    /// The new ``StoredRecord/ttl``: zero, or within ``Limits/recordTTL``. Nil keeps the TTL.
    package var ttl: Nanoseconds?
    /// The new ``StoredRecord/flags``.
    package var flags: UInt64

    /// Creates a value from its fields.
    package init(
        name: String, content: [UInt8]?, version: UInt64? = nil, claim: ClaimAction = .none, ttl: Nanoseconds? = nil,
        flags: UInt64 = 0
    ) {
        self.name = name
        self.content = content
        self.version = version
        self.claim = claim
        self.ttl = ttl
        self.flags = flags
    }
}

/// The fixed fields of an encoded ``RecordWrite``. The others are fields of ``CommandView``.
package struct RecordWriteFields {
    /// The numbers are part of the format and never reused.
    package enum Action: UInt8 {
        case none = 0
        case keep = 1
        case renew = 2
        case release = 3
        case complete = 4
        case acquire = 5
        case lock = 6
        case vacate = 7
    }

    /// The bits of the options. They are part of the format.
    enum Option {
        package static let deletes: UInt8 = 1
        static let hasVersion: UInt8 = 2
        static let hasTTL: UInt8 = 4
        package static let deletesWithSession: UInt8 = 8
    }

    package var action = Action.none
    var options: UInt8 = 0
    var expectedVersion: UInt64 = 0
    var newTTL = Nanoseconds.zero
    package var flags: UInt64 = 0

    package var deletes: Bool { options & Option.deletes != 0 }
    package var deletesWithSession: Bool { options & Option.deletesWithSession != 0 }
    package var version: UInt64? { options & Option.hasVersion != 0 ? expectedVersion : nil }
    package var ttl: Nanoseconds? { options & Option.hasTTL != 0 ? newTTL : nil }

    /// Whether the action is possible for the name and the kind of change.
    func isAllowed(in namespace: ReservedNamespace?) -> Bool {
        if namespace != nil, ttl ?? .zero != .zero { return false }
        return switch action {
        case .none: true
        case .release: namespace != .consul || !deletes
        case .keep, .complete: namespace == nil
        case .renew, .acquire: namespace != .consul && !deletes
        case .lock: namespace == .consul && !deletes
        case .vacate: namespace == .kubernetes && !deletes
        }
    }
}

extension RecordWrite {
    package func encode(into bytes: inout [UInt8]) {
        var (action, options) = (RecordWriteFields.Action.none, UInt8(0))
        var (claimID, claimTTL, lockDelay, holder) = (ClaimID(0), Nanoseconds.zero, Nanoseconds.zero, "")
        switch claim {
        case .none: break
        case .keep(let id): (action, claimID) = (.keep, id)
        case .renew(let id, let ttl): (action, claimID, claimTTL) = (.renew, id, ttl)
        case .release(let id): (action, claimID) = (.release, id)
        case .complete(let id): (action, claimID) = (.complete, id)
        case .acquire(let label, let ttl): (action, holder, claimTTL) = (.acquire, label, ttl)
        case .lock(let session, let delay, let deletes):
            (action, claimID, holder, lockDelay) = (.lock, session.id, session.name, delay)
            if deletes { options |= RecordWriteFields.Option.deletesWithSession }
        case .vacate: action = .vacate
        }
        if content == nil { options |= RecordWriteFields.Option.deletes }
        if version != nil { options |= RecordWriteFields.Option.hasVersion }
        if ttl != nil { options |= RecordWriteFields.Option.hasTTL }
        bytes.append(action.rawValue)
        bytes.append(options)
        bytes.append(uint64: version ?? 0)
        bytes.append(uint64: flags)
        bytes.append(uint64: claimID.rawValue)
        for duration in [ttl ?? .zero, claimTTL, lockDelay] { bytes.append(uint64: UInt64(max(0, duration.rawValue))) }
        bytes.append(shortText: name)
        bytes.append(shortText: holder)
        let content = content ?? []
        unsafe bytes.append(shortBytes: content.span.bytes)
    }

    init(_ view: borrowing CommandView) {
        let (fields, id) = (view.record, view.claimID)
        let (holder, ttl) = (Text.string(view.holder), Nanoseconds(Int64(clamping: view.ttl)))
        let claim: ClaimAction =
            switch fields.action {
            case .none: .none
            case .keep: .keep(id)
            case .renew: .renew(id, ttl: ttl)
            case .release: .release(id)
            case .complete: .complete(id)
            case .acquire: .acquire(holder: holder, ttl: ttl)
            case .lock:
                .lock(
                    session: ClaimReference(id: id, name: holder),
                    lockDelay: Nanoseconds(Int64(clamping: view.lockDelay)),
                    deletesWithSession: fields.deletesWithSession)
            case .vacate: .vacate
            }
        self.init(
            name: Text.string(view.name), content: fields.deletes ? nil : view.items.array, version: fields.version,
            claim: claim, ttl: fields.ttl, flags: fields.flags)
    }
}
