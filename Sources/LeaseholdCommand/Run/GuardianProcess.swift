internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// A guardian as its runner sees it: a child process, and the channel to it.
final class GuardianProcess {
    let id: Int32
    let channel: MessageChannel

    /// Starts a guardian, which starts the command.
    /// - Parameter claims: What the guardian releases if this process is killed.
    init(
        _ plan: RunOptions, _ run: inout RunnerState, claims: [ClaimReference],
        environment: [(name: String, value: String)]
    ) throws(SystemError) {
        let ends = try MessageChannel.pair()
        // The guardian must find the limit when it starts: this process may be stopped at any moment.
        if let maxHold = plan.maxHold {
            ends.near.send(run.requestStop(at: SystemClocks.monotonic + maxHold, grace: plan.stopGrace).bytes)
        }
        // The commands of several partitions cannot share the terminal or the input.
        let isOnlyCommand = plan.partitionCount == nil
        let file = try GuardianPlan(
            runnerGroup: isOnlyCommand ? .current : nil, deadlines: run.deadlines, grace: plan.stopGrace,
            sendsTerminateFirst: plan.sendsTerminateFirst, maxWait: plan.maxWaitForProcesses, claims: claims,
            environment: environment, command: plan.command
        ).write()
        defer { extendLifetime(file) }
        let descriptors = [ends.far.number, file.number]
        var options = ChildProcess.Options(
            arguments: [GuardianPlan.processName, GuardianPlan.subcommand] + descriptors.map { "\($0)" })
        options.hasOwnGroup = true
        options.inheritsIgnoredSignals = true
        options.inheritsBlockedSignals = true
        options.inheritedDescriptors = descriptors
        let path = try CurrentProcess.respawnPath()
        if isOnlyCommand {
            id = try ChildProcess.spawn(executable: path, options).id
        } else {
            let nothing = try File("/dev/null", .read)
            options.input = nothing.number
            id = try ChildProcess.spawn(executable: path, options).id
        }
        channel = ends.takeNearEnd()
    }

    /// Lets the guardian exit, after its command has ended and the leases were released.
    func dismiss() { channel.send(RunnerMessage.dismiss.bytes) }

    /// Like ``dismiss()``, and waits up to 100 ms for the exit. A surrounding runner would otherwise report the guardian as
    /// a process that its command has left running.
    func dismissAndWait() {
        dismiss()
        let end = SystemClocks.monotonic + .milliseconds(100)
        while SystemClocks.monotonic < end {
            switch try? Descendants.nextChange() {
            case .ended(id, _), .noChildren, nil: return
            case .ended, .stopped, .noChange: SystemClocks.sleep(.microseconds(200))
            }
        }
    }
}
