internal import LeaseholdClientCore
internal import LeaseholdSystem

/// What the guardian remembers about a stop that spares processes.
struct SparedProcesses {
    /// The processes that have had their signal. They and their descendants are never spared, even after they have lost
    /// their parent.
    fileprivate var signalled: Set<Int32> = []
    /// Whether all processes have had their signal.
    fileprivate var hasSignalledAll = false
    /// Whether the runner knows that there are spared processes.
    fileprivate var isAnnounced = false
    /// The first spared processes that needed a signal, for the warning.
    fileprivate(set) var signalledNames: [String] = []
}

/// A stop spares the processes that would be awaited, and that no longer descend from the command. Such a process can
/// belong to an earlier step, like the `>(gzip …)` of a finished pipeline, and the command cannot notice its failure.
extension Guardian {
    borrowing func findSparedProcesses(in table: ProcessTable) -> [ProcessTable.Entry] {
        guard !spared.hasSignalledAll else { return [] }
        let orphans = Set(table.descendants(of: CurrentProcess.id, excluding: settledProcesses).map(\.id))
        return table.descendantsInSession(of: CurrentProcess.id).filter { orphans.contains($0.id) && isAwaited($0) }
    }

    mutating func terminateUnsparedProcesses() {
        let table = ProcessTable.ownTree()
        guard canTellProcessesApart(in: table) else {
            // While the command runs, any process may be its descendant. After its exit, none is.
            if status == nil { terminateAllProcesses(in: table) }
            return
        }
        let found = findSparedProcesses(in: table)
        announce(hasSparedProcesses: !found.isEmpty)
        terminateProcesses(in: table, excluding: Set(found.map(\.id)))
    }

    /// Sends TERM to what the spared processes have left behind and is not spared itself, such as the `sleep` of a
    /// helper's loop. It could keep a pipe open for a spared process.
    mutating func checkSparedProcesses() {
        guard !spared.hasSignalledAll, case let table = ProcessTable.ownTree(), canTellProcessesApart(in: table) else {
            return
        }
        let found = findSparedProcesses(in: table)
        announce(hasSparedProcesses: !found.isEmpty)
        terminateProcesses(in: table, excluding: settledProcesses.union(found.map(\.id)))
    }

    mutating func terminateSparedProcesses() {
        let table = ProcessTable.ownTree()
        guard recordSignalToSparedProcesses(in: table) else { return }
        guard canTellProcessesApart(in: table) else { return terminateAllProcesses(in: table) }
        terminateProcesses(in: table, excluding: settledProcesses)
    }

    /// Call this after KILL was sent to the processes of the table.
    mutating func recordKill(of table: ProcessTable) {
        recordSignalToSparedProcesses(in: table)
        // The next round would take the children of the killed processes for spared ones.
        spared.hasSignalledAll = true
    }

    /// Fails the run if the table may have a spared process. Returns whether it may.
    @discardableResult
    mutating func recordSignalToSparedProcesses(in table: ProcessTable) -> Bool {
        guard state.sparesProcesses, !spared.hasSignalledAll else { return false }
        let names = canTellProcessesApart(in: table) ? describe(findSparedProcesses(in: table)) : ["processes"]
        guard !names.isEmpty else { return false }
        if spared.signalledNames.isEmpty { spared.signalledNames = names }
        state.sparedProcessSignalled()
        return true
    }

    /// The processes whose descendants are not spared, and get no further TERM. A command may start some to clean up.
    private var settledProcesses: Set<Int32> { status == nil ? spared.signalled.union([command.id]) : spared.signalled }

    /// The runner gets a supervisor's signal first, so it must know that the signal can cut off spared processes.
    private mutating func announce(hasSparedProcesses: Bool) {
        guard spared.isAnnounced != hasSparedProcesses else { return }
        spared.isAnnounced = hasSparedProcesses
        reportAtOnce(.sparesProcesses(hasSparedProcesses))
    }

    private borrowing func canTellProcessesApart(in table: ProcessTable) -> Bool {
        Descendants.canBeSupervised && table.isComplete
    }

    private mutating func terminateAllProcesses(in table: ProcessTable) {
        terminateProcesses(in: table, excluding: [])
        spared.hasSignalledAll = true
    }

    private mutating func terminateProcesses(in table: ProcessTable, excluding excluded: Set<Int32>) {
        let found = table.descendants(of: CurrentProcess.id, excluding: excluded)
        guard !found.isEmpty || excluded.isEmpty else { return }
        Descendants.send(Self.terminationSignals, group: command.id, excluding: excluded, in: table)
        spared.signalled.formUnion(found.map(\.id))
    }
}
