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

    package var json: JSON {
        var members: [JSON.Member] = [
            ("name", .string(lease.name)), ("capacity", .capacity(lease.capacity)),
            ("holders", .array(lease.holders.map { Self.json($0, isComplete: true) })),
            ("lock_delays", .array(lease.lockDelays.map(\.json))), ("waiter_count", .number(lease.waiterCount)),
            ("record_version", lease.recordVersion > 0 ? .decimalString(lease.recordVersion) : .null),
            ("pauses", pauses.json), ("index", .number(index.rawValue)),
        ]
        if let lastSuccess { members.append(("last_success", .nullable(lastSuccess.map { .object($0.members) }))) }
        if let staleness { members.append(("staleness_ms", .number(staleness.milliseconds))) }
        if let queue {
            let waiters = queue.map { waiter in
                JSON.object([
                    ("claim", .claim(waiter.claimID)), ("holder", .string(waiter.label)),
                    ("capacity", .capacity(waiter.capacity)),
                    ("remaining_ms", .number(waiter.remaining.milliseconds)),
                    ("waited_ms", .nullable(waiter.waited.map { .number($0.milliseconds) })),
                ])
            }
            members.append(("queue", .array(waiters)))
        }
        return .object(members)
    }

    /// The holders alone, as the members of a service.
    package var memberJSON: JSON { .array(lease.holders.map { Self.json($0, age: staleness) }) }

    /// A holder in JSON.
    /// - Parameter isComplete: Whether to add its capacity and its details. The members of a service have neither.
    package static func json(_ holder: LeaseView.Holder, age: Nanoseconds? = nil, isComplete: Bool = false) -> JSON {
        // A response can have thousands of holders, so the array is allocated once.
        var members: [JSON.Member] = []
        members.reserveCapacity(isComplete ? 12 : 7)
        members.append(("claim", .claim(holder.claimID)))
        members.append(("token", .decimalString(holder.token.rawValue)))
        members.append(("holder", .string(holder.label)))
        if isComplete { members.append(("capacity", .capacity(holder.capacity))) }
        let value = holder.value.isEmpty ? .null : text(holder.value).map(JSON.string)
        members.append(("value", .nullable(value)))
        members.append(("remaining_ms", .number(max(0, holder.remaining.milliseconds))))
        if isComplete { members += holder.details.members }
        if let age { members.append(("staleness_ms", .number(age.milliseconds))) }
        if value == nil { members.append(("value_base64", .string(base64(holder.value)))) }
        return .object(members)
    }

    /// A capacity as text.
    package static func text(capacity: UInt32) -> String {
        capacity == Limits.unlimited ? "unlimited" : capacity == Limits.shared ? "shared" : "\(capacity)"
    }

    /// A value as text. Nil if it is not UTF-8.
    package static func text(_ value: [UInt8]) -> String? { unsafe String(validating: value.span.bytes) }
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
