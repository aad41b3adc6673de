import Leasehold
import LeaseholdSystem
import Synchronization

@testable import LeaseholdTesting

/// Runs one plan, ends all faults, and checks what the library promises.
final class SearchRun {
    struct Violation: Error, CustomStringConvertible {
        let description: String
    }

    /// A task-local value. All tasks that a call starts inherit it, so it is freed when the last of them has ended.
    private final class TaskMarker: Sendable {
        @TaskLocal static var current: TaskMarker?
    }

    private final class Completion: Sendable {
        let hasReturned = Atomic(false)
    }

    private struct StartedCall {
        let step: Int
        let client: LeaseClient
        /// Nil for `close`.
        let call: SearchPlan.Call?
        let task: Task<Void, Never>
        let completion: Completion
        weak var marker: TaskMarker?

        var isRunning: Bool { !completion.hasReturned.load(ordering: .sequentiallyConsistent) }
        var mustReturn: Bool { (call?.isFinite ?? true) || task.isCancelled || client.isDraining }
    }

    /// Keeps the expected warnings out of the test's output.
    private struct IgnoredEvents: LeaseClient.EventHandler {
        func handle(_ event: LeaseClient.Event) {}
    }

    let workload: SearchWorkload
    private let cluster = InMemoryCluster(startsWatchdog: false)
    private var clients: [LeaseClient] = []
    private var calls: [StartedCall] = []

    init() {
        workload = SearchWorkload(clock: cluster.clock)
        clients = (0..<SearchPlan.clientCount).map { _ in makeClient() }
    }

    func run(_ plan: SearchPlan) async throws {
        for (index, step) in plan.steps.enumerated() {
            perform(step, at: index)
            await advance(by: step.pause)
        }
        heal()
        try await waitForCalls("has not returned") { $0.mustReturn && $0.isRunning }
        // A fault may have dropped a release. The claim can wait for one TTL, and then hold the lease for another.
        await advance(by: .seconds(2 * SearchPlan.maxTTLSeconds + 1))
        try await checkRecovery(of: .lead, leaseCount: 1)
        try await checkRecovery(of: .runPartitions, leaseCount: SearchWorkload.partitionCount)

        for call in calls { call.task.cancel() }
        try await waitForCalls("has not returned after its cancellation") { $0.isRunning }
        if let overlap = workload.observations.withLock({ $0.overlaps.first }) { throw Violation(description: overlap) }

        // The clients are still open, because closing them would hide what the calls have left.
        try await waitForCalls("has left a task") { $0.marker != nil }
        try await checkNoLeaseIsLeft()

        for client in clients { start(at: plan.steps.count, on: client) { await client.close() } }
        try await waitForCalls("has not closed its client") { $0.isRunning || $0.marker != nil }
        try await waitWhile { cluster.state.withLock { $0.hasRunningClients } ? "a client's thread is left" : nil }
    }

    // MARK: Steps

    private func makeClient() -> LeaseClient { cluster.client(holder: "search", eventHandlers: [IgnoredEvents()]) }

    private func perform(_ step: SearchPlan.Step, at index: Int) {
        let client = clients[step.client]
        switch step.action {
        case .start(let call):
            // Any call may fail under faults.
            start(at: index, on: client, call: call) { [workload] in
                try? await workload.perform(call, on: client)
            }
        case .cancel(let target): calls.first { $0.step == target }?.task.cancel()
        case .close(let limit):
            start(at: index, on: client) { await client.close(within: limit) }
            clients[step.client] = makeClient()
        case .changeLeader: cluster.changeLeader()
        case .beginOutage: cluster.beginOutage()
        case .isolate: cluster.isolate(client)
        case .loseNextReply(let isolation): cluster.loseNextReply(to: client, thenIsolateFor: isolation)
        case .delayReplies(let delay): cluster.delayReplies(to: client, by: delay)
        case .heal: heal()
        }
    }

    private func start(
        at step: Int, on client: LeaseClient, call: SearchPlan.Call? = nil, _ body: @escaping @Sendable () async -> Void
    ) {
        let marker = TaskMarker()
        let completion = Completion()
        let task = TaskMarker.$current.withValue(marker) {
            Task {
                await body()
                completion.hasReturned.store(true, ordering: .sequentiallyConsistent)
            }
        }
        calls.append(
            StartedCall(
                step: step, client: client, call: call, task: task, completion: completion, marker: marker))
    }

    private func heal() { cluster.state.withLockAndNotify { $0.endAllFaults() } }

    /// Advances in small steps, so that tasks run in between.
    private func advance(by time: Duration) async {
        let end = cluster.now + time
        while cluster.now < end { await cluster.advance(by: min(end - cluster.now, .milliseconds(250))) }
    }

    // MARK: Checks

    /// While a call of the method runs on a healthy cluster, each of its leases must have or get a body.
    private func checkRecovery(of method: SearchPlan.Method, leaseCount: Int) async throws {
        let earlierCount = workload.observations.withLock { $0.bodies.count }
        try await waitWhile {
            guard calls.contains(where: { $0.call?.method == method && $0.isRunning }) else { return nil }
            let bodies = workload.observations.withLock { $0.bodies }
            let current = bodies.filter(\.lease.isHeld) + bodies.dropFirst(earlierCount)
            let names = Set(current.filter { $0.method == method }.map(\.lease.name))
            return names.count < leaseCount ? "after the faults, \(method) works only under \(names)" : nil
        }
    }

    /// On a healthy cluster, a call releases its leases. The wait is too short for an expiry to hide a missing release.
    private func checkNoLeaseIsLeft() async throws {
        await advance(by: .milliseconds(250))
        let observer = makeClient()
        clients.append(observer)
        let left = try await observer.list().leases.filter { $0.isHeld || $0.waiterCount > 0 }
        if !left.isEmpty { throw Violation(description: "leases are left: \(left.map(\.name))") }
    }

    private func waitForCalls(_ problem: String, while isPending: (StartedCall) -> Bool) async throws {
        try await waitWhile { calls.first(where: isPending).map { "the call of step \($0.step) \(problem)" } }
    }

    /// Advances the time while there is a problem, and throws if it lasts for ten simulated minutes. That is longer
    /// than all bodies of a plan in a row. The real sleeps let the tasks keep pace on a busy machine.
    private func waitWhile(_ findProblem: () -> String?) async throws {
        let end = cluster.now + .seconds(600)
        while let problem = findProblem() {
            guard cluster.now < end else { throw Violation(description: problem) }
            await advance(by: .seconds(1))
            try await Task.sleep(for: .milliseconds(10))
        }
    }
}
