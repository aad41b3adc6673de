package import LeaseholdBase

/// Makes an acquire a run of a scheduled job.
///
/// The acquire is refused with ``LeaseError/alreadyDone(_:)`` or ``LeaseError/attemptsExhausted(_:)``, immediately or
/// while it waits.
package struct JobRequest: Hashable, Sendable {
    /// Names the work that needs to succeed once, such as `2026-12-29`. The cluster only compares its bytes.
    package var occurrence: String
    package var terms: JobTerms

    package init(_ occurrence: String, period: Nanoseconds = .zero, maxAttempts: UInt16 = 0, isForced: Bool = false) {
        self.init(occurrence, terms: JobTerms(period: period, maxAttempts: maxAttempts, isForced: isForced))
    }

    init(_ occurrence: String, terms: JobTerms) { (self.occurrence, self.terms) = (occurrence, terms) }

    package var isValid: Bool { terms.isValid && occurrence.withBytes { $0.isOccurrence } }
}

/// A ``JobRequest`` without its occurrence.
package struct JobTerms: Hashable, BitwiseCopyable, Sendable {
    /// The time from this occurrence to the next, or zero. It decides when the job is overdue, and refuses no run.
    package var period: Nanoseconds
    /// The run is refused after this many failures of its occurrence. Zero means no limit.
    package var maxAttempts: UInt16
    /// A forced run is never refused. It neither completes its occurrence nor counts as an attempt.
    package var isForced: Bool

    package init(period: Nanoseconds = .zero, maxAttempts: UInt16 = 0, isForced: Bool = false) {
        (self.period, self.maxAttempts, self.isForced) = (period, maxAttempts, isForced)
    }

    /// Whether a scheduler has started the run, as far as the cluster can tell.
    package var isScheduled: Bool { period > .zero && !isForced }

    package var isValid: Bool { period == .zero || Limits.jobPeriod.contains(period) }

    /// Layout: period 8, maximum of attempts 2, whether the run is forced 1.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(duration: period)
        bytes.append(uint16: maxAttempts)
        bytes.append(isForced ? 1 : 0)
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        (period, maxAttempts) = (try reader.duration(), try reader.uint16())
        let flag = try reader.byte()
        guard flag <= 1 else { throw .invalid }
        isForced = flag == 1
    }
}

extension RawSpan {
    /// Whether the bytes can name an occurrence.
    package var isOccurrence: Bool { (1...Limits.occurrenceBytes).contains(byteCount) && isPrintableText }
}
