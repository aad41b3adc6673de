import CommandLineToolkit
import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdCommand
import LeaseholdSystem
import LeaseholdWire
import Testing

struct RequestFailureTests {
    static let endpoints: [Endpoint] = [.internet(host: "127.0.0.1", port: 7401), .internet(host: "::1", port: 7402)]

    func failure(_ reason: NotDone) -> CommandError {
        CommandError(reason, endpoints: Self.endpoints, timeout: .seconds(10))
    }

    @Test(arguments: [
        (LeaseError.nameInvalid, ErrorCode.nameInvalid), (.holderInvalid, .nameInvalid),
        (.valueTooLong, .tooLarge), (.ttlOutOfRange(minimum: .zero, maximum: .seconds(1)), .ttlOutOfRange),
        (.capacityMismatch, .capacityMismatch), (.notSupported, .notSupported),
        (
            .held(LeaseError.CurrentHolder(name: "a", holder: "b", token: FencingToken(1), remaining: .seconds(1))),
            .held
        ), (.claimUnknown, .claimUnknown), (.ended(.expired), .lost), (.requestExpired, .requestExpired),
        (.requestReused, .internal), (.overloaded, .overloaded), (.malformed, .usage), (.settingInvalid, .usage),
    ])
    func errorsOfTheClusterKeepTheirCode(error: LeaseError, code: ErrorCode) {
        #expect(CommandError(error).code == code)
        // The codes of the cluster and the command line are the same if both have one.
        if error.errorCode.traits.exitStatus != nil { #expect(code == error.errorCode) }
        #expect(failure(.declined(error)).code == code)
        #expect(CommandError(SubmissionError.invalid(error)).code == code)
    }

    @Test(arguments: ErrorClass.allCases) func errorsOfANewerNodeKeepTheirClass(errorClass: ErrorClass) throws {
        let error: [UInt8] = [200, errorClass.rawValue, 3, 0, 0, 0, 7, 7, 7]
        var reader = ByteReader(error.span.bytes)
        let declined = try LeaseError(decoding: &reader)
        try reader.expectEnd()
        let refusal: [UInt8] = [200, 0, 0, 0, 0, 0, 0, 0, 0, errorClass.rawValue, 0, 0]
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
        #expect(failure.code.exitStatus == 75)
    }

    @Test func endedErrorsContainTheReason() {
        let failure = CommandError(LeaseError.ended(.expired))
        #expect(failure.json.text.hasSuffix(#", "reason": "expired"}"#))
        #expect(failure.code.exitStatus == 79)
    }

    @Test func refusalsHaveACode() {
        let expected: [RefusalCode: ErrorCode] = [
            .overloaded: .overloaded, .diskLow: .diskLow, .notReady: .unreachable, .shuttingDown: .unreachable,
            .deadlinePassed: .unreachable, .denied: .denied, .notSupported: .notSupported, .malformed: .malformed,
            .internalError: .internal, .memberUnknown: .notFound, .transferFailed: .outcomeUnknown,
            .losesQuorum: .forceRequired, .notCaughtUp: .inProgress, .changeInProgress: .inProgress,
            .memberRefused: .usage, .snapshotGone: .backupInterrupted, .snapshotInProgress: .inProgress,
            .levelUnsupported: .notSupported, .tooManyWatches: .overloaded, .unauthenticated: .unauthenticated,
        ]
        for code in RefusalCode.allCases { #expect(failure(.refused(Refusal(code))).code == expected[code], "\(code)") }
    }

    @Test func unreachableErrorsContainTheEndpoints() {
        let nobody = failure(.unreachable(nil))
        #expect(nobody.code == .unreachable)
        #expect(nobody.message.contains("within 10s at 127.0.0.1:7401,[::1]:7402"))
        #expect(failure(.unreachable(.wrongCluster)).code == .wrongCluster)
        #expect(failure(.unreachable(.protocolUnsupported)).code == .notSupported)
        #expect(failure(.unreachable(.authentication)).code == .unauthenticated)
        #expect(failure(.unreachable(.slowReader)).message.contains("slow_reader"))
        #expect(failure(.abandoned).code == .unreachable)
    }

    @Test func refusalsKeepTheirCauseAndDoNotBlameTheLeader() {
        for code in RefusalCode.allCases {
            let message = failure(.refused(Refusal(code, message: "the cause"))).message
            #expect(message.contains("the cause") && !message.contains("no leader"), "\(code)")
        }
        #expect(!failure(.abandoned).message.contains("no leader"))
        #expect(!failure(.refused(Refusal(.overloaded))).message.contains("is overloaded"))
    }

    @Test func failedTransfersMayStillComplete() {
        let late = failure(.refused(Refusal(.transferFailed, message: "the other node has not taken over in time")))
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
