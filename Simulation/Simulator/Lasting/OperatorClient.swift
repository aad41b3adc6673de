internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// Carries out the command of a ``LastingPlan``, with the default timeouts of the command line and without `--force`.
final class OperatorClient: CoreProcess {
    private var due: LastingPlan.Command?
    private var request: RequestHandle?
    private var download: SnapshotDownload?
    /// Completions that the download has not seen yet.
    private var completions: [(RequestHandle, RequestResult)] = []
    private(set) var backupFailure: String?
    /// The result of the last request, unless it was done.
    private(set) var refusal: String?

    var isBusy: Bool { due != nil || request != nil || download?.isFinished == false }

    override var deadline: MonotonicTime {
        completions.isEmpty ? min(core.deadline, download?.deadline ?? .never) : .zero
    }

    func begin(_ command: LastingPlan.Command, _ world: World) {
        world.record(.client, processIndex) { "\(command.kind.rawValue) \(command.nodes.map { $0 + 1 })" }
        world.checks.recordRequestedLeaderChange()
        due = command
        world.scheduleTurn(self)
    }

    override func submitRequests(_ now: MonotonicTime, _ world: World) throws(SubmissionError) {
        if let command = due.take() { try submit(command, now, world) }
        for (handle, result) in exchange(&completions, with: []) {
            for case .failed(let failure) in download?.handleCompletion(of: handle, result, core, now: now) ?? [] {
                backupFailure = "\(failure)"
            }
        }
        download?.step(&core, now: now)
    }

    override func handleEffect(_ effect: ClientEffect, _ now: MonotonicTime, _ world: World) {
        guard case .completed(let handle, let result) = effect else { return }
        guard handle == request else { return completions.append((handle, result)) }
        world.record(.client, processIndex) { "\(result)" }
        request = nil
        if case .done = result { refusal = nil } else { refusal = "\(result)" }
    }

    private func submit(_ command: LastingPlan.Command, _ now: MonotonicTime, _ world: World) throws(SubmissionError) {
        let target = world.nodes[command.nodes.first ?? 0].id
        switch command.kind {
        case .remove: request = try core.changeMembers(MembershipChangeRequest(remove: [target]), now: now)
        case .replace:
            let change = MembershipChangeRequest(promote: [world.nodes[world.nodes.count - 1].id], remove: [target])
            request = try core.changeMembers(change, now: now)
        case .transfer: request = try core.transferLeadership(to: target, now: now)
        case .shortenList:
            let list = world.nodes.indices.filter { !command.nodes.contains($0) }
            for node in world.nodes where !list.isEmpty { world.declare(list, on: node) }
        case .backup: download = SnapshotDownload(now: now)
        }
    }
}
