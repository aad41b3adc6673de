import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import XCTest

/// A release never fails because of its reason.
final class FailureReasonTests: XCTestCase {
    private let claim = ClaimReference(id: ClaimID(10), name: "jobs/a")
    private var harness = ClientHarness(endpoints: ["n1:7401"]) { $0.connectsEagerly = true }

    private func sentCommand() throws -> (request: SentRequest, command: Command) {
        harness.turn()
        let request = try XCTUnwrap(harness.takeRequests().last)
        return (request, try Command(decoding: request.body.span.bytes))
    }

    func testReasonIsShortenedAndMadePrintable() throws {
        _ = harness.lead()
        _ = try harness.core.release(
            claim, failureReason: "a\nb" + String(repeating: "é", count: 500), now: harness.now)
        XCTAssertEqual(try sentCommand().command.failureReason, "a b" + String(repeating: "é", count: 62))
    }

    func testReleaseIsRepeatedWithoutItsReasonUnderTheSameID() throws {
        _ = harness.lead()
        _ = try harness.core.release(claim, failureReason: "ValueError", now: harness.now)
        let first = try sentCommand()
        harness.refuse(first.request, Refusal(.notSupported))
        let second = try sentCommand()
        XCTAssertEqual(second.command, Command(first.command.header, .release(claim)))
        harness.answer(second.request, .released(claim: claim.id, .released))
        XCTAssertEqual(harness.results.map(\.result), [.done(.outcome(.released(claim: claim.id, .released)))])
    }
}
