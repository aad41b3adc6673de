package import LeaseModel
package import LeaseholdBase
package import LeaseholdWire

/// A lease as `get` and `list` write it.
package struct LeaseReport: Hashable, Sendable {
    package let lease: LeaseView
    /// The log index of the read.
    package let index: LogIndex
    /// How long the node had not heard from a leader; nil for a linearizable read.
    package let staleness: Nanoseconds?
    /// The queue; nil if it was not requested.
    package var queue: [QueueView.Waiter]?
    /// The last success of the lease's job; nil if it was not requested.
    package var lastSuccess: Completion??
    /// The pauses that apply to the lease.
    package let pauses: [Pause]

    /// - Parameter pauses: The pauses that the response has reported, for this lease and for others.
    package init(_ lease: LeaseView, _ metadata: ReadMetadata, stale: Bool, pauses: [Pause] = []) {
        self.pauses = pauses.covering(lease.name)
        self.lease = lease
        index = metadata.index
        staleness = stale ? metadata.staleness : nil
    }

    package var json: JSON { .written { json in json.object(writeMembers) } }

    /// The leases of a page, as an array.
    package static func json(of page: LeasePageResponse, stale: Bool) -> JSON {
        .written { json in
            json.array(page.page.leases) { lease, json in
                json.object(LeaseReport(lease, page.metadata, stale: stale, pauses: page.pauses).writeMembers)
            }
        }
    }

    /// The holders alone, as the members of a service. They have neither a capacity nor details.
    package var memberJSON: JSON {
        .array(lease.holders.map { holder in .written { [staleness] in holder.write(to: &$0, age: staleness) } })
    }

    package func writeMembers(to json: inout JSONWriter) {
        json.member("name", .string(lease.name))
        json.member("capacity", .capacity(lease.capacity))
        json.key("holders")
        json.array(lease.holders) { holder, json in holder.write(to: &json, isComplete: true) }
        json.key("lock_delays")
        json.array(lease.lockDelays) { delay, json in json.value(delay.json) }
        json.member("waiter_count", .number(lease.waiterCount))
        json.member("record_version", lease.recordVersion > 0 ? .decimalString(lease.recordVersion) : .null)
        json.member("pauses", pauses.json)
        json.member("index", .number(index.rawValue))
        if let lastSuccess { json.member("last_success", .nullable(lastSuccess.map { .object($0.members) })) }
        if let staleness { json.member("staleness_ms", .number(staleness.milliseconds)) }
        if let queue { json.member("queue", .array(queue.map(\.json))) }
    }

    /// A capacity as text.
    package static func text(capacity: UInt32) -> String {
        capacity == Limits.unlimited ? "unlimited" : capacity == Limits.shared ? "shared" : "\(capacity)"
    }

    /// A value as text. Nil if it is not UTF-8.
    package static func text(_ value: [UInt8]) -> String? { unsafe String(validating: value.span.bytes) }
}

extension LeaseView.Holder {
    /// - Parameter isComplete: Whether to add the capacity and the details.
    fileprivate func write(to json: inout JSONWriter, age: Nanoseconds? = nil, isComplete: Bool = false) {
        json.object { json in
            json.member("claim", .claim(claimID))
            json.member("token", .decimalString(token.rawValue))
            json.member("holder", .string(label))
            if isComplete { json.member("capacity", .capacity(capacity)) }
            let text = value.isEmpty ? .null : LeaseReport.text(value).map(JSON.string)
            json.member("value", .nullable(text))
            json.member("remaining_ms", .number(max(0, remaining.milliseconds)))
            if isComplete { details.writeMembers(to: &json) }
            if let age { json.member("staleness_ms", .number(age.milliseconds)) }
            if text == nil { json.member("value_base64", .string(base64(value))) }
        }
    }
}

extension QueueView.Waiter {
    fileprivate var json: JSON {
        .object([
            ("claim", .claim(claimID)), ("holder", .string(label)), ("capacity", .capacity(capacity)),
            ("remaining_ms", .number(remaining.milliseconds)),
            ("waited_ms", .nullable(waited.map { .number($0.milliseconds) })),
        ])
    }
}

extension LeaseView.LockDelay {
    fileprivate var json: JSON {
        .object([
            ("claim", .claim(claimID)), ("token", .decimalString(token.rawValue)), ("holder", .string(label)),
            ("remaining_ms", .number(remaining.milliseconds)),
        ])
    }
}

extension JSON {
    /// A capacity in the form that an acquire accepts: a number, `shared` or `unlimited`.
    static func capacity(_ value: UInt32) -> JSON {
        value < Limits.shared ? .number(value) : .string(LeaseReport.text(capacity: value))
    }
}
