import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import Testing

/// Endpoints that refuse the TLS settings or the identity of a client.
struct RefusedSettingsTests {
    private func makeHarness(_ endpoints: [String] = ClientHarness.addresses) -> ClientHarness {
        ClientHarness(endpoints: endpoints) { $0.failsWhenRefused = true }
    }

    /// Fails every dial for some time, or until a further request has completed.
    private func failDials(
        _ harness: inout ClientHarness, for time: Nanoseconds,
        with refusal: (_ address: String) -> EndpointFailure.Cause? = { _ in .tlsNotSpoken }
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

    @Test func requestFailsAtOnceIfAllEndpointsRefuse() throws {
        var harness = makeHarness()
        _ = try harness.acquire(wait: .forever)
        failDials(&harness, for: .milliseconds(300))
        #expect(harness.results.map(\.result.unreachableCode) == [.tlsNotSpoken])
        #expect(harness.core.settingsRefusal?.code == .tlsNotSpoken && !harness.core.wasAccepted)
    }

    @Test(arguments: [
        ConnectionErrorCode.tlsRequired, .authentication, .protocolUnsupported, .notReady, .tooManyConnections,
    ])
    func onlySomeErrorsOfANodeAreAboutTheSettings(code: ConnectionErrorCode) throws {
        var harness = makeHarness(["n1:7401"])
        _ = try harness.acquire()
        for _ in 0..<3 {
            let accepted = harness.accept("n1:7401")
            var bytes: [UInt8] = []
            ConnectionErrorMessage(code: code, message: "why").encodeFrame(into: &bytes)
            #expect(harness.results.isEmpty)
            harness.receive(try #require(accepted), bytes)
            harness.run(.milliseconds(200))
        }
        let expected: [ConnectionErrorCode: ErrorCode] = [
            .tlsRequired: .tlsRequired, .authentication: .unauthenticated, .protocolUnsupported: .notSupported,
        ]
        #expect(
            harness.core.settingsRefusal?.code == expected[code] && harness.results.isEmpty == (expected[code] == nil))
    }

    @Test func endpointThatIsDownMayAcceptLater() throws {
        var harness = makeHarness()
        _ = try harness.acquire()
        failDials(&harness, for: .seconds(9)) { $0 == "n2:7402" ? nil : .tlsNotSpoken }
        #expect(harness.results.isEmpty && harness.core.settingsRefusal == nil)
        // The message names the mistake, and the code lets the caller try again.
        let reason = harness.core.unreachableReason
        #expect(reason.code == .unreachable && reason.message.contains("LEASEHOLD_TLS"))
    }

    @Test func laterRequestTriesTheSettingsAgain() throws {
        var harness = makeHarness()
        _ = try harness.acquire()
        failDials(&harness, for: .seconds(1))
        harness.run(.seconds(5))
        harness.dials.removeAll()
        _ = try harness.acquire()
        // One node still refuses, and the old refusals of the others do not count.
        let refused = harness.dials.removeLast()
        harness.core.dialFailed(refused.id, EndpointFailure(.tlsNotSpoken, "why"), now: harness.now)
        _ = harness.lead()
        #expect(harness.results.count == 1 && harness.takeRequests().count == 1)
    }

    @Test(arguments: [
        (EndpointFailure.Cause.notListening, true, false, true), (.notListening, false, false, false),
        (.notListening, true, true, false), (.wrongPort, false, false, true), (.wrongPort, false, true, false),
    ])
    func endpointsAreWrongOnlyBeforeTheFirstContact(
        refusal: EndpointFailure.Cause, areDefault: Bool, wasReached: Bool, fails: Bool
    ) throws {
        var harness = ClientHarness {
            ($0.failsWhenRefused, $0.connectsEagerly, $0.hasDefaultEndpoints) = (true, true, areDefault)
        }
        if wasReached {
            let connection = harness.lead()
            harness.core.closed(connection, now: harness.now)
        }
        _ = try harness.acquire()
        failDials(&harness, for: fails ? .milliseconds(300) : .seconds(9)) { _ in refusal }
        #expect(harness.results.isEmpty != fails)
    }

    @Test(arguments: [EndpointFailure.Cause.notListening, .wrongPort], ClientHarness.addresses)
    func otherEndpointsDoNotHideTheReasonOfANode(other: EndpointFailure.Cause, node: String) throws {
        var harness = ClientHarness { ($0.failsWhenRefused, $0.hasDefaultEndpoints) = (true, true) }
        _ = try harness.acquire()
        failDials(&harness, for: .seconds(1)) { $0 == node ? .tlsRequired : other }
        #expect(harness.results.count == 1 && harness.core.settingsRefusal?.code == .tlsRequired)
    }

    @Test func settingsThatHaveWorkedGetTimeForAReplacement() throws {
        var harness = ClientHarness { ($0.failsWhenRefused, $0.connectsEagerly) = (true, true) }
        let connection = harness.lead()
        let held = try harness.holding(ttl: .seconds(60))
        let released = try harness.holding(11, "jobs/b", ttl: .seconds(60))
        _ = try harness.acquire("jobs/sent")
        harness.core.closed(connection, now: harness.now)
        _ = try harness.core.release(try #require(released), now: harness.now)
        harness.results.removeAll()
        let unsent = try harness.acquire("jobs/unsent")
        failDials(&harness, for: .milliseconds(2_900))
        #expect(harness.results.isEmpty)
        failDials(&harness, for: .seconds(2))
        // The acquire that was sent, the release and the lease continue.
        #expect(harness.results.map(\.request) == [unsent])
        #expect(harness.losses(of: try #require(held)).isEmpty)
    }
}
