internal import CommandLineToolkit
internal import LeaseModel
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// `leasehold run --partitions`: a worker of a partition group that runs one command for each partition that it owns.
///
/// ``PartitionWorker`` decides which partitions to acquire and to give up. ``PartitionCommands`` supervises the
/// processes. A lease is released only after all processes of its command have ended (trap 60). Nothing here waits for
/// one request or one process, so one partition never delays the others.
struct PartitionRunner: ~Copyable {
    let plan: RunOptions
    var session: ClientSession
    private let signals: SignalQueue
    /// Without a terminal, HUP asks for a reload.
    private let hadTerminal = ControllingTerminal() != nil
    var worker: PartitionWorker
    var commands: PartitionCommands
    /// The requests in flight: at most one for each partition, the registration, its value and the assignment.
    var requests: [RequestHandle: Purpose] = [:]
    /// The waits for those requests that save a record.
    var finalWrites: [RequestHandle: FinalWrite] = [:]
    /// Requests whose failure is expected.
    var abandonedRequests: Set<RequestHandle> = []
    var registration: Runner.Grant?
    /// The last registration. The cluster may still count it, and the worker then keeps its age.
    var lastRegistration: HeldLease?
    /// Whether the worker has had an event since its last actions.
    var hasNewEvents = false
    /// When a stopping worker without commands stops waiting for its releases. Each answer resets it.
    var exitDeadline = MonotonicTime.never
    /// The first error that has stopped the worker.
    private var failure: CommandError?
    /// The signal that has stopped the worker. A supervisor may have sent it to the commands too.
    private var terminationSignal: Signal?
    private var nextRetryWarning = MonotonicTime.zero

    /// Many requests fail together during an outage, and one warning is enough.
    private static var retryWarningInterval: Nanoseconds { .seconds(10) }
    /// If the commands take more descriptors than this, the usual limit of 1,024 may not be enough.
    private static var maxDescriptorsWithUsualLimit: Int { 512 }

    /// Creates a runner from the command line.
    static func prepare(_ plan: RunOptions, count: Int, _ arguments: Arguments) throws(CommandError) -> PartitionRunner
    {
        var session = try ClientSession(arguments, waits: true, stopMargin: plan.stopMargin)
        let worker: PartitionWorker
        do throws(LeaseError) {
            let seed = session.loop.cores[session.coreIndex].instance.rawValue
            worker = try PartitionWorker(group: plan.acquire.name, partitionCount: count, seed: seed)
        } catch {
            throw CommandError(.nameInvalid, "the name of a group has 1 to \(GroupLeaseName.maxGroupBytes) bytes")
        }
        // Each command takes a descriptor for its guardian, and one for the lock of its record file.
        let descriptors = plan.acquire.wantsRecord ? 2 * count : count
        if descriptors > maxDescriptorsWithUsualLimit { _ = CurrentProcess.raiseDescriptorLimit() }
        let commands: PartitionCommands
        do throws(SystemError) { commands = try PartitionCommands(plan) } catch { throw CommandError(error) }
        let signals: SignalQueue
        do throws(SystemError) { signals = try blockSignals(for: &session) } catch { throw CommandError(error) }
        return PartitionRunner(plan, session, signals, worker, commands)
    }

    private static func blockSignals(for session: inout ClientSession) throws(SystemError) -> SignalQueue {
        let handled: [Signal] = [.interrupt, .terminate, .hangUp, .quit, .user1, .user2]
        let signals = try SignalQueue(handled.filter { !SignalQueue.isIgnored($0) } + [.child])
        try session.loop.watch(signals)
        return signals
    }

    private init(
        _ plan: RunOptions, _ session: consuming ClientSession, _ signals: consuming SignalQueue,
        _ worker: PartitionWorker, _ commands: PartitionCommands
    ) {
        self.plan = plan
        self.session = session
        self.signals = signals
        self.worker = worker
        self.commands = commands
    }

    /// Returns after a signal has stopped the worker, and all its commands have ended.
    mutating func run() throws(CommandError) {
        // If this process ends here, the guardians end the commands and release the leases.
        do throws(SystemError) { while try runTurn() {} } catch { throw CommandError(error) }
        session.loop.stopWatching(signals)
        commands.dismissGuardians()
        if worker.isDone {
            _ = session.waitForCancellations()
        } else {
            Self.warn("leases of \(worker.group) could not be released; they become free when their TTL has passed")
        }
        if let failure { throw failure }
    }

    /// When the worker exits although releases are left. It always waits for the results of its saves.
    private var exitTime: MonotonicTime { finalWrites.isEmpty ? exitDeadline : .never }

    /// Returns false when the worker is done.
    private mutating func runTurn() throws(SystemError) -> Bool {
        for command in try commands.takeEnded(now: SystemClocks.monotonic) { handleEnd(of: command) }
        if commands.mayHaveHiddenOrphans, !worker.isStopping {
            fail(
                CommandError(
                    .processesHidden,
                    "the worker has stopped, because it could not see whether the processes of a command had ended"))
        }
        hasNewEvents = false
        for action in worker.nextActions(now: SystemClocks.monotonic) { perform(action) }
        superviseFinalWrites()
        if worker.isDone || SystemClocks.monotonic >= exitTime { return false }
        if worker.isStopping, commands.isEmpty {
            exitDeadline = min(exitDeadline, SystemClocks.monotonic + Runner.shortReleaseTimeout)
        }
        // Other workers take over the partitions of one that cannot start processes.
        do throws(SystemError) {
            if !worker.isStopping { try commands.start(registration: registration?.lease.reference) }
        } catch { fail(CommandError(.ioError, "a command cannot be started: \(error.descriptionWithPath)")) }
        session.loop.scheduleTurn(of: session.coreIndex)
        let dueAt = session.loop.cores[session.coreIndex].deadline
        let writeDeadline = finalWrites.values.map(\.deadline).min() ?? .never
        try session.loop.runTurn(
            until: hasNewEvents ? .zero : min(worker.deadline, commands.deadline, writeDeadline, exitTime))
        let lastFailure = session.loop.cores[session.coreIndex].lastFailure
        commands.recordTurn(dueAt: dueAt, failure: lastFailure, now: SystemClocks.monotonic)
        for event in session.loop.coreEvents { handle(event.effect) }
        while let signal = try signals.next() {
            switch signal {
            case .child: commands.receiveMessages()
            case .user1, .user2: commands.forward(signal)
            case .hangUp where !hadTerminal: commands.forward(signal)
            default:
                terminationSignal = signal
                commands.recordRequestToEnd()
                worker.stop()
                for request in finalWrites.keys { finalWrites[request]?.stop(now: SystemClocks.monotonic) }
            }
        }
        return true
    }

    /// Reports how a command has ended, saves its record, and releases its partition.
    private mutating func handleEnd(of command: PartitionCommands.Command) {
        defer { command.recordFile?.remove() }
        let lease = command.grant.lease
        switch command.state.outcome {
        case .leaseLostBeforeStart, nil: break
        case .cutShort(.lease): Self.warn(Runner.lost(lease, nil, command.state).message)
        case .cutShort(let cutoff):
            // A rebalance or a shutdown says nothing about the health of the partition.
            if cutoff == .limit { worker.handleFailure(of: command.partition, now: SystemClocks.monotonic) }
            Self.warn(
                "the record file of \(lease.name) is not saved, because processes that its command had left running did "
                    + "not finish in time; let the command wait for them, or add --kill-background if they are not part of the work"
            )
        case .revoked(_, let reason): Self.warn(Runner.lost(lease, reason, command.state).message)
        case .ended(.exited(0)): worker.handleSuccess(of: command.partition)
        case .ended where command.state.hasLostGuardian:
            worker.handleFailure(of: command.partition, now: SystemClocks.monotonic)
            Self.warn("the guardian of \(lease.name) was killed, and the command with it")
        case .ended(let status):
            let pause = worker.handleFailure(of: command.partition, now: SystemClocks.monotonic)
            Self.warn("the command of \(lease.name) has ended: \(status); pausing for \(pause.milliseconds) ms")
        case .stopped(.exited(0)): break
        case .stopped(let status) where !plan.acquire.wantsRecord:
            // An end by TERM itself is no failure. A shell reports it with 128 more.
            let terminate = Signal.terminate.number
            guard status != .killed(signal: terminate), status != .exited(128 + terminate) else { break }
            Self.warn("the command of \(lease.name) has failed after TERM: \(status)")
        case .stopped:
            Self.warn(
                "the record file of \(lease.name) is not saved, because its command did not exit with 0 after TERM")
        case .leaseLost(let reason): Self.warn(Runner.lost(lease, reason, command.state).message)
        case .executionFailed(let code): fail(plan.executionError(Errno(rawValue: code)))
        }
        var runFailure = command.state.outcome.flatMap {
            RunFailure(
                $0, of: .partition, signal: terminationSignal?.number, hasLostGuardian: command.state.hasLostGuardian)
        }
        var write: RecordWrite?
        do throws(CommandError) {
            if command.state.outcome?.savesRecord == true {
                write = try command.recordFile?.change(of: lease.name, claim: .release(lease.claim))
            }
        } catch {
            handleFailedSave(of: lease, error)
            runFailure = .recordNotSaved
        }
        release(.partition(command.partition), command.grant, saving: write, failure: runFailure)
    }

    // MARK: Failures

    /// Stops the worker. The runner exits with the first error.
    mutating func fail(_ error: CommandError) {
        failure = failure ?? error
        worker.stop()
        hasNewEvents = true
    }

    /// Reports a failed request, which the worker repeats. Stops the worker if that would not help.
    /// - Parameter role: What the request has acquired. Nil for a read.
    mutating func handleFailedRequest(_ error: CommandError, acquiring role: GroupLeaseName.Role?) {
        guard !worker.isStopping else { return }
        if worker.handleFailedRequest(error.code, error.errorClass, acquiring: role) { return fail(error) }
        guard SystemClocks.monotonic >= nextRetryWarning else { return }
        nextRetryWarning = SystemClocks.monotonic + Self.retryWarningInterval
        Self.warn("\(error.message); retrying")
    }

    /// Reports a record that may not have been saved. A worker that is stopping exits with the error.
    mutating func handleFailedSave(of lease: HeldLease, _ error: CommandError) {
        Self.warn("the command has succeeded, but saving the record of \(lease.name) failed: \(error.message)")
        if worker.isStopping { fail(error) }
    }

    /// Does not wait for a slow reader, which would delay the renewals of all partitions.
    static func warn(_ text: String) { StandardStream.error.writeNonblocking("leasehold: \(printable(text))\n") }
}
