import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

private final class TestTenure: ManagedTenure {
    let lease: LeaseHandle
    let details: HeldLease
    var validity: TenureValidity
    /// The clock of the work under the tenure.
    var now: MonotonicTime

    init(_ lease: LeaseHandle, _ details: HeldLease, isScoped: Bool, progressTimeout: Nanoseconds?, now: MonotonicTime)
    {
        (self.lease, self.details, self.now) = (lease, details, now)
        validity = TenureValidity(
            heldUntil: details.heldUntil, progressTimeout: progressTimeout, isScoped: isScoped, now: now)
    }

    func withValidity<Answer>(_ body: (inout TenureValidity, MonotonicTime) -> Answer) -> Answer {
        body(&validity, now)
    }
}

final class TenureRegistryTests: XCTestCase {
    /// A client of a single node, with its tenures.
    private final class Client {
        var harness: ClientHarness
        var tenures = TenureRegistry<TestTenure>()
        private var handledResults = 0
        private var handledChanges = 0

        init(requestLimit: Int = 1_024) {
            harness = ClientHarness(endpoints: ["n1:7401"]) {
                $0.maxConcurrentRequests = requestLimit
                $0.connectsEagerly = true
            }
            _ = harness.lead()
        }

        /// Acquires a lease.
        func acquire(
            _ claim: UInt64, ttl: Nanoseconds = .seconds(15), isScoped: Bool = false,
            progressTimeout: Nanoseconds? = nil, isAbandoned: Bool = false
        ) throws -> (tenure: TestTenure, isUsable: Bool) {
            let granted = try harness.holding(claim, "jobs/\(claim)", ttl: ttl)
            let lease = try XCTUnwrap(granted)
            let details = try XCTUnwrap(harness.core.lease(lease))
            let tenure = TestTenure(
                lease, details, isScoped: isScoped, progressTimeout: progressTimeout, now: harness.now)
            let isUsable = tenures.add(tenure, isAbandoned: isAbandoned, &harness.core, now: harness.now)
            return (tenure, isUsable)
        }

        /// Ends a turn, and passes its effects to the registry as a driver does.
        func takeTransitions() -> [LeaseTransition] {
            harness.turn()
            var transitions: [LeaseTransition] = []
            for (request, result) in harness.results[handledResults...] {
                tenures.handleCompletion(of: request, result)
            }
            handledResults = harness.results.count
            while handledChanges < harness.leaseChanges.count {
                let (lease, state) = harness.leaseChanges[handledChanges]
                handledChanges += 1
                if let change = tenures.handleChange(of: lease, to: state, &harness.core, now: harness.now) {
                    transitions.append(change.transition)
                }
            }
            return transitions
        }

        /// Returns the releases since the last call.
        func takeReleases() -> [(request: SentRequest, claim: ClaimReference)] {
            harness.turn()
            return harness.takeRequests().compactMap { request in
                if case .release(let claim) = request.command { return (request, claim) }
                return nil
            }
        }

        func release(_ tenure: TestTenure) {
            _ = tenure.validity.finish(.released, isReleased: true)
            tenures.releaseUnawaited(tenure, &harness.core, now: harness.now)
        }

        func stop() -> [TenureValidity.StopAction] {
            let actions = tenures.stop(&harness.core, now: harness.now)
            for (tenure, action) in actions where action == .release { release(tenure) }
            return actions.map(\.action)
        }

        /// Stops the client after the program has given up all its leases.
        func resignAndStop() -> [TenureValidity.StopAction] {
            for tenure in tenures.all { _ = tenure.validity.resign(.released, now: tenure.now) }
            return stop()
        }

        func sendQueuedReleases() -> Int { tenures.sendQueuedReleases(&harness.core, now: harness.now).count }
        func takeFailures() -> [TenureRegistry<TestTenure>.FailedRelease] { tenures.takeFailures() }
        func shutDown() -> [HeldLease] { tenures.shutDown().map(\.details) }
        var isDone: Bool { tenures.isDone(harness.core) }

        func answer(_ release: (request: SentRequest, claim: ClaimReference)) {
            harness.answer(release.request, .released(claim: release.claim.id, .released))
        }
    }

    private func claims(_ failures: [TenureRegistry<TestTenure>.FailedRelease]) -> [UInt64] {
        failures.map { $0.tenure.details.claim.rawValue }.sorted()
    }

    /// Returns the overruns of work that ignores a stop, in each second after that stop.
    private func overruns(
        grace: Nanoseconds, finishesInGrace: Bool, ttl: Nanoseconds = .seconds(15), progressTimeout: Nanoseconds? = nil,
        seconds: Int = 4
    ) throws -> [TenureValidity.Overrun?] {
        let client = Client()
        let tenure = try client.acquire(10, ttl: ttl, isScoped: true).tenure
        tenure.validity.limitWork(grace: grace, progressTimeout: progressTimeout, now: tenure.now)
        tenure.validity.finishesInGrace = finishesInGrace
        _ = tenure.validity.beginWork(now: tenure.now)
        _ = client.stop()
        return (1...seconds).map { _ in
            tenure.now = tenure.now + .seconds(1)
            return client.tenures.takeOverruns(&client.harness.core, now: tenure.now).first?.overrun
        }
    }

    func testWarningOfOverdueWorkRepeatsAtGrowingIntervals() throws {
        let overruns = try overruns(grace: .seconds(10), finishesInGrace: false, ttl: .seconds(86_400), seconds: 13_000)
        let seconds = overruns.indices.filter { overruns[$0] != nil }.map { $0 + 1 }
        XCTAssertEqual(seconds, [10, 20, 40, 80, 160, 320, 640, 1_280, 2_560, 5_120, 8_720, 12_320])
        XCTAssertFalse(overruns.contains(.hung))
    }

    func testProgressTimeoutAlsoAppliesAfterTheGrace() throws {
        let late = try overruns(grace: .seconds(1), finishesInGrace: true, progressTimeout: .seconds(4))
        XCTAssertEqual(late, [.interrupted, .overdue, nil, .hung])
        let inAllowance = try overruns(grace: .seconds(1), finishesInGrace: true, progressTimeout: .milliseconds(1_500))
        XCTAssertEqual(inAllowance, [.interrupted, .hung, nil, nil])
    }

    func testClosedClientKeepsTheLeaseOfRunningWorkUntilItsRelease() throws {
        let client = Client()
        let tenure = try client.acquire(10, isScoped: true).tenure
        _ = tenure.validity.beginWork(now: tenure.now)
        _ = client.stop()
        XCTAssertFalse(client.isDone)
        XCTAssertEqual(client.tenures.close(&client.harness.core, now: tenure.now).count, 1)
        XCTAssertTrue(client.isDone)
        XCTAssertTrue(client.tenures.hasLeasesInUse)
        XCTAssertEqual(tenure.validity.statusForWork(now: tenure.now), .ended(.shutDown))
        XCTAssertEqual(tenure.validity.finishWork(now: tenure.now), .shutDown)
        client.release(tenure)
        for release in client.takeReleases() { client.answer(release) }
        _ = client.takeTransitions()
        XCTAssertFalse(client.tenures.hasLeasesInUse)
    }

    func testTrap60_closeLeavesALeaseWithoutAScopeToExpire() throws {
        let client = Client()
        let tenure = try client.acquire(10, progressTimeout: .seconds(600)).tenure
        XCTAssertEqual(client.stop(), [.leaveToExpire])
        XCTAssertTrue(client.isDone)
        assertEmpty(client.tenures.close(&client.harness.core, now: tenure.now))
        XCTAssertTrue(client.tenures.hasLeasesInUse)
        XCTAssertTrue(tenure.validity.isStopping(now: tenure.now))
        XCTAssertEqual(tenure.validity.recordCheck(now: tenure.now).0, .held(until: tenure.details.heldUntil))
        client.tenures.updateWorkDeadline(of: tenure, &client.harness.core, now: tenure.now)
        client.harness.runAnsweringPings(.seconds(15))
        assertEmpty(client.harness.takeRequests())
        XCTAssertEqual(client.takeTransitions(), [.lost(.shutDown)])
        XCTAssertFalse(client.tenures.hasLeasesInUse)
    }

    func testRevokedWorkIsInterruptedAfterItsGraceAndLosesItsLeaseAfterTheAddedTime() throws {
        let cases: [(grace: Int64, overruns: [TenureValidity.Overrun?])] = [
            (0, [.revocationGraceEnded, nil, nil, .addedTimeEnded, nil]),
            (2, [nil, nil, .revocationGraceEnded, .addedTimeEnded, nil]), (9, [nil, nil, nil, .addedTimeEnded, nil]),
        ]
        for (grace, expected) in cases {
            let client = Client()
            let tenure = try client.acquire(10, isScoped: true).tenure
            tenure.validity.limitWork(grace: .seconds(grace == 0 ? 10 : grace), progressTimeout: nil, now: tenure.now)
            tenure.validity.finishesInGrace = grace > 0
            _ = tenure.validity.beginWork(now: tenure.now)
            let until = tenure.details.heldUntil
            let added = AddedTime(heldUntil: until, end: until + .seconds(3), ttl: .seconds(15), now: tenure.now)
            let state = LeaseState.ending(.revoked(by: "", note: ""), until: until, addedTime: added)
            _ = client.tenures.handleChange(of: tenure.lease, to: state, &client.harness.core, now: tenure.now)
            XCTAssertTrue(tenure.validity.isStopping(now: tenure.now))
            let overruns = expected.map { _ in
                defer { tenure.now = tenure.now + .seconds(1) }
                return client.tenures.takeOverruns(&client.harness.core, now: tenure.now).first?.overrun
            }
            XCTAssertEqual(overruns, expected, "grace \(grace)")
            XCTAssertEqual(tenure.validity.statusForWork(now: tenure.now), .held(until: until))
        }
    }

    func testWorkIsOverdueASecondAfterTheInterruptionAtTheEndOfItsGrace() throws {
        XCTAssertEqual(try overruns(grace: .seconds(2), finishesInGrace: true), [nil, .interrupted, .overdue, nil])
        XCTAssertEqual(try overruns(grace: .seconds(2), finishesInGrace: false), [nil, .overdue, nil, nil])
        // The end of the validity is an ordinary loss, which the core reports.
        let short = try overruns(grace: .seconds(2), finishesInGrace: true, ttl: .milliseconds(2_600))
        XCTAssertEqual(short, [nil, .interrupted, nil, nil])
    }

    func testReleasesBeyondTheRequestLimitAreQueued() throws {
        let client = Client(requestLimit: 2)
        for claim in UInt64(10)..<15 { XCTAssertTrue(try client.acquire(claim).isUsable) }
        XCTAssertEqual(client.resignAndStop(), Array(repeating: .release, count: 5))
        var released: Set<UInt64> = []
        for _ in 0..<5 where !client.isDone {
            let releases = client.takeReleases()
            assertContains((1...2), releases.count)
            for release in releases {
                client.answer(release)
                released.insert(release.claim.id.rawValue)
            }
            _ = client.takeTransitions()
            _ = client.sendQueuedReleases()
        }
        XCTAssertTrue(client.isDone)
        XCTAssertEqual(released, [10, 11, 12, 13, 14])
        assertEmpty(client.shutDown())
        assertEmpty(client.takeFailures())
    }

    /// The cluster may still count the claim as held.
    func testLeaseThatExpiresWhileItsReleaseIsQueuedIsReleasedByClaim() throws {
        let client = Client(requestLimit: 1)
        for claim in UInt64(10)...11 { _ = try client.acquire(claim, ttl: .seconds(2)) }
        _ = client.resignAndStop()
        let first = try XCTUnwrap(client.takeReleases().first)
        client.harness.runAnsweringPings(.seconds(3))
        assertContains(client.takeTransitions(), .lost(.expiredLocally))
        XCTAssertEqual(client.harness.core.managedLeaseCount, 0)
        XCTAssertFalse(client.isDone)
        client.answer(first)
        _ = client.takeTransitions()
        let sent = client.sendQueuedReleases()
        let second = try XCTUnwrap(client.takeReleases().last)
        XCTAssertEqual(sent, 1)
        XCTAssertNotEqual(second.claim.id, first.claim.id)
        XCTAssertEqual(second.claim.name, "jobs/\(second.claim.id.rawValue)")
        client.harness.answer(second.request, .refused(.ended(.expired)))
        _ = client.takeTransitions()
        XCTAssertTrue(client.isDone)
        assertEmpty(client.takeFailures())
    }

    func testEveryReleaseCompletesOrFailsOnce() throws {
        let client = Client(requestLimit: 2)
        for claim in UInt64(10)..<15 { _ = try client.acquire(claim) }
        _ = client.resignAndStop()
        let releases = client.takeReleases()
        let answered = try XCTUnwrap(releases.first)
        client.answer(answered)
        _ = client.takeTransitions()
        XCTAssertEqual(client.sendQueuedReleases(), 1)
        client.harness.turn()
        client.harness.core.shutDown(now: client.harness.now)
        _ = client.takeTransitions()
        assertEmpty(client.shutDown())
        let failures = client.takeFailures()
        let others = (10..<15).filter { $0 != answered.claim.id.rawValue }
        XCTAssertEqual(claims(failures), others)
        XCTAssertEqual(failures.count { $0.failure == .neverSent }, 2)
        XCTAssertEqual(failures.count { $0.failure == .unknown }, 2)
        assertEmpty(client.takeFailures())
        assertEmpty(client.shutDown())
        assertEmpty(client.takeFailures())
    }

    /// A driver that fails may never get the last results of its core.
    func testReleasesWithoutAResultAreReportedAsFailed() throws {
        let client = Client()
        let (awaited, left) = (try client.acquire(10).tenure, try client.acquire(11).tenure)
        let (forgotten, kept) = (try client.acquire(12).tenure, try client.acquire(13).tenure)
        _ = try client.tenures.release(awaited, timeout: nil, &client.harness.core, now: client.harness.now)
        let request = try client.tenures.release(left, timeout: nil, &client.harness.core, now: client.harness.now)
        client.tenures.abandonWait(for: request)
        client.release(forgotten)
        _ = client.takeTransitions()
        // The driver resumes the waiting caller itself.
        XCTAssertEqual(client.shutDown(), [kept.details])
        let failures = client.takeFailures()
        XCTAssertEqual(claims(failures), [11, 12])
        assertAll(failures) { $0.failure == .unknown }
        XCTAssertEqual(failures.map(\.wasAwaited), failures.map { $0.tenure === left })
    }

    func testStoppingClientWaitsForNoLeaseThatIsLostOrBeingReleased() throws {
        let client = Client()
        let lost = try client.acquire(10, ttl: .seconds(2)).tenure
        let held = try client.acquire(11, ttl: .seconds(9)).tenure
        XCTAssertEqual(client.tenures.lastWorkDeadline, held.validity.heldUntil)
        client.harness.run(.seconds(3))
        assertContains(client.takeTransitions(), .lost(.expiredLocally))
        client.tenures.releaseLost(lost, &client.harness.core, now: client.harness.now)
        XCTAssertEqual(client.harness.core.requestsInFlight, 1)
        _ = client.resignAndStop()
        _ = client.takeTransitions()
        XCTAssertEqual(client.harness.core.requestsInFlight, 1)
        XCTAssertTrue(client.tenures.isReleasing(held))
        XCTAssertEqual(client.tenures.lastWorkDeadline, .zero)
        assertEmpty(client.takeFailures())
    }

    func testAnswerOfAnotherRequestLeavesTheOutcomeOfAReleaseUnknown() {
        XCTAssertEqual(ReleaseFailure(.done(.outcome(.renewed))), .unexpectedAnswer)
    }

    func testRefusedReleaseFailsUnlessTheClaimHasEnded() throws {
        let client = Client()
        for (claim, error) in [(UInt64(10), LeaseError.claimUnknown), (11, .ended(.revoked)), (12, .ended(.expired))] {
            client.release(try client.acquire(claim).tenure)
            let release = try XCTUnwrap(client.takeReleases().first)
            client.harness.answer(release.request, .refused(error))
            _ = client.takeTransitions()
        }
        let failures = client.takeFailures()
        XCTAssertEqual(claims(failures), [10])
        XCTAssertEqual(failures.first?.failure, .refused(.claimUnknown))
    }

    /// Nobody uses the lease any more, so that others must get it soon.
    func testLeaseIsNotRenewedAfterItsReleaseFailed() throws {
        let client = Client(requestLimit: 1)
        let (tenure, other) = (try client.acquire(10).tenure, try client.acquire(11).tenure)
        _ = try client.harness.core.get(name: "jobs/x", timeout: .seconds(60), now: client.harness.now)
        client.release(tenure)
        let failures = client.takeFailures()
        XCTAssertEqual(claims(failures), [10])
        XCTAssertEqual(failures.first?.failure, .notSubmitted(.tooManyRequests))
        assertThrows(SubmissionError.tooManyRequests) {
            try client.tenures.release(other, timeout: nil, &client.harness.core, now: client.harness.now)
        }
        client.harness.run(.seconds(30))
        XCTAssertEqual(client.takeTransitions(), [.lost(.expiredLocally), .lost(.expiredLocally)])
        let renewals = client.harness.takeRequests().filter { if case .renew = $0.command { true } else { false } }
        assertEmpty(renewals)
    }

    func testTrap66_grantOfAnAbandonedCallIsReleased() throws {
        let client = Client()
        let (tenure, isUsable) = try client.acquire(10, isAbandoned: true)
        XCTAssertFalse(isUsable)
        client.release(tenure)
        let releases = client.takeReleases()
        XCTAssertEqual(releases.map(\.claim), [ClaimReference(id: ClaimID(10), name: "jobs/10")])
    }

    func testStoppingClientAcquiresNothing() throws {
        let client = Client()
        let acquire = try client.harness.acquire("jobs/late")
        _ = client.stop()
        client.harness.turn()
        XCTAssertEqual(client.harness.results.last?.request, acquire)
        XCTAssertEqual(client.harness.results.last?.result, .unknown)
        assertThrows(SubmissionError.shutDown) { try client.harness.acquire("jobs/later") }
        // The acquire may have been granted, and must be cancelled before the client ends.
        XCTAssertFalse(client.isDone)
    }

    func testTrap60_stopDoesNotReleaseALeaseWithRunningWork() throws {
        let client = Client()
        let working = try client.acquire(10, isScoped: true).tenure
        XCTAssertFalse(working.withValidity { validity, now in validity.beginWork(now: now) })
        let beginning = try client.acquire(11, isScoped: true).tenure
        _ = try client.acquire(12)
        XCTAssertEqual(client.stop(), [.cancelWork, .leaveToOwner, .leaveToExpire])
        XCTAssertTrue(beginning.withValidity { validity, now in validity.beginWork(now: now) })
        assertEmpty(client.takeReleases())
        working.now = client.harness.now
        XCTAssertNil(working.withValidity { validity, now in validity.finishWork(now: now) })
        client.release(working)
        XCTAssertEqual(client.takeReleases().map(\.claim.name), ["jobs/10"])
    }

    /// The process was paused between the grant and the work, and the client's thread has not noticed yet.
    func testTrap59_workIsCancelledIfTheLeaseExpiredBeforeItBegan() throws {
        let client = Client()
        let tenure = try client.acquire(10, isScoped: true).tenure
        tenure.now = client.harness.now + .seconds(30)
        XCTAssertTrue(tenure.withValidity { validity, now in validity.beginWork(now: now) })
    }

    func testTrap60_tenureSeenAsExpiredIsNotRenewed() throws {
        let client = Client()
        let tenure = try client.acquire(10, progressTimeout: .seconds(60)).tenure
        client.harness.run(.milliseconds(5_500))
        let requests = client.harness.takeRequests()
        let renewal = try XCTUnwrap(requests.last)
        // The clock of the work is ahead.
        tenure.now = client.harness.now + .seconds(30)
        XCTAssertEqual(
            tenure.withValidity { validity, now in validity.recordCheck(now: now).0 }, .ended(.expiredLocally))
        client.harness.extend(renewal, tokens: [10], for: .seconds(15))
        XCTAssertEqual(client.takeTransitions(), [.expired])
        // An earlier check by the work does not extend the renewal.
        client.tenures.updateWorkDeadline(of: tenure, &client.harness.core, now: client.harness.now)
        client.harness.run(.seconds(20))
        let others = client.harness.takeRequests()
        assertEmpty(others)
        XCTAssertEqual(client.takeTransitions().count, 1)
        assertEmpty(client.tenures.all)
    }
}
