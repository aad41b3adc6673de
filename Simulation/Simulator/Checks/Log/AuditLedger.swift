import LeaseholdBase
import LeaseholdReplica

/// Checks the audit logs of the nodes (property 34). The lines of an entry are equal on all nodes. No node leaves out the
/// lines of an entry unless it reports a gap.
struct AuditLedger {
    private struct AuditedEntry {
        /// The checksum of the lines.
        var checksum: UInt32
        /// The node that wrote them first.
        var writer: Int
        /// The last entry before it that has lines.
        var previous: UInt64
    }

    /// By index. Never iterated.
    private var entries: [UInt64: AuditedEntry] = [:]
    /// Where the file of each node ends, and the last entry with lines in it.
    private var files: [(end: UInt64, lastEntry: UInt64)]
    /// Number of entries whose lines were compared with those of another node.
    private(set) var comparedCount = 0

    init(nodeCount: Int) { files = [(end: UInt64, lastEntry: UInt64)](repeating: (0, 0), count: nodeCount) }

    /// Where the file of a node ends.
    func end(ofFile node: Int) -> AuditPosition { AuditPosition(index: files[node].end) }

    /// Records lines that a node has appended to its file.
    mutating func record(_ lines: ArraySlice<UInt8>, by node: Int, _ label: String, _ findings: inout Findings) {
        var start = lines.startIndex
        while start < lines.endIndex {
            var end = Self.endOfLine(from: start, in: lines)
            guard let index = Self.index(of: lines[start..<end]) else {
                // A gap, a mark or a refusal.
                let position = AuditPosition(endOfFile: Array(lines[start..<end]), isWholeFile: true)
                files[node].end = max(files[node].end, position?.index ?? 0)
                start = end
                continue
            }
            while end < lines.endIndex {
                let next = Self.endOfLine(from: end, in: lines)
                guard Self.index(of: lines[end..<next]) == index else { break }
                end = next
            }
            check(index, lines[start..<end], by: node, label, &findings)
            start = end
        }
    }

    private mutating func check(
        _ index: UInt64, _ lines: ArraySlice<UInt8>, by node: Int, _ label: String, _ findings: inout Findings
    ) {
        let (checksum, file) = (unsafe CRC32C.checksum(lines.span.bytes), files[node])
        files[node] = (max(file.end, index), max(file.lastEntry, index))
        guard let known = entries[index] else {
            entries[index] = AuditedEntry(checksum: checksum, writer: node, previous: min(file.lastEntry, index - 1))
            return
        }
        comparedCount += known.writer == node ? 0 : 1
        if known.writer != node { findings.countEvaluation(of: .auditLinesAreEqual) }
        if known.checksum != checksum {
            findings.add(
                .auditLinesAreEqual, by: label,
                "audits entry \(index) as \(String(decoding: lines.dropLast(), as: UTF8.self))",
                "node \(known.writer + 1) has written other lines for that entry")
        }
        // After a restart, a node may repeat lines.
        if index > file.end, known.previous > file.end {
            findings.add(
                .auditLinesAreEqual, by: label, "audits entry \(index) after entry \(file.end)",
                "node \(known.writer + 1) has written lines for entry \(known.previous)")
        }
    }

    private static func endOfLine(from start: Int, in lines: ArraySlice<UInt8>) -> Int {
        var end = start
        while end < lines.endIndex, lines[end] != UInt8(ascii: "\n") { end += 1 }
        return min(end + 1, lines.endIndex)
    }

    /// The number after `{"index":`. Nil for lines about a single node.
    private static func index(of line: ArraySlice<UInt8>) -> UInt64? {
        guard line.count > 10, line[line.startIndex + 2] == UInt8(ascii: "i") else { return nil }
        var index: UInt64 = 0
        for byte in line[(line.startIndex + 9)...] {
            guard byte >= UInt8(ascii: "0"), byte <= UInt8(ascii: "9") else { break }
            index = index &* 10 &+ UInt64(byte - UInt8(ascii: "0"))
        }
        return index
    }
}

extension SimulatedNode {
    /// Appends the audit lines of the turn to the file, which survives everything.
    func writeAuditLines(_ world: World) {
        running?.inPlace { replica in
            guard replica.hasAuditLines, let batch = replica.takeAuditLines() else { return }
            world.checks.audit.record(batch.lines[...], by: processIndex, label, &world.findings)
        }
    }
}
