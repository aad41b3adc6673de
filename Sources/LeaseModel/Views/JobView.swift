package import LeaseholdBase

/// One run of a scheduled job: a tenure whose acquire named an occurrence.
package struct JobRun: Hashable, Sendable {
    /// The claim, its holder and its times. They have the same form after a failure as after a success.
    package var tenure: Completion
    /// Why the tenure ended. A failure with `released` is work that its holder has given up.
    package var reason: EndReason
    /// See ``JobTerms/isForced``.
    package var isForced: Bool

    package init(_ tenure: Completion, reason: EndReason, isForced: Bool) {
        (self.tenure, self.reason, self.isForced) = (tenure, reason, isForced)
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

/// A scheduled job as reported to clients. It has at least one run.
package struct JobView: Hashable, Sendable {
    /// The name of its lease.
    package var name: String
    /// The last period that a success without force has named, or else the first that any run has named, or zero.
    package var period: Nanoseconds
    package var lastSuccess: JobRun?
    package var lastFailure: JobRun?
    /// The completed occurrences that the cluster remembers, newest first.
    package var done: [String]
    /// The log time until the job is overdue. Zero or negative if it is. Zero without a period.
    package var overdueIn: Nanoseconds

    package init(
        name: String, period: Nanoseconds, lastSuccess: JobRun?, lastFailure: JobRun?, done: [String],
        overdueIn: Nanoseconds
    ) {
        (self.name, self.period, self.lastSuccess, self.lastFailure) = (name, period, lastSuccess, lastFailure)
        (self.done, self.overdueIn) = (done, overdueIn)
    }

    package var isOverdue: Bool { period > .zero && overdueIn <= .zero }

    /// Whether the last run has failed.
    package var isFailing: Bool {
        guard let lastFailure else { return false }
        return lastSuccess.map { $0.tenure.token < lastFailure.tenure.token } ?? true
    }

    /// An upper bound of the size of the encoded job, in bytes.
    package var maxEncodedBytes: Int {
        let runs = [lastSuccess, lastFailure].compactMap { $0?.tenure }
        return (done + runs.flatMap { [$0.holder, $0.occurrence] }).reduce(90 + name.utf8.count) {
            $0 + 2 + $1.utf8.count
        }
    }

    /// Appends the encoded job: name with a two-byte length, period 8, overdue in 8 (signed), last success,
    /// last failure, number of occurrences 1, each with a two-byte length.
    fileprivate func encode(into bytes: inout [UInt8]) {
        bytes.append(prefixedText: name)
        for time in [period, overdueIn] { bytes.append(uint64: UInt64(bitPattern: time.rawValue)) }
        lastSuccess.encode(into: &bytes)
        lastFailure.encode(into: &bytes)
        bytes.append(UInt8(clamping: done.count))
        for occurrence in done.prefix(Int(UInt8.max)) { bytes.append(prefixedText: occurrence) }
    }

    fileprivate init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        name = try reader.prefixedText()
        period = try reader.nanoseconds()
        overdueIn = Nanoseconds(Int64(bitPattern: try reader.uint64()))
        (lastSuccess, lastFailure) = (try JobRun?(decoding: &reader), try JobRun?(decoding: &reader))
        done = []
        for _ in 0..<(try reader.byte()) { done.append(try reader.prefixedText()) }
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
}
