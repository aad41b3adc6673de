internal import LeaseModel
internal import LeaseholdBase

/// The scheduled jobs as of a snapshot.
struct JobCapture: Sendable {
    private let store: JobStore
    /// The name of the last job that was written.
    private var lastName: [UInt8] = []
    /// The sum of the hashes of the items that were encoded.
    private(set) var digest: UInt128 = 0

    init(_ store: JobStore) { self.store = store }

    /// Writes jobs until the limit of this turn is reached. Returns whether all are written.
    mutating func write(into chunks: inout SnapshotChunkWriter) -> Bool {
        let (store, after) = (store, lastName)
        var isDone = true
        unsafe store.visit(prefix: RawSpan(), after: after.span.bytes) { job in
            isDone = !chunks.hasReachedTurnLimit
            guard isDone else { return false }
            let item = job.snapshotItem
            digest &+= job.digest
            unsafe chunks.add(item.span.bytes, to: .tenures)
            lastName = job.name
            return true
        }
        return isDone
    }
}

extension Job {
    fileprivate var snapshotItem: [UInt8] {
        var bytes: [UInt8] = []
        let start = SnapshotFormat.beginItem(.job, in: &bytes)
        bytes.append(uint64: UInt64(bitPattern: period.rawValue))
        bytes.append(uint64: awaitedSince.rawValue)
        bytes.append(uint64: lastRunAt.rawValue)
        unsafe bytes.append(shortBytes: name.span.bytes)
        unsafe bytes.append(shortBytes: owner.span.bytes)
        lastSuccess.encode(into: &bytes)
        lastFailure.encode(into: &bytes)
        bytes.append(UInt8(completions.count))
        for run in completions { run.encode(into: &bytes) }
        bytes.append(UInt8(failures.count))
        for attempts in failures { attempts.encode(into: &bytes) }
        bytes += encodedLedger
        SnapshotFormat.endItem(start, in: &bytes)
        return bytes
    }
}

extension SnapshotLoader {
    mutating func readJob(_ body: inout ByteReader) throws {
        let period = Nanoseconds(Int64(clamping: try body.uint64()))
        let (awaitedSince, lastRunAt) = (LogTime(try body.uint64()), LogTime(try body.uint64()))
        let name = try body.slice(Int(try body.uint16()))
        let owner = try body.slice(Int(try body.uint16()))
        var job = Job(
            name: name.array, owner: owner.array, period: period, awaitedSince: awaitedSince, lastRunAt: lastRunAt,
            lastSuccess: try JobRun?(decoding: &body), lastFailure: try JobRun?(decoding: &body))
        for _ in 0..<(try body.byte()) { job.completions.append(try Completion(decoding: &body)) }
        for _ in 0..<(try body.byte()) { job.failures.append(try FailedAttempts(decoding: &body)) }
        if machine.settings.hasLevel2, body.remaining > 0 { try readLedger(&body, into: &job) }
        guard name.leaseNameError == nil, machine.jobStore.job(named: name) == nil,
            owner.byteCount <= Limits.identityBytes, owner.isPrintableText,
            max(job.completions.count, job.failures.count) <= Limits.occurrencesPerJob,
            SettingKey.jobs.range.contains(UInt64(machine.jobStore.count + 1))
        else { throw SnapshotItemError("job exceeds a limit") }
        guard JobTerms(period: period).isValid, awaitedSince <= lastRunAt, lastRunAt <= machine.logTime
        else { throw SnapshotItemError("invalid period or time of a job") }
        let runs = [job.lastSuccess, job.lastFailure].compactMap { $0?.tenure }
        guard job.hasEndedRun || machine.settings.hasLevel3, (runs + job.completions).allSatisfy({ isValid(run: $0) }),
            job.failures.allSatisfy({ $0.count > 0 && JobRequest($0.occurrence).isValid })
        else {
            throw SnapshotItemError("invalid run of a job")
        }
        machine.jobStore.store(job)
    }

    private func readLedger(_ body: inout ByteReader, into job: inout Job) throws {
        job.lastSuccess?.details = try EndDetails(decoding: &body)
        job.lastFailure?.details = try EndDetails(decoding: &body)
        var ledger = Job.Ledger(
            scheduledSuccess: FencingToken(try body.uint64()),
            unrepaired: try body.occurrences().map { UnrepairedFailure($0) })
        let count = Int(try body.uint16())
        guard count <= Limits.hashedOccurrencesPerJob, ledger.unrepaired.count <= Limits.occurrencesPerJob,
            ledger.unrepaired.allSatisfy({ JobRequest($0.occurrence).isValid })
        else { throw SnapshotItemError("job exceeds a limit") }
        ledger.olderCompletions.reserveCapacity(count)
        for _ in 0..<count { ledger.olderCompletions.append(try body.uint64()) }
        defer { job.ledger = ledger }
        guard machine.settings.hasLevel3, body.remaining > 0 else { return }
        for position in ledger.unrepaired.indices {
            ledger.unrepaired[position].request = ClaimID(try body.uint64())
            ledger.unrepaired[position].hasPeriod = try body.byte() != 0
        }
        guard try body.byte() != 0 else { return }
        let dueAt = LogTime(try body.uint64())
        guard dueAt <= machine.logTime + Limits.nextRun else { throw SnapshotItemError("invalid next run of a job") }
        job.nextRun = NextRun(
            dueAt: dueAt, dueAtWallTime: WallTime(try body.uint64()), occurrenceHash: try body.uint64())
    }

    private func isValid(run: Completion) -> Bool {
        let holder = Array(run.holder.utf8)
        guard canHaveIssued(run.token, to: run.claimID), (1...Limits.holderBytes).contains(holder.count) else {
            return false
        }
        return unsafe holder.span.bytes.isPrintableText && JobRequest(run.occurrence).isValid
    }
}
