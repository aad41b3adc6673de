import LeaseModel
import LeaseholdBase
import Simulator
import TestSupport
import XCTest

final class HistoryFormatTests: XCTestCase {
    func testHistoriesRoundTrip() {
        let cases = PossibleHistoryTests.stories + ImpossibleHistoryTests.stories
        forEachCase(cases) { story in
            let text = story.history.lines()
            let read = try History(lines: Array(text.utf8))
            XCTAssertEqual(read, story.history)
            XCTAssertEqual(read.lines(), text)
        }
    }

    func testEveryAnswerRoundTrips() throws {
        let errors: [LeaseError] = [
            .nameInvalid, .holderInvalid, .valueTooLong, .capacityMismatch, .notSupported, .claimUnknown,
            .requestExpired,
            .requestReused, .overloaded, .malformed, .ended(.cancelled),
            .ttlOutOfRange(minimum: Nanoseconds(1), maximum: Nanoseconds(2)),
            .held(.init(name: "n\"\\\u{1F600}", holder: "tab\there", token: FencingToken(.max), remaining: .zero)),
        ]
        var history = History(seed: .max, hasReliableClocks: false)
        for error in errors {
            history.append(
                Operation(
                    client: 1, invokedAt: 1, completedAt: 2, input: .release(.init(id: ClaimID(1))),
                    result: .done(.outcome(.refused(error)))))
        }
        for reason in EndReason.allCases {
            history.record(
                LeaseNotification(client: 2, receivedAt: 5, name: "a", token: FencingToken(3), event: .ended(reason)))
        }
        history.record(LeaseNotification(client: 2, receivedAt: 5, name: "a", token: FencingToken(3), event: .unknown))
        let statuses: [ClaimStatus] = [
            .unknown, .waiting(position: 3), .ending(.revoked, validFor: Nanoseconds(7)), .ended(.revoked),
            .holding(token: FencingToken(9), validFor: Nanoseconds(8)),
        ]
        history.append(
            Operation(
                client: 1, invokedAt: 1, completedAt: 2,
                input: .renew(statuses.indices.map { Renewal(claimID: ClaimID(UInt64($0))) }),
                result: .done(.renewed(statuses)), validUntil: [0, 0, 0, 0, 11]))
        XCTAssertEqual(try History(lines: Array(history.lines().utf8)), history)
    }

    static let header = #"{"history":1,"seed":7,"clocks":1}"#
    static let call =
        #"{"call":0,"client":1,"from":10,"to":20,"ask":"get","name":"a","stale":0,"result":"notDone"}"#

    /// Invalid files with the line number and a part of the error message.
    static let damaged: [(text: String, line: Int, word: String)] = [
        ("", 1, "empty"),
        ("\n\n", 3, "empty"),
        ("[1]", 1, "expected an object"),
        ("{}", 1, "\"history\""),
        (#"{"history":2,"seed":1,"clocks":1}"#, 1, "format 2"),
        (#"{"history":1,"clocks":1}"#, 1, "\"seed\" is missing"),
        (#"{"history":1,"seed":1,"clocks":2}"#, 1, "\"clocks\" is greater"),
        (#"{"history":1,"seed":-1,"clocks":1}"#, 1, "\"seed\" is not an unsigned"),
        (#"{"history":1,"seed":1.5,"clocks":1}"#, 1, "only integers"),
        (#"{"history":1,"seed":18446744073709551616,"clocks":1}"#, 1, "64-bit"),
        (header + "\n" + call.dropLast(), 2, "expected }"),
        (header + "\n" + call + call, 2, "unexpected text after the value"),
        (header + "\n\n" + call + "\n" + call, 4, "expected call 1, found call 0"),
        (header + "\n{\"something\":1}", 2, "neither"),
        (header + "\n" + call.replacing("get", with: "fetch"), 2, "unknown request: fetch"),
        (header + "\n" + call.replacing("notDone", with: "maybe"), 2, "unknown result: maybe"),
        (header + "\n" + call.replacing("notDone", with: "done"), 2, "\"answer\" is missing"),
        (header + "\n" + call.replacing("\"to\":20", with: "\"to\":9"), 2, "ends before it starts"),
        (header + "\n" + call.replacing("\"name\":\"a\"", with: "\"name\":5"), 2, "\"name\" is not a string"),
        (header + "\n" + call.replacing("\"client\":1", with: "\"client\":\"x\""), 2, "\"client\" is not an unsigned"),
        (header + "\n" + call.replacing("\"client\":1", with: "\"client\":1,\"client\":2"), 2, "duplicate key"),
        (header + "\n" + call.replacing("\"a\"", with: "\"\\x\""), 2, "invalid escape"),
        (header + "\n" + call.replacing("\"a\"", with: "\"a"), 2, "expected"),
        (header + "\n" + String(repeating: "[", count: 100_000), 2, "nested too deeply"),
    ]

    func testErrorsIncludeTheLineNumber() {
        forEachCase(Self.damaged) { text, line, word in
            let error = assertThrows(HistoryError.self) { try History(lines: Array(text.utf8)) }
            XCTAssertEqual(error?.line, line)
            XCTAssertEqual(error?.message.contains(word), true, "\(error?.description ?? "")")
        }
    }

    func testTruncatedFileIsRejected() throws {
        let lines = PossibleHistoryTests.stories[20].history.lines().split(separator: "\n")
        let text = lines.dropLast().joined(separator: "\n")
        let error = assertThrows(HistoryError.self) { try History(lines: Array(text.utf8)) }
        XCTAssertEqual(error?.message.contains("it is truncated"), true)
        // A file without the number of lines is accepted.
        let short = try History(lines: Array((Self.header + "\n" + Self.call).utf8))
        XCTAssertEqual(short.operations.count, 1)
    }

    /// Reading a damaged file ends with an error or a history.
    func testDamagedFileNeverTraps() {
        var random = RandomSource(seed: 3)
        let text = Array(PossibleHistoryTests.stories[20].history.lines().utf8)
        var refused = 0
        for _ in 0..<1_000 {
            var damaged = text
            switch random.below(3) {
            case 0: damaged.removeLast(Int(random.below(UInt64(text.count))))
            case 1: damaged[Int(random.below(UInt64(text.count)))] = UInt8(random.below(256))
            default: damaged.remove(at: Int(random.below(UInt64(text.count))))
            }
            do throws(HistoryError) { _ = try History(lines: damaged) } catch { refused += 1 }
        }
        XCTAssertGreaterThan(refused, 300)
    }
}
