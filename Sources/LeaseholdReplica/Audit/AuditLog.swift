internal import LeaseStateMachine
package import LeaseholdBase
internal import Raft

/// The audit lines of a node.
///
/// The lines of an entry depend only on the entry and on its effects on the state. All nodes therefore write the same
/// lines, also after failovers and restarts. Lines without an index concern only this node:
///
///     {"gap":[5,90]}     the file lacks the entries 5 to 90, which the node has received as a snapshot
///     {"through":90}     the file has everything up to entry 90
///
/// A snapshot of the state replaces the entries before it. The second line precedes each snapshot, so that a node that
/// starts with the snapshot knows whether its file lacks anything.
///
/// The lines stay in memory until the driver takes them, so nothing is lost while the file cannot be written. If
/// there are too many lines, they are dropped, and a gap is reported.
struct AuditLog: Sendable {
    /// The most bytes that wait for a file that cannot be written.
    static let maxBytes = 32 << 20
    /// The most bytes that wait for a file that works. One entry can end many leases.
    static let maxBurstBytes = 512 << 20

    /// The lines that are not written yet.
    var lines = AuditLineWriter()
    /// Whether the driver cannot write the last batch.
    var isStalled = false
    /// The last entry whose lines the driver has taken.
    private var takenThrough: LogIndex
    /// The last entry whose lines were made.
    private(set) var last: LogIndex
    /// How many lines of that entry were in the file at the start of the node. Nil: all.
    private var lineCountAtStart: Int?
    /// The members as of that entry.
    private var membership = Membership.none
    /// What this node has refused.
    var refusals = AuditedRefusals()

    /// Continues a file that ends at a position.
    init(after position: AuditPosition) {
        last = LogIndex(position.index)
        takenThrough = last
        lineCountAtStart = position.lineCount
    }

    // MARK: Entries

    /// Adds the lines of an applied entry, except for those that the file already has.
    mutating func recordEntry(_ header: EntryHeader, of log: borrowing RaftLog, _ output: borrowing ApplyOutput) {
        if header.index < last || header.index == last && lineCountAtStart == nil {
            if header.kind == .membership { _ = replaceMembership(log.payload(at: header.index)) }
            return
        }
        let start = lines.bytes.count
        writeEvents(of: output, header)
        switch header.kind {
        case .empty: break
        case .command: writeChange(log.payload(at: header.index), output, header)
        case .membership: writeMembers(log.payload(at: header.index), header)
        }
        if header.index == last, let count = lineCountAtStart { removeLines(count, from: start) }
        (last, lineCountAtStart) = (header.index, nil)
        if lines.bytes.count > (isStalled ? Self.maxBytes : Self.maxBurstBytes) { dropLines() }
    }

    /// Returns the previous membership and the one in an entry, which becomes the current one.
    mutating func replaceMembership(_ payload: RawSpan) -> (previous: Membership, next: Membership) {
        let previous = membership
        // Consensus has decoded it before.
        if let next = try? Membership(payload: payload) { membership = next }
        return (previous, membership)
    }

    private mutating func removeLines(_ count: Int, from start: Int) {
        var end = start
        for _ in 0..<count {
            guard let next = lines.bytes[end...].firstIndex(of: UInt8(ascii: "\n")) else { break }
            end = next + 1
        }
        lines.bytes.removeSubrange(start..<end)
    }

    /// Continues after a snapshot. This node does not know the entries before it.
    mutating func recordSnapshot(at index: LogIndex, _ membership: Membership) {
        self.membership = membership
        guard index > last || index == last && lineCountAtStart != nil else { return }
        writeGap(from: lineCountAtStart == nil ? last.next : last, to: index)
        (last, lineCountAtStart) = (index, nil)
    }

    /// Marks that the file has everything up to the last entry. Call it before a snapshot is written.
    mutating func markPosition() {
        lines.begin()
        lines.add("through", last.rawValue)
        lines.end()
    }

    /// Corrects the position after the log was restored. If the log ends before the position, the file belongs to
    /// another log, or this log has lost entries. All further lines are then written, even if the file has some of
    /// them.
    mutating func finishRecovery(applied: LogIndex, lastIndex: LogIndex) {
        guard last > lastIndex else { return }
        (last, lineCountAtStart, takenThrough) = (applied, nil, applied)
    }

    /// Writes the lines about refusals that are due.
    mutating func writeRefusals(now: TimeReading) {
        refusals.write(to: &lines, now: now)
        if lines.bytes.count > (isStalled ? Self.maxBytes : Self.maxBurstBytes) { dropLines() }
    }

    private mutating func writeGap(from first: LogIndex, to last: LogIndex) {
        lines.bytes.append(contentsOf: "{\"gap\":[\(first),\(last)]}\n".utf8)
    }

    // MARK: The file

    mutating func takeLines() -> AuditBatch {
        isStalled = false
        return AuditBatch(lines: exchange(&lines.bytes, with: []), after: exchange(&takenThrough, with: last))
    }

    /// Drops the lines that wait, and reports a gap.
    private mutating func dropLines() {
        lines.bytes = []
        if takenThrough < last { writeGap(from: takenThrough.next, to: last) }
    }

    /// The invariants that do not hold after a turn. O(1).
    func violations() -> [String] {
        takenThrough > last ? ["audit lines are taken through \(takenThrough) of \(last)"] : []
    }
}

/// Audit lines on their way to the file.
package struct AuditBatch: Sendable {
    package var lines: [UInt8]
    /// The last entry of the earlier batches.
    package let after: LogIndex

    package init(lines: [UInt8], after: LogIndex) { (self.lines, self.after) = (lines, after) }

    /// The first line of a file that begins with this batch.
    package var fileHeader: [UInt8] { Array("{\"through\":\(after)}\n".utf8) }
}
