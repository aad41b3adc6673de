internal import CLeaseholdSystem
package import LeaseholdBase

/// All descendants of this process, for a supervisor that must end them.
///
/// After ``becomeSubreaper()``, descendants cannot escape by leaving their process group or session, or by outliving
/// their parent: orphans become children of this process. When there is no child left, there is no descendant left.
package enum Descendants {
    /// Whether a process can keep track of its descendants. False with the portable backend.
    package static var canBeSupervised: Bool { leasehold_has_supervision }

    /// Makes this process the parent of orphaned descendants, if they ``canBeSupervised``.
    package static func becomeSubreaper() throws(SystemError) {
        guard canBeSupervised else { return }
        _ = try syscall(.prctl) { leasehold_become_subreaper() }
    }

    /// Tries to find and kill a new child. Returns why that fails, for people, or nil if it works.
    package static func findSupervisionProblem() throws(SystemError) -> String? {
        switch try syscall(.spawn, { leasehold_probe_supervision() }) {
        case 0: nil
        case 1: "/proc is missing or belongs to another PID namespace; mount it in this one"
        case 2: "/proc hides processes; mount it without hidepid, or set ProtectProc=default in the systemd unit"
        default: "a security policy forbids signals to child processes; allow them"
        }
    }

    package enum Change: Hashable, Sendable {
        case ended(Int32, ExitStatus)
        /// The child was stopped by a signal.
        case stopped(Int32, by: Int32)
        /// No child has changed its state.
        case noChange
        /// This process has no children.
        case noChildren
    }

    /// Returns the next state change of any child. The end of a child is reported once, and its process ID may be
    /// reused afterwards.
    package static func nextChange() throws(SystemError) -> Change {
        var (code, signal, stopped): (Int32, Int32, Int32) = (0, 0, 0)
        let id: Int32
        do throws(SystemError) {
            id = try syscall(.waitpid) { unsafe leasehold_reap_any(&code, &signal, &stopped) }
        } catch {
            if error.code == .noChildProcess { return .noChildren }
            throw error
        }
        if id == 0 { return .noChange }
        if stopped != 0 { return .stopped(id, by: stopped) }
        return .ended(id, signal != 0 ? .killed(signal: signal) : .exited(code))
    }

    /// Sends signals, in order, to all descendants except the excluded ones and their descendants. Returns the number
    /// of descendants that were found, or nil if the processes cannot be listed.
    ///
    /// Whole process groups are signalled first, because no process can escape that by forking. A group is recognized
    /// while its leader is alive. To signal another group, pass it as `group`. A group with an excluded process is not
    /// signalled as a whole. Processes that start during the call may be missed, so call this again until no descendant
    /// is left. The kernel reuses process IDs only after all others, so a signal does not reach a new process by
    /// mistake.
    @discardableResult
    package static func send(
        _ signals: [Signal], group: Int32? = nil, excluding excluded: Set<Int32> = [],
        in table: ProcessTable = .current()
    ) -> Int? {
        let found = table.descendants(of: CurrentProcess.id, excluding: excluded)
        // Where the system does not list processes, only the given group is known.
        var groups = found.isEmpty ? [group].compactMap { $0 } : ProcessTable.groupsLed(by: found, including: group)
        if !excluded.isEmpty {
            let ids = Set(found.map(\.id))
            let sparedGroups = Set(
                table.descendants(of: CurrentProcess.id).filter { !ids.contains($0.id) }.map(\.group))
            groups.removeAll { sparedGroups.contains($0) }
        }
        for signal in signals {
            for group in groups { _ = leasehold_kill_group(group, signal.number) }
            for process in found where !groups.contains(process.group) {
                _ = leasehold_kill(process.id, signal.number)
            }
        }
        return table.isComplete ? found.count : nil
    }
}
