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
import Testing

struct RequestFailureTests {
    func failure(_ reason: NotDone) -> CommandError { CommandError(reason) }

    /// Checks that the command line, HTTP and the Swift library report the same code and class.
    private func expectAgreement(
        on reason: NotDone, _ code: ErrorCode, _ errorClass: ErrorClass, overHTTP: ErrorCode? = nil
    ) {
        let (command, http, library) = (CommandError(reason), HTTPError(reason).report, LeaseholdError(reason))
        #expect(command.code == code && command.errorClass == errorClass, "command line: \(reason)")
        #expect(library.errorCode == code && library.errorClass.core == errorClass, "Swift: \(reason)")
        #expect(
            http.code == overHTTP ?? code && http.errorClass == overHTTP?.errorClass ?? errorClass, "HTTP: \(reason)")
    }

    @Test func everyErrorOfTheStateMachineHasOneCode() throws {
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
            let error = try #require(decoded.first, "error \(number)")
            expectAgreement(on: .declined(error), error.errorCode, error.errorClass)
            if error.errorCode != .unrecognized { known += 1 }
        }
        #expect(known >= 30)
    }

    @Test(arguments: ErrorCode.allCases) func everyRefusalHasOneCode(code: ErrorCode) {
        let reason = NotDone.refused(Refusal(code, message: "the cause"))
        expectAgreement(on: reason, code, code.errorClass)
        #expect(failure(reason).message.contains("the cause") && !failure(reason).message.contains("no leader"))
    }

    @Test(arguments: ConnectionErrorCode.allCases) func everyConnectionErrorHasOneCode(code: ConnectionErrorCode) {
        let failure = EndpointFailure(ConnectionErrorMessage(code: code, message: "the cause"), at: "n1:7401")
        let refusal = Refusal([failure], endpointCount: 1, areDefault: false)
        // The caller of a gateway cannot correct the settings of that gateway.
        let isAboutEndpoints = [.usage, .wrongCluster, .tlsRequired].contains(refusal.code)
        expectAgreement(
            on: .unreachable(refusal), refusal.code, refusal.errorClass, overHTTP: isAboutEndpoints ? .unreachable : nil
        )
        #expect(
            refusal.message.hasPrefix("n1:7401: ") && (refusal.code == .usage || refusal.message.contains("the cause")))
        #expect((refusal.code == .notSupported) == (code == .protocolUnsupported))
    }

    @Test(arguments: ErrorClass.allCases) func errorsOfANewerNodeKeepTheirClass(errorClass: ErrorClass) throws {
        let error: [UInt8] = [200, errorClass.rawValue, 3, 0, 0, 0, 7, 7, 7]
        var reader = ByteReader(error.span.bytes)
        let declined = try LeaseError(decoding: &reader)
        try reader.expectEnd()
        let refusal: [UInt8] = [1, 120, errorClass.rawValue, 0, 0, 0, 0, 0, 0, 0, 0, 0]
        let refused = try Refusal(decoding: refusal.span.bytes)
        for found in [failure(.declined(declined)), failure(.refused(refused))] {
            #expect(found.code == .unrecognized && found.json["class"]?.stringValue == errorClass.name)
        }
        #expect(declined.isAttemptSpecific, "it says nothing about an earlier attempt")
        #expect(refused.isTransient == [.busy, .unavailable, .unknown].contains(errorClass))
    }

    @Test func heldErrorsContainTheHolder() {
        let held = LeaseError.CurrentHolder(
            name: "jobs/a", holder: "h:1", token: FencingToken(.max), remaining: .seconds(12))
        let failure = CommandError(LeaseError.held(held))
        let keys =
            #", "name": "jobs/a", "holder": "h:1", "token": "18446744073709551615", "remaining_ms": 12000}"#
        #expect(failure.json.text.hasSuffix(keys))
        #expect(failure.message.contains("held by h:1 under token 18446744073709551615 for another 12s"))
        #expect(failure.code.exitStatus == 75 && failure.message.contains("--wait"))
    }

    @Test func endedErrorsContainTheReason() {
        let failure = CommandError(LeaseError.ended(.expired))
        #expect(failure.json.text.hasSuffix(#", "reason": "expired"}"#))
        #expect(failure.code.exitStatus == 79)
    }

    @Test func failedTransfersMayStillComplete() {
        let late = failure(.refused(Refusal(.outcomeUnknown, message: "the other node has not taken over in time")))
        #expect(late.code.exitStatus == 76)
        #expect(late.message.contains("may still complete") && !late.message.contains("nothing was done"))
    }

    @Test func unknownOutcomesNameACommandToCheck() {
        let failure = CommandError.unknownOutcome()
        #expect(failure.code == .outcomeUnknown)
        #expect(!failure.message.contains("within"), "the timeout need not have passed")
        #expect(failure.code.exitStatus == 76)
        #expect(failure.message.hasSuffix("check with leasehold get"))
        let ofMembers = CommandError.unknownOutcome(shownBy: "leasehold node list")
        #expect(ofMembers.message.hasSuffix("check with leasehold node list"))
    }

    @Test func denialsNameWhatTheCallerMayRead() {
        let readable = (0..<10).map { "p\($0)/" }
        let error = CommandError(LeaseError.denied(identity: "client/a", .read, name: "", readable: readable))
        #expect(error.message.hasPrefix("client/a may not read all leases, but it may read p0/, p1/, "))
        #expect(error.message.contains(", p7/ and 2 others; "))
        let unknown = CommandError(LeaseError.denied(identity: "", .hold, name: "x"))
        #expect(unknown.message.contains("no rule allows it; "))
    }

    @Test(arguments: [
        (0, "0ms"), (850, "850ms"), (9_000, "9s"), (59_999, "59s"), (90_000, "90s"), (750_000, "12m30s"),
        (3_600_000, "60m"), (64_799_900, "18h"), (86_400_000, "24h"), (8_100_000, "2h15m"),
    ])
    func remainingTimesAreShort(milliseconds: Int64, text: String) {
        #expect(formatRemaining(.milliseconds(milliseconds)) == text)
    }

    @Test(arguments: [
        (0, "0ms"), (999, "999ms"), (1_000, "1s"), (1_500, "1500ms"), (60_000, "1m"), (61_000, "61s"),
        (3_600_000, "1h"), (86_400_000, "24h"),
    ])
    func durationsAreFormattedAsTheyAreParsed(milliseconds: Int64, text: String) {
        #expect(formatDuration(.milliseconds(milliseconds)) == text)
        #expect(parseDuration(text) == .milliseconds(milliseconds))
    }
}
