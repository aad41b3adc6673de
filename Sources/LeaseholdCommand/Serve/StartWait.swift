internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdReplica
internal import LeaseholdServer
internal import LeaseholdSystem

/// Waits for what a machine gets late in its boot: its time, host name, addresses and DNS records. A service manager
/// would not start a server again that has exited because of its settings.
struct StartWait {
    private let isCheck: Bool
    private var nextLog = MonotonicTime.zero

    var hasPaused: Bool { nextLog != .zero }

    init(_ arguments: Arguments) { isCheck = arguments.has(Flag.check.name) }

    /// Returns when the next attempt is due. With `--check`, throws the reason instead.
    mutating func pause(because reason: CommandError) throws(CommandError) {
        guard !isCheck else { throw reason }
        do throws(SystemError) {
            // The first process of a container would otherwise ignore these signals.
            let signals = try SignalQueue([.terminate, .interrupt])
            if SystemClocks.monotonic >= nextLog {
                nextLog = SystemClocks.monotonic + .seconds(60)
                EventLogWriter().write(LogLine(.warning, "start_waiting", reason.message))
            }
            SystemClocks.sleep(.milliseconds(500))
            if try signals.next() != nil { CurrentProcess.exit(0) }
        } catch { throw CommandError(error) }
    }

    /// Returns when the names of these endpoints resolve, and this machine has their addresses.
    static func awaitAddresses(of endpoints: [Endpoint?], _ arguments: Arguments) throws(CommandError) {
        for case .internet(let host, _)? in endpoints {
            var wait = StartWait(arguments)
            while let reason = obstacle(toListeningAt: host) {
                try wait.pause(because: CommandError(.ioError, "cannot listen at \(host): \(reason)"))
            }
        }
    }

    private static func obstacle(toListeningAt host: String) -> String? {
        do throws(ListenError) { _ = try Listener(at: .internet(host: host, port: 0)) } catch {
            if case .unresolvable = error { return "the name does not resolve" }
            if case .failed(_, let failure) = error, failure.code == .addressNotAvailable {
                return "this machine does not have that address"
            }
        }
        return nil
    }
}
