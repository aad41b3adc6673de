internal import LeaseholdBase
package import LeaseholdJournal

/// Writes the content of a journal item by item, because a journal may not fit into memory.
package struct JournalReportWriter: Sendable {
    /// The text that has not been taken yet.
    package private(set) var text = ""
    private let format: OutputFormat
    private var isInSegment = false
    private var isInBatch = false
    private var segments = 0
    private var batches = 0
    private var records = 0

    /// Starts with the summary.
    package init(format: OutputFormat, summary: JournalSummary) {
        self.format = format
        switch format {
        case .table: text = summary.table + "\n"
        case .json:
            text = Self.unclosedObject(summary.jsonFields) + ", \"segments\": ["
        case .jsonl: text = JSON.object([("kind", .string("summary"))] + summary.jsonFields).text + "\n"
        }
    }

    /// Returns the text so far and clears it.
    package mutating func takeText() -> String {
        defer { text = "" }
        return text
    }

    /// Appends an item. `payload` is that of an entry.
    package mutating func write(_ item: JournalInspector.Item, payload: [UInt8] = []) {
        switch item {
        case .segment(let name, let header, let size, let marker):
            close(.segment)
            let members = JournalFormatter.segment(name, header, size: size, marker: marker)
            let synced = marker.map { ", synced up to batch \($0.number)" } ?? ""
            open(members, into: "batches", isFirst: segments == 0) {
                "\(name): \(size) bytes, from index \(header.firstIndex), batch \(header.firstBatch)\(synced)\n"
            }
            (isInSegment, segments, batches) = (true, segments + 1, 0)
        case .batch(let header, let offset):
            close(.batch)
            open(JournalFormatter.batch(header, offset: offset), into: "records", isFirst: batches == 0) {
                "  batch \(header.number) at offset \(offset): \(header.payloadCount) bytes, last \(header.lastIndex) "
                    + "of term \(header.lastTerm), commit \(header.commitIndex)\n"
            }
            (isInBatch, batches, records) = (true, batches + 1, 0)
        case .record(let record):
            switch format {
            case .table: text += "    " + printable(JournalFormatter.text(record, payload: payload)) + "\n"
            case .json: text += (records == 0 ? "" : ", ") + JournalFormatter.record(record, payload: payload).text
            case .jsonl: text += JournalFormatter.record(record, payload: payload).text + "\n"
            }
            records += 1
        case .segmentEnd, .damage: break
        }
    }

    /// Completes the text.
    package mutating func finish() {
        close(.segment)
        if format == .json { text += "]}\n" }
    }

    private enum Level { case segment, batch }

    private mutating func open(
        _ members: [JSON.Member], into list: String, isFirst: Bool, tableText: () -> String
    ) {
        switch format {
        case .table: text += tableText()
        case .json: text += (isFirst ? "" : ", ") + Self.unclosedObject(members) + ", \"\(list)\": ["
        case .jsonl: text += JSON.object(members).text + "\n"
        }
    }

    /// Closes open lists and objects up to a level.
    private mutating func close(_ level: Level) {
        if isInBatch {
            isInBatch = false
            if format == .json { text += "]}" }
        }
        if level == .segment, isInSegment {
            isInSegment = false
            if format == .json { text += "]}" }
        }
    }

    /// A JSON object to which further members can be appended.
    private static func unclosedObject(_ members: [JSON.Member]) -> String {
        JSON.object(members).text.removingSuffix("}") ?? ""
    }
}
