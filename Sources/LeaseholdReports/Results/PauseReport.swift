package import LeaseModel
package import LeaseholdBase

extension Pause {
    /// The keys of a pause in JSON.
    package var members: [JSON.Member] {
        [
            ("prefix", .string(prefix)), ("by", .string(by)), ("note", .text(note)), ("paused_at_ms", .time(pausedAt)),
            ("remaining_ms", .nullable(remaining.map { .number($0.milliseconds) })),
        ]
    }
}

extension [Pause] {
    package var json: JSON { .array(map { .object($0.members) }) }

    /// The pauses that apply to a lease.
    package func covering(_ name: String) -> [Pause] { filter { $0.covers(name) } }
}
