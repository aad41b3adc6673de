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

    func testGraceThatAddsNoTimeIsReportedWithOneThatDoes() {
        func warning(grace: Int64, ttl: Int64, remaining: Int64) -> String? {
            var check = ShortGrace(mode: .afterGrace(.seconds(grace)))
            check?.check(
                LeaseView.Holder(
                    claimID: ClaimID(1), token: FencingToken(1), label: "", value: [], ttl: .seconds(ttl),
                    remaining: .seconds(remaining)))
            return check?.warning
        }
        assertContains(warning(grace: 10, ttl: 15, remaining: 12) ?? "", "choose 17s plus")
        XCTAssertNil(warning(grace: 14, ttl: 15, remaining: 12))
        XCTAssertNil(warning(grace: 0, ttl: 15, remaining: 12))
        XCTAssertNotNil(warning(grace: 3_660, ttl: 3_600, remaining: 3_600))
        XCTAssertNil(warning(grace: 3_673, ttl: 3_600, remaining: 3_600))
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
