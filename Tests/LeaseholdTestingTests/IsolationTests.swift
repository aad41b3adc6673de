import Dispatch
import Foundation
import Leasehold
import LeaseholdTesting
import Testing

/// Bodies run on the actor of their caller, in a task of their own.
struct IsolationTests {
    private final class NotSendable {
        var number = 0
    }

    private struct Unique: ~Copyable {
        var number = 7
    }

    private enum Local {
        @TaskLocal static var value = "none"
    }

    private actor Importer {
        var imported = 0

        /// The state of the actor, a local variable, and a result that is not sendable.
        func importAll(with client: LeaseClient) async throws -> (state: Int, local: Int, result: Int) {
            var count = 0
            let result = try await client.withLease("state", ttl: .seconds(15)) { lease in
                try lease.check()
                self.imported += 1
                count += 1
                await Task.yield()
                self.assertIsolated()
                self.imported += 1
                let result = NotSendable()
                result.number = 1
                return result
            }
            result.number += 1
            return (imported, count, result.number)
        }

        func lead(with client: LeaseClient) async throws -> Int? {
            var count = 0
            return try await client.lead("leader", ttl: .seconds(15)) { _ in
                self.assertIsolated()
                await Task.yield()
                self.assertIsolated()
                (self.imported, count) = (self.imported + 1, count + 1)
                return self.imported + count
            }
        }

        func register(with client: LeaseClient) async throws -> Int {
            var count = 0
            try await client.register("members", value: [1], ttl: .seconds(15)) { _ in
                self.assertIsolated()
                await Task.yield()
                (self.imported, count) = (self.imported + 1, count + 1)
            }
            return imported + count
        }

        /// A helper without an isolation of its own.
        func callHelper(with client: LeaseClient) async throws -> Int {
            let state = NotSendable()
            try await IsolationTests.callHelper(state, of: self, with: client)
            return state.number
        }
    }

    /// The body has no isolation of its own, and gets that of the caller.
    private nonisolated(nonsending) static func callHelper(
        _ state: NotSendable, of actor: any Actor, with client: LeaseClient
    ) async throws {
        try await client.withLease("helper", ttl: .seconds(15)) { _ in
            actor.preconditionIsolated()
            await Task.yield()
            actor.preconditionIsolated()
            state.number += 1
        }
    }

    /// The public functions that take a closure which is neither `@Sendable` nor synchronous.
    enum Function: CaseIterable {
        case withLease, withSharedLease, withPermit, withLeases, lead, register, runJobOncePer, runJobOnceFor
        case runService, fakeLeaseRun, withAdvancingTime
    }

    /// Records on which actor it is called.
    private final class Witness {
        var actors: [ObjectIdentifier?] = []

        nonisolated(nonsending) func look() async {
            for _ in 0..<2 {
                actors.append((#isolation as (any Actor)?).map { ObjectIdentifier($0) })
                await Task.yield()
            }
        }
    }

    private actor Caller {
        /// The closures do not capture `self`, so only the function can keep them on this actor.
        func staysOnActor(in function: Function, _ client: LeaseClient, _ cluster: InMemoryCluster) async throws -> Bool
        {
            let witness = Witness()
            switch function {
            case .withLease: try await client.withLease("a") { _ in await witness.look() }
            case .withSharedLease: try await client.withSharedLease("a") { _ in await witness.look() }
            case .withPermit: try await client.withPermit("a", of: 2) { _ in await witness.look() }
            case .withLeases: try await client.withLeases(["a"]) { _ in await witness.look() }
            case .lead: try await client.lead("a") { _ in await witness.look() }
            case .register: try await client.register("a", value: [1]) { _ in await witness.look() }
            case .runJobOncePer:
                try await client.runJob("a", oncePer: .every(.seconds(3_600))) { _ in await witness.look() }
            case .runJobOnceFor: try await client.runJob("a", onceFor: "1") { _ in await witness.look() }
            case .runService: try await client.runService { await witness.look() }
            case .fakeLeaseRun: try await FakeLease().run { _ in await witness.look() }
            case .withAdvancingTime: await cluster.withAdvancingTime { await witness.look() }
            }
            return witness.actors == [ObjectIdentifier(self), ObjectIdentifier(self)]
        }
    }

    let client = InMemoryCluster().client()

    @Test(arguments: Function.allCases) func closureRunsOnTheActorOfItsCaller(function: Function) async throws {
        let cluster = InMemoryCluster()
        let client = cluster.client()
        #expect(try await Caller().staysOnActor(in: function, client, cluster))
        await client.close()
    }

    @Test func bodiesUseTheStateOfTheirActorAndLocalVariables() async throws {
        let (state, local, result) = try await Importer().importAll(with: client)
        #expect(state == 2 && local == 1 && result == 2)
        #expect(try await Importer().lead(with: client) == 2)
        #expect(try await Importer().register(with: client) == 2)
        #expect(try await Importer().callHelper(with: client) == 1)
        await client.close()
    }

    @Test func bodiesChangeParametersAndReturnUniqueValues() async throws {
        func increment(_ number: inout Int) async throws {
            try await client.withLease("inout", ttl: .seconds(15)) { _ in number += 1 }
        }
        var number = 0
        try await increment(&number)
        #expect(number == 1)
        let unique = try await client.withLease("unique", ttl: .seconds(15)) { _ in Unique() }
        #expect(unique.number == 7)
        await client.close()
    }

    @Test @MainActor func bodyRunsOnTheMainActor() async throws {
        var number = 0
        try await client.withLease("main", ttl: .seconds(15)) { _ in
            MainActor.assertIsolated()
            await Task.yield()
            MainActor.assertIsolated()
            number += 1
        }
        #expect(number == 1)
        await client.close()
    }

    @Test func lossCancelsTheBodyButNotItsCaller() async throws {
        let cluster = InMemoryCluster()
        let client = cluster.client()
        let begun = Signal<Void>()
        let task = Task {
            var wasCancelled = false
            await #expect(throws: LeaseLostError.self) {
                try await client.withLease("loss", ttl: .seconds(15)) { _ in
                    begun.send()
                    // The body does not suspend, so that only its task tells.
                    while !Task.isCancelled { usleep(1_000) }
                    wasCancelled = true
                }
            }
            return (body: wasCancelled, caller: Task.isCancelled)
        }
        _ = await begun.next()
        cluster.isolate(client)
        await cluster.advance(by: .seconds(20))
        let (body, caller) = await task.value
        #expect(body && !caller)
        await client.close()
    }

    @Test func callersCancellationReachesTheBody() async throws {
        let begun = Signal<Void>()
        let task = Task {
            try await client.withLease("caller", ttl: .seconds(15)) { _ in
                begun.send()
                try await Task.sleep(for: .seconds(3_600))
            }
        }
        _ = await begun.next()
        task.cancel()
        await #expect(throws: CancellationError.self) { try await task.value }
        #expect(try await client.get("caller").isHeld == false)
        await client.close()
    }

    @Test func taskLocalValuesAndPriorityAreKept() async throws {
        try await Local.$value.withValue("bound") {
            try await client.withLease("local", ttl: .seconds(15)) { _ in #expect(Local.value == "bound") }
        }
        let priority = try await Task.detached(priority: .background) {
            try await client.withLease("priority", ttl: .seconds(15)) { _ in Task.currentPriority }
        }.value
        #expect(priority >= .background && priority <= .medium)
        await client.close()
    }

    /// A task executor that knows whether it runs the current code.
    private final class PreferredExecutor: TaskExecutor {
        private let queue = DispatchQueue(label: "preferred")
        private let key = DispatchSpecificKey<Bool>()

        init() { queue.setSpecific(key: key, value: true) }

        var isCurrent: Bool { DispatchQueue.getSpecific(key: key) == true }

        func enqueue(_ job: consuming ExecutorJob) {
            let job = UnownedJob(job)
            queue.async { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
        }
    }

    @Test @concurrent func taskExecutorPreferenceIsKept() async throws {
        let (executor, client) = (PreferredExecutor(), client)
        try await withTaskExecutorPreference(executor) {
            var isKept = false
            try await client.withLease("preference", ttl: .seconds(15)) { _ in
                try await Task.sleep(for: .milliseconds(1))
                isKept = executor.isCurrent
            }
            #expect(isKept)
        }
        await client.close()
    }
}
