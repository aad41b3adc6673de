internal import LeaseholdBase

/// A process with its own clock and input queue.
///
/// It works in turns like the server's event loop: it reads its input and its clock, handles everything, and then
/// carries out the effects one by one. Between two effects it may be preempted or blocked by its disk, while the other
/// processes continue. It may also end there.
package class SimulatedProcess {
    /// Index among all processes.
    package let processIndex: Int
    /// Name in reports.
    package let label: String
    /// Number of starts.
    var startCount = 0
    /// Key of its random choices since the last start. It consists of the fault that last ended the process and the
    /// number of restarts since. Removing other faults from a plan therefore does not change it.
    private(set) var choiceKey = 0
    /// Number of the latest fault that ended the process or will end it.
    var lastFault: Int?
    /// Whether it runs.
    package internal(set) var isUp = false
    /// Number of faults that keep it down.
    var downHoldCount = 0
    /// It does nothing before this true time.
    var pausedUntil: UInt64 = 0
    /// By the index of another process: when a connection request from there was last dropped. Never iterated.
    var lastDroppedDialAt: [Int: UInt64] = [:]
    /// Its machine is suspended until this true time, even if the process ends.
    var suspendedUntil: UInt64 = 0
    /// Its turn waits for the disk or is preempted until this true time.
    var stalledUntil: UInt64 = 0
    /// The processor time that it has used so far is over at this true time. What it sends leaves then.
    var busyUntil: UInt64 = 0
    /// Whether its machine has no power. It accepts and answers nothing then.
    var isPoweredOff = false
    /// Number of faults that suspend its machine.
    var suspensionCount = 0
    /// Whether it accepts connections.
    var isListening = true
    /// Maximum additional delay of each turn in microseconds.
    var slowness = 0
    /// Its only address of the cluster. Nil if it has a list, or is no client.
    var loneEndpoint: LoneEndpoint?
    /// The order in which it dials the addresses of that name.
    var rotation = AddressRotation()
    /// Number of connections requested from the load balancer.
    var balancedDialCount = 0
    /// Input since the last turn.
    var inbox: [ProcessInput] = []
    /// Whether its next turn or step is scheduled.
    var isTurnScheduled = false
    /// Number of the latest scheduled turn. Earlier ones are ignored.
    var turnNumber: UInt64 = 0
    /// Whether it is in the middle of a turn.
    var isInTurn = false
    /// When it wakes up without input.
    var wakeAt = UInt64.max
    /// Number of scheduled turns since the last start.
    var turnCount: UInt64 = 0
    /// Its clocks.
    var clock: SimulatedClock

    init(processIndex: Int, label: String, clock: SimulatedClock) {
        self.processIndex = processIndex
        self.label = label
        self.clock = clock
    }

    /// Resets the state for a new start.
    func recordStart() {
        startCount += 1
        turnCount = 0
        choiceKey = lastFault.map { ($0 + 1) << 12 | 1 } ?? choiceKey + 1
        lastFault = nil
    }

    /// The reading of its clocks at a true time.
    func reading(at trueTime: UInt64) -> TimeReading { clock.reading(at: trueTime) }

    /// Whether it is paused.
    package func isPaused(at now: UInt64) -> Bool { now < pausedUntil }

    /// Whether its machine accepts and answers nothing.
    var isUnreachable: Bool { isPoweredOff || suspensionCount > 0 }

    /// Handles the input and starts the turn, which may be interrupted.
    func beginTurn(_ world: World) {}

    /// Continues an interrupted turn.
    func resumeTurn(_ world: World) {}

    /// Number of bytes that it has read from a connection but not consumed.
    func unconsumedBytes(on connection: ConnectionID) -> Int { 0 }

    /// When it needs its next turn, on its own clock.
    var deadline: MonotonicTime { .never }
}
