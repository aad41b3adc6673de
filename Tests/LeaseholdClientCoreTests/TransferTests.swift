import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

/// Transfers of leases to queued claims.
final class TransferTests: XCTestCase {
    private func transferring(
        timeout: Nanoseconds? = nil
    ) throws -> (harness: ClientHarness, lease: LeaseHandle, request: RequestHandle, sent: SentRequest) {
        var harness = ClientHarness(endpoints: ["n1:7401"]) { $0.connectsEagerly = true }
        _ = harness.lead()
        let lease = try XCTUnwrap(try harness.holding())
        let request = try XCTUnwrap(
            try harness.core.transfer(lease, to: ClaimID(20), timeout: timeout, now: harness.now))
        harness.turn()
        let sent = try XCTUnwrap(harness.takeRequests().last)
        return (harness, lease, request, sent)
    }

    func testTrap60_leaseIsNotHeldDuringItsTransfer() throws {
        var (harness, lease, request, sent) = try transferring()
        XCTAssertFalse(harness.core.isHeld(lease, at: harness.now))
        assertEmpty(harness.losses(of: lease))
        guard case .transfer(let transfer) = sent.command else { throw ByteDecodingError.invalid }
        XCTAssertEqual(
            transfer, LeaseTransfer(claim: ClaimReference(id: ClaimID(10), name: "jobs/a"), successor: ClaimID(20)))
        XCTAssertNil(try harness.core.transfer(lease, to: ClaimID(21), now: harness.now))
        harness.answer(sent, .transferred(to: ClaimID(20), token: FencingToken(30)))
        XCTAssertEqual(harness.losses(of: lease), [.transferred(to: ClaimID(20))])
        XCTAssertEqual(harness.results.last?.request, request)
        XCTAssertEqual(harness.order.suffix(2), [true, false])
        harness.run(.seconds(30))
        assertEmpty(harness.takeRequests())
        XCTAssertEqual(harness.losses(of: lease).count, 1)
    }

    func testRefusedTransferRestoresTheLeaseAfterARenewal() throws {
        var (harness, lease, request, sent) = try transferring()
        harness.answer(sent, .refused(.notWaiting))
        XCTAssertFalse(harness.core.isHeld(lease, at: harness.now))
        let renewal = try XCTUnwrap(harness.takeRequests().last)
        harness.extend(renewal, tokens: [10], for: .seconds(15))
        XCTAssertTrue(harness.core.isHeld(lease, at: harness.now))
        assertEmpty(harness.losses(of: lease))
        XCTAssertEqual(harness.results.last?.request, request)
        XCTAssertEqual(harness.results.last?.result, .done(.outcome(.refused(.notWaiting))))
        XCTAssertEqual(harness.core.requestsInFlight, 0)
    }

    func testUnknownTransferLosesAndReleasesTheLease() throws {
        var (harness, lease, request, _) = try transferring(timeout: .milliseconds(500))
        harness.run(.milliseconds(600))
        XCTAssertEqual(harness.losses(of: lease), [.transferred(to: ClaimID(20))])
        XCTAssertEqual(harness.results.last?.request, request)
        XCTAssertEqual(harness.results.last?.result, .unknown)
        for ping in harness.takePings() { harness.pong(ping, leader: 1) }
        harness.run(.milliseconds(10))
        assertAny(harness.takeRequests()) { if case .release = $0.command { true } else { false } }
    }

    func testRefusedTransferCompletesWithoutWaitingForARenewal() throws {
        var (harness, lease, request, sent) = try transferring()
        harness.answer(sent, .refused(.notWaiting))
        XCTAssertEqual(harness.results.last?.request, request)
        XCTAssertEqual(harness.results.last?.result, .done(.outcome(.refused(.notWaiting))))
        harness.run(.seconds(16))
        XCTAssertEqual(harness.losses(of: lease), [.expiredLocally])
    }

    func testTransferThatFindsNoNodeEndsAtItsTimeout() throws {
        var harness = ClientHarness(endpoints: ["n1:7401"]) { $0.connectsEagerly = true }
        let connection = harness.lead()
        let lease = try XCTUnwrap(try harness.holding())
        harness.core.closed(connection, now: harness.now)
        let request = try harness.core.transfer(lease, to: ClaimID(20), timeout: .seconds(1), now: harness.now)
        harness.turn()
        harness.run(.seconds(1))
        XCTAssertEqual(harness.results.last?.request, request)
        XCTAssertEqual(harness.results.last?.result.unreachableCode, .unreachable)
    }

    func testAdministrationAndQuotasAreSentAsCommands() throws {
        var harness = ClientHarness(endpoints: ["n1:7401"]) { $0.connectsEagerly = true }
        _ = harness.lead()
        let forcedEnd = ForcedEnd(
            claim: ClaimReference(id: ClaimID(10), name: "jobs/a"), mode: .afterGrace(.seconds(5)), by: "ann")
        _ = try harness.core.submit(.forceEnd(forcedEnd), now: harness.now)
        _ = try harness.core.submit(.quota(Quota(prefix: "jobs/", maxClaims: 5)), now: harness.now)
        harness.turn()
        let sent = harness.takeRequests()
        guard case .forceEnd(forcedEnd) = sent.first?.command,
            case .quota(Quota(prefix: "jobs/", maxClaims: 5)) = sent.last?.command
        else { throw ByteDecodingError.invalid }
        harness.answer(sent[0], .endForced(claim: ClaimID(10), .ending(.revoked, validFor: .seconds(9))))
        harness.answer(sent[1], .quotaChanged)
        XCTAssertEqual(harness.results.count, 2)
        assertThrows(SubmissionError.invalid(.malformed)) {
            var verbose = forcedEnd
            verbose.by = String(repeating: "a", count: Limits.noteBytes + 1)
            _ = try harness.core.submit(.forceEnd(verbose), now: harness.now)
        }
    }
}
