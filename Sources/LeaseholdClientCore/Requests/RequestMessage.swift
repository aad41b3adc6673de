import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// What a request sends: its bytes, and for a command, the ID under which the cluster executes it once.
///
/// A read is encoded when it is submitted. A command gets its ID and its bytes at its first attempt, and all later attempts
/// repeat them (trap 24). A renewal has no ID, and is encoded for each attempt.
struct RequestMessage: Sendable {
    /// What the header of a command says about the client.
    struct Sender {
        let instance: ClientInstance
        /// See ``ClientCore/setNonce(_:)``.
        let nonce: UInt64?
        /// The client's identity at the node that gets the first attempt. A node that has verified another identity
        /// refuses the command, because its claim would not belong to the client.
        let identity: String
        let newestLogTime: LogTime
        let now: MonotonicTime
    }

    private(set) var operation = RequestOperation.command
    /// Nil unless the request is a command. Also nil for a managed renewal, which the ``LeaseTable`` encodes.
    private(set) var command: Command.Operation?
    private(set) var traits: CommandTraits?
    private(set) var body: [UInt8] = []
    /// Whether the message is a read that nodes serve beyond their limits for others.
    private(set) var isUrgentRead = false

    /// The ID of the command, from its first attempt on.
    private(set) var id: RequestID?
    /// The ID that the caller has chosen. The command then uses none of the client's numbers.
    private(set) var callerID: CallerRequestID?
    /// The nonce with which an acquire was encoded, until its claim is queued.
    private(set) var nonce: UInt64?
    /// The number of the acquire that this command cancels. It counts as unanswered until the cancel is answered.
    private var cancelledSequence: RequestSequence?
    /// Whether the command has got a new number, because the cluster had refused the first one as expired.
    private(set) var isRenumbered = false
    /// Whether the command has got a new instance, because a copy of the process uses the old one.
    private(set) var hasMetCopy = false

    /// See ``Command/failureReason``. Nil if the command never had one, and empty once it was removed.
    private var failureReason: String?

    /// When the next run of the job is due. Each attempt of the acquire states the time that is left.
    var nextRunAt: MonotonicTime?

    var hadFailureReason: Bool { failureReason != nil }

    /// Whether the command carries a request ID.
    var needsID: Bool { traits.map { $0.deduplication != .never } ?? false }

    /// The client's own number of the command, if it has one.
    var ownSequence: RequestSequence? { callerID == nil ? id?.sequence : nil }

    /// Whether the next attempt takes a number from the client's ``SequenceWindow``.
    var needsOwnNumber: Bool { needsID && id == nil && callerID == nil }

    /// Whether the caller has chosen the number and the log time. A caller with only a key leaves both to the client.
    var isNumberedByCaller: Bool { callerID.map { !$0.isKey } ?? false }

    // MARK: Content

    /// Prepares the message for another request, and keeps the memory of its body.
    mutating func reset(operation: RequestOperation) {
        var reusedBody = exchange(&body, with: [])
        reusedBody.removeAll(keepingCapacity: true)
        self = RequestMessage()
        self.operation = operation
        body = reusedBody
    }

    mutating func setCommand(_ command: Command.Operation) {
        assert(operation == .command && id == nil, "a command never changes under its ID")
        traits = command.traits
        self.command = command
    }

    /// Adds the reason to a release. Any text is accepted, and an empty one is none.
    mutating func setFailureReason(_ text: String) {
        assert(id == nil, "the reason is set before the first attempt")
        if !text.isEmpty { failureReason = Command.failureReason(from: text) }
    }

    /// Leaves the reason out of later attempts, which keep their ID. Returns whether it was still there.
    mutating func removeFailureReason() -> Bool {
        guard failureReason?.isEmpty == false else { return false }
        failureReason = ""
        if !body.isEmpty { Command.removeFailureReason(from: &body) }
        return true
    }

    /// Makes the message the cancel of an acquire whose outcome is unknown.
    mutating func setCancel(_ cancel: Cancel) {
        setCommand(.cancel(cancel))
        cancelledSequence = cancel.target.sequence
    }

    mutating func setCallerID(_ callerID: CallerRequestID) {
        assert(needsID && id == nil, "the caller chooses an ID before the first attempt")
        self.callerID = callerID
    }

    /// Writes the bytes of a request that has no ``command``.
    mutating func editBody(_ edit: (inout [UInt8]) -> Void) {
        assert(command == nil, "a command is encoded when it is sent")
        edit(&body)
        isUrgentRead = unsafe operation != .command && operation.isUrgent(body.span.bytes)
    }

    /// Frees the memory of the command, whose request has ended.
    mutating func discardCommand() { command = nil }

    // MARK: Encoding

    /// Brings the bytes of a command up to date for its next attempt. The window must have room for a new number.
    mutating func encode(from sender: Sender, _ sequences: inout SequenceWindow) {
        guard needsID else { return encodeCallerRenewal(identity: sender.identity) }
        if id == nil {
            encodeFirstAttempt(from: sender, &sequences)
        } else if callerID == nil {
            // With an old value, the cluster could refuse the request because of
            // what it still remembers of this client, and would do so at every attempt.
            Command.setLowestUnanswered(sequences.lowestUnanswered, in: &body)
        }
        if let nextRunAt, case .acquire = command { Command.setNextRunIn(nextRunAt - sender.now, in: &body) }
    }

    private mutating func encodeFirstAttempt(from sender: Sender, _ sequences: inout SequenceWindow) {
        let newID = callerID?.request ?? sequences.allocate().map { RequestID(instance: sender.instance, sequence: $0) }
        guard let newID, var operation = command else {
            return assertionFailure("a command without a number is not sent")
        }
        id = newID
        if case .forceEnd(var end) = operation, end.by.isEmpty {
            end.by = sender.identity
            operation = .forceEnd(end)
        }
        if case .pause(var pause) = operation, pause.by.isEmpty {
            pause.by = sender.identity
            operation = .pause(pause)
        }
        // A caller with its own ID may repeat the acquire through another client, which has another nonce.
        if let senderNonce = sender.nonce, callerID == nil, case .acquire(var acquire) = operation {
            nonce = senderNonce
            acquire.nonce = senderNonce
            operation = .acquire(acquire)
        }
        let header = RequestHeader(
            request: newID, lowestUnanswered: callerID?.lowestUnanswered ?? sequences.lowestUnanswered,
            newestSeen: callerID?.newestSeen ?? sender.newestLogTime, identity: sender.identity)
        var encoded = Command(header, operation)
        if let failureReason { encoded.failureReason = failureReason }
        if nextRunAt != nil, case .acquire = operation { encoded.nextRunIn = .zero }
        encoded.encode(into: &body)
    }

    private mutating func encodeCallerRenewal(identity: String) {
        guard case .renew(var items) = command else { return }
        // Without this reference to the items, changing them copies nothing.
        command = nil
        for position in items.indices where items[position].identity != identity {
            items[position].identity = identity
        }
        body.removeAll(keepingCapacity: true)
        Command.renew(items).encode(into: &body)
        command = .renew(items)
    }

    // MARK: Numbers

    /// Lets the lowest unanswered number pass this command, because no attempt of it will be sent again. The cluster then
    /// refuses an attempt that is still on its way.
    mutating func markAnswered(in sequences: inout SequenceWindow) {
        if let cancelledSequence = cancelledSequence.take() { sequences.markAnswered(cancelledSequence) }
        if let ownSequence { sequences.markAnswered(ownSequence) }
    }

    /// Records that the claim of the acquire is queued. From now on, the claim identifies the acquire.
    mutating func recordQueued(in sequences: inout SequenceWindow) {
        // Thousands of queued acquires must not hold up other numbers.
        markAnswered(in: &sequences)
        // The claim is known to be this client's. With the nonce, a cancel would not find an answered acquire.
        nonce = nil
    }

    /// Why a command gives up its ID.
    enum NewIDReason {
        /// The cluster has refused the ID as expired.
        case expired
        /// A copy of the process has used the ID.
        case copiedProcess
        /// The request begins again, in its queue or in another cluster.
        case restart
    }

    /// Lets the next attempt have a new ID. The old number counts as answered.
    mutating func releaseID(because reason: NewIDReason, _ sequences: inout SequenceWindow) {
        isRenumbered = reason == .expired
        if reason == .copiedProcess { hasMetCopy = true }
        guard id != nil else { return }
        if let ownSequence { sequences.markAnswered(ownSequence) }
        id = nil
        body.removeAll(keepingCapacity: true)
    }
}
