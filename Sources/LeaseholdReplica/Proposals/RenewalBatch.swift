internal import LeaseModel
internal import LeaseholdBase
internal import Raft

/// Renewals that are proposed as one entry.
///
/// Renewals may share an entry because they create no tokens. Every other command needs an index of its own.
///
/// The renewals of a fleet arrive one by one. An entry for each would keep all nodes busy with messages and syncs, and
/// leave little time for TLS handshakes after a failover. So routine renewals wait for others, while these keep
/// arriving. Any other renewal is proposed in the turn of its arrival, and so is the first one after a pause.
struct RenewalBatch: Sendable {
    /// The payload of the entry: the header of the renew command, then the claims.
    private var payload: [UInt8] = []
    /// The requests, in the order of their claims.
    private(set) var requests: [PendingProposals.Request] = []
    private var claimCount = 0
    private var lastProposedAt = MonotonicTime.zero
    /// When the batch has to be proposed.
    private(set) var deadline = MonotonicTime.never
    /// Whether the batch has renewals of an earlier turn.
    var isDeferred = false

    var isEmpty: Bool { requests.isEmpty }
    var byteCount: Int { payload.count }

    /// Whether another renewal fits into the same entry.
    func hasRoom(forBytes bytes: Int, claimCount: Int) -> Bool {
        payload.count + bytes <= ReplicaLimits.renewalEntryBytes
            && self.claimCount + claimCount <= Limits.claimsPerRenewalEntry
    }

    /// Adds the claims of a renew command.
    /// - Parameter isRoutine: Whether all claims can wait.
    mutating func add(
        _ claims: RawSpan, of request: PendingProposals.Request, isRoutine: Bool, now: MonotonicTime
    ) {
        let latest = min(now + ReplicaLimits.renewalGap, lastProposedAt + ReplicaLimits.renewalInterval)
        deadline = isRoutine && now < deadline ? latest : now
        if isEmpty { RenewalEntry.begin(in: &payload) }
        payload.append(bytes: claims)
        claimCount += request.claimCount
        requests.append(request)
    }

    /// Proposes the renewals as one entry.
    mutating func propose(to raft: inout RaftNode, now: TimeReading) -> ProposalResult {
        lastProposedAt = now.monotonic
        RenewalEntry.finish(claims: claimCount, in: &payload)
        return unsafe raft.propose(.command, payload: payload.span.bytes, now: now)
    }

    /// Removes all renewals and keeps the memory.
    mutating func removeAll() {
        payload.removeAll(keepingCapacity: true)
        requests.removeAll(keepingCapacity: true)
        (claimCount, deadline, isDeferred) = (0, .never, false)
    }
}
