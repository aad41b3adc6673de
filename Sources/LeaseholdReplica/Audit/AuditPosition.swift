/// How far an audit file reaches.
package struct AuditPosition: Hashable, Sendable {
    /// The last entry in the file. Zero for an empty file.
    package var index: UInt64
    /// How many lines of that entry the file has. Nil: all.
    package var lineCount: Int?

    /// An empty file.
    package static let start = AuditPosition(index: 0)

    package init(index: UInt64, lineCount: Int? = nil) {
        self.index = index
        self.lineCount = lineCount
    }

    /// Finds the position at the end of a file. Nil if the end does not show it.
    /// - Parameters:
    ///   - end: The last bytes of the file.
    ///   - isWholeFile: Whether these are all bytes of the file. An incomplete first line is ignored otherwise.
    package init?(endOfFile end: [UInt8], isWholeFile: Bool) {
        var found: AuditPosition?
        // Without the line before them, the first lines of an entry may be missing.
        var isCounted = isWholeFile
        var lines = end.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        // After the last line break follows nothing, or an incomplete line.
        lines.removeLast()
        for line in isWholeFile ? lines[...] : lines.dropFirst() {
            if let index = Self.number(in: line, after: #"{"index":"#) {
                if found?.index == index, let count = found?.lineCount {
                    found?.lineCount = count + 1
                } else {
                    isCounted = isCounted || found != nil
                    found = AuditPosition(index: index, lineCount: 1)
                }
            } else if let index = Self.number(in: line, after: #"{"through":"#) ?? Self.endOfGap(line) {
                (found, isCounted) = (AuditPosition(index: index), true)
            }
        }
        guard let found = found ?? (isWholeFile ? .start : nil), isCounted else { return nil }
        self = found
    }

    private static func number(in line: ArraySlice<UInt8>, after start: String) -> UInt64? {
        guard line.starts(with: start.utf8) else { return nil }
        let digits = line.dropFirst(start.utf8.count).prefix { $0 >= UInt8(ascii: "0") && $0 <= UInt8(ascii: "9") }
        return UInt64(String(decoding: digits, as: UTF8.self))
    }

    private static func endOfGap(_ line: ArraySlice<UInt8>) -> UInt64? {
        guard line.starts(with: #"{"gap":["#.utf8), let comma = line.firstIndex(of: UInt8(ascii: ",")) else {
            return nil
        }
        return number(in: line[comma...], after: ",")
    }
}
