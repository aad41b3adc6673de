internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// What a call asks of the client's thread.
enum CallRequest: Sendable {
    case acquire(Acquire, resuming: HeldLease?, checkInterval: Nanoseconds?, for: LeaseUse)
    case release(SharedTenure)
    case update(SharedTenure, [UInt8])
    case transfer(SharedTenure, to: ClaimID)
    case forceEnd(ForcedEnd)
    case quota(Quota)
    case writeRecord(RecordWrite)
    case records(RecordsRequest)
    /// The reader of a sequence or an observation ends with the client's drain, and must not wait for an answer then.
    case get(name: String, isStale: Bool, endsWhenDraining: Bool = false)
    case list(prefix: String, after: String, limit: Int, isStale: Bool)
    case check(FencingToken, name: String)
    case history(name: String)
    case queue(name: String)
    case quotas
    /// Waits for this time on the client's clock, or until the client drains. This sends nothing.
    case pause(Duration)
    /// Drains the client, and waits until its registrations have ended.
    case drain

    /// Whether the request continues after its caller was cancelled.
    var continuesWhenAbandoned: Bool {
        switch self {
        case .release, .transfer: true
        case .acquire, .update, .forceEnd, .quota, .get, .list, .check, .history, .queue, .quotas, .writeRecord,
            .records, .pause, .drain:
            false
        }
    }

    /// Whether the request waits for its turn without a limit. Its timeout begins when it is submitted.
    var waitsForever: Bool {
        if case .acquire(let acquire, _, _, _) = self { return acquire.wait == .forever }
        return false
    }

    /// Whether the request would never end by itself, so that it ends when the client drains.
    var endsWhenDraining: Bool {
        switch self {
        case .acquire(let acquire, _, _, let use): acquire.wait == .forever || use.endsWhenDraining
        case .get(_, _, let endsWhenDraining): endsWhenDraining
        case .pause: true
        default: false
        }
    }

    /// The kind of the request in events; nil if it sends nothing.
    var event: LeaseClient.Event.Request? {
        switch self {
        case .acquire: .acquire
        case .release: .release
        case .update: .update
        case .transfer: .transfer
        case .forceEnd: .administer
        case .quota, .quotas: .quota
        case .writeRecord, .records: .record
        case .get: .get
        case .list: .list
        case .check: .check
        case .history: .history
        case .queue: .waiters
        case .pause, .drain: nil
        }
    }
}

/// The successful result of a call.
enum CallAnswer: Sendable {
    case acquired(SharedTenure)
    /// The work under the lease has already succeeded in this period.
    case alreadyDone
    case ended(TenureEndReason)
    case updated
    case transferred(Lease.Token)
    case administered(ClaimStatus)
    case quotaChanged
    case recordWritten(version: UInt64)
    case records(RecordPage)
    case lease(LeaseResponse)
    case page(LeasePageResponse)
    case checked(TokenValidity)
    case history([TenureView])
    case queue([QueueView.Waiter])
    case quotas([QuotaUsage])
    /// The time of a pause has passed, or the client drains.
    case paused
    case drained

    /// Whether the call has changed the state of the cluster.
    var isChange: Bool {
        switch self {
        case .acquired, .ended, .updated, .transferred, .administered, .quotaChanged, .recordWritten: true
        default: false
        }
    }
}

typealias CallResult = Result<CallAnswer, LeaseholdError>

/// A call in flight.
///
/// The caller creates it and hands it to the client's thread, which alone uses the variables. The queue between them
/// orders both.
@safe final class Call: @unchecked Sendable {
    let request: CallRequest
    let timeout: Nanoseconds?
    /// When the client's thread got the call.
    var startedAt = MonotonicTime.zero
    /// The calling task was cancelled.
    var isAbandoned = false
    /// The client has ended the call, because it drains.
    var isEndedByDrain = false
    /// The request of the core, after it was submitted.
    var handle: RequestHandle?

    init(_ request: CallRequest, timeout: Duration?) {
        self.request = request
        self.timeout = timeout.map { Nanoseconds($0) }
    }
}
