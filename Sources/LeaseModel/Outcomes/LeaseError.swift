package import LeaseholdBase

/// Why a command or read was refused. Each error has a stable code for scripts.
package enum LeaseError: Error, Hashable, Sendable {
    /// The lease name is empty, longer than 255 bytes, not valid UTF-8, or contains control characters.
    case nameInvalid
    /// The holder's label is empty, longer than 255 bytes, not valid UTF-8, or contains control characters.
    case holderInvalid
    /// The value is longer than 4 KiB.
    case valueTooLong
    /// The TTL is outside the range that the settings allow.
    case ttlOutOfRange(minimum: Nanoseconds, maximum: Nanoseconds)
    /// The lease would have both members of a service and other claims.
    case capacityMismatch
    /// The cluster does not support this command yet.
    case notSupported
    /// The capacities allow no further holder, or an earlier claim waits for the lease.
    case held(CurrentHolder)
    /// The claim does not exist, ended so long ago that it has been removed, or belongs to another identity.
    case claimUnknown
    /// The claim has ended. The note is not part of the encoded error: a response has it separately, after a revocation.
    case ended(EndReason, note: EndNote? = nil)
    /// The request is below its client's lowest unanswered request, or older than the retention period.
    case requestExpired
    /// The request ID was used before for a different command.
    case requestReused
    /// A limit on a number is reached, such as the claims of one lease. Nothing was changed or stored.
    case overloaded
    /// The state has reached ``Settings/stateBytes``, or an identity its half of that, or the jobs their share. Names
    /// what takes the most room.
    case stateFull(StateKind)
    /// The cluster was restored from a backup. It grants nothing until every claim that the old cluster may have
    /// granted has expired.
    case quarantined(remaining: Nanoseconds)
    /// An operator has paused the lease. Of several pauses, this one ends last.
    indirect case paused(Pause)
    /// The command is malformed, or exceeds a limit that has no error of its own.
    case malformed
    /// A setting is outside its range, or two settings contradict each other.
    case settingInvalid
    /// The claim that should receive the lease does not wait for it. The holder keeps the lease.
    case notWaiting
    /// The recipient of a transfer does not allow the other holders, or would overtake a waiter with a smaller
    /// capacity. The holder keeps the lease.
    case transferBlocked
    /// The quota for this name prefix is reached.
    case quotaExceeded(prefix: String, limit: UInt64)
    /// The disruption budget permits no further unavailable member of the service.
    case budgetExceeded(service: String, available: UInt32, expected: UInt32)
    /// The disruption budget would refuse every acquire or none, or its service is the acquired lease itself.
    case budgetInvalid
    /// The occurrence of the job has already succeeded.
    case alreadyDone(Completion)
    /// The occurrence of the job has failed as often as the acquire allows.
    case attemptsExhausted(FailedAttempts)
    /// The content of a record is longer than 16 KiB.
    case recordTooLong
    /// The record does not have the version that the write names. Zero means that it does not exist.
    case versionMismatch(current: UInt64)
    /// The write of a record names neither a claim nor a version, or only a claim although others share the lease.
    case versionRequired
    /// The quota of this prefix allows no further record; or, with an empty prefix, the records of the cluster or of
    /// this identity have reached their limit.
    case recordQuotaExceeded(prefix: String)
    /// The name is in a ``ReservedNamespace``, which does not allow the command.
    case nameReserved
    /// The worker names another number of partitions than the members and owners of its group.
    case partitionCountMismatch(current: Int)
    /// No rule gives this identity the right to this lease or prefix. For reads, `readable` has the prefixes of the
    /// names that it may read.
    case denied(identity: String, Right, name: String, readable: [String] = [])
    /// An error of a newer node. Only decoding creates it.
    case unrecognized(number: UInt8, ErrorClass)

    /// The claim that holds the lease.
    package struct CurrentHolder: Hashable, Sendable {
        package var name: String
        /// The label of the holder that has held the lease longest.
        package var holder: String
        package var token: FencingToken
        /// How long the holder's claim lasts unless it is renewed, measured from the entry that refused the command.
        package var remaining: Nanoseconds
        /// The label of the first waiter, if the holders would allow the acquire, and only the queue does not.
        package var waiter = ""
        /// Whether nobody holds the lease. The other fields then describe the lock-delay of a former holder.
        package var isLockDelay = false

        package init(name: String, holder: String, token: FencingToken, remaining: Nanoseconds) {
            self.name = name
            self.holder = holder
            self.token = token
            self.remaining = remaining
        }
    }

    /// The name of the code.
    package var code: String { errorCode.rawValue }

    package var errorClass: ErrorClass {
        if case .unrecognized(_, let errorClass) = self { errorClass } else { errorCode.errorClass }
    }

    package var errorCode: ErrorCode {
        switch self {
        case .unrecognized: .unrecognized
        case .nameInvalid: .nameInvalid
        case .holderInvalid: .nameInvalid
        case .valueTooLong: .tooLarge
        case .ttlOutOfRange: .ttlOutOfRange
        case .capacityMismatch: .capacityMismatch
        case .notSupported: .notSupported
        case .held: .held
        case .claimUnknown: .claimUnknown
        case .ended: .lost
        case .requestExpired: .requestExpired
        case .requestReused: .keyReused
        case .overloaded: .overloaded
        case .stateFull: .stateFull
        case .quarantined: .quarantined
        case .paused: .paused
        case .malformed, .settingInvalid: .usage
        case .notWaiting: .transferRefused
        case .transferBlocked: .transferRefused
        case .quotaExceeded, .recordQuotaExceeded: .quotaExceeded
        case .budgetExceeded: .budgetExceeded
        case .budgetInvalid: .usage
        case .alreadyDone: .alreadyDone
        case .attemptsExhausted: .attemptsExhausted
        case .denied: .denied
        case .recordTooLong: .tooLarge
        case .versionMismatch: .versionMismatch
        case .versionRequired: .versionRequired
        case .nameReserved: .nameInvalid
        case .partitionCountMismatch: .partitionCountMismatch
        }
    }

    /// Whether the refusal applies to this attempt only. Such an outcome is not stored, and a retry of the same request
    /// may succeed.
    package var isAttemptSpecific: Bool {
        switch self {
        case .requestExpired, .requestReused, .overloaded, .quarantined, .malformed, .quotaExceeded,
            .recordQuotaExceeded, .denied, .stateFull, .paused, .unrecognized:
            true
        default: false
        }
    }
}

/// The encoding of an error: number 1, class 1, length of the details 4, then the details by error
///
///     ttlOutOfRange   minimum 8, maximum 8
///     quarantined     remaining time 8
///     paused          ``Pause``
///     held            token 8, remaining time 8, name, label and waiter with a two-byte length each, lock-delay 1
///     ended           reason 1, detail length 2, detail
///     quotaExceeded   limit 8, prefix with a two-byte length
///     budgetExceeded  available 4, expected 4, service with a two-byte length
///     alreadyDone     ``Completion``
///     attemptsExhausted    ``FailedAttempts``
///     stateFull       ``StateKind`` 1
///     versionMismatch      version 8
///     partitionCountMismatch  count 2
///     recordQuotaExceeded  prefix with a two-byte length
///     denied          right 1, identity and name with a two-byte length each, count 1, readable prefixes like the name
extension LeaseError {
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(number)
        bytes.append(errorClass.rawValue)
        bytes.append(uint32: 0)
        let start = bytes.count
        encodeDetails(into: &bytes)
        bytes.overwrite(uint32: UInt32(bytes.count - start), at: start - 4)
    }

    private func encodeDetails(into bytes: inout [UInt8]) {
        switch self {
        case .ttlOutOfRange(let minimum, let maximum):
            bytes.append(uint64: UInt64(bitPattern: minimum.rawValue))
            bytes.append(uint64: UInt64(bitPattern: maximum.rawValue))
        case .held(let held):
            bytes.append(uint64: held.token.rawValue)
            bytes.append(uint64: UInt64(bitPattern: held.remaining.rawValue))
            bytes.append(prefixedText: held.name)
            bytes.append(prefixedText: held.holder)
            bytes.append(prefixedText: held.waiter)
            bytes.append(held.isLockDelay ? 1 : 0)
        case .ended(let reason, _):
            bytes.append(reason.rawValue)
            bytes.append(uint16: 0)
        case .quarantined(let remaining): bytes.append(uint64: UInt64(bitPattern: remaining.rawValue))
        case .quotaExceeded(let prefix, let limit):
            bytes.append(uint64: limit)
            bytes.append(prefixedText: prefix)
        case .budgetExceeded(let service, let available, let expected):
            bytes.append(uint32: available)
            bytes.append(uint32: expected)
            bytes.append(prefixedText: service)
        case .alreadyDone(let completion): completion.encode(into: &bytes)
        case .attemptsExhausted(let attempts): attempts.encode(into: &bytes)
        case .paused(let pause): pause.encode(into: &bytes)
        case .stateFull(let kind): bytes.append(kind.rawValue)
        case .versionMismatch(let version): bytes.append(uint64: version)
        case .partitionCountMismatch(let count): bytes.append(uint16: UInt16(clamping: count))
        case .recordQuotaExceeded(let prefix): bytes.append(prefixedText: prefix)
        case .denied(let identity, let right, let name, let readable):
            bytes.append(right.rawValue)
            bytes.append(prefixedText: identity)
            bytes.append(prefixedText: name)
            bytes.append(UInt8(clamping: readable.count))
            for prefix in readable.prefix(Int(UInt8.max)) { bytes.append(prefixedText: prefix) }
        default: break
        }
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        let number = try reader.byte()
        let errorClass = try ErrorClass(decoding: &reader)
        var details = ByteReader(try reader.slice(Int(try reader.uint32())))
        try self.init(number: number, errorClass, details: &details)
    }

    /// Ignores details after the known ones, so that a later version can add some.
    private init(number: UInt8, _ errorClass: ErrorClass, details reader: inout ByteReader) throws(ByteDecodingError) {
        switch number {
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
            let name = try reader.prefixedText()
            var held = CurrentHolder(name: name, holder: try reader.prefixedText(), token: token, remaining: remaining)
            held.waiter = try reader.prefixedText()
            held.isLockDelay = try reader.byte() != 0
            self = .held(held)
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
            self = .quotaExceeded(prefix: try reader.prefixedText(), limit: limit)
        case 18:
            let available = try reader.uint32()
            let expected = try reader.uint32()
            self = .budgetExceeded(service: try reader.prefixedText(), available: available, expected: expected)
        case 19: self = .budgetInvalid
        case 20: self = .alreadyDone(try Completion(decoding: &reader))
        case 21:
            guard let right = Right(rawValue: try reader.byte()) else { throw .unsupported }
            let identity = try reader.prefixedText()
            let name = try reader.prefixedText()
            var readable: [String] = []
            for _ in 0..<(try reader.byte()) { readable.append(try reader.prefixedText()) }
            self = .denied(identity: identity, right, name: name, readable: readable)
        case 22: self = .recordTooLong
        case 23: self = .versionMismatch(current: try reader.uint64())
        case 24: self = .versionRequired
        case 25: self = .recordQuotaExceeded(prefix: try reader.prefixedText())
        case 26: self = .nameReserved
        case 27: self = .partitionCountMismatch(current: Int(try reader.uint16()))
        case 28: self = .transferBlocked
        case 29: self = .stateFull(StateKind(rawValue: try reader.byte()) ?? .leases)
        case 30: self = .attemptsExhausted(try FailedAttempts(decoding: &reader))
        case 31: self = .paused(try Pause(decoding: &reader))
        default: self = .unrecognized(number: number, errorClass)
        }
    }

    private var number: UInt8 {
        switch self {
        case .unrecognized(let number, _): number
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
        case .partitionCountMismatch: 27
        case .transferBlocked: 28
        case .stateFull: 29
        case .attemptsExhausted: 30
        case .paused: 31
        }
    }
}
