import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import Raft

/// All events of the committed log in order: what watchers must receive (property 19).
struct WatchLedger {
    private(set) var events: [WatchedEvent] = []
    /// True if the events of some entry are unknown. Nothing is checked after that.
    private(set) var isIncomplete = false
    /// The highest position up to which any node has discarded events.
    private(set) var compactedThrough = EventPosition.zero

    mutating func recordCompaction(through position: EventPosition) {
        compactedThrough = max(compactedThrough, position)
    }

    /// Adds the events of a committed entry.
    mutating func recordEvents(_ output: ApplyOutput, of header: EntryHeader, _ findings: inout Findings) {
        var bytes: [UInt8] = []
        for ordinal in output.events.indices {
            bytes.removeAll(keepingCapacity: true)
            let position = EventPosition(index: header.index, ordinal: UInt32(ordinal))
            WatchedEvent.encode(
                output.events[ordinal], of: output, at: position, wallTime: header.wallTime, into: &bytes)
            guard let event = unsafe try? WatchedEvent(decoding: bytes.span.bytes) else {
                isIncomplete = true
                let kind = output.events[ordinal].kind
                return findings.add(
                    .watchesAreComplete, by: "the log", "produced \(kind) at \(position)", "its event cannot be decoded"
                )
            }
            events.append(event)
        }
    }

    /// Called if an entry was committed whose events are unknown.
    mutating func markIncomplete() { isIncomplete = true }

    /// Index of the first event after a position.
    func eventIndex(after position: EventPosition) -> Int {
        var (low, high) = (0, events.count)
        while low < high {
            let middle = (low + high) / 2
            if events[middle].position > position { high = middle } else { low = middle + 1 }
        }
        return low
    }
}

/// Checks that a watcher receives every event in its scope, in order.
struct WatchCheck {
    let scope: WatchScope
    /// Everything up to this position was delivered. Nil before the watch starts.
    private(set) var position: EventPosition?
    /// The next event in the ledger to compare with.
    private var nextIndex = 0
    /// Delivered events.
    private(set) var deliveredCount: UInt64 = 0
    /// How often the watch had to restart because events had been discarded.
    private(set) var resyncCount: UInt64 = 0

    init(_ scope: WatchScope) { self.scope = scope }

    private func isInScope(_ event: WatchedEvent) -> Bool {
        (event.record != nil) == scope.isOfRecords
            && (scope.isPrefix ? event.name.hasPrefix(scope.text) : event.name == scope.text)
    }

    /// The watch starts after a position. A gap is allowed only at the first start, or if it is announced and events
    /// were really discarded.
    mutating func begin(
        after position: EventPosition, isResync: Bool, _ ledger: WatchLedger, by label: String,
        _ findings: inout Findings
    ) {
        if let former = self.position, !isResync || former >= ledger.compactedThrough {
            findings.add(
                .watchesAreComplete, by: label,
                "watches \(scope) from \(position)" + (isResync ? " after a resynchronization" : ""),
                "it has received everything up to \(former), and no node has removed events after "
                    + "\(ledger.compactedThrough)"
            )
        }
        if isResync { resyncCount += 1 }
        self.position = position
        nextIndex = ledger.eventIndex(after: position)
    }

    mutating func checkEvent(
        _ event: WatchedEvent, _ ledger: WatchLedger, by label: String, _ findings: inout Findings
    ) {
        guard !ledger.isIncomplete else { return }
        while nextIndex < ledger.events.count, !isInScope(ledger.events[nextIndex]) { nextIndex += 1 }
        guard nextIndex < ledger.events.count else {
            return findings.add(
                .watchesAreComplete, by: label, "received an event of \(event.name) at \(event.position)",
                "nothing has happened in \(scope) since")
        }
        let expected = ledger.events[nextIndex]
        findings.countEvaluation(of: .watchesAreComplete)
        if expected != event {
            findings.add(
                .watchesAreComplete, by: label, "received an event of \(event.name) at \(event.position)",
                "the next event of \(scope) is \(expected.name) at \(expected.position)")
        }
        deliveredCount += 1
        nextIndex += 1
        position = max(position ?? .zero, event.position)
    }

    /// The client considers everything up to a position delivered.
    mutating func checkProgress(
        to position: EventPosition, _ ledger: WatchLedger, by label: String, _ findings: inout Findings
    ) {
        guard !ledger.isIncomplete, position > self.position ?? .zero else { return }
        while nextIndex < ledger.events.count, ledger.events[nextIndex].position <= position {
            let event = ledger.events[nextIndex]
            if isInScope(event) {
                findings.add(
                    .watchesAreComplete, by: label, "has reached \(position) of \(scope)",
                    "it did not receive the event of \(event.name) at \(event.position)")
            }
            nextIndex += 1
        }
        self.position = position
    }

    /// True if events in the scope have not been delivered.
    func hasUndeliveredEvents(_ ledger: WatchLedger) -> Bool {
        !ledger.isIncomplete && ledger.events[min(nextIndex, ledger.events.count)...].contains(where: isInScope)
    }
}
