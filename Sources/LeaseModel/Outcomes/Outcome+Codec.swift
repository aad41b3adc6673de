package import LeaseholdBase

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
///     14 bearer token      result 1 (1 created, 2 revoked, 3 unknown, 4 limit reached), index 8 (zero for none)
///     15 record written    version 8, claim 8 (zero for none), status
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
        case .endForced(let claim, let status):
            bytes.append(8)
            bytes.append(uint64: claim.rawValue)
            status.encode(into: &bytes)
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
        case .bearerToken(let outcome):
            bytes.append(14)
            outcome.encode(into: &bytes)
        case .recordWritten(let version, let claim, let status):
            bytes.append(15)
            bytes.append(uint64: version)
            bytes.append(uint64: claim.rawValue)
            status.encode(into: &bytes)
        case .refused(let error):
            bytes.append(7)
            error.encode(into: &bytes)
        }
    }

    /// Decodes an outcome. Replaces the contents of `statuses` with the results of a renewal, or empties it.
    @_lifetime(reader: copy reader)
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
            self = .endForced(claim: claim, try ClaimStatus(decoding: &reader))
        case 9:
            let claim = ClaimID(try reader.uint64())
            self = .transferred(to: claim, token: FencingToken(try reader.uint64()))
        case 10: self = .quotaChanged
        case 11: self = .quarantineEnded(remaining: try reader.nanoseconds())
        case 12: self = .rightsChanged(version: try reader.uint64())
        case 13: self = .rightsUnchanged(version: try reader.uint64())
        case 14: self = .bearerToken(try BearerTokenOutcome(decoding: &reader))
        case 15:
            let (version, claim) = (try reader.uint64(), ClaimID(try reader.uint64()))
            self = .recordWritten(version: version, claim: claim, try ClaimStatus(decoding: &reader))
        default: throw .unsupported
        }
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

    @_lifetime(reader: copy reader)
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

/// The encoding of an error: number 1, then by error
///
///     ttlOutOfRange   minimum 8, maximum 8
///     quarantined     remaining time 8
///     held            token 8, remaining time 8, name and label with a two-byte length each
///     ended           reason 1, detail length 2, detail
///     quotaExceeded   limit 8, prefix with a two-byte length
///     budgetExceeded  available 4, expected 4, service with a two-byte length
///     alreadyDone     ``Completion``
///     versionMismatch      version 8
///     recordQuotaExceeded  prefix with a two-byte length
///     denied          right 1, principal and name with a two-byte length each, count 1, readable prefixes like the name
extension LeaseError {
    /// Appends the encoded error.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(number)
        switch self {
        case .ttlOutOfRange(let minimum, let maximum):
            bytes.append(uint64: UInt64(bitPattern: minimum.rawValue))
            bytes.append(uint64: UInt64(bitPattern: maximum.rawValue))
        case .held(let held):
            bytes.append(uint64: held.token.rawValue)
            bytes.append(uint64: UInt64(bitPattern: held.remaining.rawValue))
            bytes.append(shortText: held.name)
            bytes.append(shortText: held.holder)
        case .ended(let reason):
            bytes.append(reason.rawValue)
            bytes.append(uint16: 0)
        case .quarantined(let remaining): bytes.append(uint64: UInt64(bitPattern: remaining.rawValue))
        case .quotaExceeded(let prefix, let limit):
            bytes.append(uint64: limit)
            bytes.append(shortText: prefix)
        case .budgetExceeded(let service, let available, let expected):
            bytes.append(uint32: available)
            bytes.append(uint32: expected)
            bytes.append(shortText: service)
        case .alreadyDone(let completion): completion.encode(into: &bytes)
        case .versionMismatch(let version): bytes.append(uint64: version)
        case .recordQuotaExceeded(let prefix): bytes.append(shortText: prefix)
        case .denied(let principal, let right, let name, let readable):
            bytes.append(right.rawValue)
            bytes.append(shortText: principal)
            bytes.append(shortText: name)
            bytes.append(UInt8(clamping: readable.count))
            for prefix in readable.prefix(Int(UInt8.max)) { bytes.append(shortText: prefix) }
        default: break
        }
    }

    /// Decodes an error.
    @_lifetime(reader: copy reader)
    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        switch try reader.byte() {
        case 1: self = .nameInvalid
        case 2: self = .holderInvalid
        case 3: self = .valueTooLong
        case 4:
            let minimum = try reader.nanoseconds()
            self = .ttlOutOfRange(minimum: minimum, maximum: try reader.nanoseconds())
        case 5: self = .capacityMismatch
        case 6: self = .notSupported
        case 7:
            let token = FencingToken(try reader.uint64())
            let remaining = try reader.nanoseconds()
            let name = try reader.shortText()
            self = .held(CurrentHolder(name: name, holder: try reader.shortText(), token: token, remaining: remaining))
        case 8: self = .claimUnknown
        case 9:
            let reason = try EndReason(decoding: &reader)
            _ = try reader.slice(Int(try reader.uint16()))
            self = .ended(reason)
        case 10: self = .requestExpired
        case 11: self = .requestReused
        case 12: self = .overloaded
        case 13: self = .malformed
        case 14: self = .settingInvalid
        case 15: self = .quarantined(remaining: try reader.nanoseconds())
        case 16: self = .notWaiting
        case 17:
            let limit = try reader.uint64()
            self = .quotaExceeded(prefix: try reader.shortText(), limit: limit)
        case 18:
            let available = try reader.uint32()
            let expected = try reader.uint32()
            self = .budgetExceeded(service: try reader.shortText(), available: available, expected: expected)
        case 19: self = .budgetInvalid
        case 20: self = .alreadyDone(try Completion(decoding: &reader))
        case 21:
            guard let right = Right(rawValue: try reader.byte()) else { throw .unsupported }
            let principal = try reader.shortText()
            let name = try reader.shortText()
            var readable: [String] = []
            for _ in 0..<(try reader.byte()) { readable.append(try reader.shortText()) }
            self = .denied(principal: principal, right, name: name, readable: readable)
        case 22: self = .recordTooLong
        case 23: self = .versionMismatch(current: try reader.uint64())
        case 24: self = .versionRequired
        case 25: self = .recordQuotaExceeded(prefix: try reader.shortText())
        case 26: self = .nameReserved
        default: throw .unsupported
        }
    }

    private var number: UInt8 {
        switch self {
        case .nameInvalid: 1
        case .holderInvalid: 2
        case .valueTooLong: 3
        case .ttlOutOfRange: 4
        case .capacityMismatch: 5
        case .notSupported: 6
        case .held: 7
        case .claimUnknown: 8
        case .ended: 9
        case .requestExpired: 10
        case .requestReused: 11
        case .overloaded: 12
        case .malformed: 13
        case .settingInvalid: 14
        case .quarantined: 15
        case .notWaiting: 16
        case .quotaExceeded: 17
        case .budgetExceeded: 18
        case .budgetInvalid: 19
        case .alreadyDone: 20
        case .denied: 21
        case .recordTooLong: 22
        case .versionMismatch: 23
        case .versionRequired: 24
        case .recordQuotaExceeded: 25
        case .nameReserved: 26
        }
    }
}
