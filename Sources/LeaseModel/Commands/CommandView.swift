package import LeaseholdBase

/// A command read in place from borrowed bytes. Reading it allocates no memory.
///
/// One flat structure serves all kinds. Fields that a kind does not use are empty or zero.
package struct CommandView: ~Escapable {
    /// The kind of the command.
    package let kind: CommandKind
    /// The request ID; zero in a renewal.
    package let request: RequestID
    /// The client's lowest request without an answer.
    package let lowestUnanswered: RequestSequence
    /// The newest log time that the client had seen when it first sent the request.
    package let newestSeen: LogTime
    /// The authenticated identity of the client.
    package let principal: RawSpan
    /// Everything after the header. It must be the same in all attempts of a request.
    package let content: RawSpan
    /// The lease name: acquire, release, complete, cancel, update, forceEnd, transfer and writeRecord. The prefix:
    /// quota. The blocked principal: changeRights. The principal of a new token: changeBearerTokens.
    package var name: RawSpan
    /// The holder's label: acquire and writeRecord, where it may name a session. The administrator: forceEnd.
    package var holder: RawSpan
    /// The administrator's reason: forceEnd. What a new token is for: changeBearerTokens.
    package var note: RawSpan
    /// The value: acquire and update. The hash of a new token: changeBearerTokens.
    package var value: RawSpan
    /// The claim: release, complete, update, forceEnd, transfer and writeRecord.
    package var claimID = ClaimID(0)
    /// The claim that receives the lease: transfer.
    package var successor = ClaimID(0)
    /// When the end takes effect: forceEnd.
    package var endMode = ForcedEndMode.revoked
    /// The maximum number of claims, or all bits set for no limit: quota.
    package var maxClaims: UInt64 = 0
    /// The acquire to cancel: cancel.
    package var target = RequestID(instance: ClientInstance(0), sequence: RequestSequence(0))
    /// The claim's time to live in nanoseconds: acquire.
    package var ttl: UInt64 = 0
    /// How long to wait in the queue: acquire.
    package var wait: Wait = .none
    /// The lock-delay in nanoseconds: acquire.
    package var lockDelay: UInt64 = 0
    /// The maximum number of holders: acquire.
    package var capacity: UInt32 = 0
    /// The period in which the work needs to succeed once, in nanoseconds, or zero: acquire.
    package var oncePer: UInt64 = 0
    /// The disruption budget, without its service: acquire.
    package var budget: PackedBudgetRule?
    /// The service of the budget: acquire.
    package var service: RawSpan
    /// The numbers are part of the format and never reused.
    package enum RightsAction: UInt8 {
        case setRules = 1
        case block = 2
        case unblock = 3
    }
    /// What to change: changeRights.
    package var rightsAction = RightsAction.setRules
    /// The version of the rules that the new ones were made from: changeRights.
    package var rightsVersion: UInt64 = 0
    /// The token to revoke, or zero: changeBearerTokens.
    package var bearerTokenID = BearerTokenID(0)
    /// The number of claims, settings or rules in ``items``: renew, settings and changeRights.
    package var itemCount = 0
    /// The claims, settings or rules, encoded one after the other: renew, settings and changeRights. Claims and
    /// settings are known to be well-formed. The content: writeRecord.
    package var items: RawSpan
    /// How the record changes: writeRecord.
    package var record = RecordWriteFields()
    /// How many of the first claims are answered with their records: acquire and renew.
    package var wantedRecordCount = 0
    /// Whether any of the claims names a principal: renew.
    private var hasItemPrincipals = false

    /// Reads a command.
    ///
    /// Throws `unsupported` if this build does not know the format or the kind, and any other error if the command is
    /// malformed.
    /// - Complexity: O(claims) for a renewal, otherwise O(1).
    @_lifetime(copy bytes)
    package init(_ bytes: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(bytes)
        guard try reader.byte() == Command.format else { throw .unsupported }
        let number = try reader.byte()
        let hasPeriod = number == Command.acquireOncePerKind
        guard let kind = hasPeriod ? .acquire : CommandKind(rawValue: number) else { throw .unsupported }
        let extensionBytes = Int(try reader.uint16())
        guard extensionBytes <= reader.remaining else { throw .truncated }
        guard extensionBytes <= Limits.extensionBytes else { throw .invalid }
        let none = bytes.extracting(0..<0)
        self.kind = kind
        name = none
        holder = none
        value = none
        note = none
        service = none
        items = none
        if kind == .renew {
            request = RequestID(instance: ClientInstance(0), sequence: RequestSequence(0))
            lowestUnanswered = RequestSequence(0)
            newestSeen = .zero
            principal = none
        } else {
            request = RequestID(
                instance: ClientInstance(try reader.uint64()), sequence: RequestSequence(try reader.uint64()))
            lowestUnanswered = RequestSequence(try reader.uint64())
            newestSeen = LogTime(try reader.uint64())
            principal = try reader.slice(Int(try reader.uint16()))
        }
        content = bytes.extracting(reader.offset..<bytes.byteCount)
        if hasPeriod {
            oncePer = try reader.uint64()
            guard oncePer > 0 else { throw .invalid }
        }
        try readBody(&reader)
        let fields = try reader.slice(extensionBytes)
        if extensionBytes >= 2 {
            wantedRecordCount = min(Int(fields[0]) | Int(fields[1]) << 8, claimCount)
        }
        try reader.expectEnd()
    }

    /// The number of claims that the answer reports on.
    private var claimCount: Int { kind == .acquire ? 1 : kind == .renew ? itemCount : 0 }

    /// Whether the command may create a claim or a record, and so needs room.
    package var mayGrowState: Bool {
        kind == .acquire
            || kind == .writeRecord && (record.action == .acquire || record.action == .lock || record.version == 0)
    }

    /// Whether the command writes a record, and renews or releases a claim with it.
    package var writesRecordAndRenewsOrReleases: Bool {
        kind == .writeRecord && (record.action == .renew || record.action == .release || record.action == .complete)
    }

    @_lifetime(self: copy reader)
    @_lifetime(reader: copy reader)
    private mutating func readBody(_ reader: inout ByteReader) throws(ByteDecodingError) {
        switch kind {
        case .acquire:
            ttl = try reader.uint64()
            wait = Wait(encoded: try reader.uint64())
            lockDelay = try reader.uint64()
            capacity = try reader.uint32()
            let budgetKind = try reader.byte()
            let nameBytes = Int(try reader.uint16())
            let holderBytes = Int(try reader.uint16())
            let valueBytes = Int(try reader.uint32())
            name = try reader.slice(nameBytes)
            holder = try reader.slice(holderBytes)
            value = try reader.slice(valueBytes)
            if budgetKind > 0 {
                budget = try PackedBudgetRule(budgetKind, &reader)
                service = try reader.slice(Int(try reader.uint16()))
            }
        case .renew:
            itemCount = Int(try reader.uint16())
            let start = reader.offset
            for _ in 0..<itemCount where try RenewalView(&reader).principal.byteCount > 0 { hasItemPrincipals = true }
            items = reader.bytes.extracting(start..<reader.offset)
        case .release, .complete:
            claimID = ClaimID(try reader.uint64())
            name = try reader.slice(Int(try reader.uint16()))
        case .cancel:
            target = RequestID(
                instance: ClientInstance(try reader.uint64()), sequence: RequestSequence(try reader.uint64()))
            name = try reader.slice(Int(try reader.uint16()))
        case .update:
            claimID = ClaimID(try reader.uint64())
            let nameBytes = Int(try reader.uint16())
            let valueBytes = Int(try reader.uint32())
            name = try reader.slice(nameBytes)
            value = try reader.slice(valueBytes)
        case .settings:
            itemCount = Int(try reader.uint16())
            items = try reader.slice(itemCount * 10)
        case .forceEnd:
            claimID = ClaimID(try reader.uint64())
            let how = try reader.byte()
            let grace = Nanoseconds(Int64(clamping: try reader.uint64()))
            switch how {
            case 1: endMode = .broken(grace: grace)
            case 2: endMode = .revoked
            case 3: endMode = .revokedNow
            default: throw .invalid
            }
            let nameBytes = Int(try reader.uint16())
            let byBytes = Int(try reader.uint16())
            let noteBytes = Int(try reader.uint16())
            name = try reader.slice(nameBytes)
            holder = try reader.slice(byBytes)
            note = try reader.slice(noteBytes)
        case .transfer:
            claimID = ClaimID(try reader.uint64())
            successor = ClaimID(try reader.uint64())
            name = try reader.slice(Int(try reader.uint16()))
        case .quota:
            maxClaims = try reader.uint64()
            name = try reader.slice(Int(try reader.uint16()))
        case .endQuarantine: break
        case .changeRights:
            guard let action = RightsAction(rawValue: try reader.byte()) else { throw .invalid }
            rightsAction = action
            if action == .setRules {
                rightsVersion = try reader.uint64()
                itemCount = Int(try reader.uint16())
                guard itemCount <= Limits.rules else { throw .invalid }
                let start = reader.offset
                for _ in 0..<itemCount { _ = try RightsRule(decoding: &reader) }
                items = reader.bytes.extracting(start..<reader.offset)
            } else {
                name = try reader.slice(Int(try reader.uint16()))
            }
        case .changeBearerTokens:
            switch try reader.byte() {
            case 1:
                value = try reader.slice(BearerTokenHash.byteCount)
                let principalBytes = Int(try reader.uint16())
                let noteBytes = Int(try reader.uint16())
                name = try reader.slice(principalBytes)
                note = try reader.slice(noteBytes)
            case 2: bearerTokenID = BearerTokenID(try reader.uint64())
            default: throw .invalid
            }
        case .writeRecord:
            guard let action = RecordWriteFields.Action(rawValue: try reader.byte()) else { throw .invalid }
            record.action = action
            record.options = try reader.byte()
            record.expectedVersion = try reader.uint64()
            record.flags = try reader.uint64()
            claimID = ClaimID(try reader.uint64())
            record.newTTL = Nanoseconds(Int64(clamping: try reader.uint64()))
            ttl = try reader.uint64()
            lockDelay = try reader.uint64()
            capacity = 1
            name = try reader.slice(Int(try reader.uint16()))
            holder = try reader.slice(Int(try reader.uint16()))
            items = try reader.slice(Int(try reader.uint16()))
        }
    }
}

extension CommandView {
    /// Whether a renewal names a lease that cannot exist. A node refuses it, so that the log stays small.
    /// - Complexity: O(claims).
    package var hasOverlongName: Bool {
        guard kind == .renew, items.byteCount > Limits.nameBytes else { return false }
        var reader = ByteReader(items)
        while let item = try? RenewalView(&reader) {
            if item.name.byteCount > Limits.nameBytes { return true }
        }
        return false
    }

    /// Whether the command acts for this principal and for no other. The header of the command names the principal; in
    /// a renewal, each claim does.
    ///
    /// A node proposes a client's command only if this is true for the principal that it has verified. The log then
    /// contains no other identities.
    /// - Complexity: O(claims) for the renewal of a client with an identity, otherwise O(1).
    package func acts(onlyFor principal: RawSpan) -> Bool {
        guard kind == .renew else { return self.principal.hasSameBytes(as: principal) }
        if principal.byteCount == 0 { return !hasItemPrincipals }
        var reader = ByteReader(items)
        do {
            for _ in 0..<itemCount {
                guard try RenewalView(&reader).principal.hasSameBytes(as: principal) else { return false }
            }
        } catch {
            preconditionFailure("the items were validated when the command was read")
        }
        return true
    }
}

/// One claim in a renewal, read in place.
package struct RenewalView: ~Escapable {
    package let claimID: ClaimID
    package let name: RawSpan
    package let principal: RawSpan

    @_lifetime(copy reader)
    @_lifetime(reader: copy reader)
    package init(_ reader: inout ByteReader) throws(ByteDecodingError) {
        claimID = ClaimID(try reader.uint64())
        let nameBytes = Int(try reader.uint16())
        let principalBytes = Int(try reader.uint16())
        name = try reader.slice(nameBytes)
        principal = try reader.slice(principalBytes)
    }
}
