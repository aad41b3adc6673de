package import LeaseholdBase

/// The encoding of a command, the same in a client's frame and in a log entry. Integers are little-endian; a number
/// after a field is its size in bytes.
///
///     0       1     2                 4
///     | format| kind| extension bytes | header | body | extension |
///
/// Every kind except `renew` has a header: instance 8, sequence 8, lowest unanswered 8, newest log time seen 8,
/// principal length 2, principal. The body depends on the kind:
///
///     acquire   ttl 8, wait 8, lock-delay 8, capacity 4, budget kind 1 (0 none, 1 max unavailable, 2 max unavailable
///               in percent, 3 min available, 4 min available in percent), name length 2, holder length 2, value
///               length 4, name, holder, value; with a budget also amount 4, member 8, service length 2, service
///     renew     count 2, then for each claim: claim 8, name length 2, principal length 2, name, principal
///     release   claim 8, name length 2, name
///     cancel    instance 8, sequence 8, name length 2, name
///     update    claim 8, name length 2, value length 4, name, value
///     settings  count 2, then for each setting: key 2, value 8
///     forceEnd  claim 8, mode 1 (1 broken, 2 revoked, 3 revoked now), grace 8, name length 2,
///               administrator length 2, note length 2, name, administrator, note
///     transfer  claim 8, successor 8, name length 2, name
///     quota     claims 8 (all bits set for no limit), prefix length 2, prefix
///     complete  same as release
///     endQuarantine  empty
///     changeRights   action 1 (1 set rules, 2 block, 3 unblock), then either version 8, count 2, and for each rule
///               right 1, principal length 1, prefix length 1, principal, prefix; or principal length 2, principal
///     changeBearerTokens  action 1 (1 create, 2 revoke), then either hash 32, principal length 2, note length 2,
///               principal, note; or token 8
///     writeRecord  action 1 (0 none, 1 keep, 2 renew, 3 release, 4 complete, 5 acquire, 6 lock, 7 vacate), options 1
///               (1 deletes, 2 has a version, 4 has a TTL, 8 deletes with its session), version 8, flags 8, claim 8,
///               TTL of the record 8, TTL of the claim 8, lock-delay 8; name, holder or session, and content with a
///               two-byte length each
///
/// An acquire with a period has kind 10, and the period (8 bytes, not zero) precedes the usual body of an acquire. A
/// separate kind makes older programs reject the command instead of ignoring the period.
///
/// Length fields are wider than the limits, so that a text that is too long arrives and is refused with its own error.
///
/// The extension never changes what a command does, so older programs skip it. That of an acquire or a renewal begins
/// with the number of its first claims whose records the answer should have (2 bytes). The rest is skipped.
extension Command {
    /// The format version that this build reads and writes.
    package static let format: UInt8 = 1
    /// The kind of an acquire with a period.
    static let acquireOncePerKind: UInt8 = 10

    /// Appends the encoded command. Validates nothing: a text, value or list that is too long for its length field is
    /// truncated to the longest that the field can express, which is still over every limit.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(Self.format)
        bytes.append(hasPeriod ? Self.acquireOncePerKind : kind.rawValue)
        let wantedRecordCount = self.wantedRecordCount
        bytes.append(uint16: wantedRecordCount > 0 ? 2 : 0)
        switch self {
        case .acquire(let header, let acquire):
            header.encode(into: &bytes)
            if let period = acquire.oncePer { bytes.append(uint64: UInt64(max(0, period.rawValue))) }
            acquire.encode(into: &bytes)
        case .renew(let renewals):
            bytes.append(uint16: UInt16(clamping: renewals.count))
            for renewal in renewals.prefix(Int(UInt16.max)) { renewal.encode(into: &bytes) }
        case .release(let header, let claim), .complete(let header, let claim):
            header.encode(into: &bytes)
            bytes.append(uint64: claim.id.rawValue)
            bytes.append(shortText: claim.name)
        case .cancel(let header, let cancel):
            header.encode(into: &bytes)
            bytes.append(uint64: cancel.target.instance.rawValue)
            bytes.append(uint64: cancel.target.sequence.rawValue)
            bytes.append(shortText: cancel.name)
        case .update(let header, let update):
            header.encode(into: &bytes)
            bytes.append(uint64: update.claim.id.rawValue)
            let name = update.claim.name.utf8.prefix(Int(UInt16.max))
            let value = update.value.prefix(Int(UInt16.max))
            bytes.append(uint16: UInt16(name.count))
            bytes.append(uint32: UInt32(value.count))
            bytes.append(contentsOf: name)
            bytes.append(contentsOf: value)
        case .settings(let header, let changes):
            header.encode(into: &bytes)
            bytes.append(uint16: UInt16(clamping: changes.count))
            for change in changes.prefix(Int(UInt16.max)) {
                bytes.append(uint16: change.key)
                bytes.append(uint64: change.value)
            }
        case .forceEnd(let header, let forcedEnd):
            header.encode(into: &bytes)
            forcedEnd.encode(into: &bytes)
        case .transfer(let header, let transfer):
            header.encode(into: &bytes)
            bytes.append(uint64: transfer.claim.id.rawValue)
            bytes.append(uint64: transfer.successor.rawValue)
            bytes.append(shortText: transfer.claim.name)
        case .quota(let header, let quota):
            header.encode(into: &bytes)
            bytes.append(uint64: quota.maxClaims.map(UInt64.init) ?? .max)
            bytes.append(shortText: quota.prefix)
        case .endQuarantine(let header): header.encode(into: &bytes)
        case .changeRights(let header, let change):
            header.encode(into: &bytes)
            change.encode(into: &bytes)
        case .changeBearerTokens(let header, let change):
            header.encode(into: &bytes)
            change.encode(into: &bytes)
        case .writeRecord(let header, let write):
            header.encode(into: &bytes)
            write.encode(into: &bytes)
        }
        if wantedRecordCount > 0 { bytes.append(uint16: UInt16(clamping: wantedRecordCount)) }
    }

    private var wantedRecordCount: Int {
        switch self {
        case .acquire(_, let acquire): acquire.wantsRecord ? 1 : 0
        case .renew(let renewals): renewals.firstIndex { !$0.wantsRecord } ?? renewals.count
        default: 0
        }
    }

    private var hasPeriod: Bool {
        if case .acquire(_, let acquire) = self { return acquire.oncePer != nil }
        return false
    }

    /// The kind of the command.
    package var kind: CommandKind {
        switch self {
        case .acquire: .acquire
        case .renew: .renew
        case .release: .release
        case .cancel: .cancel
        case .update: .update
        case .settings: .settings
        case .forceEnd: .forceEnd
        case .transfer: .transfer
        case .quota: .quota
        case .complete: .complete
        case .endQuarantine: .endQuarantine
        case .changeRights: .changeRights
        case .changeBearerTokens: .changeBearerTokens
        case .writeRecord: .writeRecord
        }
    }
}

extension Command {
    /// Updates the lowest unanswered request in an encoded command before a retry. The client may have received other
    /// answers since the first attempt. The command stays the same request.
    package static func setLowestUnanswered(_ lowestUnanswered: RequestSequence, in bytes: inout [UInt8]) {
        // After format, kind, extension length, instance and sequence.
        bytes.overwrite(uint64: lowestUnanswered.rawValue, at: 20)
    }
}

extension RequestHeader {
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: request.instance.rawValue)
        bytes.append(uint64: request.sequence.rawValue)
        bytes.append(uint64: lowestUnanswered.rawValue)
        bytes.append(uint64: newestSeen.rawValue)
        bytes.append(shortText: principal)
    }
}

extension Acquire {
    package func encode(into bytes: inout [UInt8]) {
        let name = name.utf8.prefix(Int(UInt16.max))
        let holder = holder.utf8.prefix(Int(UInt16.max))
        let value = value.prefix(Int(UInt16.max))
        bytes.append(uint64: UInt64(max(0, ttl.rawValue)))
        bytes.append(uint64: wait.encoded)
        bytes.append(uint64: UInt64(max(0, lockDelay.rawValue)))
        bytes.append(uint32: capacity)
        let terms = budget.map { PackedBudgetRule($0) }
        bytes.append(terms?.kind.rawValue ?? 0)
        bytes.append(uint16: UInt16(name.count))
        bytes.append(uint16: UInt16(holder.count))
        bytes.append(uint32: UInt32(value.count))
        bytes.append(contentsOf: name)
        bytes.append(contentsOf: holder)
        bytes.append(contentsOf: value)
        if let terms, let budget {
            terms.encodeAmountAndMember(into: &bytes)
            bytes.append(shortText: budget.service)
        }
    }
}

extension ForcedEnd {
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: claim.id.rawValue)
        let (how, grace): (UInt8, Nanoseconds) =
            switch mode {
            case .broken(let grace): (1, grace)
            case .revoked: (2, .zero)
            case .revokedNow: (3, .zero)
            }
        bytes.append(how)
        bytes.append(uint64: UInt64(max(0, grace.rawValue)))
        let texts = [claim.name, by, note].map { $0.utf8.prefix(Int(UInt16.max)) }
        for text in texts { bytes.append(uint16: UInt16(text.count)) }
        for text in texts { bytes.append(contentsOf: text) }
    }
}

extension RightsChange {
    package func encode(into bytes: inout [UInt8]) {
        switch self {
        case .setRules(let rules, let version):
            bytes.append(CommandView.RightsAction.setRules.rawValue)
            bytes.append(uint64: version)
            bytes.append(uint16: UInt16(clamping: rules.count))
            for rule in rules.prefix(Int(UInt16.max)) { rule.encode(into: &bytes) }
        case .block(let principal):
            bytes.append(CommandView.RightsAction.block.rawValue)
            bytes.append(shortText: principal)
        case .unblock(let principal):
            bytes.append(CommandView.RightsAction.unblock.rawValue)
            bytes.append(shortText: principal)
        }
    }
}

extension BearerTokenChange {
    package func encode(into bytes: inout [UInt8]) {
        switch self {
        case .create(let hash, let principal, let note):
            bytes.append(1)
            hash.encode(into: &bytes)
            let texts = [principal, note].map { $0.utf8.prefix(Int(UInt16.max)) }
            for text in texts { bytes.append(uint16: UInt16(text.count)) }
            for text in texts { bytes.append(contentsOf: text) }
        case .revoke(let id):
            bytes.append(2)
            bytes.append(uint64: id.rawValue)
        }
    }
}

extension Renewal {
    package func encode(into bytes: inout [UInt8]) {
        let name = name.utf8.prefix(Int(UInt16.max))
        let principal = principal.utf8.prefix(Int(UInt16.max))
        bytes.append(uint64: claimID.rawValue)
        bytes.append(uint16: UInt16(name.count))
        bytes.append(uint16: UInt16(principal.count))
        bytes.append(contentsOf: name)
        bytes.append(contentsOf: principal)
    }
}

extension [UInt8] {
    /// Appends a text with a two-byte length prefix.
    package mutating func append(shortText text: String) {
        let utf8 = text.utf8.prefix(Int(UInt16.max))
        append(uint16: UInt16(utf8.count))
        append(contentsOf: utf8)
    }

    /// Appends bytes with a two-byte length prefix.
    package mutating func append(shortBytes bytes: RawSpan) {
        let count = Swift.min(Int(UInt16.max), bytes.byteCount)
        append(uint16: UInt16(count))
        append(bytes: bytes.extracting(0..<count))
    }
}
