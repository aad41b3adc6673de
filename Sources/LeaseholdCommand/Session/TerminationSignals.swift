package import CommandLineToolkit
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdSystem

/// SIGINT and SIGTERM for a command that must clean up before it exits: end its claim, or delete a temporary file.
package final class TerminationSignals {
    private let signals: SignalQueue
    /// The signal that arrived last, if any.
    private(set) var signal: Signal?
    /// Whether a signal has arrived.
    var hasReceived: Bool { signal != nil }

    /// Blocks the signals. Create it before any thread is started.
    package init() throws(CommandError) {
        do throws(SystemError) { signals = try SignalQueue([.interrupt, .terminate]) } catch {
            throw CommandError(error)
        }
    }

    /// Ends a client's wait when a signal arrives.
    func wake(_ session: inout ClientSession) throws(CommandError) {
        do throws(SystemError) { try session.loop.watch(signals) } catch { throw CommandError(error) }
    }

    /// Blocks until a signal or a wake-up has arrived.
    func wait(or wakeUp: WakeUp) throws(CommandError) {
        do throws(SystemError) {
            var loop = try ClientLoop(maxConnections: 1, certificates: nil, credential: nil)
            try loop.watch(signals)
            try loop.watch(wakeUp)
            try loop.runTurn(until: .never)
        } catch { throw CommandError(error) }
        wakeUp.clear()
    }

    /// Whether a new signal has arrived since the last call.
    func poll() throws(CommandError) -> Bool {
        do throws(SystemError) {
            guard let next = try signals.next() else { return false }
            signal = next
            return true
        } catch { throw CommandError(error) }
    }

    /// Throws if a signal has arrived while a backup is saved.
    package func check() throws(CommandError) {
        if try poll() { throw CommandError(.unreachable, "nothing was saved: the command was stopped") }
    }
}
