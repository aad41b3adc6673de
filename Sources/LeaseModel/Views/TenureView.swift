package import LeaseholdBase

/// A past tenure: the time for which one claim held a lease.
package struct TenureView: Hashable, Sendable {
    package var claimID: ClaimID
    /// The fencing token, unique among the tenures of the lease.
    package var token: FencingToken
    /// The label for people.
    package var holder: String
    /// The log times of the grant and the end.
    package var logTimes: Range<LogTime>
    /// When the lease was granted, in wall-clock time. Taken from the leaders' clocks, so a later tenure can have an
    /// earlier time.
    package var grantedAt: WallTime
    /// When the tenure ended, in wall-clock time.
    package var endedAt: WallTime
    package var reason: EndReason
    /// Who ended the tenure and why, or which claim received the lease.
    package var note: EndNote?
    /// The verified identity of the holder. Empty without one.
    package var identity: String
    /// When the claim was last renewed, or else created, in wall-clock time.
    /// Nil after a restore, or if the grace period of a revocation has extended the claim.
    package var renewedAt: WallTime?
    /// For how long the cluster had no active leader during the tenure. ``logTimes`` does not include it.
    package var timeWithoutLeader: Nanoseconds
    /// Not part of the encoded tenure: nodes send it with the details of a response.
    package var details = EndDetails()

    /// Whether the work has succeeded or failed, if the cluster knows that.
    package var result: WorkResult? { details.result(endedBy: reason, note: note) }

    /// The administrator's note, if the claim was revoked.
    package var revocation: EndNote? { details.revocation ?? note?.revocation }

    /// How long the tenure lasted, including the time without a leader.
    package var duration: Nanoseconds { timeWithoutLeader + (logTimes.upperBound - logTimes.lowerBound) }

    package init(
        claimID: ClaimID, token: FencingToken, holder: String, logTimes: Range<LogTime>, grantedAt: WallTime,
        endedAt: WallTime,
        reason: EndReason, note: EndNote? = nil, identity: String = "", renewedAt: WallTime? = nil,
        timeWithoutLeader: Nanoseconds = .zero
    ) {
        self.claimID = claimID
        self.token = token
        self.holder = holder
        self.logTimes = logTimes
        self.grantedAt = grantedAt
        self.endedAt = endedAt
        self.reason = reason
        self.note = note
        self.identity = identity
        self.renewedAt = renewedAt
        self.timeWithoutLeader = timeWithoutLeader
    }

    /// Appends the encoded tenure: claim 8, token 8, granted 8 and ended 8 in log time, granted 8 and ended 8 in
    /// wall-clock time, reason 1, note, label and identity with a two-byte length each, last renewal 8 (zero if
    /// unknown), time without a leader 8.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: claimID.rawValue)
        bytes.append(uint64: token.rawValue)
        bytes.append(uint64: logTimes.lowerBound.rawValue)
        bytes.append(uint64: logTimes.upperBound.rawValue)
        bytes.append(uint64: grantedAt.rawValue)
        bytes.append(uint64: endedAt.rawValue)
        bytes.append(reason.rawValue)
        note.encode(into: &bytes)
        bytes.append(prefixedText: holder)
        bytes.append(prefixedText: identity)
        bytes.append(uint64: renewedAt?.rawValue ?? 0)
        bytes.append(duration: timeWithoutLeader)
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        claimID = ClaimID(try reader.uint64())
        token = FencingToken(try reader.uint64())
        let (begin, end) = (LogTime(try reader.uint64()), LogTime(try reader.uint64()))
        guard begin <= end else { throw .invalid }
        logTimes = begin..<end
        grantedAt = WallTime(try reader.uint64())
        endedAt = WallTime(try reader.uint64())
        reason = try EndReason(decoding: &reader)
        note = try EndNote?(decoding: &reader)
        holder = try reader.prefixedText()
        identity = try reader.prefixedText()
        let renewal = WallTime(try reader.uint64())
        renewedAt = renewal == .zero ? nil : renewal
        timeWithoutLeader = try reader.duration()
    }
}
