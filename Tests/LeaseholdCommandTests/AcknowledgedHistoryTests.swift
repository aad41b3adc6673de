import LeaseholdBase
import LeaseholdCommand
import Testing

struct OperationLogTests {
    func bytes(_ line: OperationLog.Record) -> [UInt8] {
        var bytes: [UInt8] = []
        OperationLog.append(line, to: &bytes)
        return bytes
    }

    @Test func linesAreJSONObjects() {
        let line = OperationLog.Record(
            .acquire, name: "a", claim: ClaimID(5), token: FencingToken(.max), sent: MonotonicTime(10),
            replied: MonotonicTime(20), ttl: .seconds(60))
        #expect(
            String(decoding: bytes(line), as: UTF8.self)
                == #"{"op": "acquire", "name": "a", "claim": "5", "token": "18446744073709551615", "t_send_ns": 10, "#
                + #""t_reply_ns": 20, "ttl_ms": 60000}"# + "\n")
    }

    @Test(arguments: ["plain", "", "a \"b\" \\ é 🙂", "\u{7F}\n\t"])
    func linesSurviveARoundTrip(name: String) {
        let lines = [
            OperationLog.Record(
                .acquire, name: name, claim: ClaimID(5), token: FencingToken(7), sent: MonotonicTime(10),
                replied: MonotonicTime(20), ttl: .seconds(60)),
            OperationLog.Record(
                .read, name: name, claim: nil, token: nil, sent: MonotonicTime(0), replied: MonotonicTime(.max),
                ttl: nil),
            OperationLog.Record(
                .unknown, name: name, claim: ClaimID(5), token: nil, sent: MonotonicTime(10), replied: nil, ttl: nil),
        ]
        for line in lines { #expect(OperationLog.Record(bytes(line).dropLast()) == line) }
    }

    @Test func truncatedAndInvalidLinesAreRefused() {
        let whole = bytes(
            OperationLog.Record(
                .renew, name: "a", claim: ClaimID(5), token: FencingToken(7), sent: MonotonicTime(10),
                replied: MonotonicTime(20), ttl: .seconds(60))
        ).dropLast()
        for end in whole.indices { #expect(OperationLog.Record(whole[..<end]) == nil) }
        for line in ["", "{}", "[]", "{\"op\": \"acquire\"}", "{\"op\": 1e3}", "{\"a\": {}}", "{\"a\": \"\\q\"}"] {
            #expect(OperationLog.Record(Array(line.utf8)[...]) == nil)
        }
    }
}

struct AcknowledgedHistoryTests {
    static func line(
        _ operation: OperationLog.Operation, _ name: String = "a", claim: UInt64, token: UInt64? = nil,
        _ sent: UInt64, _ replied: UInt64?, ttl: Nanoseconds = .seconds(60)
    ) -> OperationLog.Record {
        let extends = operation == .acquire || operation == .renew
        return OperationLog.Record(
            operation, name: name, claim: ClaimID(claim), token: token.map { FencingToken($0) },
            sent: MonotonicTime(sent), replied: replied.map { MonotonicTime($0) }, ttl: extends ? ttl : nil)
    }

    /// Returns the history of these lines, and the first violation.
    static func history(_ lines: [OperationLog.Record]) -> (AcknowledgedHistory, violation: String?) {
        var history = AcknowledgedHistory()
        for line in lines {
            if let violation = history.record(line) { return (history, violation) }
        }
        return (history, nil)
    }

    static let second: UInt64 = 1_000_000_000

    @Test func tokensMustIncrease() {
        let first = Self.line(.acquire, claim: 5, token: 5, 0, 1)
        let released = Self.line(.release, claim: 5, 2, 3)
        #expect(Self.history([first, released, Self.line(.acquire, claim: 9, token: 9, 4, 5)]).violation == nil)
        let back = Self.history([first, released, Self.line(.acquire, claim: 4, token: 4, 4, 5)]).violation
        #expect(back == "line 3: a was granted under token 4 after 5")
        let twice = Self.history([first, released, Self.line(.acquire, claim: 5, token: 5, 4, 5)]).violation
        #expect(twice == "line 3: a was granted twice under token 5")
    }

    @Test func heldLeasesMustNotBeGranted() {
        let first = Self.line(.acquire, claim: 5, token: 5, 0, 1)
        let second = Self.line(.acquire, claim: 9, token: 9, 2, 3)
        #expect(
            Self.history([first, second]).violation == "line 2: a was granted under token 9 while held under token 5")
        // It may have been released, with or without an answer, or have expired.
        #expect(Self.history([first, Self.line(.unknown, claim: 5, 1, nil), second]).violation == nil)
        #expect(
            Self.history([first, Self.line(.acquire, claim: 9, token: 9, 60 * Self.second, 60 * Self.second)]).violation
                == nil)
        let renewed = [
            first, Self.line(.renew, claim: 5, token: 5, 50 * Self.second, 50 * Self.second),
            Self.line(.acquire, claim: 9, token: 9, 60 * Self.second, 60 * Self.second),
        ]
        #expect(Self.history(renewed).violation != nil)
    }

    @Test func overlappingOperationsMayHappenInEitherOrder() {
        let first = Self.line(.acquire, claim: 9, token: 9, 0, 10)
        #expect(Self.history([first, Self.line(.acquire, claim: 5, token: 5, 5, 12)]).violation == nil)
    }

    @Test func renewalsNeedTheirTokenAndAnActiveClaim() {
        let first = Self.line(.acquire, claim: 5, token: 5, 0, 1)
        #expect(Self.history([first, Self.line(.renew, claim: 5, token: 6, 2, 3)]).violation != nil)
        #expect(
            Self.history([first, Self.line(.release, claim: 5, 2, 3), Self.line(.renew, claim: 5, token: 5, 4, 5)])
                .violation
                == "line 3: claim 5 of a was renewed after it was released")
        let third = [
            first, Self.line(.unknown, claim: 5, 2, nil), Self.line(.acquire, claim: 9, token: 9, 3, 4),
            Self.line(.renew, claim: 5, token: 5, 5, 6),
        ]
        #expect(Self.history(third).violation == "line 4: claim 5 of a was renewed after token 9 was granted")
    }

    @Test func acknowledgedLeasesAreHeldUntilTheirDeadline() {
        let (history, _) = Self.history([Self.line(.acquire, claim: 5, token: 5, 0, 1)])
        func check(_ holder: (ClaimID, FencingToken)?, at seconds: UInt64) -> String? {
            let now = MonotonicTime(seconds * Self.second)
            return history.verify("a", isHeldBy: holder.map { (claim: $0.0, token: $0.1) }, asked: now, answered: now)
        }
        #expect(check((ClaimID(5), FencingToken(5)), at: 10) == nil)
        #expect(check((ClaimID(5), FencingToken(6)), at: 10) != nil)
        #expect(check(nil, at: 10) == "a was acknowledged to claim 5 under token 5, but nobody holds it")
        #expect(check((ClaimID(9), FencingToken(9)), at: 10) != nil)
        // The lease may have expired.
        #expect(check(nil, at: 60) == nil)
        #expect(check((ClaimID(9), FencingToken(9)), at: 60) == nil)
        #expect(check((ClaimID(4), FencingToken(4)), at: 60) == "a is held under token 4, but 5 was granted before")
        #expect(history.verify("b", isHeldBy: nil, asked: .zero, answered: .zero) == nil)
    }

    @Test func renewalsExtendFromTheTimeTheyWereSent() {
        let (history, _) = Self.history([
            Self.line(.acquire, claim: 5, token: 5, 0, 1),
            Self.line(.renew, claim: 5, token: 5, 50 * Self.second, 51 * Self.second),
        ])
        #expect(history.mustBeHeld("a", at: MonotonicTime(100 * Self.second)))
        #expect(!history.mustBeHeld("a", at: MonotonicTime(110 * Self.second)))
    }

    @Test func onlyAcknowledgedReleasesAreCertain() {
        let acquire = Self.line(.acquire, claim: 5, token: 5, 0, 1)
        let (released, _) = Self.history([acquire, Self.line(.release, claim: 5, 2, 3)])
        let (unknown, _) = Self.history([acquire, Self.line(.unknown, claim: 5, 2, nil)])
        let holder = (claim: ClaimID(5), token: FencingToken(5))
        #expect(released.verify("a", isHeldBy: holder, asked: MonotonicTime(4), answered: MonotonicTime(5)) != nil)
        #expect(released.verify("a", isHeldBy: nil, asked: MonotonicTime(4), answered: MonotonicTime(5)) == nil)
        #expect(unknown.verify("a", isHeldBy: holder, asked: MonotonicTime(4), answered: MonotonicTime(5)) == nil)
        #expect(unknown.verify("a", isHeldBy: nil, asked: MonotonicTime(4), answered: MonotonicTime(5)) == nil)
        #expect((released.releases, unknown.unknown) == (1, 1))
    }

    @Test func commonPrefixIsValidUTF8() {
        func prefix(_ names: [String]) -> String {
            Self.history(names.map { Self.line(.read, $0, claim: 1, 0, 1) }).0.commonPrefix
        }
        #expect(prefix(["bench/a1", "bench/a2", "bench/b"]) == "bench/")
        #expect(prefix(["x"]) == "x")
        #expect(prefix(["x", "y"]) == "")
        #expect(prefix(["é", "è"]) == "")
        #expect(prefix([]) == "")
    }
}
