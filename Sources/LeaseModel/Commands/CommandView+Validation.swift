internal import LeaseholdBase

extension CommandView {
    /// Returns the error for a command that these settings rule out regardless of the state of any lease, or nil if the
    /// command is valid.
    ///
    /// The leader checks this before it proposes the command. The state machine checks it again when it applies the
    /// entry.
    ///
    /// - Parameter knownLevel: The highest command level that this node supports.
    package func validationError(under settings: Settings, knownLevel known: UInt64 = Settings.knownLevel)
        -> LeaseError?
    {
        if kind != .renew, !hasValidHeader { return .malformed }
        if kind.level > settings.level { return .notSupported }
        switch kind {
        case .acquire: return acquireValidationError(under: settings) ?? reservationError
        case .writeRecord: return recordValidationError(under: settings)
        case .renew: return itemCount <= Limits.claimsPerRenewal ? nil : .malformed
        case .release, .complete: return Self.validationError(forOptionalName: name)
        case .endQuarantine: return nil
        case .changeRights:
            if rightsAction == .setRules {
                var rights = ClusterRights()
                return rules.map { rights.setRules($0, version: 1) } == true ? nil : .malformed
            }
            return name.byteCount > 0 && Principal.Kind(of: name) != nil ? nil : .malformed
        case .changeBearerTokens:
            guard value.byteCount > 0 else { return bearerTokenID.rawValue > 0 ? nil : .malformed }
            let isValid = Principal.Kind(of: name) == .client && note.byteCount <= Limits.noteBytes
            return isValid && note.isPrintableText ? nil : .malformed
        case .cancel:
            // Clients cannot cancel the cluster's own requests.
            guard target.instance.rawValue > 0, target.instance != .cluster, target.sequence.rawValue > 0,
                target != request
            else { return .malformed }
            return Self.validationError(forOptionalName: name)
        case .update:
            if value.byteCount > Limits.valueBytes { return .valueTooLong }
            return Self.validationError(forOptionalName: name)
        case .settings:
            if itemCount > Limits.settingsPerCommand { return .malformed }
            do {
                guard let changed = try settings.applying(self, knownLevel: known) else { return .settingInvalid }
                return changed.areValid ? nil : .settingInvalid
            } catch {
                return .notSupported
            }
        case .forceEnd:
            guard (1...Limits.noteBytes).contains(holder.byteCount), note.byteCount <= Limits.noteBytes,
                holder.isPrintableText, note.isPrintableText
            else { return .malformed }
            if case .broken(let grace) = endMode, grace > Limits.ttl.upperBound { return .malformed }
            return Self.validationError(forOptionalName: name)
        case .transfer: return Self.validationError(forOptionalName: name) ?? reservationError
        case .quota: return Self.validationError(forName: name)
        }
    }

    private func acquireValidationError(under settings: Settings) -> LeaseError? {
        if let error = Self.validationError(forName: name) { return error }
        guard (1...Limits.holderBytes).contains(holder.byteCount), holder.isPrintableText else {
            return .holderInvalid
        }
        if value.byteCount > Limits.valueBytes { return .valueTooLong }
        if let error = ttlError(under: settings) { return error }
        guard capacity > 0, lockDelay <= Limits.ttl.upperBound.rawValue.magnitude else { return .malformed }
        if oncePer > 0 {
            guard Limits.oncePer.contains(Nanoseconds(Int64(clamping: oncePer))), capacity == 1 else {
                return .malformed
            }
        }
        guard let budget else { return nil }
        // A lease that depends on its own members could never be granted.
        guard budget.isValid, !service.hasSameBytes(as: name) else { return .budgetInvalid }
        return Self.validationError(forName: service)
    }

    private func ttlError(under settings: Settings) -> LeaseError? {
        let duration = Nanoseconds(Int64(clamping: ttl))
        if settings.ttlMinimum <= duration, duration <= settings.ttlMaximum { return nil }
        return .ttlOutOfRange(minimum: settings.ttlMinimum, maximum: settings.ttlMaximum)
    }

    private var reservationError: LeaseError? {
        ReservedNamespace(of: name) != nil ? .nameReserved : nil
    }

    private func recordValidationError(under settings: Settings) -> LeaseError? {
        if let error = Self.validationError(forName: name) { return error }
        if items.byteCount > Limits.recordBytes { return .recordTooLong }
        let namespace = ReservedNamespace(of: name)
        guard record.isAllowed(in: namespace) else { return namespace == nil ? .malformed : .nameReserved }
        if let ttl = record.ttl, ttl != .zero, !Limits.recordTTL.contains(ttl) { return .malformed }
        if record.version == nil, record.action == .none || namespace == .kubernetes { return .versionRequired }
        switch record.action {
        case .none, .vacate: return claimID.rawValue == 0 ? nil : .malformed
        case .keep, .release, .complete: return nil
        case .renew: return ttlError(under: settings)
        case .acquire:
            return claimID.rawValue == 0 && lockDelay == 0 ? acquireValidationError(under: settings) : .malformed
        case .lock:
            guard holder.hasPrefix(text: ReservedNamespace.sessionPrefix),
                lockDelay <= Limits.ttl.upperBound.rawValue.magnitude
            else { return .malformed }
            return Self.validationError(forName: holder)
        }
    }

    /// Returns the error for an invalid lease name, or nil.
    package static func validationError(forName name: RawSpan) -> LeaseError? {
        (1...Limits.nameBytes).contains(name.byteCount) && name.isPrintableText ? nil : .nameInvalid
    }

    /// Returns the error for an invalid name prefix, or nil. A prefix may be empty, and may end inside a multi-byte
    /// character.
    package static func validationError(forPrefix prefix: RawSpan) -> LeaseError? {
        prefix.byteCount <= Limits.nameBytes ? nil : .nameInvalid
    }

    private static func validationError(forOptionalName name: RawSpan) -> LeaseError? {
        name.byteCount == 0 ? nil : validationError(forName: name)
    }
}

extension Settings {
    /// Returns these settings with a command's changes applied, without checking ranges. Returns nil if the client may
    /// not make the change: only the cluster itself can raise the level, and the level never drops.
    ///
    /// Throws if the command names a setting or level that this build does not know.
    package func applying(_ command: borrowing CommandView, knownLevel known: UInt64) throws(UnsupportedCommandError)
        -> Settings?
    {
        var changed = self
        var offset = 0
        var mayChange = true
        while offset + 10 <= command.items.byteCount {
            let number = UInt16(command.items[offset]) | UInt16(command.items[offset + 1]) << 8
            guard let key = SettingKey(rawValue: number) else { throw UnsupportedCommandError(known: known) }
            let value = command.items.word(at: offset + 2)
            if key == .level {
                guard value <= known else { throw UnsupportedCommandError(level: value, known: known) }
                let isRaise = command.request.instance == .cluster && value > level
                if value != level, !isRaise { mayChange = false }
            }
            changed[key] = value
            offset += 10
        }
        return mayChange ? changed : nil
    }
}

extension CommandView {
    /// The new rules of a change of rights. Nil if one is invalid.
    package var rules: [RightsRule]? {
        var reader = ByteReader(items)
        var rules: [RightsRule] = []
        do {
            for _ in 0..<itemCount { rules.append(try RightsRule(decoding: &reader)) }
        } catch { return nil }
        return rules
    }

    /// Whether the request ID and the other fields of the header are consistent.
    package var hasValidHeader: Bool {
        request.instance.rawValue > 0 && request.sequence.rawValue > 0 && lowestUnanswered <= request.sequence
            && request.sequence - lowestUnanswered < Limits.sequenceWindow
            && principal.byteCount <= Limits.principalBytes && principal.isPrintableText
    }
}
