import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import Testing

/// Transfers of leases to queued claims.
struct TransferTests {
    private func transferring(
        timeout: Nanoseconds? = nil
    ) throws -> (harness: ClientHarness, lease: LeaseHandle, request: RequestHandle, sent: SentRequest) {
        var harness = ClientHarness(endpoints: ["n1:7401"]) { $0.connectsEagerly = true }
        _ = harness.lead()
        let lease = try #require(try harness.holding())
        let request = try #require(
            try harness.core.transfer(lease, to: ClaimID(20), timeout: timeout, now: harness.now))
        harness.turn()
        let sent = try #require(harness.takeRequests().last)
        return (harness, lease, request, sent)
    }

    @Test func trap60_leaseIsNotHeldDuringItsTransfer() throws {
        var (harness, lease, request, sent) = try transferring()
        #expect(!harness.core.isHeld(lease, at: harness.now) && harness.losses(of: lease).isEmpty)
        guard case .transfer(let transfer) = sent.command else { throw ByteDecodingError.invalid }
        #expect(
            transfer == LeaseTransfer(claim: ClaimReference(id: ClaimID(10), name: "jobs/a"), successor: ClaimID(20)))
        #expect(try harness.core.transfer(lease, to: ClaimID(21), now: harness.now) == nil)
        harness.answer(sent, .transferred(to: ClaimID(20), token: FencingToken(30)))
        #expect(harness.losses(of: lease) == [.transferred(to: ClaimID(20))])
        #expect(harness.results.last?.request == request && harness.order.suffix(2) == [true, false])
        harness.run(.seconds(30))
        #expect(harness.takeRequests().isEmpty && harness.losses(of: lease).count == 1)
    }

    @Test func refusedTransferRestoresTheLeaseAfterARenewal() throws {
        var (harness, lease, request, sent) = try transferring()
        let resultCount = harness.results.count
        harness.answer(sent, .refused(.notWaiting))
        #expect(!harness.core.isHeld(lease, at: harness.now) && harness.results.count == resultCount)
        let renewal = try #require(harness.takeRequests().last)
        harness.extend(renewal, tokens: [10], for: .seconds(15))
        #expect(harness.core.isHeld(lease, at: harness.now) && harness.losses(of: lease).isEmpty)
        #expect(harness.results.last?.request == request)
        #expect(harness.results.last?.result == .done(.outcome(.refused(.notWaiting))))
        #expect(harness.core.requestsInFlight == 0)
    }

    @Test func unknownTransferLosesAndReleasesTheLease() throws {
        var (harness, lease, request, _) = try transferring(timeout: .milliseconds(500))
        harness.run(.milliseconds(600))
        #expect(harness.losses(of: lease) == [.transferred(to: ClaimID(20))])
        #expect(harness.results.last?.request == request && harness.results.last?.result == .unknown)
        for ping in harness.takePings() { harness.pong(ping, leader: 1) }
        harness.run(.milliseconds(10))
        #expect(harness.takeRequests().contains { if case .release = $0.command { true } else { false } })
    }

    @Test func refusedTransferCompletesWhenTheLeaseExpires() throws {
        var (harness, lease, request, sent) = try transferring()
        harness.answer(sent, .refused(.notWaiting))
        harness.run(.seconds(16))
        #expect(harness.losses(of: lease) == [.expiredLocally])
        #expect(harness.results.last?.request == request)
        #expect(harness.results.last?.result == .done(.outcome(.refused(.notWaiting))))
    }

    @Test func administrationAndQuotasAreSentAsCommands() throws {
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
        #expect(harness.results.count == 2)
        #expect(throws: SubmissionError.invalid(.malformed)) {
            var verbose = forcedEnd
            verbose.by = String(repeating: "a", count: Limits.noteBytes + 1)
            _ = try harness.core.submit(.forceEnd(verbose), now: harness.now)
        }
    }
}
