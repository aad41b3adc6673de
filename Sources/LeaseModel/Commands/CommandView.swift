package import LeaseholdBase

/// A command read in place from borrowed bytes. Reading it allocates no memory, except to check a list of rules.
package struct CommandView: ~Escapable {
    package let kind: CommandKind
    /// How clients and nodes treat the command.
    package let traits: CommandTraits
    /// The header. All its fields are zero in a renewal.
    package let header: RequestHeaderView
    package let operation: OperationView
    /// The operation, without the optional fields after it. It must be the same in all attempts of a request.
    package let content: RawSpan
    /// How many of the first claims of an acquire or a renewal are answered with their records.
    package let wantedRecordCount: Int
    /// See ``Command/credential``.
    package let credential: CredentialID
    /// See ``Command/nextRunIn``.
    package let nextRunIn: Nanoseconds?
    /// See ``Command/failureReason``. Empty if the command has none, or an invalid one.
    package let failureReason: RawSpan
    /// The size of the reason with its length. Zero in format 1.
    let reasonFieldBytes: Int

    /// Reads a command.
    ///
    /// Throws `unsupported` if this build does not know the format or the kind, and any other error if the command is
    /// malformed.
    /// - Complexity: O(claims) for a renewal, O(rules) for a list of rules, otherwise O(1).
    @_lifetime(copy bytes)
    package init(_ bytes: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(bytes)
        let format = try reader.byte()
        let hasReason = format == Command.formatWithReason
        guard format == Command.format || hasReason, let kind = CommandKind(rawValue: try reader.byte()),
            !hasReason || kind == .release || kind == .writeRecord
        else { throw .unsupported }
        let extensionBytes = Int(try reader.uint16())
        guard extensionBytes <= reader.remaining else { throw .truncated }
        guard extensionBytes <= Limits.extensionBytes else { throw .invalid }
        let header = try RequestHeaderView(&reader, isPresent: kind.hasHeader)
        let start = reader.offset
        let operation = try OperationView(kind, &reader)
        let content = bytes.extracting(start..<reader.offset)
        let fields = try CommandExtension(decoding: try reader.slice(extensionBytes))
        reasonFieldBytes = reader.remaining
        let reason = try reader.slice(hasReason ? Int(try reader.byte()) : 0)
        try reader.expectEnd()
        let isReasonValid = !hasReason || (reason.byteCount <= Limits.failureReasonBytes && reason.isPrintableText)
        failureReason = isReasonValid ? reason : reason.extracting(first: 0)
        self.kind = kind
        traits =
            if case .writeRecord(let write) = operation { CommandTraits(kind, write.action) } else {
                CommandTraits(kind)
            }
        self.header = header
        self.operation = operation
        self.content = content
        wantedRecordCount = extensionBytes < 2 ? 0 : min(fields.wantedRecordCount, operation.claimCount)
        credential = fields.credential
        nextRunIn = fields.nextRunIn
    }

    /// Whether the command acts for this identity and for no other. The header of the command names the identity; in
    /// a renewal, each claim does.
    ///
    /// A node proposes a client's command only if this is true for the identity that it has verified. The log then
    /// contains no other identities.
    /// - Complexity: O(claims) for the renewal of a client with an identity, otherwise O(1).
    package func acts(onlyFor identity: RawSpan) -> Bool {
        if case .renew(let renewals) = operation { return renewals.belong(to: identity) }
        return header.identity.hasSameBytes(as: identity)
    }

    /// Returns the error for a command that these settings rule out regardless of the state of any lease, or nil if the
    /// command is valid.
    ///
    /// The leader checks this before it proposes the command. The state machine checks it again when it applies the
    /// entry.
    /// - Parameter knownLevel: The highest command level that this node supports.
    package func validationError(under settings: Settings, knownLevel: UInt64 = Settings.knownLevel) -> LeaseError? {
        if kind.hasHeader, !header.isValid { return .malformed }
        if traits.level > settings.level { return .notSupported }
        if reasonFieldBytes > 0, !settings.hasLevel2 { return .notSupported }
        return switch operation {
        case .acquire(let acquire): acquire.validationError(under: settings) ?? acquire.name.reservedNameError
        case .renew(let renewals): renewals.count <= Limits.claimsPerRenewal ? nil : .malformed
        case .release(let claim): claim.validationError
        case .cancel(let cancel): cancel.validationError(in: header.request)
        case .update(let update): update.validationError
        case .settings(let changes): changes.validationError(under: settings, knownLevel: knownLevel)
        case .forceEnd(let end): end.validationError
        case .transfer(let transfer): transfer.claim.validationError ?? transfer.claim.name.reservedNameError
        case .quota(let quota): quota.prefix.leaseNameError
        case .complete(let claim): claim.validationError
        case .endQuarantine: nil
        case .holdQuarantine: header.request.instance.isReserved ? nil : .malformed
        case .changeRights(let change): change.validationError
        case .changeCredentials(let change): change.validationError
        case .writeRecord(let write): write.validationError(under: settings)
        case .forgetJob(let job): job.name.leaseNameError
        case .pause(let request): request.validationError
        case .resume(let subject): subject.name.leaseNameError
        }
    }
}

/// A ``Command/Operation`` read in place. Each view has the fields of its value, with bytes instead of texts.
package enum OperationView: ~Escapable {
    case acquire(AcquireView)
    case renew(RenewalsView)
    case release(ClaimView)
    case cancel(CancelView)
    case update(UpdateView)
    case settings(SettingChangesView)
    case forceEnd(ForcedEndView)
    case transfer(LeaseTransferView)
    case quota(QuotaView)
    case complete(ClaimView)
    case endQuarantine
    case changeRights(RightsChangeView)
    case changeCredentials(CredentialChangeView)
    case writeRecord(RecordWriteView)
    /// The view has only a name.
    case forgetJob(ClaimView)
    case holdQuarantine(restarts: Bool)
    case pause(PauseRequestView)
    /// The view has only a name, which is the prefix.
    case resume(ClaimView)

    @_lifetime(copy reader)
    fileprivate init(_ kind: CommandKind, _ reader: inout ByteReader) throws(ByteDecodingError) {
        switch kind {
        case .acquire: self = .acquire(try AcquireView(&reader))
        case .renew: self = .renew(try RenewalsView(&reader))
        case .release: self = .release(try ClaimView(&reader))
        case .cancel: self = .cancel(try CancelView(&reader))
        case .update: self = .update(try UpdateView(&reader))
        case .settings: self = .settings(try SettingChangesView(&reader))
        case .forceEnd: self = .forceEnd(try ForcedEndView(&reader))
        case .transfer: self = .transfer(try LeaseTransferView(&reader))
        case .quota: self = .quota(try QuotaView(&reader))
        case .complete: self = .complete(try ClaimView(&reader))
        case .endQuarantine: self = .endQuarantine
        case .holdQuarantine: self = .holdQuarantine(restarts: try reader.byte() != 0)
        case .changeRights: self = .changeRights(try RightsChangeView(&reader))
        case .changeCredentials: self = .changeCredentials(try CredentialChangeView(&reader))
        case .writeRecord: self = .writeRecord(try RecordWriteView(&reader))
        case .forgetJob: self = .forgetJob(ClaimView(name: try reader.slice(Int(try reader.uint16()))))
        case .pause: self = .pause(try PauseRequestView(&reader))
        case .resume: self = .resume(ClaimView(name: try reader.slice(Int(try reader.uint16()))))
        }
    }

    /// The lease name or prefix that the operation concerns, and the claim that it names. They are empty and zero if it
    /// has none.
    package var subject: ClaimView {
        @_lifetime(copy self)
        get {
            switch self {
            case .acquire(let acquire): ClaimView(name: acquire.name)
            case .release(let claim): claim
            case .cancel(let cancel): ClaimView(name: cancel.name)
            case .update(let update): update.claim
            case .forceEnd(let end): end.claim
            case .transfer(let transfer): transfer.claim
            case .quota(let quota): ClaimView(name: quota.prefix)
            case .complete(let claim): claim
            case .writeRecord(let write): write.claim
            case .forgetJob(let job): job
            case .pause(let request): ClaimView(name: request.prefix)
            case .resume(let subject): subject
            default: ClaimView(name: RawSpan())
            }
        }
    }

    /// The number of claims that the answer reports on.
    fileprivate var claimCount: Int {
        switch self {
        case .acquire: 1
        case .renew(let renewals): renewals.count
        default: 0
        }
    }

    /// Whether the operation may create a claim or a record, and so needs room.
    package var mayGrowState: Bool {
        switch self {
        case .acquire: true
        case .writeRecord(let write): write.action == .acquire || write.action == .lock || write.version == 0
        default: false
        }
    }
}
