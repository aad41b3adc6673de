package import LeaseholdBase

/// A change of a record, and optionally of a claim on its lease. If one condition fails, nothing changes.
///
/// While a claim holds the lease, the write must name that claim. If the claim has a capacity above 1, the write must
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
        case release(ClaimID)
        /// Releases the claim, and records that its work has succeeded.
        case complete(ClaimID)
        /// Acquires the lease with capacity 1, without waiting.
        case acquire(holder: String, ttl: Nanoseconds)
        /// Acquires a key for a session, unless the session has it already. Renews the session.
        case lock(session: ClaimReference, lockDelay: Nanoseconds, deletesWithSession: Bool)
        /// Clears the holder that the record names. Its claim keeps the slot until its deadline.
        case vacate
    }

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

/// The kind of a ``RecordWrite/ClaimAction``. The numbers are part of the format and never reused.
package enum RecordAction: UInt8, Sendable {
    case none = 0
    case keep = 1
    case renew = 2
    case release = 3
    case complete = 4
    case acquire = 5
    case lock = 6
    case vacate = 7

    var renewsOrReleases: Bool {
        return self == .renew || self == .release || self == .complete
    }
}

/// The bits of the options of a write. They are part of the format.
private enum Option {
    static let deletes: UInt8 = 1
    static let hasVersion: UInt8 = 2
    static let hasTTL: UInt8 = 4
    static let deletesWithSession: UInt8 = 8
    static var all: UInt8 { deletes | hasVersion | hasTTL | deletesWithSession }
}

/// A ``RecordWrite`` read in place. Fields that the action does not use are zero or empty.
package struct RecordWriteView: ~Escapable {
    package let action: RecordAction
    /// The name of the record, and the claim that the action names. For a lock, the claim is that of the session.
    package let claim: ClaimView
    /// The label of the new holder. For a lock, the name of the session.
    package let holder: RawSpan
    /// The TTL of the claim.
    package let claimTTL: Nanoseconds
    package let lockDelay: Nanoseconds
    package let content: RawSpan
    package let version: UInt64?
    /// The TTL of the record.
    package let ttl: Nanoseconds?
    package let flags: UInt64
    private let options: UInt8

    package var deletes: Bool { options & Option.deletes != 0 }
    package var deletesWithSession: Bool { options & Option.deletesWithSession != 0 }

    @_lifetime(copy reader)
    init(_ reader: inout ByteReader) throws(ByteDecodingError) {
        guard let action = RecordAction(rawValue: try reader.byte()) else { throw .unsupported }
        self.action = action
        options = try reader.byte()
        guard options & ~Option.all == 0 else { throw .unsupported }
        let expectedVersion = try reader.uint64()
        version = options & Option.hasVersion != 0 ? expectedVersion : nil
        flags = try reader.uint64()
        let (id, newTTL) = (ClaimID(try reader.uint64()), try reader.duration())
        ttl = options & Option.hasTTL != 0 ? newTTL : nil
        claimTTL = try reader.duration()
        lockDelay = try reader.duration()
        claim = ClaimView(id: id, name: try reader.slice(Int(try reader.uint16())))
        holder = try reader.slice(Int(try reader.uint16()))
        content = try reader.slice(Int(try reader.uint16()))
    }

    func validationError(under settings: Settings) -> LeaseError? {
        if let error = claim.name.leaseNameError { return error }
        if content.byteCount > Limits.recordBytes { return .recordTooLong }
        let namespace = ReservedNamespace(of: claim.name)
        guard isAllowed(in: namespace) else { return namespace == nil ? .malformed : .nameReserved }
        if let ttl, ttl != .zero, !Limits.recordTTL.contains(ttl) { return .malformed }
        if version == nil, action == .none || namespace?.rules.requiresVersion == true { return .versionRequired }
        switch action {
        case .none, .vacate: return claim.id.rawValue == 0 ? nil : .malformed
        case .keep, .release, .complete: return nil
        case .renew: return settings.error(forTTL: claimTTL)
        case .acquire:
            guard claim.id.rawValue == 0, lockDelay == .zero else { return .malformed }
            return AcquireView(self).validationError(under: settings)
        case .lock:
            guard holder.hasPrefix(text: ReservedNamespace.sessionPrefix), lockDelay <= Limits.ttl.upperBound else {
                return .malformed
            }
            return holder.leaseNameError
        }
    }

    /// Whether the action is possible for the name and the kind of change.
    private func isAllowed(in namespace: ReservedNamespace?) -> Bool {
        if namespace != nil, ttl ?? .zero != .zero { return false }
        let rules = namespace?.rules ?? ReservedNamespace.Rules()
        return switch action {
        case .none: true
        case .release: !rules.claimsHaveSession || !deletes
        case .keep, .complete: namespace == nil
        case .renew, .acquire: !rules.claimsHaveSession && !deletes
        case .lock: rules.claimsHaveSession && !deletes
        case .vacate: rules.allowsVacating && !deletes
        }
    }
}

extension RecordWrite.ClaimAction {
    /// The action without its parameters.
    package var kind: RecordAction {
        switch self {
        case .none: .none
        case .keep: .keep
        case .renew: .renew
        case .release: .release
        case .complete: .complete
        case .acquire: .acquire
        case .lock: .lock
        case .vacate: .vacate
        }
    }
}

/// Layout: action 1, options 1, version 8, flags 8, claim 8, TTL of the record 8, TTL of the claim 8, lock-delay 8; name,
/// holder or session, and content with a two-byte length each.
extension RecordWrite {
    init(_ view: borrowing RecordWriteView) {
        let (id, holder) = (view.claim.id, Text.string(view.holder))
        let claim: ClaimAction =
            switch view.action {
            case .none: .none
            case .keep: .keep(id)
            case .renew: .renew(id, ttl: view.claimTTL)
            case .release: .release(id)
            case .complete: .complete(id)
            case .acquire: .acquire(holder: holder, ttl: view.claimTTL)
            case .lock:
                .lock(
                    session: ClaimReference(id: id, name: holder), lockDelay: view.lockDelay,
                    deletesWithSession: view.deletesWithSession)
            case .vacate: .vacate
            }
        self.init(
            name: Text.string(view.claim.name), content: view.deletes ? nil : view.content.array,
            version: view.version, claim: claim, ttl: view.ttl, flags: view.flags)
    }

    func encode(into bytes: inout [UInt8]) {
        var options: UInt8 = 0
        var (claimID, claimTTL, lockDelay, holder) = (ClaimID(0), Nanoseconds.zero, Nanoseconds.zero, "")
        switch claim {
        case .none, .vacate: break
        case .keep(let id), .release(let id), .complete(let id): claimID = id
        case .renew(let id, let ttl): (claimID, claimTTL) = (id, ttl)
        case .acquire(let label, let ttl): (holder, claimTTL) = (label, ttl)
        case .lock(let session, let delay, let deletes):
            (claimID, holder, lockDelay) = (session.id, session.name, delay)
            if deletes { options |= Option.deletesWithSession }
        }
        if content == nil { options |= Option.deletes }
        if version != nil { options |= Option.hasVersion }
        if ttl != nil { options |= Option.hasTTL }
        bytes.append(claim.kind.rawValue)
        bytes.append(options)
        bytes.append(uint64: version ?? 0)
        bytes.append(uint64: flags)
        bytes.append(uint64: claimID.rawValue)
        for duration in [ttl ?? .zero, claimTTL, lockDelay] { bytes.append(duration: duration) }
        bytes.append(prefixedText: name)
        bytes.append(prefixedText: holder)
        let content = content ?? []
        unsafe bytes.append(shortBytes: content.span.bytes)
    }
}
