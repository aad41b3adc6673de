internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// The state of a node that was started with `--nodes`.
struct Automation: Sendable {
    var declaration: Declaration
    /// See ``NodeReport/process``.
    let process: Incarnation
    /// The sequence number of the last report.
    var sequence: UInt64 = 0
    var discovery: Discovery
    var timers = MemberTimers()
    /// The cluster that this node asks to add it.
    var application: ClusterID?
    var mayBootstrap = false
    /// The first entry of the cluster that this node founds, until it is durable.
    var firstEntry: BootstrapEntry?
    var stopWait: StopWait?
    /// When decisions are made next.
    var nextCheck: MonotonicTime

    private(set) var state = AutomationStatus.State.working
    private(set) var message = "looking for the declared nodes"
    private var nextLog = MonotonicTime.never

    init(_ declaration: Declaration, process: Incarnation, electionTimeout: Nanoseconds, now: MonotonicTime) {
        self.declaration = declaration
        self.process = process
        discovery = Discovery(electionTimeout: electionTimeout)
        nextCheck = now
    }

    var status: AutomationStatus { AutomationStatus(declared: declaration.list.names, state: state, message: message) }

    /// Records what the node does. If that lasts, it is logged, and repeated at intervals while the node waits.
    mutating func report(
        _ state: AutomationStatus.State, _ message: String, isLogged: Bool = true, now: MonotonicTime,
        _ output: inout TurnOutput
    ) {
        if message != self.message { nextLog = now + AutomationTimes.firstLogDelay }
        (self.state, self.message) = (state, message)
        guard isLogged, state != .idle, now >= nextLog else { return }
        nextLog = now + AutomationTimes.logInterval
        if state == .working {
            output.log(.info, "automation", message)
        } else {
            output.log(.warning, "automation_waiting", message)
        }
    }
}
