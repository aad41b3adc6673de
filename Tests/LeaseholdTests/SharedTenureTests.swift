import LeaseModel
import LeaseholdBase
import LeaseholdSystem
import Testing

@testable import Leasehold
@testable import LeaseholdClientCore

/// A tenure without a client.
struct SharedTenureTests {
    private func tenure(heldFor time: Nanoseconds, progressTimeout: Nanoseconds? = nil) -> SharedTenure {
        let now = SystemClocks.monotonic
        let request = RequestID(instance: ClientInstance(1), sequence: RequestSequence(1))
        let details = HeldLease(
            name: "jobs/nightly", claim: ClaimID(7), token: FencingToken(7), ttl: .seconds(15), heldUntil: now + time,
            requestID: request)
        let tenure = SharedTenure(
            details, lease: LeaseHandle(slot: 0, generation: 1), for: .scoped, now: now)
        tenure.withValidity { validity, _ in validity.limitWork(grace: nil, progressTimeout: progressTimeout, now: now)
        }
        return tenure
    }

    private func lease(_ tenure: SharedTenure) throws -> Lease {
        let configuration = LeaseClient.Configuration(endpoints: ["127.0.0.1:1"])
        return Lease(tenure, thread: ClientThread(configuration: configuration, eventHandlers: []))
    }

    /// Extends a tenure as the client's thread does.
    private func extend(_ tenure: SharedTenure, for time: Nanoseconds = .seconds(60)) -> Bool {
        tenure.withValidity { validity, now in validity.extend(until: now + time, now: now) }
    }

    private func limit(_ tenure: SharedTenure) -> MonotonicTime? {
        tenure.withValidity { validity, _ in validity.renewalLimit }
    }

    @Test func trap67_tenurePastItsDeadlineIsNotHeld() throws {
        let lease = try lease(tenure(heldFor: .zero))
        #expect(!lease.isHeld)
        #expect(lease.validFor == .zero)
        #expect(throws: LeaseLostError.of(lease, .expiredLocally)) { try lease.check() }
    }

    @Test func expiredTenureIsNeverRevived() throws {
        let tenure = tenure(heldFor: .zero)
        let lease = try lease(tenure)
        #expect(!lease.isHeld)
        // The answer to an earlier renewal arrives.
        #expect(!extend(tenure))
        #expect(!lease.isHeld)
        #expect(tenure.end(.expired) != nil)
        #expect(!extend(tenure))
        #expect(throws: LeaseLostError.of(lease, .expired)) { try lease.check() }
    }

    @Test func tenureKeepsItsFirstEndReason() async throws {
        let tenure = tenure(heldFor: .seconds(60))
        let lease = try lease(tenure)
        #expect(lease.isHeld)
        #expect(tenure.end(.restored) != nil)
        #expect(tenure.end(.released) == nil)
        #expect(tenure.end(.expiredLocally) == nil)
        #expect(try await lease.waitUntilLost() == LeaseLostError.of(lease, .restored))
        #expect(!lease.isHeld)
    }

    @Test func extensionNeverShortensATenure() {
        let tenure = tenure(heldFor: .seconds(60))
        #expect(extend(tenure, for: .seconds(1)))
        guard case .held(let until) = tenure.status else {
            Issue.record("it is held for a minute")
            return
        }
        #expect(until > SystemClocks.monotonic + .seconds(30))
    }

    @Test func trap52_checksExtendTheRenewalLimit() {
        let patient = tenure(heldFor: .seconds(60), progressTimeout: .seconds(3_600))
        // The client's thread needs to know only a few of these checks.
        #expect((0..<1_000).filter { _ in patient.recordCheck().mustReport }.isEmpty)
        let eager = tenure(heldFor: .seconds(60), progressTimeout: Nanoseconds(8))
        let before = limit(eager) ?? .never
        #expect(eager.recordCheck().mustReport)
        #expect((limit(eager) ?? .zero) > before)
        #expect(limit(tenure(heldFor: .seconds(60))) == nil)
    }

    @Test func trap52_onlyAStalledTenureReportsStalledWork() {
        let (stalled, now) = (tenure(heldFor: .zero, progressTimeout: Nanoseconds(1)), SystemClocks.monotonic)
        func transition(_ tenure: SharedTenure, _ reason: LossReason) -> LeaseTransition {
            tenure.withValidity { validity, _ in validity.apply(.lost(reason), now: now + .seconds(1)) }
        }
        #expect(transition(stalled, .expiredLocally) == .lost(.hung))
        #expect(transition(stalled, .restored) == .lost(.restored))
        let busy = tenure(heldFor: .zero, progressTimeout: .seconds(3_600))
        #expect(transition(busy, .expiredLocally) == .lost(.expiredLocally))
    }

    @Test func workBegunAfterTheEndIsCancelled() {
        let (lost, stopping, given) = (
            tenure(heldFor: .zero), tenure(heldFor: .seconds(60)), tenure(heldFor: .seconds(60))
        )
        #expect(lost.end(.expired) != nil)
        #expect(lost.beginWork(SharedTenure.Work(cancel: {})))
        #expect(stopping.withValidity { validity, now in validity.stop(now: now) } == .leaveToOwner)
        #expect(stopping.beginWork(SharedTenure.Work(cancel: {})))
        #expect(stopping.isWorking)
        #expect(stopping.finishWork() == nil)
        #expect(!stopping.isWorking)
        #expect(given.release())
        #expect(!given.beginWork(SharedTenure.Work(cancel: {})))
        #expect(given.finishWork() == nil)
        #expect(lost.finishWork() == .expired)
    }
}
