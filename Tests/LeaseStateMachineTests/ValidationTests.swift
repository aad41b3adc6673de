import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import TestSupport
import XCTest

/// Refused commands and their codes. The check before the proposal and the one in the state machine must agree.
final class ValidationTests: XCTestCase {
    private static let long = String(repeating: "n", count: 256)

    private static func acquire(_ change: (inout Acquire) -> Void) -> Command {
        var acquire = Acquire(name: "a", holder: "h", ttl: .seconds(10))
        change(&acquire)
        return Command(header, .acquire(acquire))
    }

    private static func forceEnd(_ end: ForcedEndMode, by: String, note: String) -> Command {
        Command(header, .forceEnd(ForcedEnd(claim: ClaimReference(id: ClaimID(1)), mode: end, by: by, note: note)))
    }

    private static let header = RequestHeader(
        request: RequestID.of(1, 1), lowestUnanswered: RequestSequence(1), newestSeen: .zero)
    private static let range = LeaseError.ttlOutOfRange(minimum: .milliseconds(500), maximum: .seconds(86_400))

    private static let table: [(String, Command, LeaseError?)] = [
        ("the longest name", acquire { $0.name = String(long.dropLast()) }, nil),
        ("a name of two bytes a letter", acquire { $0.name = String(repeating: "é", count: 127) }, nil),
        ("no name", acquire { $0.name = "" }, .nameInvalid),
        ("a long name", acquire { $0.name = long }, .nameInvalid),
        ("a far too long name", acquire { $0.name = String(repeating: "n", count: 70_000) }, .nameInvalid),
        ("a line break in a name", acquire { $0.name = "a\nb" }, .nameInvalid),
        ("a delete in a name", acquire { $0.name = "a\u{7F}" }, .nameInvalid),
        ("a C1 control in a name", acquire { $0.name = "\u{85}" }, .nameInvalid),
        ("a no-break space in a name", acquire { $0.name = "\u{A0}" }, nil),
        ("no holder", acquire { $0.holder = "" }, .holderInvalid),
        ("a long holder", acquire { $0.holder = long }, .holderInvalid),
        ("a tab in a holder", acquire { $0.holder = "a\t" }, .holderInvalid),
        ("the longest value", acquire { $0.value = [UInt8](repeating: 255, count: 4096) }, nil),
        ("a long value", acquire { $0.value = [UInt8](repeating: 0, count: 4097) }, .valueTooLong),
        ("the shortest TTL", acquire { $0.ttl = .milliseconds(500) }, nil),
        ("a short TTL", acquire { $0.ttl = .milliseconds(500) - Nanoseconds(1) }, range),
        ("a negative TTL", acquire { $0.ttl = .seconds(-10) }, range),
        ("the longest TTL", acquire { $0.ttl = .seconds(86_400) }, nil),
        ("a long TTL", acquire { $0.ttl = .seconds(86_400) + Nanoseconds(1) }, range),
        ("the longest time there is", acquire { $0.ttl = .max }, range),
        ("capacity 2", acquire { $0.capacity = 2 }, nil),
        ("capacity 0", acquire { $0.capacity = 0 }, .malformed),
        ("capacity unlimited", acquire { $0.capacity = Limits.unlimited }, nil),
        ("waiting", acquire { $0.wait = .upTo(.seconds(5)) }, nil),
        ("waiting forever", acquire { $0.wait = .forever }, nil),
        ("the longest lock-delay", acquire { $0.lockDelay = .seconds(86_400) }, nil),
        ("a longer lock-delay", acquire { $0.lockDelay = .seconds(86_400) + Nanoseconds(1) }, .malformed),
        ("a revocation", forceEnd(.afterGrace(.seconds(86_400)), by: long, note: ""), .malformed),
        ("a revocation by an administrator", forceEnd(.afterGrace(.seconds(86_400)), by: "a", note: ""), nil),
        (
            "a revocation with too long a grace period", forceEnd(.afterGrace(.seconds(86_401)), by: "a", note: ""),
            .malformed
        ),
        ("a revocation without an administrator", forceEnd(.afterGrace(.zero), by: "", note: ""), .malformed),
        ("a note of two lines", forceEnd(.now, by: "a", note: "b\nc"), .malformed),
        ("a long note", forceEnd(.now, by: "a", note: long), .malformed),
        (
            "a hand-over",
            Command(header, .transfer(LeaseTransfer(claim: ClaimReference(id: ClaimID(1)), successor: ClaimID(2)))),
            nil
        ),
        (
            "a release under a bad name", Command(header, .release(ClaimReference(id: ClaimID(1), name: long))),
            .nameInvalid
        ),
        (
            "a cancel of itself", Command(header, .cancel(Cancel(target: header.request, name: "a"))), .malformed
        ),
        (
            "a cancel of what the cluster asks",
            Command(
                header, .cancel(Cancel(target: RequestID(instance: .cluster, sequence: RequestSequence(2)), name: "a"))),
            .malformed
        ),
        ("a cancel of nothing", Command(header, .cancel(Cancel(target: .of(0, 1), name: "a"))), .malformed),
        (
            "a long value for a claim",
            Command(
                header,
                .update(Update(claim: ClaimReference(id: ClaimID(1)), value: [UInt8](repeating: 0, count: 5000)))),
            .valueTooLong
        ),
        ("an empty change of settings", Command(header, .settings([])), nil),
        ("no expiries an entry", Command(header, .settings([SettingChange(.expirationsPerEntry, 0)])), .settingInvalid),
        ("a TTL above the limit", Command(header, .settings([SettingChange(.ttlMaximum, .max)])), .settingInvalid),
        ("level 0", Command(header, .settings([SettingChange(.level, 0)])), .settingInvalid),
        ("the level there is", Command(header, .settings([SettingChange(.level, Settings.knownLevel)])), nil),
        (
            "a TTL range that is none",
            Command(
                header,
                .settings([SettingChange(.ttlMinimum, 9_000_000_000), SettingChange(.ttlMaximum, 8_000_000_000)])),
            .settingInvalid
        ),
        (
            "too many settings", Command(header, .settings((0..<65).map { _ in SettingChange(.level, 1) })), .malformed
        ),
        ("sequence 0", Command(header(1, 0, 0), .release(ClaimReference(id: ClaimID(1)))), .malformed),
        ("instance 0", Command(header(0, 1, 1), .release(ClaimReference(id: ClaimID(1)))), .malformed),
        ("a mark above the request", Command(header(1, 1, 2), .release(ClaimReference(id: ClaimID(1)))), .malformed),
        (
            "as many under way as may be",
            Command(header(1, Limits.sequenceWindow, 1), .release(ClaimReference(id: ClaimID(1)))), nil
        ),
        (
            "one more under way",
            Command(header(1, Limits.sequenceWindow + 1, 1), .release(ClaimReference(id: ClaimID(1)))), .malformed
        ),
        ("the longest renewal", .renew((1...1_000).map { Renewal(claimID: ClaimID($0)) }), nil),
    ]

    private static func header(_ instance: UInt64, _ sequence: UInt64, _ mark: UInt64) -> RequestHeader {
        RequestHeader(
            request: .of(instance, sequence), lowestUnanswered: RequestSequence(mark), newestSeen: .zero)
    }

    private static func validationError(_ bytes: [UInt8]) throws -> LeaseError? {
        try CommandView(bytes.span.bytes).validationError(under: .newCluster)
    }

    func testValidationBeforeTheProposalMatchesTheStateMachine() throws {
        for (what, command, expected) in Self.table {
            XCTAssertEqual(try Self.validationError(command.bytes), expected, "\(what)")
            var log = TestLog()
            let outcome = log.apply(command)
            if let expected {
                XCTAssertEqual(outcome, .refused(expected), "\(what)")
                XCTAssertEqual(log.machine.claimCount, 0)
                XCTAssertEqual(log.machine.settings, .newCluster)
            } else {
                // The commands are well-formed, so only the state of claims can cause a refusal.
                XCTAssertNotNil(outcome, "\(what)")
                XCTAssertNotEqual(outcome, .refused(.malformed), "\(what)")
                XCTAssertNotEqual(outcome, .refused(.settingInvalid), "\(what)")
            }
            XCTAssertEqual(log.violations, [], "\(what)")
        }
    }

    func testRenewalsAndCombinedRenewalsHaveSeparateLimits() throws {
        let many = Command.renew((1...1_001).map { Renewal(claimID: ClaimID($0)) })
        XCTAssertEqual(try Self.validationError(many.bytes), .malformed)
        var log = TestLog()
        XCTAssertEqual(log.apply(many), .renewed)
        XCTAssertEqual(log.output.statuses.count, 1_001)
        let tooMany = Command.renew((1...16_001).map { Renewal(claimID: ClaimID($0)) })
        XCTAssertEqual(log.apply(tooMany), .refused(.malformed))
        XCTAssertEqual(log.output.statuses, [])
    }

    func testNamesMustBePrintableUTF8() throws {
        let bad: [[UInt8]] = [
            [0xFF], [0xC0, 0x80], [0xC1, 0xBF], [0xE0, 0x9F, 0x80], [0xED, 0xA0, 0x80], [0xF0, 0x8F, 0x80, 0x80],
            [0xF4, 0x90, 0x80, 0x80], [0xF5, 0x80, 0x80, 0x80], [0xE2, 0x82], [0x61, 0xC3], [0x80], [0xC3, 0x28],
            [0xE2, 0x28, 0xA1], [0xE2, 0x82, 0x28], [0xF0, 0x90, 0x28, 0xBC], [0x00], [0x1F], [0x7F], [0xC2, 0x80],
            [0xC2, 0x9F],
        ]
        for name in bad { XCTAssertEqual(name.span.bytes.leaseNameError, .nameInvalid, "\(name)") }
        let good = ["a", "é", "€", "𝄞", "日本語", "\u{A0}", "\u{10FFFF}", "\u{D7FF}", "\u{E000}", "~ "]
        for name in good {
            XCTAssertNil(Array(name.utf8).span.bytes.leaseNameError, "\(name)")
        }
        // Compares with the standard library on random bytes near the limits of the encoding.
        var random = RandomSource(seed: 1)
        let edges: [UInt8] = [
            0x61, 0x7E, 0x80, 0x8F, 0x90, 0x9F, 0xA0, 0xBF, 0xC2, 0xDF, 0xE0, 0xE1, 0xED, 0xEF, 0xF0, 0xF1, 0xF4, 0xF5,
        ]
        var accepted = 0
        for _ in 0..<50_000 {
            let name = (0..<random.integer(in: 1...5)).map { _ in edges[random.integer(in: 0...edges.count - 1)] }
            let text = String(validating: name, as: UTF8.self)
            let plain = text.map { !$0.unicodeScalars.contains { (0x80...0x9F).contains($0.value) } } ?? false
            XCTAssertEqual((name.span.bytes.leaseNameError == nil), plain, "\(name)")
            if plain { accepted += 1 }
        }
        XCTAssertGreaterThan(accepted, 1_000)
    }

    func testUnknownCommandsStopTheNode() throws {
        let release = Command(Self.header, .release(ClaimReference(id: ClaimID(1)))).bytes
        for (offset, value) in [(0, UInt8(3)), (1, 0), (1, 100), (1, 255)] {
            var bytes = release
            bytes[offset] = value
            assertThrows(ByteDecodingError.unsupported) { try Self.validationError(bytes) }
            assertThrows(UnsupportedCommandError.self) { try Self.applied(bytes) }
        }
        // An unknown setting or level stops the node when it is applied. Before the proposal it is only refused.
        for change in [SettingChange(key: 999, value: 1), SettingChange(.level, Settings.knownLevel + 1)] {
            let bytes = Command(Self.header, .settings([change])).bytes
            XCTAssertEqual(try Self.validationError(bytes), .notSupported)
            assertThrows(UnsupportedCommandError.self) { try Self.applied(bytes) }
        }
    }

    private static func applied(_ bytes: [UInt8]) throws -> Outcome? {
        var machine = StateMachine()
        var output = ApplyOutput()
        try machine.apply(
            bytes.span.bytes, at: EntryStamp(index: LogIndex(1), logTime: .zero, wallTime: .zero), into: &output)
        return output.outcome
    }

    func testUnknownCommandExtensionsAreSkipped() throws {
        var bytes = Command(Self.header, .release(ClaimReference(id: ClaimID(9)))).bytes
        bytes[2] = 3
        bytes += [1, 2, 3]
        XCTAssertEqual(try Self.applied(bytes), .refused(.claimUnknown))
        bytes.append(4)
        XCTAssertEqual(try Self.applied(bytes), .refused(.malformed))
    }

    func testSettingsCanBeChangedWhenTheRequestLimitIsReached() {
        var log = TestLog()
        func header(_ instance: UInt64, _ sequence: UInt64) -> RequestHeader {
            RequestHeader(request: .of(instance, sequence), lowestUnanswered: RequestSequence(1), newestSeen: .zero)
        }
        let tight = [SettingChange(.requestsPerInstance, 1)]
        XCTAssertEqual(log.apply(Command(header(1, 1), .settings(tight))), .settingsChanged)
        let acquire = Acquire(name: "a", holder: "h", ttl: .seconds(10))
        XCTAssertEqual(log.apply(Command(header(1, 2), .acquire(acquire))), .refused(.overloaded))
        let wide = [SettingChange(.requestsPerInstance, 10)]
        XCTAssertEqual(log.apply(Command(header(1, 3), .settings(wide))), .settingsChanged)
        XCTAssertEqual(log.apply(Command(header(1, 2), .acquire(acquire))), granted(4))
        // The reserve is limited as well.
        XCTAssertEqual(log.apply(Command(header(1, 4), .settings(tight))), .settingsChanged)
        let many = (5...40 as ClosedRange<UInt64>).map { log.apply(Command(header(1, $0), .settings(tight))) }
        XCTAssertEqual(many.last, .refused(.overloaded))
    }

    func testErrorCodesAreStable() {
        let codes = Fixtures.errors.map(\.code)
        XCTAssertEqual(
            codes,
            [
                "name_invalid", "name_invalid", "too_large", "ttl_out_of_range", "capacity_mismatch",
                "not_supported", "held", "claim_unknown", "lost", "request_expired", "key_reused", "overloaded",
                "quarantined", "usage", "usage", "budget_exceeded", "usage", "too_large",
                "version_mismatch", "version_required", "quota_exceeded", "name_invalid", "transfer_refused",
                "state_full", "paused", "already_done", "attempts_exhausted",
                "denied", "denied",
            ])
    }

    func testMaximumNumbersDoNotOverflow() {
        var log = TestLog()
        log.acquire("a", ttl: .seconds(86_400))
        let last = RequestHeader(
            request: .of(.max, .max), lowestUnanswered: RequestSequence(.max), newestSeen: LogTime(.max),
            identity: "p")
        log.apply(Command(last, .acquire(Acquire(name: "b", holder: "h", ttl: .seconds(86_400)))))
        log.apply(Command(last, .release(ClaimReference(id: ClaimID(.max)))))
        log.now = .max
        XCTAssertEqual(log.renew(1, .max), [.ended(.expired), .unknown])
        var output = ApplyOutput()
        var machine = log.machine
        let stamp = EntryStamp(index: LogIndex(.max), logTime: LogTime(.max), wallTime: WallTime(.max))
        machine.applyEmpty(at: stamp, into: &output)
        XCTAssertEqual(machine.violations(), [])
        XCTAssertEqual(machine.claimCount, 0)
        XCTAssertEqual(log.violations, [])
    }
}
