package import LeaseholdBase

/// A command as a client builds it: a header and an operation. Nodes read the encoded form through ``CommandView``.
///
/// The encoding is the same in a client's frame and in a log entry. Integers are little-endian. In the layouts of this
/// folder, a number after a field is its size in bytes.
///
///     0       1     2                 4
///     | format| kind| extension bytes | header | operation | extension |
///
/// Length fields are wider than the limits, so that a text that is too long arrives and is refused with its own error.
///
/// The extension may differ between the attempts of a request. That of an acquire or a renewal has the number of its
/// first claims whose records the answer should have 2, the ``credential`` 8, and ``nextRunIn`` in milliseconds 6. It
/// ends after the last field in use, and a node skips the fields that it does not know.
///
/// A release with a ``failureReason`` has format 2, and ends with that text after a one-byte length. A cluster at level 1
/// refuses it as not supported, and the client then repeats the release without the reason.
package struct Command: Hashable, Sendable {
    /// What a command does. ``CommandTraits`` states how each operation is treated.
    package enum Operation: Hashable, Sendable {
        /// Requests a lease.
        case acquire(Acquire)
        /// Extends claims.
        case renew([Renewal])
        /// Ends one claim, and never any other (trap 60).
        case release(ClaimReference)
        /// Cancels an acquire whose outcome is unknown or no longer wanted (trap 66).
        case cancel(Cancel)
        /// Replaces the value of a claim. Token and deadline do not change.
        case update(Update)
        case settings([SettingChange])
        /// Ends any client's claim, on behalf of an administrator.
        case forceEnd(ForcedEnd)
        /// Transfers a lease to a claim that waits for it.
        case transfer(LeaseTransfer)
        /// Limits the number of claims under a name prefix.
        case quota(Quota)
        /// Ends a claim whose work has succeeded. If it is the run of a job, the same entry records the success,
        /// which completes its occurrence.
        case complete(ClaimReference)
        /// Ends the quarantine that follows a restore. Leases are granted from then on, even though clients of the old
        /// cluster may still consider themselves holders.
        case endQuarantine
        /// Changes who may do what.
        case changeRights(RightsChange)
        /// Creates or revokes a credential.
        case changeCredentials(CredentialChange)
        /// Writes or deletes the record of a lease, and optionally acquires, renews or releases the lease.
        case writeRecord(RecordWrite)
        /// Removes what the cluster remembers about a scheduled job. Encoded as the name with a two-byte length.
        case forgetJob(name: String)
        /// Keeps a restored cluster in its quarantine for a few seconds, because another cluster is alive. If it may
        /// have granted leases, the whole quarantine begins again. Only a leader proposes it. Encoded as one byte.
        case holdQuarantine(restarts: Bool)
        /// Grants no lease under a prefix. Holders keep their leases, and waiters their positions.
        case pause(PauseRequest)
        /// Ends the pause of exactly this prefix. Encoded as the prefix with a two-byte length.
        case resume(prefix: String)
    }

    /// The format version of a command without a ``failureReason``.
    package static let format: UInt8 = 1
    static let formatWithReason: UInt8 = 2

    /// Identifies the request. Not encoded for an operation that is not deduplicated.
    package var header: RequestHeader
    package var operation: Operation
    /// The credential with which an acquire that may wait has arrived, or zero. The leader adds it, and it may differ
    /// between the attempts of a request.
    package var credential = CredentialID(0)
    /// Why the work under the claim has failed, or empty. Only a release and a write of a record can have a reason, and
    /// the attempts of a request may differ in it.
    package var failureReason = ""
    /// In the acquire of a run with a period: the time until the job's next run, in whole milliseconds up to
    /// ``Limits/nextRun``. Zero if that run is already due. A cluster below level 3 ignores it.
    package var nextRunIn: Nanoseconds?

    package init(_ header: RequestHeader, _ operation: Operation) {
        self.header = header
        self.operation = operation
    }

    /// Creates a renewal. It needs no header, because repeating it does no harm.
    package static func renew(_ renewals: [Renewal]) -> Command { Command(.empty, .renew(renewals)) }

    /// Decodes a command into a value of its own, for inspection and tests. Invalid UTF-8 becomes replacement
    /// characters.
    package init(decoding bytes: RawSpan) throws(ByteDecodingError) {
        let view = try CommandView(bytes)
        header = RequestHeader(view.header)
        operation = try Operation(view.operation, wantedRecordCount: view.wantedRecordCount)
        credential = view.credential
        failureReason = Text.string(view.failureReason)
        nextRunIn = view.nextRunIn
    }

    /// Appends the encoded command. Validates nothing: a text, value or list that is too long for its length field is
    /// truncated to the longest that the field can express, which is still over every limit.
    package func encode(into bytes: inout [UInt8]) {
        let kind = operation.kind
        let fields = CommandExtension(
            wantedRecordCount: operation.wantedRecordCount, credential: credential, nextRunIn: nextRunIn)
        bytes.append(failureReason.isEmpty ? Self.format : Self.formatWithReason)
        bytes.append(kind.rawValue)
        bytes.append(uint16: UInt16(fields.byteCount))
        if kind.hasHeader { header.encode(into: &bytes) }
        operation.encode(into: &bytes)
        fields.encode(into: &bytes)
        guard !failureReason.isEmpty else { return }
        let reason = failureReason.utf8.prefix(Int(UInt8.max))
        bytes.append(UInt8(reason.count))
        bytes.append(contentsOf: reason)
    }

    /// Makes any text a valid ``failureReason``: it replaces control characters by spaces, and cuts a long text after a
    /// whole character.
    package static func failureReason(from text: String) -> String {
        var reason = ""
        for scalar in text.unicodeScalars {
            guard reason.utf8.count + UTF8.width(scalar) <= Limits.failureReasonBytes else { break }
            reason.unicodeScalars.append(String(scalar).withBytes { $0.isPrintableText } ? scalar : " ")
        }
        return reason
    }

    /// Removes the ``failureReason`` from an encoded command. The command stays the same request.
    package static func removeFailureReason(from bytes: inout [UInt8]) {
        guard bytes[0] == formatWithReason, let count = unsafe try? CommandView(bytes.span.bytes).reasonFieldBytes
        else {
            return
        }
        bytes.removeLast(count)
        bytes[0] = format
    }

    /// Returns an encoded command with a ``credential``. Nil unless it is an acquire that may wait.
    package static func adding(_ credential: CredentialID, to bytes: RawSpan) -> [UInt8]? {
        guard let view = try? CommandView(bytes), case .acquire(let acquire) = view.operation, acquire.wait != .none
        else { return nil }
        var changed: [UInt8] = []
        changed.append(bytes: bytes)
        changed.removeLast(Int(changed[2]) | Int(changed[3]) << 8)
        let fields = CommandExtension(
            wantedRecordCount: view.wantedRecordCount, credential: credential, nextRunIn: view.nextRunIn)
        (changed[2], changed[3]) = (UInt8(fields.byteCount), 0)
        fields.encode(into: &changed)
        return changed
    }

    /// Updates ``nextRunIn`` in an encoded acquire that has it. The command stays the same request.
    package static func setNextRunIn(_ time: Nanoseconds, in bytes: inout [UInt8]) {
        bytes.removeLast(CommandExtension.nextRunBytes)
        CommandExtension.encode(nextRunIn: time, into: &bytes)
    }

    /// Updates the lowest unanswered request in an encoded command before a retry. The client may have received other
    /// answers since the first attempt. The command stays the same request.
    package static func setLowestUnanswered(_ lowestUnanswered: RequestSequence, in bytes: inout [UInt8]) {
        // After format, kind, extension length, instance and sequence.
        bytes.overwrite(uint64: lowestUnanswered.rawValue, at: 20)
    }
}

extension Command.Operation {
    /// The number of the operation in the encoding.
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
        case .changeCredentials: .changeCredentials
        case .writeRecord: .writeRecord
        case .forgetJob: .forgetJob
        case .holdQuarantine: .holdQuarantine
        case .pause: .pause
        case .resume: .resume
        }
    }

    /// How clients and nodes treat the operation.
    package var traits: CommandTraits {
        if case .writeRecord(let write) = self { CommandTraits(kind, write.claim.kind) } else { CommandTraits(kind) }
    }

    fileprivate var wantedRecordCount: Int {
        switch self {
        case .acquire(let acquire): acquire.wantsRecord ? 1 : 0
        case .renew(let renewals): renewals.firstIndex { !$0.wantsRecord } ?? renewals.count
        default: 0
        }
    }

    fileprivate func encode(into bytes: inout [UInt8]) {
        switch self {
        case .acquire(let acquire): acquire.encode(into: &bytes)
        case .renew(let renewals): renewals.encode(into: &bytes)
        case .release(let claim), .complete(let claim): claim.encode(into: &bytes)
        case .cancel(let cancel): cancel.encode(into: &bytes)
        case .update(let update): update.encode(into: &bytes)
        case .settings(let changes): changes.encode(into: &bytes)
        case .forceEnd(let end): end.encode(into: &bytes)
        case .transfer(let transfer): transfer.encode(into: &bytes)
        case .quota(let quota): quota.encode(into: &bytes)
        case .endQuarantine: break
        case .changeRights(let change): change.encode(into: &bytes)
        case .changeCredentials(let change): change.encode(into: &bytes)
        case .writeRecord(let write): write.encode(into: &bytes)
        case .pause(let request): request.encode(into: &bytes)
        case .forgetJob(let name), .resume(let name): bytes.append(prefixedText: name)
        case .holdQuarantine(let restarts): bytes.append(restarts ? 1 : 0)
        }
    }

    fileprivate init(_ view: borrowing OperationView, wantedRecordCount: Int) throws(ByteDecodingError) {
        switch view {
        case .acquire(let acquire): self = .acquire(Acquire(acquire, wantsRecord: wantedRecordCount > 0))
        case .renew(let renewals): self = .renew(try [Renewal](renewals, wantedRecordCount: wantedRecordCount))
        case .release(let claim): self = .release(ClaimReference(claim))
        case .cancel(let cancel): self = .cancel(Cancel(cancel))
        case .update(let update): self = .update(Update(update))
        case .settings(let changes): self = .settings((0..<changes.count).map { changes[$0] })
        case .forceEnd(let end): self = .forceEnd(ForcedEnd(end))
        case .transfer(let transfer): self = .transfer(LeaseTransfer(transfer))
        case .quota(let quota): self = .quota(Quota(quota))
        case .complete(let claim): self = .complete(ClaimReference(claim))
        case .endQuarantine: self = .endQuarantine
        case .changeRights(let change): self = .changeRights(RightsChange(change))
        case .changeCredentials(let change): self = .changeCredentials(CredentialChange(change))
        case .writeRecord(let write): self = .writeRecord(RecordWrite(write))
        case .forgetJob(let job): self = .forgetJob(name: Text.string(job.name))
        case .holdQuarantine(let restarts): self = .holdQuarantine(restarts: restarts)
        case .pause(let request): self = .pause(PauseRequest(request))
        case .resume(let subject): self = .resume(prefix: Text.string(subject.name))
        }
    }
}
