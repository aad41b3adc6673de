package import LeaseholdBase
internal import LeaseholdWire

/// Checks the connection to another node, which answers with the same message and a report.
///
///     request   | correlation u64 | requests disk space u8 |
///     response  | correlation u64 | requests disk space u8 | clock u64 | applied u64 | disk is low u8 |
///               | date u64 | must store u64 | count u8 | links u64 … |
package struct PeerPing: Hashable, Sendable {
    /// The status of a node when it answers a ping.
    package struct Report: Hashable, Sendable {
        /// A reading of the node's monotonic clock.
        package var clock: MonotonicTime
        /// A reading of its wall clock. Zero if it does not tell.
        package var date: WallTime
        /// The last entry that the node has applied, or knows as committed and is about to apply.
        package var applied: LogIndex
        /// Whether the node has no disk space for new leases.
        package var isDiskLow: Bool

        /// If the node leads and the receiver does not store entries in time: the index that it must reach to be ready.
        package var mustStore: LogIndex
        /// The nodes to which it has a connection.
        package var links: [NodeID]

        package init(
            clock: MonotonicTime, applied: LogIndex, isDiskLow: Bool = false, date: WallTime = .zero,
            mustStore: LogIndex = .zero,
            links: [NodeID] = []
        ) {
            self.clock = clock
            self.date = date
            self.applied = applied
            self.isDiskLow = isDiskLow
            self.mustStore = mustStore
            self.links = links
        }
    }

    /// The correlation of a report that answers no ping. A node sends one as soon as its disk becomes low, and to
    /// acknowledge bulk data, behind which a ping may wait.
    package static var unsolicited: CorrelationID { CorrelationID(.max) }

    /// Connects the response with the ping. A process never reuses a correlation ID.
    package var correlation: CorrelationID
    /// The status report. Only in responses.
    package var report: Report?
    /// Asks a node with a low disk to check for free space now, because leases were refused. Only in requests.
    package var requestsDiskSpace: Bool

    @inlinable package init(correlation: CorrelationID, report: Report? = nil, requestsDiskSpace: Bool = false) {
        self.correlation = correlation
        self.report = report
        self.requestsDiskSpace = requestsDiskSpace
    }

    package func encodeFrame(into bytes: inout [UInt8]) {
        let start = FrameWriter.begin(.ping, in: &bytes)
        bytes.append(uint64: correlation.rawValue)
        bytes.append(flag: requestsDiskSpace)
        if let report {
            bytes.append(uint64: report.clock.rawValue)
            bytes.append(uint64: report.applied.rawValue)
            bytes.append(flag: report.isDiskLow)
            bytes.append(uint64: report.date.rawValue)
            bytes.append(uint64: report.mustStore.rawValue)
            bytes.append(nodes: report.links)
        }
        FrameWriter.finish(at: start, in: &bytes)
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        correlation = CorrelationID(try reader.uint64())
        requestsDiskSpace = try reader.flag()
        if reader.remaining > 0 {
            report = Report(
                clock: MonotonicTime(try reader.uint64()), applied: LogIndex(try reader.uint64()),
                isDiskLow: try reader.flag(), date: WallTime(try reader.uint64()),
                mustStore: LogIndex(try reader.uint64()), links: try reader.nodes())
        }
        try reader.expectEnd()
    }
}
