internal import LeaseModel
internal import LeaseholdBase

/// The last recorded success of the work under a lease.
struct CompletionRow: BitwiseCopyable, Sendable {
    var claimID: ClaimID
    var token: FencingToken
    /// When the acquire was applied. The period counts from here, so that neither a long run nor a failover to another
    /// machine delays the next run.
    var requestedAt: LogTime
    /// The period named by the acquire.
    var period: Nanoseconds
    /// When the lease was granted and when the work succeeded, in wall-clock time.
    var startedAt: WallTime
    var endedAt: WallTime
    /// The neighbors in the order of recording.
    var earlier = CompletionSlot.none
    var later = CompletionSlot.none
    var nameSlot: UInt32 = 0
    var holderSlot: UInt32 = 0
    var principalSlot: UInt32 = 0
    var nameLength: UInt8 = 0
    var holderLength: UInt8 = 0
    var principalLength: UInt8 = 0

    /// From this time on, the success satisfies no acquire.
    var expiresAt: LogTime { requestedAt + Self.coveredTime(ofPeriod: period) }

    /// Whether the success satisfies an acquire made at `time` with this period. The shorter of the two periods counts,
    /// because repeating work is better than skipping it.
    func satisfies(requestAt time: LogTime, oncePer period: Nanoseconds) -> Bool {
        time < requestedAt + Self.coveredTime(ofPeriod: min(period, self.period))
    }

    /// Three quarters of the period. With the full period, the next scheduled run would be skipped on a machine whose
    /// clock is ahead.
    private static func coveredTime(ofPeriod period: Nanoseconds) -> Nanoseconds { period / 4 * 3 }
}

/// The last success for each lease whose work is needed once per period. It outlives the lease, and is removed when it
/// no longer satisfies any acquire. About 150 bytes per lease.
struct CompletionStore: Sendable {
    var completions = Table<CompletionRow>()
    private var texts = ByteArena()
    private var completionByName = HashIndex<CompletionRow>(segmentBits: 4)
    /// Successes by expiration time.
    private var expirations = TimeIndex<CompletionRow>()
    /// The first and last success in the order of recording.
    private(set) var earliest = CompletionSlot.none
    private var latest = CompletionSlot.none
    /// The sum of the hashes of the contents.
    private(set) var digest: UInt128 = 0
    /// The number of successes of each principal.
    private(set) var principalUsage: PrincipalUsage
    private let hash: SeededHash

    init(hash: SeededHash) {
        self.hash = hash
        principalUsage = PrincipalUsage(hash: hash)
    }

    var count: Int { completions.count }

    func completion(named name: RawSpan) -> CompletionSlot? {
        var probe = completionByName.probe(hash(name))
        while let slot = completionByName.next(&probe) {
            if self.name(slot).hasSameBytes(as: name) { return slot }
        }
        return nil
    }

    @_lifetime(borrow self)
    func name(_ slot: CompletionSlot) -> RawSpan {
        texts.bytes(completions[slot].nameSlot, length: Int(completions[slot].nameLength))
    }

    @_lifetime(borrow self)
    func holder(_ slot: CompletionSlot) -> RawSpan {
        texts.bytes(completions[slot].holderSlot, length: Int(completions[slot].holderLength))
    }

    /// Empty without an identity.
    @_lifetime(borrow self)
    func principal(_ slot: CompletionSlot) -> RawSpan {
        texts.bytes(completions[slot].principalSlot, length: Int(completions[slot].principalLength))
    }

    /// The success as reported to clients.
    func view(_ slot: CompletionSlot) -> Completion {
        let row = completions[slot]
        return Completion(
            claimID: row.claimID, token: row.token, holder: Text.string(holder(slot)),
            startedAt: row.startedAt, endedAt: row.endedAt)
    }

    // MARK: Changes

    /// Records the success of a claim's work, and replaces an earlier success of the same lease.
    mutating func record(
        _ claim: ClaimSlot, of claimStore: borrowing ClaimStore, for principal: RawSpan, at stamp: EntryStamp
    ) {
        let row = claimStore.claims[claim]
        let details = claimStore.details(ofClaim: claim)
        let name = claimStore.name(ofLease: row.lease)
        if let previous = completion(named: name) { remove(previous) }
        var completion = CompletionRow(
            claimID: row.id, token: row.token, requestedAt: details.requestedAt, period: details.oncePer,
            startedAt: row.grantedAtWallTime, endedAt: stamp.wallTime)
        #if PLANTED_BUGS
        if planted(.periodFromRelease) { completion.requestedAt = stamp.logTime }
        #endif
        add(completion, named: name, holder: claimStore.holder(ofClaim: claim), principal: principal)
        if completions.count > Limits.completions, let next = expirations.first { remove(next.slot) }
    }

    /// Adds a success for a lease without one. The store fills in the fields of the row that refer to texts and
    /// neighbors.
    mutating func add(_ completion: CompletionRow, named name: RawSpan, holder: RawSpan, principal: RawSpan) {
        var completion = completion
        completion.nameSlot = texts.insert(name)
        completion.nameLength = UInt8(truncatingIfNeeded: name.byteCount)
        completion.holderSlot = texts.insert(holder)
        completion.holderLength = UInt8(truncatingIfNeeded: holder.byteCount)
        completion.principalSlot = texts.insert(principal)
        completion.principalLength = UInt8(truncatingIfNeeded: principal.byteCount)
        principalUsage.add(count: 1, for: principal)
        completion.earlier = latest
        let slot = completions.insert(completion)
        if latest == .none { earliest = slot } else { completions[latest].later = slot }
        latest = slot
        completionByName.insert(slot, hash: hash(name))
        expirations.insert(slot, key: completion.expiresAt.rawValue, tie: completion.claimID.rawValue)
        digest &+= hashOfCompletion(slot)
    }

    /// Removes up to `count` successes that no longer satisfy any acquire.
    mutating func removeExpiredCompletions(before time: LogTime, atMost count: Int) {
        for _ in 0..<count {
            guard let next = expirations.first, next.key <= time.rawValue else { return }
            remove(next.slot)
        }
    }

    mutating func removeAll() { self = CompletionStore(hash: hash) }

    private mutating func remove(_ slot: CompletionSlot) {
        digest &-= hashOfCompletion(slot)
        let completion = completions[slot]
        completionByName.remove(slot, hash: hash(name(slot)))
        expirations.remove(slot)
        let (earlier, later) = (completion.earlier, completion.later)
        if earlier == .none { earliest = later } else { completions[earlier].later = later }
        if later == .none { latest = earlier } else { completions[later].earlier = earlier }
        texts.remove(completion.nameSlot, length: Int(completion.nameLength))
        texts.remove(completion.holderSlot, length: Int(completion.holderLength))
        let principalLength = Int(completion.principalLength)
        principalUsage.add(count: -1, for: 0..<principalLength, ofText: completion.principalSlot, in: texts)
        texts.remove(completion.principalSlot, length: principalLength)
        completions.remove(slot)
    }

    private func hashOfCompletion(_ slot: CompletionSlot) -> UInt128 {
        let completion = completions[slot]
        var hash = StateHash(.completion)
        hash.add(completion.claimID.rawValue)
        hash.add(completion.token.rawValue)
        hash.add(completion.requestedAt.rawValue)
        hash.add(UInt64(bitPattern: completion.period.rawValue))
        hash.add(name(slot))
        hash.add(holder(slot))
        if completion.principalLength > 0 { hash.add(principal(slot)) }
        return hash.value
    }

    /// Returns a description of each violated invariant.
    func violations() -> [String] {
        var violations = expirations.violations()
        var sum: UInt128 = 0
        var count = 0
        var previous = CompletionSlot.none
        var next = earliest
        while next != .none, count <= completions.count {
            let row = completions[next]
            count += 1
            sum &+= hashOfCompletion(next)
            if row.earlier != previous { violations.append("completion \(row.claimID) has a wrong neighbor") }
            if completion(named: name(next)) != next { violations.append("completion \(row.claimID) is not found") }
            if expirations.entry(of: next)?.key != row.expiresAt.rawValue {
                violations.append("completion \(row.claimID) expires at the wrong time")
            }
            previous = next
            next = row.later
        }
        if latest != previous || count != completions.count || expirations.count != count
            || completionByName.count != count
        {
            violations.append("\(count) of \(completions.count) successes are in the list")
        }
        if sum != digest { violations.append("the digest of the successes is wrong") }
        return violations
    }
}
