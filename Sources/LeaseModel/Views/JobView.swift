package import LeaseholdBase

/// One run of a scheduled job: a tenure whose acquire named an occurrence.
package struct JobRun: Hashable, Sendable {
    /// The claim, its holder and its times. They have the same form after a failure as after a success.
    package var tenure: Completion
    /// Why the tenure ended. A failure with `released` is work that its holder has given up.
    package var reason: EndReason
    /// See ``JobTerms/isForced``.
    package var isForced: Bool
    /// Not part of the encoded run: snapshots and responses have it separately.
    package var details: EndDetails

    package init(_ tenure: Completion, reason: EndReason, isForced: Bool, details: EndDetails = EndDetails()) {
        (self.tenure, self.reason, self.isForced) = (tenure, reason, isForced)
        self.details = details
    }
}

/// The run of a scheduled job that holds its lease now.
package struct RunningJob: Hashable, Sendable {
    package var claimID: ClaimID
    package var token: FencingToken
    /// The claim's label.
    package var holder: String
    /// See ``JobTerms/isForced``.
    package var isForced: Bool
    package var details: HolderDetails

    package init(claimID: ClaimID, token: FencingToken, holder: String, isForced: Bool, details: HolderDetails) {
        self.claimID = claimID
        self.token = token
        self.holder = holder
        self.isForced = isForced
        self.details = details
    }

    /// Layout: claim 8, token 8, whether it is forced 1, label with a two-byte length, ``HolderDetails``.
    fileprivate func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: claimID.rawValue, token.rawValue)
        bytes.append(isForced ? 1 : 0)
        bytes.append(prefixedText: holder)
        details.encode(into: &bytes)
    }

    fileprivate init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        claimID = ClaimID(try reader.uint64())
        token = FencingToken(try reader.uint64())
        isForced = try reader.byte() != 0
        holder = try reader.prefixedText()
        details = try HolderDetails(decoding: &reader)
    }
}

/// Layout: reason 1 (zero for no run, and then nothing else), whether it was forced 1, ``Completion``.
extension JobRun? {
    package func encode(into bytes: inout [UInt8]) {
        guard let run = self else { return bytes.append(0) }
        bytes.append(run.reason.rawValue)
        bytes.append(run.isForced ? 1 : 0)
        run.tenure.encode(into: &bytes)
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        let number = try reader.byte()
        guard number > 0 else {
            self = nil
            return
        }
        guard let reason = EndReason(rawValue: number) else { throw .unsupported }
        let isForced = try reader.byte() != 0
        self = JobRun(try Completion(decoding: &reader), reason: reason, isForced: isForced)
    }
}

/// The next run of a job, as the latest request has stated it.
package struct NextRunView: Hashable, Sendable {
    /// When the run is due by the wall clock of the node that led then.
    package var dueAt: WallTime
    /// Whether the job's latest run has not started: this one is long due, or the one before it has given up waiting.
    package var isMissed: Bool

    package init(dueAt: WallTime, isMissed: Bool) {
        self.dueAt = dueAt
        self.isMissed = isMissed
    }
}

/// A scheduled job as reported to clients. It has a run, which may still be running, or a next run.
package struct JobView: Hashable, Sendable {
    /// The name of its lease.
    package var name: String
    /// The period of the last scheduled success, or else the first that any run has named, or zero.
    package var period: Nanoseconds
    package var lastSuccess: JobRun?
    package var lastFailure: JobRun?
    /// The completed occurrences that the cluster remembers in full, newest first.
    package var done: [String]
    /// The log time until the job is overdue. Zero or negative if it is. Zero without a period.
    package var overdueIn: Nanoseconds
    package var running: RunningJob?
    /// The failed occurrences that keep the job failing, oldest first.
    package var unrepaired: [String] = []
    package var nextRun: NextRunView?
    /// Whether the job fails only because of one failure, whose first retry is running. That raises no alert.
    package var isInFirstRetry = false

    package init(
        name: String, period: Nanoseconds, lastSuccess: JobRun?, lastFailure: JobRun?, done: [String],
        overdueIn: Nanoseconds
    ) {
        (self.name, self.period, self.lastSuccess, self.lastFailure) = (name, period, lastSuccess, lastFailure)
        (self.done, self.overdueIn) = (done, overdueIn)
    }

    package var isOverdue: Bool { period > .zero && overdueIn <= .zero }

    package var isMissed: Bool { nextRun?.isMissed == true }

    /// Whether a failure is not repaired yet.
    package var isFailing: Bool { !unrepaired.isEmpty }

    /// The size of the encoded job with its details, in bytes.
    package var encodedByteCount: Int {
        var bytes: [UInt8] = []
        encode(into: &bytes)
        encodeDetails(into: &bytes)
        encodeAdditions(into: &bytes)
        return bytes.count
    }

    /// Appends a size 1, whether the job is in its first retry 1, and for a next run its time 8 and whether it is
    /// missed 1. Further bytes are skipped.
    fileprivate func encodeAdditions(into bytes: inout [UInt8]) {
        bytes.append(nextRun == nil ? 1 : 10)
        bytes.append(isInFirstRetry ? 1 : 0)
        guard let nextRun else { return }
        bytes.append(uint64: nextRun.dueAt.rawValue)
        bytes.append(nextRun.isMissed ? 1 : 0)
    }

    fileprivate mutating func decodeAdditions(from reader: inout ByteReader) throws(ByteDecodingError) {
        var fields = ByteReader(try reader.slice(Int(try reader.byte())))
        isInFirstRetry = try fields.byte() != 0
        guard fields.remaining > 0 else { return }
        nextRun = NextRunView(dueAt: WallTime(try fields.uint64()), isMissed: try fields.byte() != 0)
    }

    /// Appends the details: the ``EndDetails`` of the last success and the last failure, if they exist; the number of
    /// unrepaired occurrences 1, each with a two-byte length; whether the job is running 1, and if so ``RunningJob``.
    fileprivate func encodeDetails(into bytes: inout [UInt8]) {
        lastSuccess?.details.encode(into: &bytes)
        lastFailure?.details.encode(into: &bytes)
        bytes.append(occurrences: unrepaired)
        bytes.append(running == nil ? 0 : 1)
        running?.encode(into: &bytes)
    }

    fileprivate mutating func decodeDetails(from reader: inout ByteReader) throws(ByteDecodingError) {
        lastSuccess?.details = try EndDetails(decoding: &reader)
        lastFailure?.details = try EndDetails(decoding: &reader)
        unrepaired = try reader.occurrences()
        if try reader.byte() != 0 { running = try RunningJob(decoding: &reader) }
    }

    /// Appends the encoded job: name with a two-byte length, period 8, overdue in 8 (signed), last success,
    /// last failure, number of occurrences 1, each with a two-byte length.
    fileprivate func encode(into bytes: inout [UInt8]) {
        bytes.append(prefixedText: name)
        for time in [period, overdueIn] { bytes.append(uint64: UInt64(bitPattern: time.rawValue)) }
        lastSuccess.encode(into: &bytes)
        lastFailure.encode(into: &bytes)
        bytes.append(occurrences: done)
    }

    fileprivate init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        name = try reader.prefixedText()
        period = try reader.nanoseconds()
        overdueIn = Nanoseconds(Int64(bitPattern: try reader.uint64()))
        (lastSuccess, lastFailure) = (try JobRun?(decoding: &reader), try JobRun?(decoding: &reader))
        done = try reader.occurrences()
    }
}

extension [UInt8] {
    /// Appends a count in one byte, and each occurrence with a two-byte length.
    package mutating func append(occurrences: [String]) {
        append(UInt8(clamping: occurrences.count))
        for occurrence in occurrences.prefix(Int(UInt8.max)) { append(prefixedText: occurrence) }
    }
}

extension ByteReader {
    package mutating func occurrences() throws(ByteDecodingError) -> [String] {
        var occurrences: [String] = []
        for _ in 0..<(try byte()) { occurrences.append(try prefixedText()) }
        return occurrences
    }
}

/// Scheduled jobs in the byte order of their names.
package struct JobViewPage: Hashable, Sendable {
    package var jobs: [JobView]
    /// Whether more jobs follow. The next page starts after the last name of this one.
    package var hasMore: Bool

    package init(jobs: [JobView], hasMore: Bool = false) { (self.jobs, self.hasMore) = (jobs, hasMore) }

    /// Appends the encoded page: whether more jobs follow 1, count 4, then each job.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(hasMore ? 1 : 0)
        bytes.append(uint32: UInt32(clamping: jobs.count))
        for job in jobs { job.encode(into: &bytes) }
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        hasMore = try reader.byte() != 0
        jobs = []
        for _ in 0..<(try reader.uint32()) { jobs.append(try JobView(decoding: &reader)) }
    }

    /// Appends the details of each job. If any job has additions, those of each job follow.
    package func encodeDetails(into bytes: inout [UInt8]) {
        for job in jobs { job.encodeDetails(into: &bytes) }
        guard jobs.contains(where: { $0.nextRun != nil || $0.isInFirstRetry }) else { return }
        for job in jobs { job.encodeAdditions(into: &bytes) }
    }

    package mutating func decodeDetails(from reader: inout ByteReader) throws(ByteDecodingError) {
        for position in jobs.indices { try jobs[position].decodeDetails(from: &reader) }
        guard reader.remaining > 0 else { return }
        for position in jobs.indices { try jobs[position].decodeAdditions(from: &reader) }
    }
}
