package import LeaseholdBase

extension Command {
    /// Decodes a command into a value of its own, for inspection and tests. Invalid UTF-8 becomes replacement
    /// characters.
    package init(decoding bytes: RawSpan) throws(ByteDecodingError) {
        let view = try CommandView(bytes)
        let header = RequestHeader(
            request: view.request, lowestUnanswered: view.lowestUnanswered, newestSeen: view.newestSeen,
            principal: Text.string(view.principal))
        let reference = ClaimReference(id: view.claimID, name: Text.string(view.name))
        switch view.kind {
        case .acquire:
            var acquire =
                Acquire(
                    name: reference.name, holder: Text.string(view.holder),
                    ttl: Nanoseconds(Int64(clamping: view.ttl)), value: view.value.array, capacity: view.capacity,
                    wait: view.wait, lockDelay: Nanoseconds(Int64(clamping: view.lockDelay)),
                    budget: view.budget.map { BudgetRule($0, of: Text.string(view.service)) },
                    oncePer: view.oncePer > 0 ? Nanoseconds(Int64(clamping: view.oncePer)) : nil)
            acquire.wantsRecord = view.wantedRecordCount > 0
            self = .acquire(header, acquire)
        case .renew:
            var renewals: [Renewal] = []
            var reader = ByteReader(view.items)
            for _ in 0..<view.itemCount {
                let item = try RenewalView(&reader)
                renewals.append(
                    Renewal(
                        claimID: item.claimID, name: Text.string(item.name), principal: Text.string(item.principal)))
            }
            for position in 0..<view.wantedRecordCount { renewals[position].wantsRecord = true }
            self = .renew(renewals)
        case .release: self = .release(header, reference)
        case .cancel: self = .cancel(header, Cancel(target: view.target, name: reference.name))
        case .update: self = .update(header, Update(claim: reference, value: view.value.array))
        case .settings:
            var changes: [SettingChange] = []
            var reader = ByteReader(view.items)
            for _ in 0..<view.itemCount {
                let key = try reader.uint16()
                changes.append(SettingChange(key: key, value: try reader.uint64()))
            }
            self = .settings(header, changes)
        case .forceEnd:
            self = .forceEnd(
                header,
                ForcedEnd(
                    claim: reference, mode: view.endMode, by: Text.string(view.holder), note: Text.string(view.note)))
        case .transfer: self = .transfer(header, LeaseTransfer(claim: reference, successor: view.successor))
        case .quota:
            let limit = view.maxClaims == .max ? nil : UInt32(clamping: view.maxClaims)
            self = .quota(header, Quota(prefix: reference.name, maxClaims: limit))
        case .complete: self = .complete(header, reference)
        case .endQuarantine: self = .endQuarantine(header)
        case .changeRights:
            switch view.rightsAction {
            case .setRules:
                guard let rules = view.rules else { throw .invalid }
                self = .changeRights(header, .setRules(rules, replacing: view.rightsVersion))
            case .block: self = .changeRights(header, .block(reference.name))
            case .unblock: self = .changeRights(header, .unblock(reference.name))
            }
        case .writeRecord: self = .writeRecord(header, RecordWrite(view))
        case .changeBearerTokens:
            if let hash = BearerTokenHash(view.value) {
                self = .changeBearerTokens(
                    header, .create(hash, principal: reference.name, note: Text.string(view.note)))
            } else {
                self = .changeBearerTokens(header, .revoke(view.bearerTokenID))
            }
        }
    }
}
