package import LeaseholdBase
internal import LeaseholdWire

/// Checks the connection to another node, which answers with the same message.
///
///     | correlation u64 | in a response, optional: clock u64, applied u64, disk u8 |
///                       | in a request, optional: 1 u8 |
///
/// The response contains a status report if the sender supports ``FeatureSet/pingReports``.
@frozen package struct PeerPing: Hashable, Sendable {
    /// The status of a node when it answers a ping.
    @frozen package struct Report: Hashable, Sendable {
        /// A reading of the node's monotonic clock.
        package var clock: MonotonicTime
        /// The last entry that the node has applied, or knows as committed and is about to apply.
        package var applied: LogIndex
        /// Whether the node has no disk space for new leases. Nil if the receiver does not support
        /// ``FeatureSet/diskReports``.
        package var isDiskLow: Bool?

        /// Memberwise initializer.
        @inlinable package init(clock: MonotonicTime, applied: LogIndex, isDiskLow: Bool? = nil) {
            self.clock = clock
            self.applied = applied
            self.isDiskLow = isDiskLow
        }
    }

    /// The correlation of a report that answers no ping. A node sends one as soon as its disk becomes low.
    package static var unsolicited: CorrelationID { CorrelationID(.max) }

    /// Connects the response with the ping. A process never reuses a correlation ID.
    package var correlation: CorrelationID
    /// The status report. Only in responses.
    package var report: Report?
    /// Asks a node with a low disk to check for free space now, because leases were refused. Only in requests.
    package var requestsDiskSpace: Bool

    /// Memberwise initializer.
    @inlinable package init(correlation: CorrelationID, report: Report? = nil, requestsDiskSpace: Bool = false) {
        self.correlation = correlation
        self.report = report
        self.requestsDiskSpace = requestsDiskSpace
    }

    /// Appends the message as a complete frame.
    package func encodeFrame(into bytes: inout [UInt8]) {
        let start = FrameWriter.begin(.ping, in: &bytes)
        bytes.append(uint64: correlation.rawValue)
        if let report {
            bytes.append(uint64: report.clock.rawValue)
            bytes.append(uint64: report.applied.rawValue)
            if let isDiskLow = report.isDiskLow { bytes.append(isDiskLow ? 1 : 0) }
        } else if requestsDiskSpace {
            bytes.append(1)
        }
        FrameWriter.finish(at: start, in: &bytes)
    }

    /// Decodes a frame's body.
    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        correlation = CorrelationID(try reader.uint64())
        requestsDiskSpace = reader.remaining == 1
        if requestsDiskSpace {
            guard try reader.byte() == 1 else { throw .invalid }
        } else if reader.remaining > 0 {
            var report = Report(clock: MonotonicTime(try reader.uint64()), applied: LogIndex(try reader.uint64()))
            if reader.remaining > 0 { report.isDiskLow = try reader.byte() != 0 }
            self.report = report
        }
        try reader.expectEnd()
    }
}
