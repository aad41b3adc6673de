package import LeaseholdBase

/// How long an acquire waits for a lease that is held.
package enum Wait: Hashable, Sendable {
    /// Does not wait. The answer is ``LeaseError/held(_:)``.
    case none
    /// Waits in the queue for at most this long, in log time.
    case upTo(Nanoseconds)
    /// Waits in the queue for as long as the claim is renewed.
    case forever

    /// The wait in nanoseconds: 0 for `none`, all bits set for `forever`.
    var encoded: UInt64 {
        switch self {
        case .none: 0
        case .upTo(let time): UInt64(max(1, time.rawValue))
        case .forever: .max
        }
    }

    init(encoded: UInt64) {
        self = encoded == 0 ? .none : encoded == .max ? .forever : .upTo(Nanoseconds(Int64(clamping: encoded)))
    }
}

package struct Acquire: Hashable, Sendable {
    package var name: String
    /// A label for people. Two claims with the same label are separate claims (trap 64).
    package var holder: String
    /// How long the claim lives without a renewal, in log time.
    package var ttl: Nanoseconds
    /// A value that observers can read; up to 4 KiB.
    package var value: [UInt8]
    /// The claim holds only while at most this many slots are taken, including its own: at least 1,
    /// ``Limits/shared`` or ``Limits/unlimited``.
    package var capacity: UInt32
    /// How long to wait in the queue.
    package var wait: Wait
    /// How long the slot stays taken after an involuntary end, for resources that cannot check tokens. For a service
    /// member: how long the service expects the member back.
    package var lockDelay: Nanoseconds
    /// Grants the lease only while enough members of a service are available.
    package var budget: BudgetRule?
    /// Set for the run of a scheduled job. Requires capacity 1.
    package var job: JobRequest?
    /// Whether a grant is answered with the record of the lease (``GrantedRecord``).
    package var wantsRecord = false
    /// The worker of a partition group that registers, or acquires a partition. Such a claim has no lock-delay, budget
    /// or job, and a registration does not wait.
    package var worker: GroupWorker?
    /// A random number that was drawn for this acquire, or zero. Copies of one process use the same request IDs. With
    /// different numbers, one gets ``LeaseError/requestReused`` instead of the other's grant.
    package var nonce: UInt64 = 0
    /// Replaces a longer ``ttl`` while the claim waits, so that a waiter that dies blocks the lease only briefly. The
    /// first renewal after the grant gives the full TTL. Within ``Limits/ttl``.
    package var waitingTTL: Nanoseconds?

    /// How long the claim lives without a renewal while it waits.
    package var ttlInQueue: Nanoseconds { min(ttl, waitingTTL ?? ttl) }

    package init(
        name: String, holder: String, ttl: Nanoseconds, value: [UInt8] = [], capacity: UInt32 = 1,
        wait: Wait = .none, lockDelay: Nanoseconds = .zero, budget: BudgetRule? = nil,
        job: JobRequest? = nil
    ) {
        self.name = name
        self.holder = holder
        self.ttl = ttl
        self.value = value
        self.capacity = capacity
        self.wait = wait
        self.lockDelay = lockDelay
        self.budget = budget
        self.job = job
    }
}

/// An ``Acquire`` read in place.
package struct AcquireView: ~Escapable {
    package let name: RawSpan
    package let holder: RawSpan
    package let value: RawSpan
    package var ttl: Nanoseconds
    package let lockDelay: Nanoseconds
    package var capacity: UInt32 = 1
    package var wait = Wait.none
    /// The disruption budget, without its service.
    package var budget: PackedBudgetRule?
    /// The service of the budget, or empty.
    package let service: RawSpan
    /// The run of a job, without its occurrence.
    package var job: JobTerms?
    /// The occurrence of the job, or empty.
    package let occurrence: RawSpan
    package var worker: GroupWorker?
    package var nonce: UInt64 = 0
    package var waitingTTL: Nanoseconds?

    /// The bit of the options that announces a job.
    fileprivate static var hasJob: UInt8 { 0x80 }
    /// The bit of the options that announces a worker.
    fileprivate static var hasWorker: UInt8 { 0x40 }
    /// The bit of the options that announces a nonce.
    fileprivate static var hasNonce: UInt8 { 0x20 }
    /// The bit of the options that announces a waiting TTL.
    fileprivate static var hasWaitingTTL: UInt8 { 0x10 }

    @_lifetime(copy reader)
    init(_ reader: inout ByteReader) throws(ByteDecodingError) {
        ttl = try reader.duration()
        wait = Wait(encoded: try reader.uint64())
        lockDelay = try reader.duration()
        capacity = try reader.uint32()
        let options = try reader.byte()
        let (nameBytes, holderBytes) = (Int(try reader.uint16()), Int(try reader.uint16()))
        let valueBytes = Int(try reader.uint32())
        name = try reader.slice(nameBytes)
        holder = try reader.slice(holderBytes)
        value = try reader.slice(valueBytes)
        let budgetKind = options & ~(Self.hasJob | Self.hasWorker | Self.hasNonce | Self.hasWaitingTTL)
        if budgetKind > 0 { budget = try PackedBudgetRule(budgetKind, &reader) }
        service = try reader.slice(budgetKind > 0 ? Int(try reader.uint16()) : 0)
        if options & Self.hasWorker != 0 { worker = try GroupWorker(decoding: &reader) }
        let isRun = options & Self.hasJob != 0
        if isRun { job = try JobTerms(decoding: &reader) }
        occurrence = try reader.slice(isRun ? Int(try reader.uint16()) : 0)
        if options & Self.hasWaitingTTL != 0 { waitingTTL = try reader.duration() }
        if options & Self.hasNonce != 0 { nonce = try reader.uint64() }
    }

    /// Creates the acquire that is part of the write of a record: with capacity 1, without waiting.
    @_lifetime(copy write)
    package init(_ write: borrowing RecordWriteView) {
        name = write.claim.name
        holder = write.holder
        value = RawSpan()
        service = RawSpan()
        occurrence = RawSpan()
        ttl = write.claimTTL
        lockDelay = write.lockDelay
    }

    func validationError(under settings: Settings) -> LeaseError? {
        if let error = name.leaseNameError { return error }
        guard (1...Limits.holderBytes).contains(holder.byteCount), holder.isPrintableText else {
            return .holderInvalid
        }
        if value.byteCount > Limits.valueBytes { return .valueTooLong }
        if let error = settings.error(forTTL: ttl) { return error }
        guard capacity > 0, lockDelay <= Limits.ttl.upperBound else { return .malformed }
        if let waitingTTL, !Limits.ttl.contains(waitingTTL) { return .malformed }
        if let job {
            guard job.isValid, occurrence.isOccurrence, capacity == 1 else { return .malformed }
        }
        if let worker {
            guard worker.mayClaim(name, capacity: capacity), lockDelay == .zero, budget == nil, job == nil,
                capacity == 1 || wait == .none
            else { return .malformed }
        }
        guard let budget else { return nil }
        // A lease that depends on its own members could never be granted.
        guard budget.isValid, !service.hasSameBytes(as: name) else { return .budgetInvalid }
        return service.leaseNameError
    }
}

/// Layout: TTL 8, wait 8, lock-delay 8, capacity 4, options 1, name length 2, holder length 2, value length 4, name,
/// holder, value. The options are the ``PackedBudgetRule/Kind`` or zero, plus 16 with a waiting TTL, 32 with a nonce, 64
/// with a worker and 128 with a job. A budget adds amount 4, member 8, service length 2, service. A worker adds ID 8,
/// count 2. A job adds ``JobTerms``, occurrence length 2, occurrence. Then follow the waiting TTL 8 and the nonce 8.
extension Acquire {
    init(_ view: borrowing AcquireView, wantsRecord: Bool) {
        self.init(
            name: Text.string(view.name), holder: Text.string(view.holder), ttl: view.ttl, value: view.value.array,
            capacity: view.capacity, wait: view.wait, lockDelay: view.lockDelay,
            budget: view.budget.map { BudgetRule($0, of: Text.string(view.service)) },
            job: view.job.map { JobRequest(Text.string(view.occurrence), terms: $0) })
        self.wantsRecord = wantsRecord
        (worker, nonce, waitingTTL) = (view.worker, view.nonce, view.waitingTTL)
    }

    func encode(into bytes: inout [UInt8]) {
        let value = value.prefix(Int(UInt16.max))
        bytes.append(duration: ttl)
        bytes.append(uint64: wait.encoded)
        bytes.append(duration: lockDelay)
        bytes.append(uint32: capacity)
        let terms = budget.map { PackedBudgetRule($0) }
        var options = terms?.kind.rawValue ?? 0
        if worker != nil { options |= AcquireView.hasWorker }
        if job != nil { options |= AcquireView.hasJob }
        if nonce != 0 { options |= AcquireView.hasNonce }
        if waitingTTL != nil { options |= AcquireView.hasWaitingTTL }
        bytes.append(options)
        bytes.append(uint16: UInt16(clamping: name.utf8.count))
        bytes.append(uint16: UInt16(clamping: holder.utf8.count))
        bytes.append(uint32: UInt32(value.count))
        bytes.append(startOf: name)
        bytes.append(startOf: holder)
        bytes.append(contentsOf: value)
        if let terms, let budget {
            terms.encodeAmountAndMember(into: &bytes)
            bytes.append(prefixedText: budget.service)
        }
        worker?.encode(into: &bytes)
        if let job {
            job.terms.encode(into: &bytes)
            bytes.append(prefixedText: job.occurrence)
        }
        if let waitingTTL { bytes.append(duration: waitingTTL) }
        if nonce != 0 { bytes.append(uint64: nonce) }
    }
}
