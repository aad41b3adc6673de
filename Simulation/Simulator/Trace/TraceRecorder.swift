/// Records the trace events of a run, and optionally its hash after each event.
package final class TraceRecorder {
    /// The recorded events, oldest first.
    package private(set) var events: [TraceEvent] = []
    /// The hash after each event of the run, if requested.
    package private(set) var hashes: [UInt64] = []
    /// Whether hashes are recorded.
    package let keepsHashes: Bool
    /// Maximum number of recorded events. Later ones are only counted.
    package let limit: Int
    /// Number of events beyond the limit.
    package private(set) var droppedCount = 0

    /// Called with the number of each event before it is processed.
    package var beforeEvent: ((UInt64) -> Void)?

    /// The last recorded state of each process.
    private var states: [TracedState] = []

    /// Creates a recorder.
    package init(limit: Int = 2_000_000, keepsHashes: Bool = false) {
        self.limit = limit
        self.keepsHashes = keepsHashes
    }

    /// Records an event.
    package func record(_ event: TraceEvent) {
        if events.count < limit { events.append(event) } else { droppedCount += 1 }
    }

    func state(of index: Int) -> TracedState { index < states.count ? states[index] : TracedState() }

    func setState(_ state: TracedState, of index: Int) {
        while states.count <= index { states.append(TracedState()) }
        states[index] = state
    }

    func recordHash(_ hash: UInt64) { if keepsHashes { hashes.append(hash) } }
}
