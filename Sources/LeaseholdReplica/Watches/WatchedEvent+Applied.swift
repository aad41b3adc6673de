internal import LeaseModel
package import LeaseStateMachine
package import LeaseholdBase
package import LeaseholdWire

extension WatchedEvent {
    /// An upper bound for the size of an event that the state machine returned, in bytes.
    package static func maxBytes(of event: AppliedEvent, in output: borrowing ApplyOutput) -> Int {
        guard case .record = event.kind else { return maxBytes }
        return minBytes + output.nameBytes(of: event).byteCount + output.valueBytes(of: event).byteCount
    }

    /// Appends an event that the state machine returned for an entry.
    package static func encode(
        _ event: AppliedEvent, of output: borrowing ApplyOutput, at position: EventPosition, wallTime: WallTime,
        into bytes: inout [UInt8]
    ) {
        encode(
            event.kind, claim: event.claimID, token: event.token, name: output.nameBytes(of: event),
            holder: output.holderBytes(of: event), value: output.valueBytes(of: event), note: event.note, at: position,
            wallTime: wallTime, into: &bytes)
    }
}
