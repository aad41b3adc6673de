import LeaseholdBase
import LeaseholdJournal

/// Enumerates and recovers every state that a crash can leave of a small journal.
///
/// A scripted journal runs on a simulated disk. After each effect, every subset and tearing of the data that is not
/// durable becomes a disk image, and production recovery reads it:
///
/// - Everything acknowledged is present. The result is a state that was really written: the last durable one, or the
///   one including the complete batch in flight.
/// - A second recovery finds the same state, also after another loss of power.
/// - Recovery itself is interrupted at each of its calls, by a loss of power and by a kill. The results are recovered
///   and interrupted again until no new states appear.
/// - After recovery, the journal can store and recover another request.
///
/// Writes are cut at every eighth byte and split into eight parts, of which every subset is kept. The boundaries of
/// sectors and records are among those of the parts. Directory changes are kept in any subset. Interrupted recoveries
/// use four parts and no cuts.
package struct CrashStates {
    /// The result of a workload.
    package struct Report: Sendable {
        /// Name of the workload.
        package let workload: String
        /// Number of effects after which all states were enumerated.
        package internal(set) var writePoints = 0
        /// Number of disk images, including repeated ones.
        package internal(set) var states = 0
        /// Number of different images, each of which was recovered.
        package internal(set) var distinct = 0
        /// Number of recoveries, including interrupted ones.
        package internal(set) var recoveries = 0
        /// The highest number of consecutive interruptions of recovery.
        package internal(set) var maxInterruptions = 0
        /// Number of write points with more states than the limit. Zero for all existing workloads.
        package internal(set) var limitedWritePoints = 0
        /// True if the enumeration was stopped early.
        package internal(set) var wasInterrupted = false
        /// Each names the workload, the write point, the sequence of crashes, and the unexpected result.
        package internal(set) var violations: [String] = []
    }

    /// Maximum number of images per write point.
    package static let maxStatesPerWritePoint = 400_000
    /// A workload stops after this many violations.
    static let maxViolations = 5

    private let workload: CrashWorkload
    private let configuration: JournalConfiguration
    private var report: Report
    /// Images that have been recovered, together with the states that were allowed.
    private var visited: Set<Fingerprint> = []
    /// Images whose recovery has been interrupted.
    private var interruptedStates: Set<Fingerprint> = []
    private var writePointStates = 0

    private init(_ workload: CrashWorkload) {
        self.workload = workload
        var configuration = JournalConfiguration()
        configuration.segmentBytes = workload.segmentBytes
        configuration.preallocationStepBytes = workload.fillStepBytes
        configuration.indexSpacingBytes = 512
        self.configuration = configuration
        report = Report(workload: workload.name)
    }

    /// Enumerates the crash states of a workload.
    ///
    /// - Parameters:
    ///   - isOver: Returns true to stop. Called at each write point.
    ///   - progress: Called after each write point.
    package static func run(
        _ workload: CrashWorkload, isOver: () -> Bool = { false }, progress: (Report) -> Void = { _ in }
    ) -> Report { run(workload, on: SimulatedDisk(), isOver: isOver, progress: progress) }

    /// The same, on a disk whose calls may be scripted to fail or do nothing.
    package static func run(
        _ workload: CrashWorkload, on disk: SimulatedDisk, isOver: () -> Bool = { false },
        progress: (Report) -> Void = { _ in }
    ) -> Report {
        var states = CrashStates(workload)
        do throws(JournalError) { try states.runWorkload(on: disk, isOver, progress) } catch {
            states.report.violations.append("\(workload.name): the workload failed without a crash: \(error)")
        }
        return states.report
    }

    private mutating func runWorkload(
        on empty: SimulatedDisk, _ isOver: () -> Bool, _ progress: (Report) -> Void
    ) throws(JournalError) {
        if workload.includesCreation {
            exploreWritePoint("creating the directory", empty, [LogImage()], allowsCreation: true)
            progress(report)
        }
        var scripted = try ScriptedJournal(on: empty, configuration, delaysOtherFiles: workload.delaysOtherFiles)
        for (index, step) in workload.steps.enumerated() {
            guard report.violations.count < Self.maxViolations else { return }
            switch step {
            case .append(let request):
                scripted.append(request)
                continue
            case .flush: scripted.submit()
            case .flushPart: scripted.submit()
            case .advanceTime: scripted.advanceTime()
            case .stop: scripted.stop()
            case .reopen:
                var disk = scripted.disk
                disk.endProcess()
                scripted = try ScriptedJournal(
                    on: disk, configuration, allowsCreation: false, delaysOtherFiles: workload.delaysOtherFiles)
            case .powerLoss(let number):
                var chosen: SimulatedDisk?
                var seen = 0
                _ = scripted.disk.forEachCrashImage(.fine, limit: number + 1) { image in
                    seen += 1
                    chosen = image
                }
                let disk = chosen ?? scripted.disk.durableCopy()
                scripted = try ScriptedJournal(
                    on: disk, configuration, allowsCreation: false, delaysOtherFiles: workload.delaysOtherFiles)
            case .full(let isFull):
                scripted.disk.faults.capacityBytes = isFull ? scripted.disk.allocatedBytes : nil
                continue
            }
            var left = Int.max
            if case .flushPart(let count) = step { left = count }
            while left > 0, let effect = scripted.performNextEffect() {
                report.wasInterrupted = isOver()
                guard !report.wasInterrupted else { return }
                left -= 1
                exploreWritePoint(
                    "step \(index + 1), \(effect.operation)", scripted.disk, scripted.allowedStates,
                    allowsCreation: false)
                report.violations += scripted.violations
                progress(report)
                guard report.violations.count < Self.maxViolations else { return }
            }
        }
    }

    // MARK: A single crash point

    /// Recovers everything that a crash could leave now.
    private mutating func exploreWritePoint(
        _ what: String, _ disk: SimulatedDisk, _ allowed: [LogImage], allowsCreation: Bool
    ) {
        report.writePoints += 1
        writePointStates = 0
        var frontier: [RecoverableState] = []
        var context = Context(what: what, allowed: allowed, allowsCreation: allowsCreation)
        context.writePoint = report.writePoints
        // The process is killed. The page cache survives.
        var killed = disk
        killed.endProcess()
        killed.faults = DiskFaults()
        checkState(of: killed, path: ["killed"], context, killCount: 1, interruptsRecovery: true, into: &frontier)
        let coarse = fingerprints(of: disk)
        let (_, isAll) = disk.forEachCrashImage(.fine, limit: Self.maxStatesPerWritePoint) { image in
            checkState(
                of: image, path: ["power loss \(writePointStates)"], context, killCount: 0,
                interruptsRecovery: coarse.contains(image.fingerprint()), into: &frontier)
        }
        var isComplete = isAll
        while !frontier.isEmpty, report.violations.count < Self.maxViolations {
            guard writePointStates < Self.maxStatesPerWritePoint else {
                isComplete = false
                break
            }
            let next = frontier
            frontier = []
            for found in next { interruptRecovery(of: found, context, into: &frontier) }
        }
        if !isComplete { report.limitedWritePoints += 1 }
    }

    /// The images whose recovery is interrupted as well.
    private func fingerprints(of disk: SimulatedDisk) -> Set<Fingerprint> {
        var found: Set<Fingerprint> = []
        _ = disk.forEachCrashImage(.coarse, limit: Self.maxStatesPerWritePoint) { found.insert($0.fingerprint()) }
        return found
    }

    /// Describes a write point.
    private struct Context {
        var what: String
        var allowed: [LogImage]
        var allowsCreation: Bool
        var writePoint = 0

        func add(to print: inout Fingerprint) {
            for state in allowed {
                print.add(UInt64(state.entries.count), state.term.rawValue)
                print.add(state.entries.last ?? 0, state.votedFor?.rawValue ?? 0)
            }
        }
    }

    /// An image whose recovery is still to be interrupted.
    private struct RecoverableState {
        var disk: SimulatedDisk
        var path: [String]
        /// Number of consecutive kills without a loss of power.
        var killCount: Int
    }

    /// Recovers an image and checks the result, unless that was done before.
    private mutating func checkState(
        of disk: SimulatedDisk, path: [String], _ context: Context, killCount: Int, interruptsRecovery: Bool,
        into frontier: inout [RecoverableState]
    ) {
        report.states += 1
        writePointStates += 1
        var print = disk.fingerprint()
        context.add(to: &print)
        guard visited.insert(print).inserted else {
            // The image was recovered before, but its recovery may not have been interrupted.
            if interruptsRecovery { scheduleInterruption(disk, path, context, killCount, &frontier) }
            return
        }
        report.distinct += 1
        report.maxInterruptions = max(report.maxInterruptions, path.count - 1)
        func violate(_ what: String) {
            report.violations.append(
                "\(workload.name), write point \(context.writePoint) (\(context.what)), "
                    + "\(path.joined(separator: ", then ")): "
                    + what)
        }
        var recovered = disk
        report.recoveries += 1
        let found: LogImage
        do throws(JournalError) {
            found = try ScriptedJournal.open(&recovered, configuration, allowsCreation: context.allowsCreation).1
        } catch { return violate("recovery fails: \(error)") }
        guard context.allowed.contains(found) else {
            let allowed = context.allowed.map(\.description).joined(separator: " or ")
            return violate("recovery finds \(found.description), but only \(allowed) is allowed")
        }
        // A second recovery from the durable data must find the same state.
        var again = recovered.durableCopy()
        report.recoveries += 1
        do throws(JournalError) {
            let second = try ScriptedJournal.open(&again, configuration, allowsCreation: false).1
            guard second == found else {
                return violate("recovery finds \(found.description), but a second recovery finds \(second.description)")
            }
        } catch { return violate("recovery succeeds, but a second recovery fails: \(error)") }
        if let failure = checkContinuedUse(recovered, found, storing: 24) { return violate(failure) }
        // Also store a request that does not fit into an existing segment.
        if interruptsRecovery, let failure = checkContinuedUse(recovered, found, storing: 2 * workload.segmentBytes) {
            return violate(failure)
        }
        if interruptsRecovery { scheduleInterruption(disk, path, context, killCount, &frontier) }
    }

    /// Schedules the interruption of an image's recovery. Images that differ only in temporary files are interrupted
    /// once.
    private mutating func scheduleInterruption(
        _ disk: SimulatedDisk, _ way: [String], _ context: Context, _ kills: Int, _ frontier: inout [RecoverableState]
    ) {
        var print = disk.fingerprint(isDeep: false)
        context.add(to: &print)
        print.add(1, UInt64(kills))
        if interruptedStates.insert(print).inserted {
            frontier.append(RecoverableState(disk: disk, path: way, killCount: kills))
        }
    }

    /// Stores another request after recovery, and checks that a loss of power keeps or drops it completely.
    private mutating func checkContinuedUse(_ disk: SimulatedDisk, _ found: LogImage, storing count: Int) -> String? {
        do throws(JournalError) {
            var scripted = try ScriptedJournal(on: disk.durableCopy(), configuration, allowsCreation: false)
            scripted.append(.entries(1, of: count, term: max(1, found.term.rawValue)))
            scripted.submit()
            report.recoveries += 3
            while scripted.performNextEffect() != nil {
                // A loss of power that keeps nothing unsynced.
                var image = scripted.disk.durableCopy()
                guard !scripted.journal.isIdle else { break }
                let state = try ScriptedJournal.open(&image, configuration, allowsCreation: false).1
                report.recoveries += 1
                guard scripted.allowedStates.contains(state) else {
                    return "recovery after storing an entry finds \(state.description)"
                }
            }
            var image = scripted.disk.durableCopy()
            let state = try ScriptedJournal.open(&image, configuration, allowsCreation: false).1
            guard scripted.allowedStates == [state], state.entries.count == found.entries.count + 1 else {
                return "recovery after storing a request finds \(state.description)"
            }
            return scripted.violations.first
        } catch { return "recovery after storing an entry fails: \(error)" }
    }

    /// Interrupts the recovery of an image at each of its calls.
    private mutating func interruptRecovery(
        of found: RecoverableState, _ context: Context, into frontier: inout [RecoverableState]
    ) {
        var before = found.disk
        for calls in 1..<64 {
            var disk = found.disk
            disk.script.count = 0
            disk.script.failsAfter = calls
            report.recoveries += 1
            do throws(JournalError) {
                _ = try ScriptedJournal.open(&disk, configuration, allowsCreation: context.allowsCreation)
                return
            } catch {
                guard case .disk = error else {
                    report.violations.append("\(workload.name): interrupted recovery fails differently: \(error)")
                    return
                }
            }
            disk.script = DiskCallScript()
            if found.killCount < 2 {
                var killed = disk
                killed.endProcess()
                checkState(
                    of: killed, path: found.path + ["killed after call \(calls)"], context,
                    killCount: found.killCount + 1,
                    interruptsRecovery: true, into: &frontier)
            }
            var index = 0
            _ = disk.forEachCrashImage(.coarse, newSince: before, limit: Self.maxStatesPerWritePoint) { image in
                index += 1
                checkState(
                    of: image, path: found.path + ["power loss \(index) after call \(calls)"], context, killCount: 0,
                    interruptsRecovery: true, into: &frontier)
            }
            before = disk
            guard report.violations.count < Self.maxViolations else { return }
        }
    }
}
