import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

/// Endpoints that refuse the TLS settings or the identity of a client.
final class RefusedSettingsTests: XCTestCase {
    private func makeHarness(_ endpoints: [String] = ClientHarness.addresses) -> ClientHarness {
        ClientHarness(endpoints: endpoints) { $0.failsWhenRefused = true }
    }

    /// Fails every dial for some time, or until a further request has completed.
    private func failDials(
        _ harness: inout ClientHarness, for time: Nanoseconds,
        with refusal: (_ address: String) -> EndpointFailure.Cause? = { _ in .tlsNotEnabled }
    ) {
        let (end, resultCount) = (harness.now + time, harness.results.count)
        while harness.now < end, harness.results.count == resultCount {
            guard let dial = harness.dials.popLast() else {
                harness.run(.milliseconds(5))
                continue
            }
            harness.core.dialFailed(dial.id, EndpointFailure(refusal(dial.address) ?? .closed, "why"), now: harness.now)
            harness.turn()
        }
    }

    func testRequestFailsAtOnceIfAllEndpointsRefuse() throws {
        var harness = makeHarness()
        _ = try harness.acquire(wait: .forever)
        failDials(&harness, for: .milliseconds(300))
        XCTAssertEqual(harness.results.map(\.result.unreachableCode), [.tlsNotEnabled])
        XCTAssertEqual(harness.core.settingsRefusal?.code, .tlsNotEnabled)
        XCTAssertFalse(harness.core.wasAccepted)
    }

    func testOnlySomeErrorsOfANodeAreAboutTheSettings() {
        let cases: [ConnectionErrorCode] = [
            ConnectionErrorCode.tlsRequired, .authentication, .protocolUnsupported, .notReady, .tooManyConnections,
        ]
        forEachCase(cases) { code in
            var harness = makeHarness(["n1:7401"])
            _ = try harness.acquire()
            // Each of the three lanes is refused three times.
            for _ in 0..<9 {
                let accepted = harness.accept("n1:7401")
                var bytes: [UInt8] = []
                ConnectionErrorMessage(code: code, message: "why").encodeFrame(into: &bytes)
                assertEmpty(harness.results)
                harness.receive(try XCTUnwrap(accepted), bytes)
                harness.run(.milliseconds(200))
            }
            let expected: [ConnectionErrorCode: ErrorCode] = [
                .tlsRequired: .tlsRequired, .authentication: .unauthenticated, .protocolUnsupported: .notSupported,
            ]
            XCTAssertEqual(harness.core.settingsRefusal?.code, expected[code])
            XCTAssertEqual(harness.results.isEmpty, (expected[code] == nil))
        }
    }

    func testEndpointThatIsDownMayAcceptLater() throws {
        var harness = makeHarness()
        _ = try harness.acquire()
        failDials(&harness, for: .seconds(9)) { $0 == "n2:7402" ? nil : .tlsNotEnabled }
        assertEmpty(harness.results)
        XCTAssertNil(harness.core.settingsRefusal)
        // The message names the mistake, and the code lets the caller try again.
        let reason = harness.core.unreachableReason
        XCTAssertEqual(reason.code, .unreachable)
        assertContains(reason.message, "LEASEHOLD_TLS")
    }

    func testLaterRequestTriesTheSettingsAgain() throws {
        var harness = makeHarness()
        _ = try harness.acquire()
        failDials(&harness, for: .seconds(1))
        harness.run(.seconds(5))
        harness.dials.removeAll()
        _ = try harness.acquire()
        // One node still refuses, and the old refusals of the others do not count.
        let refused = harness.dials.removeLast()
        harness.core.dialFailed(refused.id, EndpointFailure(.tlsNotEnabled, "why"), now: harness.now)
        _ = harness.lead()
        XCTAssertEqual(harness.results.count, 1)
        XCTAssertEqual(harness.takeRequests().count, 1)
    }

    func testEndpointsAreWrongOnlyBeforeTheFirstContact() throws {
        try skipUnlessLongTestsRun()
        let cases: [(refusal: EndpointFailure.Cause, areDefault: Bool, wasReached: Bool, fails: Bool)] = [
            (EndpointFailure.Cause.notListening, true, false, true), (.notListening, false, false, false),
            (.notListening, true, true, false), (.wrongPort, false, false, true), (.wrongPort, false, true, false),
        ]
        forEachCase(cases) { refusal, areDefault, wasReached, fails in
            var harness = ClientHarness {
                ($0.failsWhenRefused, $0.connectsEagerly, $0.hasDefaultEndpoints) = (true, true, areDefault)
            }
            if wasReached {
                let connection = harness.lead()
                harness.core.closed(connection, now: harness.now)
            }
            _ = try harness.acquire()
            failDials(&harness, for: fails ? .milliseconds(300) : .seconds(9)) { _ in refusal }
            XCTAssertNotEqual(harness.results.isEmpty, fails)
        }
    }

    func testOtherEndpointsDoNotHideTheReasonOfANode() {
        forEachCase([EndpointFailure.Cause.notListening, .wrongPort], ClientHarness.addresses) {
            (other: EndpointFailure.Cause, node: String) in
            var harness = ClientHarness { ($0.failsWhenRefused, $0.hasDefaultEndpoints) = (true, true) }
            _ = try harness.acquire()
            failDials(&harness, for: .seconds(1)) { $0 == node ? .tlsRequired : other }
            XCTAssertEqual(harness.results.count, 1)
            XCTAssertEqual(harness.core.settingsRefusal?.code, .tlsRequired)
        }
    }

    func testSettingsThatHaveWorkedGetTimeForAReplacement() throws {
        var harness = ClientHarness { ($0.failsWhenRefused, $0.connectsEagerly) = (true, true) }
        let connection = harness.lead()
        let held = try harness.holding(ttl: .seconds(60))
        let released = try harness.holding(11, "jobs/b", ttl: .seconds(60))
        _ = try harness.acquire("jobs/sent")
        harness.core.closed(connection, now: harness.now)
        _ = try harness.core.release(try XCTUnwrap(released), now: harness.now)
        harness.results.removeAll()
        let unsent = try harness.acquire("jobs/unsent")
        failDials(&harness, for: .milliseconds(2_900))
        assertEmpty(harness.results)
        failDials(&harness, for: .seconds(2))
        // The acquire that was sent, the release and the lease continue.
        XCTAssertEqual(harness.results.map(\.request), [unsent])
        assertEmpty(harness.losses(of: try XCTUnwrap(held)))
    }
}
