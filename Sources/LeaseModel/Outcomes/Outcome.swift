package import LeaseholdBase

package enum Outcome: Hashable, Sendable {
    /// The state of the acquired claim as of the answering entry. Retries report the current state.
    case acquired(claim: ClaimID, ClaimStatus)
    /// The renewal was applied. The statuses follow separately, in the order of the request.
    case renewed
    /// The claim has ended. The reason is `released` if any attempt of a release or completion ended it.
    case released(claim: ClaimID, EndReason)
    case cancelled(Cancellation)
    /// The claim has its new value, or that of a later update by the same client instance.
    case updated(claim: ClaimID)
    case settingsChanged
    /// An administrator has ended the claim, as of its deadline or already: `ending` or `ended`.
    /// If an earlier command had already set its end, `isRepeated` is true, and nothing has changed.
    case endForced(claim: ClaimID, ClaimStatus, isRepeated: Bool = false)
    /// The lease was transferred to this claim, with this token.
    case transferred(to: ClaimID, token: FencingToken)
    /// The quota was set or removed.
    case quotaChanged
    /// The quarantine has ended, `remaining` earlier than it would have by itself; zero if there was none.
    case quarantineEnded(remaining: Nanoseconds)
    /// The rules or blocks were changed. The rules have this version.
    case rightsChanged(version: UInt64)
    /// Nothing was changed, because the new rules were made from an older version than this.
    case rightsUnchanged(version: UInt64)
    /// The result of creating or revoking a credential.
    case credential(CredentialOutcome)
    /// The record was written or deleted by the entry with this index. The status is that of the claim that the write
    /// has named or acquired, as of the answering entry.
    case recordWritten(version: UInt64, claim: ClaimID, ClaimStatus)
    /// The cluster no longer knows the scheduled job.
    case jobForgotten(wasKnown: Bool)
    /// The prefix was paused or resumed. `wasPaused` tells whether exactly this prefix had a pause before.
    case pauseChanged(wasPaused: Bool)
    /// The command was refused and had no effect.
    case refused(LeaseError)
}

package enum Cancellation: Hashable, Sendable {
    /// The acquire's claim was ended by this cancel or an earlier one.
    case ended(claim: ClaimID)
    /// The acquire has not arrived. It will have no effect if it does.
    case remembered
    /// The acquire's claim had already ended for another reason.
    case hadEnded(claim: ClaimID, EndReason)
    /// The acquire had been refused, or can no longer arrive.
    case nothing

    /// Whether the cancel guarantees that the acquire holds nothing and never will.
    package var isEffective: Bool {
        switch self {
        case .ended, .remembered: true
        case .hadEnded, .nothing: false
        }
    }
}

/// The encoding of an outcome, little-endian: kind 1, then by kind
///
///      1 acquired   claim 8, status
///      2 renewed    count 2, then each status
///      3 released   claim 8, reason 1, detail length 2, detail
///      4 cancelled  result 1 (1 ended, 2 remembered, 3 had ended, 4 nothing), claim 8, reason 1 (zero for none)
///      5 updated    claim 8
///      6 settings   empty
///      7 refused    error
///      8 end forced        claim 8, status
///      9 transferred       claim 8, token 8
///     10 quota             empty
///     11 quarantine ended  remaining time 8
///     12 rights changed    version 8
///     13 rights unchanged  version 8
///     14 credential      result 1 (1 created, 2 revoked, 3 unknown, 4 limit reached), index 8 (zero for none)
///     15 record written    version 8, claim 8 (zero for none), status
///     16 job forgotten     whether it was known 1
///     17 pause changed     whether it was paused 1
extension Outcome {
    /// Appends the encoded outcome. `statuses` are the results of a renewal, and ignored for other outcomes.
    package func encode(statuses: Span<ClaimStatus> = Span(), into bytes: inout [UInt8]) {
        switch self {
        case .acquired(let claim, let status):
            bytes.append(1)
            bytes.append(uint64: claim.rawValue)
            status.encode(into: &bytes)
        case .renewed:
            bytes.append(2)
            bytes.append(uint16: UInt16(clamping: statuses.count))
            for position in 0..<min(statuses.count, Int(UInt16.max)) { statuses[position].encode(into: &bytes) }
        case .released(let claim, let reason):
            bytes.append(3)
            bytes.append(uint64: claim.rawValue)
            bytes.append(reason.rawValue)
            bytes.append(uint16: 0)
        case .cancelled(let cancellation):
            bytes.append(4)
            cancellation.encode(into: &bytes)
        case .updated(let claim):
            bytes.append(5)
            bytes.append(uint64: claim.rawValue)
        case .settingsChanged: bytes.append(6)
        case .endForced(let claim, let status, let isRepeated):
            bytes.append(8)
            bytes.append(uint64: claim.rawValue)
            status.encode(into: &bytes)
            bytes.append(isRepeated ? 1 : 0)
        case .transferred(let claim, let token):
            bytes.append(9)
            bytes.append(uint64: claim.rawValue)
            bytes.append(uint64: token.rawValue)
        case .quotaChanged: bytes.append(10)
        case .quarantineEnded(let remaining):
            bytes.append(11)
            bytes.append(uint64: UInt64(bitPattern: remaining.rawValue))
        case .rightsChanged(let version):
            bytes.append(12)
            bytes.append(uint64: version)
        case .rightsUnchanged(let version):
            bytes.append(13)
            bytes.append(uint64: version)
        case .credential(let outcome):
            bytes.append(14)
            outcome.encode(into: &bytes)
        case .recordWritten(let version, let claim, let status):
            bytes.append(15)
            bytes.append(uint64: version)
            bytes.append(uint64: claim.rawValue)
            status.encode(into: &bytes)
        case .jobForgotten(let wasKnown):
            bytes.append(16)
            bytes.append(wasKnown ? 1 : 0)
        case .pauseChanged(let wasPaused):
            bytes.append(17)
            bytes.append(wasPaused ? 1 : 0)
        case .refused(let error):
            bytes.append(7)
            error.encode(into: &bytes)
        }
    }

    /// Decodes an outcome. Replaces the contents of `statuses` with the results of a renewal, or empties it.
    package init(decoding reader: inout ByteReader, statuses: inout [ClaimStatus]) throws(ByteDecodingError) {
        statuses.removeAll(keepingCapacity: true)
        switch try reader.byte() {
        case 1:
            let claim = ClaimID(try reader.uint64())
            self = .acquired(claim: claim, try ClaimStatus(decoding: &reader))
        case 2:
            for _ in 0..<(try reader.uint16()) { statuses.append(try ClaimStatus(decoding: &reader)) }
            self = .renewed
        case 3:
            let claim = ClaimID(try reader.uint64())
            let reason = try EndReason(decoding: &reader)
            _ = try reader.slice(Int(try reader.uint16()))
            self = .released(claim: claim, reason)
        case 4: self = .cancelled(try Cancellation(decoding: &reader))
        case 5: self = .updated(claim: ClaimID(try reader.uint64()))
        case 6: self = .settingsChanged
        case 7: self = .refused(try LeaseError(decoding: &reader))
        case 8:
            let claim = ClaimID(try reader.uint64())
            let status = try ClaimStatus(decoding: &reader)
            self = .endForced(claim: claim, status, isRepeated: try reader.byte() != 0)
        case 9:
            let claim = ClaimID(try reader.uint64())
            self = .transferred(to: claim, token: FencingToken(try reader.uint64()))
        case 10: self = .quotaChanged
        case 11: self = .quarantineEnded(remaining: try reader.nanoseconds())
        case 12: self = .rightsChanged(version: try reader.uint64())
        case 13: self = .rightsUnchanged(version: try reader.uint64())
        case 14: self = .credential(try CredentialOutcome(decoding: &reader))
        case 15:
            let (version, claim) = (try reader.uint64(), ClaimID(try reader.uint64()))
            self = .recordWritten(version: version, claim: claim, try ClaimStatus(decoding: &reader))
        case 16: self = .jobForgotten(wasKnown: try reader.byte() != 0)
        case 17: self = .pauseChanged(wasPaused: try reader.byte() != 0)
        default: throw .unsupported
        }
    }
}

/// What a successful write under a claim has replaced.
package enum WriteTarget: Hashable, Sendable {
    case value(of: ClaimID)
    case record(of: ClaimID)

    /// Reads the target without decoding the whole outcome. Nil if it is not that of such a write.
    package init?(ofEncodedOutcome outcome: RawSpan) {
        guard outcome.byteCount > 0, outcome[0] == 5 || outcome[0] == 15 else { return nil }
        let isRecord = outcome[0] == 15
        var reader = ByteReader(outcome.extracting(droppingFirst: isRecord ? 9 : 1))
        guard let claim = try? reader.uint64(), claim > 0 else { return nil }
        self = isRecord ? .record(of: ClaimID(claim)) : .value(of: ClaimID(claim))
    }
}

extension Cancellation {
    package func encode(into bytes: inout [UInt8]) {
        let (what, claim, reason): (UInt8, ClaimID, UInt8) =
            switch self {
            case .ended(let claim): (1, claim, 0)
            case .remembered: (2, ClaimID(0), 0)
            case .hadEnded(let claim, let reason): (3, claim, reason.rawValue)
            case .nothing: (4, ClaimID(0), 0)
            }
        bytes.append(what)
        bytes.append(uint64: claim.rawValue)
        bytes.append(reason)
    }

    init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        let what = try reader.byte()
        let claim = ClaimID(try reader.uint64())
        let reason = EndReason(rawValue: try reader.byte())
        switch what {
        case 1: self = .ended(claim: claim)
        case 2: self = .remembered
        case 3:
            guard let reason else { throw .unsupported }
            self = .hadEnded(claim: claim, reason)
        case 4: self = .nothing
        default: throw .unsupported
        }
    }
}
