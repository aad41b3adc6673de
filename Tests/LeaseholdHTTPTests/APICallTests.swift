import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdHTTP
import LeaseholdWire
import TestSupport
import XCTest

final class APICallTests: XCTestCase {
    static let start = CallDriver.start
    static let lease = LeaseView(
        name: "jobs/a", capacity: 1,
        holders: [
            LeaseView.Holder(
                claimID: ClaimID(5), token: FencingToken(6), label: "h", value: [], ttl: .seconds(15),
                remaining: .seconds(9))
        ], waiterCount: 0)

    /// The requests in flight after the last call.
    var requestsInFlight = 0

    /// Performs a call. Each result answers the request that the call has just made.
    func respond(_ request: APIRequest, _ results: [RequestResult]) -> (status: Int, text: String) {
        var driver = CallDriver(request.makeCall(CallerFields(), CallDriver.context))
        for result in results where !driver.answer(result, after: .seconds(1)) { return (0, "no request is pending") }
        requestsInFlight = driver.core.requestsInFlight
        return (driver.status ?? 0, driver.text)
    }

    func acquired(_ status: ClaimStatus, until end: Nanoseconds) -> RequestResult {
        .done(
            .acquired(
                AcquiredClaim(claim: ClaimID(5), status: status, sentAt: Self.start, heldUntil: Self.start + end)))
    }

    /// The caller adds the validity to the time at which it has sent the request. After a long wait it exceeds the TTL.
    /// The second that the server has waited is discounted by the drift of both clocks.
    func testValidityCountsFromTheRequest() {
        let acquire = Acquire(name: "jobs/a", holder: "h", ttl: .seconds(15), wait: .forever)
        let holding = ClaimStatus.holding(token: FencingToken(6), validFor: .seconds(15))
        let granted = respond(.acquire(acquire), [acquired(holding, until: .seconds(60))])
        XCTAssertEqual(
            granted.text,
            #"{"name": "jobs/a", "claim": "c5", "token": "6", "holder": "h", "ttl_ms": 15000, "#
                + #""valid_ms_from_request": 59980, "record": null}"# + "\n")
        // The answer has arrived after the end of the validity.
        let late = respond(.acquire(acquire), [acquired(holding, until: .milliseconds(900))])
        XCTAssertEqual(late.status, 410)
        assertContains(late.text, #""reason": "expired""#)
        XCTAssertEqual(requestsInFlight, 2, "the late claim is released")
    }

    private func keyedAcquire() -> CallDriver {
        var fields = CallerFields()
        fields.requestID = CallerFields.requestID(ofKey: "k")
        let acquire = Acquire(name: "jobs/a", holder: "h", ttl: .seconds(15), wait: .forever)
        return CallDriver(APIRequest.acquire(acquire).makeCall(fields, CallDriver.context))
    }

    /// The caller may have repeated the request at another node, and use the lease.
    func testLateGrantWithAKeyIsNotReleased() {
        var driver = keyedAcquire()
        let holding = ClaimStatus.holding(token: FencingToken(6), validFor: .seconds(15))
        driver.answer(acquired(holding, until: .seconds(14)), after: .seconds(20))
        XCTAssertEqual(driver.status, 504)
        XCTAssertEqual(driver.core.requestsInFlight, 1)
    }

    /// The caller may have got the grant through another node, and rely on the grace period.
    func testRevokedClaimOfARequestWithAKeyIsNotReleased() {
        var driver = keyedAcquire()
        driver.answer(acquired(.ending(.revoked, validFor: .seconds(3)), until: .seconds(2)), after: .zero)
        XCTAssertEqual(driver.status, 410)
        XCTAssertEqual(driver.core.requestsInFlight, 1)
    }

    /// The claim exists, so the response must not say that nothing was done.
    func testFailedRenewalOfAWaiterWithAKeyLeavesTheOutcomeUnknown() {
        var driver = keyedAcquire()
        driver.answer(acquired(.waiting(position: 1), until: .zero), after: .zero)
        driver.answer(.notDone(.unreachable(Refusal(.unreachable))), after: .seconds(10))
        XCTAssertEqual(driver.status, 504)
        assertContains(driver.text, "same Idempotency-Key")
    }

    func testFailuresHaveTheirStatus() {
        let cases: [(result: RequestResult, status: Int, code: String)] = [
            (
                RequestResult.done(
                    .outcome(
                        .refused(
                            .held(
                                LeaseError.CurrentHolder(
                                    name: "a", holder: "b", token: FencingToken(1), remaining: .zero)))
                    )),
                409, "held"
            ), (.done(.outcome(.refused(.denied(identity: "", .hold, name: "a")))), 403, "denied"),
            (.notDone(.unreachable(Refusal(.unreachable))), 503, "unreachable"), (.unknown, 504, "outcome_unknown"),
            (.notDone(.unreachable(Refusal(.wrongCluster))), 503, "unreachable"),
            (.notDone(.unreachable(Refusal(.noQuorum))), 503, "no_quorum"),
            (.notDone(.declined(.nameInvalid)), 400, "name_invalid"),
            (.done(.outcome(.settingsChanged)), 500, "internal"),
        ]
        forEachCase(cases) { result, status, code in
            let response = respond(.acquire(Acquire(name: "a", holder: "h", ttl: .seconds(15))), [result])
            XCTAssertEqual(response.status, status, "\(response)")
            assertHasPrefix(response.text, #"{"error": "\#(code)", "class": ""#, "\(response)")
        }
    }

    func testLeasesAreReadWithTheirQueue() {
        let read = APIRequest.lease(name: "jobs/a", after: ClaimID(0), stale: false, details: true)
        let found = LeaseResponse(metadata: ReadMetadata(index: LogIndex(9)), lease: Self.lease)
        let queue = QueueResponse(
            metadata: ReadMetadata(index: LogIndex(9)),
            waiters: [QueueView.Waiter(claimID: ClaimID(8), label: "w", remaining: .seconds(1))])
        let response = respond(read, [.done(.lease(found)), .done(.queue(queue))])
        XCTAssertEqual(
            response.text,
            #"{"name": "jobs/a", "capacity": 1, "holders": [{"claim": "c5", "token": "6", "holder": "h", "#
                + #""capacity": 1, "value": null, "remaining_ms": 9000, "identity": null, "occurrence": null, "#
                + #""granted_at_ms": null, "duration_ms": null, "revocation": null}], "lock_delays": [], "#
                + #""waiter_count": 0, "record_version": null, "pauses": [], "#
                + #""index": 9, "last_success": null, "#
                + #""queue": [{"claim": "c8", "holder": "w", "capacity": 1, "remaining_ms": 1000, "waited_ms": null}], "#
                + #""next": null}"#
                + "\n")
    }

    /// Without a claim ID, the only holder is meant.
    func testRevokeFindsTheOnlyHolder() {
        let end = ForcedEnd(claim: ClaimReference(id: ClaimID(0), name: "jobs/a"), mode: .afterGrace(.zero), by: "ana")
        let found = LeaseResponse(metadata: ReadMetadata(index: LogIndex(9)), lease: Self.lease)
        let ended = Outcome.endForced(claim: ClaimID(5), .ending(.revoked, validFor: .seconds(2)))
        let response = respond(.forceEnd(end), [.done(.lease(found)), .done(.outcome(ended))])
        XCTAssertEqual(
            response.text, #"{"name": "jobs/a", "claim": "c5", "ended": false, "remaining_ms": 2000}"# + "\n")
    }
}
