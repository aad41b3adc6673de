internal import LeaseModel
package import LeaseholdBase
package import LeaseholdWire

/// A lease event as `watch` writes it.
package struct EventReport: Sendable {
    package let position: EventPosition
    /// Nil if older events were discarded.
    package let event: WatchedEvent?

    /// Whether the event of a record shows its content.
    package private(set) var showsContent = false

    package init(_ event: WatchedEvent, showsContent: Bool = false) {
        self.showsContent = showsContent
        position = event.position
        self.event = event
    }

    /// Older events were discarded, and the stream continues after this position.
    package init(resyncRequiredAt position: EventPosition) {
        self.position = position
        event = nil
    }

    package var code: String {
        switch event?.kind {
        case .queued: "queued"
        case .granted: "granted"
        case .updated: "updated"
        case .ended(let reason): reason.code
        case .record(.created): "record_created"
        case .record(.written): "record_written"
        case .record(.deleted): "record_deleted"
        case nil: "resync_required"
        }
    }

    /// The value as text. Nil if there is none, or if it is not UTF-8.
    package var text: String? { event.flatMap { String(validating: $0.value, as: UTF8.self) } }

    package var json: JSON {
        if let event, let record = event.record {
            return .object([
                ("position", .string(position.description)), ("event", .string(code)), ("name", .string(event.name)),
                ("record", .record(record, hasContent: showsContent)),
                ("time_ms", .number(event.wallTime.rawValue / 1_000_000)),
            ])
        }
        let value = event.flatMap { $0.value.isEmpty ? nil : text.map(JSON.string) }
        let note = event?.note
        var members: [JSON.Member] = [
            ("position", .string(position.description)), ("event", .string(code)),
            ("name", .nullable(event.map { .string($0.name) })),
            ("claim", .nullable(event.map { .claim($0.claim) })),
            ("token", .nullable(event.flatMap { $0.token.rawValue == 0 ? nil : .decimalString($0.token.rawValue) })),
            ("holder", .nullable(event.map { .string($0.holder) })), ("value", .nullable(value)),
            ("by", .nullable(note.flatMap { $0.by.isEmpty ? nil : .string($0.by) })),
            ("note", .nullable(note.flatMap { $0.note.isEmpty ? nil : .string($0.note) })),
            (
                "successor",
                .nullable(note.flatMap { $0.successor.rawValue > 0 ? .claim($0.successor) : nil })
            ),
            ("succeeded", .bool(note == .succeeded)),
            ("time_ms", .nullable(event.map { .number($0.wallTime.rawValue / 1_000_000) })),
        ]
        if let event, text == nil { members.append(("value_base64", .string(base64(event.value)))) }
        return .object(members)
    }
}
