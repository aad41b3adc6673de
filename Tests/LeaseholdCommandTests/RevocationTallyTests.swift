import LeaseModel
import LeaseholdBase
import LeaseholdCommand
import TestSupport
import XCTest

final class RevocationTallyTests: XCTestCase {
    func testNowIsNamedOnlyIfMuchMoreTimeRemainsThanTheGrace() {
        let cases: [(grace: Int64, remaining: Int64, isNamed: Bool)] = [
            (0, 15, false), (0, 3_600, true), (600, 600, false), (600, 3_600, true),
        ]
        for (grace, remaining, isNamed) in cases {
            var tally = RevocationTally(mode: .afterGrace(.seconds(grace)))
            tally.record(remaining: .seconds(remaining), isRepeated: false)
            XCTAssertEqual(!tally.advice.isEmpty, isNamed, "\(grace) \(remaining)")
        }
    }

    func testEarlierRevocationIsNotHiddenByTheNewGrace() {
        var tally = RevocationTally(mode: .afterGrace(.seconds(1_200)))
        tally.record(remaining: .seconds(1_200), isRepeated: false)
        XCTAssertEqual(tally.endText, "in 20m at the latest")
        XCTAssertNil(tally.repetitionWarning)
        tally.record(remaining: .seconds(40), isRepeated: true)
        XCTAssertEqual(tally.endText, "in 20m at the latest, but a claim that was revoked before ends in 40s")
        assertContains(tally.repetitionWarning ?? "", "1 of 2 claims")
    }
}
