import CommandLineToolkit
import LeaseModel
import LeaseholdBase
import LeaseholdCommand
import TestSupport
import XCTest

final class PauseRulesTests: XCTestCase {
    private func request(
        seconds: Int64?, replacing remaining: Int64?, earlierNote: String = "repair", isForced: Bool = false
    ) throws(CommandError) -> PauseRequest {
        let earlier = Pause(
            prefix: "a/", by: "ana", note: earlierNote, pausedAt: WallTime(0), remaining: remaining.map { .seconds($0) }
        )
        return try PauseRequest(
            prefix: "a/", duration: seconds.map { .seconds($0) }, by: "bo", note: nil, replacing: earlier,
            isForced: isForced)
    }

    func testOnlyAPauseThatEndsSoonerNeedsForce() throws {
        let cases: [(seconds: Int64?, remaining: Int64?, isRefused: Bool)] = [
            (2, nil, true), (59, 60, true), (60, 60, false), (61, 60, false), (nil, 60, false), (nil, nil, false),
        ]
        for (seconds, remaining, isRefused) in cases {
            XCTAssertEqual((try? request(seconds: seconds, replacing: remaining)) == nil, isRefused)
            XCTAssertEqual(try request(seconds: seconds, replacing: remaining, isForced: true).note, "repair")
        }
    }

    func testKeptNoteIsCutBetweenCharactersToFitARequest() throws {
        let note = try request(seconds: nil, replacing: nil, earlierNote: String(repeating: "é", count: 200)).note
        XCTAssertEqual(note, String(repeating: "é", count: 127))
    }
}
