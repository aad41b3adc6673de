internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import Raft

extension StateMachine {
    /// Applies a committed entry of the log. A running node, a recovery and a backup all use this function, so they
    /// arrive at the same state.
    mutating func applyEntry(
        _ header: EntryHeader, payload: RawSpan, into output: inout ApplyOutput
    ) throws(UnsupportedCommandError) {
        switch header.kind {
        case .command: try apply(payload, at: header.stamp, into: &output)
        case .membership:
            try begin(with: payload)
            applyEmpty(at: header.stamp, into: &output)
        case .empty: applyEmpty(at: header.stamp, into: &output)
        }
    }

    /// Applies an entry of a log in memory.
    mutating func applyEntry(
        _ header: EntryHeader, of log: borrowing RaftLog, into output: inout ApplyOutput
    ) throws(UnsupportedCommandError) {
        try applyEntry(header, payload: log.payload(at: header.index), into: &output)
    }
}

extension EntryHeader {
    /// The index and the times of the entry, as the state machine sees them.
    var stamp: EntryStamp { EntryStamp(index: index, logTime: logTime, wallTime: wallTime) }
}
