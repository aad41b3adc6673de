import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica

/// Input for the next turn of a process.
enum ProcessInput {
    /// A new connection to one of its listeners, and who is at the other end.
    case accepted(ConnectionID, ListenerKind, as: Identity)
    /// A connection that it asked for. The tag is its own identifier.
    case dialed(tag: UInt64, ConnectionID, address: String)
    /// A connection attempt failed.
    case dialFailed(tag: UInt64, address: String)
    /// The list in the configuration file of a declared node has changed.
    case listChanged
    /// Received bytes.
    case received(ConnectionID, [UInt8])
    /// The connection accepts more output.
    case writable(ConnectionID)
    /// Whether reading is paused because too much output waits.
    case readingPaused(ConnectionID, Bool)
    /// The connection has ended.
    case closed(ConnectionID)
    /// The operator stops the process.
    case stopRequested
    /// A disk thread has finished an operation.
    case diskCompleted
}

/// An event of the simulation.
enum SimulationEvent {
    /// A process starts or continues a turn.
    case turn(Int, startCount: Int, number: UInt64)
    /// The deadline of a process is reached.
    case wake(Int, startCount: Int)
    /// A packet arrives.
    case arrival(link: Int, toward: Int, [UInt8])
    /// A connection request arrives.
    case dial(Int, attempt: Int)
    /// The answer to a connection request arrives.
    case dialAnswer(link: Int, dial: Int)
    /// A connection request failed or timed out.
    case dialTimeout(Int)
    /// A side learns that it can write again.
    case writable(link: Int, side: Int)
    /// A side learns that its connection has ended.
    case ended(link: Int, toward: Int)
    /// A disk thread of a node has finished an operation.
    /// Indirect, so that the queue moves small events.
    indirect case disk(Int, startCount: Int, DiskEffect)
    /// A fault begins.
    case faultBegins(Int)
    /// A fault ends.
    case faultEnds(Int)
    /// An intermittent fault is switched on or off.
    case faultToggles(Int)
    /// An action of a test scenario.
    case action(() -> Void)

    /// The event's contribution to the hash of the run: its kind and the process.
    var hashWord: UInt64 {
        switch self {
        case .turn(let index, let startCount, _): 1 | UInt64(index) << 8 | UInt64(startCount) << 32
        case .wake(let index, let startCount): 2 | UInt64(index) << 8 | UInt64(startCount) << 32
        case .arrival(let link, let toward, let bytes):
            3 | UInt64(toward) << 8 | (UInt64(link) << 16 ^ Self.checksum(bytes) << 32)
        case .dial(let number, let attempt): 4 | UInt64(attempt) << 8 | UInt64(number) << 32
        case .dialAnswer(let link, let number): 5 | UInt64(link) << 8 | UInt64(number) << 32
        case .dialTimeout(let number): 6 | UInt64(number) << 8
        case .ended(let link, let toward): 7 | UInt64(toward) << 8 | UInt64(link) << 32
        case .disk(let index, _, let effect): 8 | UInt64(index) << 8 | effect.number.rawValue << 32
        case .faultBegins(let number): 9 | UInt64(number) << 8
        case .faultEnds(let number): 10 | UInt64(number) << 8
        case .faultToggles(let number): 11 | UInt64(number) << 8
        case .action: 12
        case .writable(let link, let side): 13 | UInt64(side) << 8 | UInt64(link) << 32
        }
    }

    private static func checksum(_ bytes: [UInt8]) -> UInt64 {
        unsafe UInt64(CRC32C.checksum(bytes.span.bytes))
    }
}
