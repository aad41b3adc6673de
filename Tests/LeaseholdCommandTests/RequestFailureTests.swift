import CommandLineToolkit
import LeaseModel
import Leasehold
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdCommand
import LeaseholdHTTP
import LeaseholdReports
import LeaseholdSystem
import LeaseholdWire
import TestSupport
import XCTest

final class RequestFailureTests: XCTestCase {
    func failure(_ reason: NotDone) -> CommandError { CommandError(reason) }

    /// Checks that the command line, HTTP and the Swift library report the same code and class.
    private func expectAgreement(
        on reason: NotDone, _ code: ErrorCode, _ errorClass: ErrorClass, overHTTP: ErrorCode? = nil
    ) {
        let (command, http, library) = (CommandError(reason), HTTPError(reason).report, LeaseholdError(reason))
        XCTAssertEqual(command.code, code, "command line: \(reason)")
        XCTAssertEqual(command.errorClass, errorClass, "command line: \(reason)")
        XCTAssertEqual(library.errorCode, code, "Swift: \(reason)")
        XCTAssertEqual(library.errorClass.core, errorClass, "Swift: \(reason)")
        XCTAssertEqual(http.code, overHTTP ?? code, "HTTP: \(reason)")
        XCTAssertEqual(http.errorClass, overHTTP?.errorClass ?? errorClass, "HTTP: \(reason)")
    }

    func testEveryErrorOfTheStateMachineHasOneCode() throws {
        var known = 0
        for number in UInt8.min...UInt8.max {
            // These details are valid for most errors. Others need a first byte that is not zero, or a text.
            let candidates = [[0], [1], [1, 0, 120]].map {
                [number, 1, 99, 0, 0, 0] + ($0 + [UInt8](repeating: 0, count: 99)).prefix(99)
            }
            let decoded = candidates.compactMap { bytes in
                var reader = ByteReader(bytes.span.bytes)
                return try? LeaseError(decoding: &reader)
            }
            let error = try XCTUnwrap(decoded.first, "error \(number)")
            expectAgreement(on: .declined(error), error.errorCode, error.errorClass)
            if error.errorCode != .unrecognized { known += 1 }
        }
        XCTAssertGreaterThanOrEqual(known, 30)
    }

    func testEveryRefusalHasOneCode() {
        forEachCase(ErrorCode.allCases) { code in
            let reason = NotDone.refused(Refusal(code, message: "the cause"))
            expectAgreement(on: reason, code, code.errorClass)
            assertContains(failure(reason).message, "the cause")
            assertNotContains(failure(reason).message, "no leader")
        }
    }

    func testEveryConnectionErrorHasOneCode() {
        forEachCase(ConnectionErrorCode.allCases) { code in
            let failure = EndpointFailure(ConnectionErrorMessage(code: code, message: "the cause"), at: "n1:7401")
            let refusal = Refusal([failure], endpointCount: 1, areDefault: false)
            // The caller of a gateway cannot correct the settings of that gateway.
            let isAboutEndpoints = [.usage, .wrongCluster, .tlsRequired].contains(refusal.code)
            expectAgreement(
                on: .unreachable(refusal), refusal.code, refusal.errorClass,
                overHTTP: isAboutEndpoints ? .unreachable : nil
            )
            assertHasPrefix(refusal.message, "n1:7401: ")
            XCTAssertTrue(refusal.code == .usage || refusal.message.contains("the cause"))
            XCTAssertEqual((refusal.code == .notSupported), (code == .protocolUnsupported))
        }
    }

    func testErrorsOfANewerNodeKeepTheirClass() {
        forEachCase(ErrorClass.allCases) { errorClass in
            let error: [UInt8] = [200, errorClass.rawValue, 3, 0, 0, 0, 7, 7, 7]
            var reader = ByteReader(error.span.bytes)
            let declined = try LeaseError(decoding: &reader)
            try reader.expectEnd()
            let refusal: [UInt8] = [1, 120, errorClass.rawValue, 0, 0, 0, 0, 0, 0, 0]
            let refused = try Refusal(decoding: refusal.span.bytes)
            for found in [failure(.declined(declined)), failure(.refused(refused))] {
                XCTAssertEqual(found.code, .unrecognized)
                XCTAssertEqual(found.json["class"]?.stringValue, errorClass.name)
            }
            XCTAssertTrue(declined.isAttemptSpecific, "it says nothing about an earlier attempt")
            XCTAssertEqual(refused.isTransient, [.busy, .unavailable, .unknown].contains(errorClass))
        }
    }

    func testHeldErrorsContainTheHolder() {
        let held = LeaseError.CurrentHolder(
            name: "jobs/a", holder: "h:1", token: FencingToken(.max), remaining: .seconds(12))
        let failure = CommandError(LeaseError.held(held))
        let keys =
            #", "name": "jobs/a", "holder": "h:1", "token": "18446744073709551615", "remaining_ms": 12000}"#
        assertHasSuffix(failure.json.text, keys)
        assertContains(
            failure.message, "held by h:1 under token 18446744073709551615, and its current deadline is in 12s")
        XCTAssertEqual(failure.code.exitStatus, 75)
        assertContains(failure.message, "--wait")
    }

    func testEndedErrorsContainTheReason() {
        let failure = CommandError(LeaseError.ended(.expired))
        assertHasSuffix(failure.json.text, #", "reason": "expired"}"#)
        XCTAssertEqual(failure.code.exitStatus, 79)
    }

    func testFailedTransfersMayStillComplete() {
        let late = failure(.refused(Refusal(.outcomeUnknown, message: "the other node has not taken over in time")))
        XCTAssertEqual(late.code.exitStatus, 76)
        assertContains(late.message, "may still complete")
        assertNotContains(late.message, "nothing was done")
    }

    func testUnknownOutcomesNameACommandToCheck() {
        let failure = CommandError.unknownOutcome()
        XCTAssertEqual(failure.code, .outcomeUnknown)
        assertNotContains(failure.message, "within", "the timeout need not have passed")
        XCTAssertEqual(failure.code.exitStatus, 76)
        assertHasSuffix(failure.message, "check with leasehold get")
        let ofMembers = CommandError.unknownOutcome(shownBy: "leasehold node list")
        assertHasSuffix(ofMembers.message, "check with leasehold node list")
    }

    func testDenialsNameWhatTheCallerMayRead() {
        let readable = (0..<10).map { "p\($0)/" }
        let error = CommandError(LeaseError.denied(identity: "client/a", .read, name: "", readable: readable))
        assertHasPrefix(error.message, "client/a may not read all leases, but it may read p0/, p1/, ")
        assertContains(error.message, ", p7/ and 2 others; ")
        let unknown = CommandError(LeaseError.denied(identity: "", .hold, name: "x"))
        assertContains(unknown.message, "no rule allows it; ")
    }

    func testRemainingTimesAreShort() {
        let cases: [(milliseconds: Int64, text: String)] = [
            (0, "0ms"), (850, "850ms"), (9_000, "9s"), (59_999, "59s"), (90_000, "90s"), (750_000, "12m30s"),
            (3_600_000, "60m"), (64_799_900, "18h"), (86_400_000, "24h"), (8_100_000, "2h15m"),
        ]
        forEachCase(cases) { milliseconds, text in
            XCTAssertEqual(formatRemaining(.milliseconds(milliseconds)), text)
        }
    }

    func testDurationsAreFormattedAsTheyAreParsed() {
        let cases: [(milliseconds: Int64, text: String)] = [
            (0, "0ms"), (999, "999ms"), (1_000, "1s"), (1_500, "1500ms"), (60_000, "1m"), (61_000, "61s"),
            (3_600_000, "1h"), (86_400_000, "24h"),
        ]
        forEachCase(cases) { milliseconds, text in
            XCTAssertEqual(formatDuration(.milliseconds(milliseconds)), text)
            XCTAssertEqual(parseDuration(text), .milliseconds(milliseconds))
        }
    }
}
