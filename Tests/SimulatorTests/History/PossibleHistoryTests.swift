import LeaseModel
import LeaseholdBase
import Simulator
import TestSupport
import XCTest

/// Histories that could have happened.
final class PossibleHistoryTests: XCTestCase {
    static let stories: [HistoryScenario] = [
        HistoryScenario("nothing") { _ in },
        HistoryScenario("successive tenures") {
            $0.grant(1, 5, 0, 10)
            $0.release(1, 5, 20, 30)
            $0.grant(2, 9, 40, 50)
            $0.read(3, 9, of: 2, 60, 70)
        },
        HistoryScenario("a simultaneous release and grant") {
            $0.grant(1, 5, 0, 10)
            $0.release(1, 5, 20, 60)
            $0.grant(2, 9, 15, 50)
        },
        HistoryScenario("reads before and after a simultaneous grant") {
            $0.grant(1, 5, 0, 100, until: 150)
            $0.read(2, 0, 10, 90)
            $0.read(3, 5, of: 1, 20, 80)
            $0.read(4, 5, of: 1, 81, 95)
        },
        HistoryScenario("simultaneous reads with different results during a release") {
            $0.grant(1, 5, 0, 10)
            $0.release(1, 5, 20, 100)
            $0.read(2, 0, 30, 90)
            $0.read(3, 5, of: 1, 30, 90)
        },
        HistoryScenario("an acquire with unknown result that took effect late") {
            $0.acquire(1, 0, 10, .unknown)
            $0.read(2, 0, 20, 30)
            $0.read(2, 7, of: 1, 40, 50)
            $0.held(3, by: 7, of: 1, 60, 70)
        },
        HistoryScenario("an acquire with unknown result whose claim was seen only by the administrator who ended it") {
            $0.acquire(1, 0, 10, .unknown)
            $0.read(2, 0, 20, 30)
            $0.revoke(3, 7, 40, 50)
            $0.grant(2, 9, 60, 70)
        },
        HistoryScenario("an acquire with unknown result that had no effect") {
            $0.acquire(1, 0, 10, .unknown)
            $0.grant(2, 5, 20, 30)
            $0.read(3, 5, of: 2, 40, 50)
        },
        HistoryScenario("an acquire with unknown result after another client's tenure") {
            $0.acquire(1, 0, 10, .unknown)
            $0.grant(2, 5, 20, 30)
            $0.release(2, 5, 40, 50)
            $0.read(3, 8, of: 1, 60, 70)
        },
        HistoryScenario("an acquire of a crashed client that took effect and was cancelled") {
            $0.acquire(1, 0)
            $0.held(2, by: 4, of: 1, 10, 20)
            $0.grant(2, 6, 30, 40)
        },
        HistoryScenario("two unanswered acquires of one client, of which one took effect") {
            $0.acquire(1, 0, 10, .unknown)
            $0.acquire(1, 20, 30, .unknown)
            $0.read(2, 0, 35, 40)
            $0.read(2, 5, of: 1, 45, 50)
            $0.read(2, 9, of: 1, 60, 70)
        },
        HistoryScenario("an expired claim followed by a new grant") {
            $0.grant(1, 5, 0, 10, until: 100)
            $0.held(2, by: 5, of: 1, 50, 60)
            $0.grant(2, 8, 90, 110)
        },
        HistoryScenario("a renewed claim that expired later") {
            $0.grant(1, 5, 0, 10, until: 100)
            $0.renew(1, 5, 80, 90)
            $0.read(2, 5, of: 1, 150, 160)
            $0.renew(1, 5, 200, 210, .ended(.expired))
            $0.grant(2, 9, 220, 230)
        },
        HistoryScenario("a lease whose client core announced a later end") {
            $0.grant(1, 5, 0, 10, until: 100)
            $0.keeps(1, 5, 60, until: 150)
            $0.held(2, by: 5, of: 1, 110, 120)
            $0.grant(2, 9, 160, 170)
        },
        HistoryScenario("a release with unknown result that took effect") {
            $0.grant(1, 5, 0, 10)
            $0.release(1, 5, 20, 30, open: true)
            $0.grant(2, 8, 40, 50)
        },
        HistoryScenario("a release with unknown result that had no effect") {
            $0.grant(1, 5, 0, 10, until: 100)
            $0.release(1, 5, 20, 30, open: true)
            $0.held(2, by: 5, of: 1, 40, 50)
            $0.grant(2, 8, 100, 110)
        },
        HistoryScenario("a release with unknown result followed by one that reports the same end") {
            $0.grant(1, 5, 0, 10)
            $0.release(1, 5, 20, 30, open: true)
            $0.grant(2, 8, 40, 50)
            $0.release(1, 5, 60, 70)
            $0.read(3, 8, of: 2, 75, 80)
        },
        HistoryScenario("a transfer with unknown result, and a release that reports the end by the client core") {
            $0.grant(1, 5, 0, 10)
            $0.passOn(1, 5, 20, 30)
            $0.grant(2, 8, 40, 50)
            $0.release(1, 5, 60, 70)
            $0.read(3, 8, of: 2, 75, 80)
        },
        HistoryScenario("a grant that was already being revoked and was held for a while") {
            $0.grantAndRevoke(1, 5, 0, 50)
            $0.read(2, 5, of: 1, 60, 70)
            $0.grant(2, 8, 90, 100)
        },
        HistoryScenario("a release of an expired claim") {
            $0.grant(1, 5, 0, 10, until: 100)
            $0.grant(2, 8, 110, 120, until: 210)
            $0.release(1, 5, 130, 140, .expired)
            $0.held(3, by: 8, of: 2, 150, 160)
        },
        HistoryScenario("a release whose retry no longer finds the claim") {
            $0.grant(1, 5, 0, 10, until: 150)
            $0.release(1, 5, 20, 30, nil)
            $0.grant(2, 9, 40, 50)
        },
        HistoryScenario("a release of an unknown claim") {
            $0.grant(1, 5, 0, 10)
            $0.release(2, 3, 20, 30, nil)
            $0.read(3, 5, of: 1, 40, 50)
        },
        HistoryScenario("a grant that had ended when it was answered") {
            $0.grantAndEnd(1, 5, 0, 500)
            $0.read(2, 5, of: 1, 50, 60)
            $0.grant(2, 7, 100, 110, until: 200)
            $0.release(2, 7, 120, 130)
        },
        HistoryScenario("a late grant that the client core released, followed by a release by the client") {
            $0.grant(1, 5, 0, 300, until: 0, kept: true)
            $0.grant(2, 8, 200, 310, until: 400)
            $0.release(1, 5, 320, 330)
            $0.read(3, 8, of: 2, 340, 350)
        },
        HistoryScenario(
            "an acquire whose cancellations had no effect, cancelled by the client core"
        ) {
            $0.grantAndEnd(1, 5, 0, 40, .cancelled)
            let acquire = $0.latest
            $0.cancel(1, acquire, 10, 30, otherwise: .notDone)
            $0.read(2, 5, of: 1, 50, 60)
            $0.grant(2, 8, 70, 80)
            $0.cancel(1, acquire, 90, 100, .ended(claim: ClaimID(5)))
            $0.read(3, 8, of: 2, 110, 120)
        },
        HistoryScenario("an acquire without effect") {
            $0.acquire(1, 0, 10, .notDone)
            $0.grant(2, 5, 20, 30)
        },
        HistoryScenario("a cancel of an acquire with unknown result") {
            $0.acquire(1, 0, 10, .unknown)
            $0.cancel(1, $0.latest, 20, 30, .ended(claim: ClaimID(6)))
            $0.grant(2, 8, 40, 50)
        },
        HistoryScenario("a cancel that arrived first") {
            $0.acquire(1, 0, 10, .unknown)
            $0.cancel(1, $0.latest, 20, 30, .remembered)
            $0.read(2, 0, 40, 50)
        },
        HistoryScenario("a cancel whose retry finds nothing to cancel") {
            $0.grant(1, 5, 0, 10, until: 150)
            $0.cancel(1, $0.latest, 20, 30, .nothing)
            $0.grant(2, 8, 40, 50)
        },
        HistoryScenario("a cancel that ended a reported grant") {
            $0.grant(1, 5, 0, 10)
            $0.cancel(1, $0.latest, 20, 30, .ended(claim: ClaimID(5)))
            $0.grant(2, 8, 40, 50)
        },
        HistoryScenario("a cancel with unknown result that ended a grant") {
            $0.grant(1, 5, 0, 10)
            $0.cancel(1, $0.latest, 20, 30)
            $0.grant(2, 8, 40, 50)
        },
        HistoryScenario("a stale read, which this checker ignores") {
            $0.grant(1, 5, 0, 10)
            $0.release(1, 5, 20, 30)
            $0.read(2, 5, of: 1, 40, 50, stale: true)
        },
        HistoryScenario("values in order") {
            $0.grant(1, 5, 0, 10, value: [1])
            $0.read(2, 5, of: 1, 20, 30, value: [1])
            $0.update(1, 5, 2, 40, 50)
            $0.read(2, 5, of: 1, 60, 70, value: [2])
        },
        HistoryScenario("an update with unknown result that took effect late") {
            $0.grant(1, 5, 0, 10, value: [1])
            $0.update(1, 5, 2, 20, 30, open: true)
            $0.read(2, 5, of: 1, 40, 50, value: [1])
            $0.read(2, 5, of: 1, 60, 70, value: [2])
        },
        HistoryScenario("reads before and after a simultaneous update") {
            $0.grant(1, 5, 0, 10, value: [1])
            $0.update(1, 5, 2, 20, 80)
            $0.read(2, 5, of: 1, 30, 70, value: [2])
            $0.read(3, 5, of: 1, 30, 70, value: [1])
        },
        HistoryScenario("a list with one of two leases") {
            $0.grant(1, 5, 0, 10)
            $0.grant(2, 6, 0, 10, name: "b")
            $0.release(2, 6, 20, 30, name: "b")
            $0.list(3, [HistoryScenario.view("a", 5, of: 1)], 40, 50)
        },
        HistoryScenario("a list that ends before the other lease") {
            $0.grant(1, 5, 0, 10)
            $0.grant(2, 6, 0, 10, name: "b")
            $0.list(3, [HistoryScenario.view("a", 5, of: 1)], more: true, 40, 50)
        },
        HistoryScenario("several leases at the same times") {
            $0.grant(1, 5, 0, 10)
            $0.grant(2, 6, 0, 10, name: "b")
            $0.read(3, 6, of: 2, 20, 30, name: "b")
        },
        HistoryScenario("a tenure that ended early because of wrong clocks", trusted: false) {
            $0.grant(1, 5, 0, 10, until: 100)
            $0.grant(2, 8, 20, 30)
        },
        HistoryScenario("many simultaneous acquires that succeed one after another") {
            for client in 1...9 {
                $0.grant(client, UInt64(client * 10), 0, 1_000, until: 1_100)
                $0.release(client, UInt64(client * 10), 0, 1_000)
            }
            for client in 1...9 { $0.read(client, 0, 0, 1_000) }
        },
    ]

    func testPossibleHistoryPasses() {
        forEachCase(Self.stories) { story in
            let result = LinearizabilityChecker().check(story.history)
            XCTAssertEqual(result.violations, [])
            XCTAssertEqual(result.undecidedNames, [])
        }
    }

    /// A history of 10,000 calls takes few more steps than it has calls.
    func testLongHistoryTakesFewSteps() {
        let story = HistoryScenario("long") { story in
            var now: UInt64 = 0
            for turn in 1...1_500 as ClosedRange<UInt64> {
                let client = Int(turn % 4) + 1
                story.grant(client, turn * 3, now, now + 30, until: now + 90)
                story.read(5, turn * 3, of: client, now + 5, now + 60)
                story.held(6, by: turn * 3, of: client, now + 31, now + 58)
                story.acquire(7, now + 40, now + 45, .unknown)
                story.release(client, turn * 3, now + 50, now + 80)
                story.read(8, 0, now + 62, now + 85)
                now += 90
            }
        }
        let result = LinearizabilityChecker().check(story.history)
        XCTAssertEqual(result.violations, [])
        XCTAssertEqual(result.undecidedNames, [])
        XCTAssertEqual(result.checkedCalls, 7_500)
        XCTAssertLessThan(result.steps, 30_000)
    }
}
