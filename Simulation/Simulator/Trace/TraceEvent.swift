/// An event for traces and the viewer. It is only recorded on request.
package struct TraceEvent: Codable, Hashable, Sendable {
    /// The kind of event, which determines the meaning of the other fields.
    package enum Kind: String, Codable, Hashable, Sendable {
        /// A process started.
        case started
        /// A process ended. `text` is the reason.
        case ended
        /// A process is paused for `value` nanoseconds.
        case paused
        /// The role, term or leader of a node changed. `text` is the role and `value` the term.
        case role
        /// The commit index of a node is `value`.
        case committed
        /// A packet was sent to `peer` and arrives after `value` nanoseconds. `text` describes it.
        case sent
        /// A packet to `peer` was lost. `text` describes it.
        case lost
        /// A disk operation took `value` nanoseconds. `text` describes it.
        case disk
        /// A client holds a lease. `text` is its name and `value` the token.
        case holds
        /// A client holds a lease until a later true time, `value`.
        case extendsHold
        /// A client no longer holds a lease. `text` is its name.
        case endsHold
        /// A resource refused the write of a scenario's client. `text` is the name of the lease and `value` the token.
        case refusedWrite
        /// A client sent a request or got an answer. `text` describes it.
        case client
        /// A fault began. `text` describes it and `value` is its number.
        case faultBegan
        /// A fault ended.
        case faultEnded
        /// A node wrote a log message.
        case log
        /// A property was violated.
        case violated
    }

    /// True time in nanoseconds.
    package var at: UInt64
    /// Number of the simulator's event.
    package var event: UInt64
    /// The kind.
    package var kind: Kind
    /// Index of the process, or −1 for the simulator itself.
    package var process: Int
    /// Index of the other process, or −1.
    package var peer: Int
    /// A number that depends on the kind.
    package var value: UInt64
    /// A description that depends on the kind.
    package var text: String

    /// Creates an event.
    package init(
        at: UInt64, event: UInt64, _ kind: Kind, process: Int, peer: Int = -1, value: UInt64 = 0, text: String = ""
    ) {
        self.at = at
        self.event = event
        self.kind = kind
        self.process = process
        self.peer = peer
        self.value = value
        self.text = text
    }
}
