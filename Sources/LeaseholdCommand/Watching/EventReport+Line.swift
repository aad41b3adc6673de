internal import LeaseModel
internal import LeaseholdBase
package import LeaseholdReports
internal import LeaseholdWire

extension EventReport: LineReport {
    /// The text form: position, event, lease, holder and details.
    package var line: String {
        guard let event else { return "\(position)  \(code)  run leasehold list for the current state" }
        if let record = event.record {
            let content = showsContent && !record.content.isEmpty ? "  \(record.contentText)" : ""
            return "\(position)  \(code)  \(event.name)  version \(record.version)\(content)"
        }
        var line = "\(position)  \(code)  \(event.name)  \(event.holder)"
        if event.token.rawValue > 0 { line += "  token \(event.token)" }
        if !event.value.isEmpty { line += "  " + (text ?? "base64:" + base64(event.value)) }
        guard let note = event.note else { return line }
        if note == .succeeded { return line + "  succeeded" }
        if case .attemptsExhausted = note { return line + "  no attempts left" }
        if case .alreadyDone(let completion) = note { return line + "  done by \(completion.holder)" }
        if note.successor.rawValue > 0 { return line + "  to claim \(note.successor)" }
        return line + "  by \(note.by)" + (note.note.isEmpty ? "" : ": \(note.note)")
    }
}
