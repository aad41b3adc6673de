package import LeaseholdBase
package import LeaseholdSystem

/// A simulated clock and network for one client, for tests of users. It replaces the kernel's.
///
/// Only the client's thread calls these functions, unless they say otherwise.
package protocol ClientEnvironment: AnyObject, Sendable {
    /// The simulated time, for any thread.
    var now: MonotonicTime { get }
    /// The simulated date, for any thread.
    var date: WallTime { get }
    /// Attaches the client's thread. It is woken when an event arrives for it.
    func attach(_ wakeUp: WakeUp)
    /// Connects to a node. The result arrives as an event; nil if the dial fails at once.
    func dial(_ address: String) -> ConnectionID?
    /// Sends bytes. They may arrive, and may be answered, before this returns.
    func send(_ bytes: RawSpan, over connection: ConnectionID)
    /// Closes a connection. No further event of it arrives.
    func close(_ connection: ConnectionID)
    /// Takes the events that have arrived. If there are none, the client waits, and is woken by the next event or at
    /// this time.
    func takeEvents(waitingUntil time: MonotonicTime) -> [EnvironmentEvent]
    /// Records that a task of the program begins to wait for the client. Any thread may call this.
    func beginWait()
    /// Records that a task of the program no longer waits. Any thread may call this.
    func endWait()
    /// Records that the program has checked a lease, or completed a call that changed nothing. Any thread may call this.
    func recordPoll()
    /// Records that a call of the program has changed the cluster. Any thread may call this.
    func recordProgress()
    /// Records that the client has interrupted work at the end of its grace. That work needs real time to return.
    func recordInterruption()
    /// Suspends a task of the program until the simulated time has passed, or the task is cancelled.
    func sleep(for duration: Duration) async
    /// Detaches the client's thread, which has ended.
    func detach()
}

/// An event on a simulated connection.
package enum EnvironmentEvent: Sendable {
    /// A dial has succeeded.
    case connected(ConnectionID)
    /// Bytes have arrived, after all earlier ones.
    case received(ConnectionID, [UInt8])
    /// The connection has ended.
    case closed(ConnectionID)
}
