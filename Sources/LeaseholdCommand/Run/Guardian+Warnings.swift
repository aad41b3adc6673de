internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// What the guardian says about the processes that have outlasted the command.
extension Guardian {
    /// The name of the lease, for messages.
    private var lease: String { printable(plan.claims.last?.name ?? "the lease") }

    /// Reports what the runner cannot know. This comes after the last KILL, which not even a short write may delay.
    borrowing func explainEnd() {
        if state.cause == .runner {
            Runner.warn("the command of \(lease) was killed, because its leasehold run has ended")
            return
        }
        if status == .exited(0), !spared.signalledNames.isEmpty { explainSparedProcesses() }
        if let stoppedProcesses, !stoppedProcesses.isEmpty {
            let reason =
                switch state.causeOfShortWait {
                case .lease where state.isRevoked && status == .exited(0):
                    ", because the lease was revoked, which leaves them only the --grace of leasehold run"
                case .lease, .revocation: ", because the lease was lost or revoked"
                case .stop where state.cutoff == .limit:
                    plan.isJob ? ", because one period of the job has passed" : ", because the grace period was over"
                case .stop where state.cutoff == .stop && plan.kind != .partition: ", because --max-hold was exceeded"
                // The guardian cannot always tell a signal from --max-hold or a rebalance.
                case .stop: ""
                case .runner: ", because its leasehold run has exited"
                case .finished, nil: ", because the grace period was over"
                }
            let mayBeWrapper = state.isRevoked && status == .killed(signal: Signal.terminate.number)
            let advice =
                if state.cutoff != nil, !state.sparesProcesses {
                    "the work is unfinished, so the run has failed"
                } else if mayBeWrapper {
                    "the command has died of SIGTERM, so no record is saved; a wrapper script must exec its program"
                } else if hasForwardedTerminate {
                    Self.wrapperAdvice
                } else {
                    "if such a process must finish, let the command wait for it"
                }
            let names = printable(stoppedProcesses.joined(separator: ", "))
            Runner.warn("terminated \(names) left over from the command of \(lease)\(reason); \(advice)")
        }
    }

    private static var wrapperAdvice: String {
        "if the command is a wrapper script, it must exec its program, because only the main process gets SIGTERM"
    }

    private borrowing func explainSparedProcesses() {
        let names = printable(spared.signalledNames.joined(separator: ", "))
        Runner.warn(
            "the record of \(lease) is not saved, because its command has left \(names) running, which did not finish "
                + "within half of --grace; raise --grace, or let the command stop such a process or wait for it. "
                + "--kill-background saves the record anyway, even if it cuts off work")
        if hasForwardedTerminate { Runner.warn(Self.wrapperAdvice) }
    }

    borrowing func nameAwaitedProcesses() {
        let names = describe(
            ProcessTable.ownTree().descendantsInSession(of: CurrentProcess.id).filter { isAwaited($0) })
        let list = names.isEmpty ? "the processes" : printable(names.joined(separator: ", "))
        Runner.warn(
            "waiting for \(list), which the command of \(lease) has left running; if such a process is not part of the "
                + "work, add --kill-background")
    }

    /// The remaining processes that deserve a warning. The `sleep` of a killed watchdog does not, because cron would mail
    /// that warning after each successful run.
    borrowing func findNotableProcesses() -> [ProcessTable.Entry] {
        let table = ProcessTable.ownTree()
        let idle =
            status == .exited(0) ? table.descendantsInSession(of: CurrentProcess.id).filter { !isAwaited($0) } : []
        let excluded = state.sparesProcesses ? Set(findSparedProcesses(in: table).map(\.id)) : []
        return table.descendants(of: CurrentProcess.id, excluding: excluded).filter { !idle.contains($0) }
    }

    /// Names the first few of some processes that have outlasted the command.
    borrowing func describe(_ processes: [ProcessTable.Entry]) -> [String] {
        let remaining = processes.filter { $0.id != signalProbeID }
        let named = remaining.prefix(8).map { "\($0.readName() ?? "process") (\($0.id))" }
        return remaining.count > named.count ? named + ["and \(remaining.count - named.count) more"] : named
    }
}
