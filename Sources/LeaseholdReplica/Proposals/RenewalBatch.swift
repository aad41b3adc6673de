internal import LeaseModel
internal import LeaseholdBase
internal import Raft

/// The renewals of one turn, which are proposed as one entry.
///
/// Renewals may share an entry because they create no tokens. Every other command needs an index of its own.
struct RenewalBatch: Sendable {
    /// The payload of the entry: the header of the renew command, then the claims.
    private var payload: [UInt8] = []
    /// The requests, in the order of their claims.
    private(set) var requests: [PendingProposals.Request] = []
    private var claimCount = 0

    var isEmpty: Bool { requests.isEmpty }
    var byteCount: Int { payload.count }

    /// Whether another renewal fits into the same entry.
    func hasRoom(forBytes bytes: Int, claimCount: Int) -> Bool {
        payload.count + bytes <= ReplicaLimits.renewalEntryBytes
            && self.claimCount + claimCount <= Limits.claimsPerRenewalEntry
    }

    /// Adds the claims of a renew command.
    mutating func add(_ claims: RawSpan, of request: PendingProposals.Request) {
        if isEmpty { RenewalEntry.begin(in: &payload) }
        payload.append(bytes: claims)
        claimCount += request.claimCount
        requests.append(request)
    }

    /// Proposes the renewals as one entry.
    mutating func propose(to raft: inout RaftNode, now: TimeReading) -> ProposalResult {
        RenewalEntry.finish(claims: claimCount, in: &payload)
        return unsafe raft.propose(.command, payload: payload.span.bytes, now: now)
    }

    /// Removes all renewals and keeps the memory.
    mutating func removeAll() {
        payload.removeAll(keepingCapacity: true)
        requests.removeAll(keepingCapacity: true)
        claimCount = 0
    }
}
