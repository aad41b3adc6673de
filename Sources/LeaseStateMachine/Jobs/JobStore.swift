internal import LeaseModel
internal import LeaseholdBase

/// All scheduled jobs, with indexes by name and in the order of eviction.
///
/// A copy shares its memory with the original. The first change after a copy takes O(jobs) for the references.
struct JobStore: Sendable {
    private var jobs: [Job?] = []
    private var freeSlots: [JobSlot] = []
    private var byName = JobOrder { $0.name }
    private var byEviction = JobOrder { $0.evictionKey }
    /// An identity has no control characters, so the zero ends it.
    private var byOwnerAndEviction = JobOrder { $0.owner + [0] + $0.evictionKey }
    /// For each slot.
    private var deadlines: [JobDeadlines] = []
    /// The number and weight of the jobs of each identity.
    private(set) var identityUsage: IdentityUsage
    /// The sum of the hashes of all jobs.
    private(set) var digest: UInt128 = 0

    init(hash: SeededHash) { identityUsage = IdentityUsage(hash: hash) }

    var count: Int { byName.count }

    // MARK: Lookups

    /// - Complexity: O(log jobs).
    func job(named name: RawSpan) -> Job? { byName.slot(withKey: name, in: jobs).flatMap { jobs[$0.index] } }

    /// Calls the closure for the jobs whose names begin with `prefix` and come after `after`, in byte order, until it
    /// returns false.
    func visit(prefix: RawSpan, after: RawSpan = RawSpan(), _ body: (Job) -> Bool) {
        let startsAfter = after.byteCount > 0 && !after.precedes(prefix)
        byName.visit(from: startsAfter ? after : prefix, strictly: startsAfter, in: jobs) { job in
            unsafe job.name.span.bytes.hasPrefix(prefix) && body(job)
        }
    }

    /// The job with the earliest ``Job/evictableAt``, and among those with the first name.
    /// - Parameter owner: An identity, or nil for the jobs of all.
    /// - Complexity: O(log jobs).
    func firstToEvict(of owner: [UInt8]?) -> Job? {
        var first: Job?
        let (order, start) = owner.map { (byOwnerAndEviction, $0 + [0]) } ?? (byEviction, [])
        unsafe order.visit(from: start.span.bytes, strictly: false, in: jobs) { job in
            if owner == nil || job.owner == owner { first = job }
            return false
        }
        return first
    }

    /// Calls the closure for the jobs that need attention unless a run holds their lease or waits for it.
    /// - Complexity: O(jobs), but only the deadlines of the others are read.
    func visit(needingAttentionAt logTime: LogTime, _ wallTime: WallTime, _ body: (Job, JobDeadlines) -> Void) {
        for index in deadlines.indices where deadlines[index].needsAttention(at: logTime, wallTime) {
            if let job = jobs[index] { body(job, deadlines[index]) }
        }
    }

    // MARK: Changes

    /// Adds a job, or replaces the one with the same name.
    mutating func store(_ job: Job) {
        unsafe remove(named: job.name.span.bytes)
        if freeSlots.isEmpty {
            freeSlots.append(JobSlot(UInt32(jobs.count)))
            jobs.append(nil)
            deadlines.append(.none)
        }
        let slot = freeSlots.removeLast()
        jobs[slot.index] = job
        byName.insert(job, at: slot, in: jobs)
        byEviction.insert(job, at: slot, in: jobs)
        byOwnerAndEviction.insert(job, at: slot, in: jobs)
        deadlines[slot.index] = JobDeadlines(job)
        unsafe identityUsage.add(count: 1, bytes: job.weight, for: job.owner.span.bytes)
        digest &+= job.digest
    }

    /// Removes the job with a name. Returns whether there was one.
    @discardableResult mutating func remove(named name: RawSpan) -> Bool {
        guard let slot = byName.slot(withKey: name, in: jobs), let job = jobs[slot.index].take() else { return false }
        freeSlots.append(slot)
        byName.remove(job, at: slot)
        byEviction.remove(job, at: slot)
        byOwnerAndEviction.remove(job, at: slot)
        deadlines[slot.index] = .none
        unsafe identityUsage.add(count: -1, bytes: -job.weight, for: job.owner.span.bytes)
        digest &-= job.digest
        return true
    }

    /// Returns a description of each violated invariant.
    func violations() -> [String] {
        var violations: [String] = []
        var (sum, stored): (UInt128, Int) = (0, 0)
        for case (let index, let job?) in jobs.enumerated() {
            let slot = JobSlot(UInt32(index))
            (sum, stored) = (sum &+ job.digest, stored + 1)
            let isIndexed = [byName, byEviction, byOwnerAndEviction].allSatisfy { order in
                unsafe order.slot(withKey: order.key(job).span.bytes, in: jobs) == slot
            }
            if !isIndexed { violations.append("the job in slot \(slot) is missing in an index") }
        }
        let counts = [byName.count, byEviction.count, byOwnerAndEviction.count]
        if counts.contains(where: { $0 != stored }) { violations.append("\(stored) jobs have \(counts) index entries") }
        if deadlines != jobs.map({ $0.map(JobDeadlines.init) ?? .none }) {
            violations.append("the deadlines of the jobs are wrong")
        }
        if sum != digest { violations.append("the digest of the jobs is wrong") }
        return violations
    }
}

extension Job {
    /// Sorts by ``evictableAt``, and then by name.
    fileprivate var evictionKey: [UInt8] {
        var key: [UInt8] = []
        key.reserveCapacity(8 + name.count)
        key.append(uint64: evictableAt.rawValue.byteSwapped)
        return key + name
    }
}

/// The slots of jobs in the byte order of a key that is unique for each job. The keys are computed, not stored.
private struct JobOrder: Sendable {
    let key: @Sendable (Job) -> [UInt8]
    private var index = NameIndex<Job>()

    init(key: @escaping @Sendable (Job) -> [UInt8]) { self.key = key }

    var count: Int { index.count }

    func slot(withKey key: RawSpan, in jobs: [Job?]) -> JobSlot? {
        guard let slot = index.closest(to: key) else { return nil }
        return difference(between: key, and: slot, in: jobs) == nil ? slot : nil
    }

    func visit(from start: RawSpan, strictly: Bool, in jobs: [Job?], _ body: (Job) -> Bool) {
        let difference = index.closest(to: start).flatMap { self.difference(between: start, and: $0, in: jobs) }
        var cursor = index.cursor(from: start, strictly: strictly, difference: difference)
        while let slot = index.next(&cursor), let job = jobs[slot.index], body(job) {}
    }

    mutating func insert(_ job: Job, at slot: JobSlot, in jobs: [Job?]) {
        let bytes = key(job)
        let key = unsafe bytes.span.bytes
        let path = index.path(to: key)
        let difference = path.slot.flatMap { self.difference(between: key, and: JobSlot($0), in: jobs) }
        index.insert(slot, key: key, difference: difference, at: path)
    }

    mutating func remove(_ job: Job, at slot: JobSlot) {
        let bytes = key(job)
        unsafe index.remove(slot, key: bytes.span.bytes)
    }

    private func difference(between other: RawSpan, and slot: JobSlot, in jobs: [Job?]) -> CriticalBit? {
        guard let job = jobs[slot.index] else { preconditionFailure("an indexed slot is in use") }
        let bytes = key(job)
        return unsafe CriticalBit(between: other, and: bytes.span.bytes)
    }
}
