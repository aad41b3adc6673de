import LeaseModel
import LeaseholdBase
import Simulator
import TestSupport
import XCTest

/// Histories that cannot have happened.
final class ImpossibleHistoryTests: XCTestCase {
    static let stories: [HistoryScenario] = [
        HistoryScenario("a claim holds after its release found no claim") {
            $0.grant(1, 5, 0, 10, until: 150)
            $0.release(1, 5, 20, 30, nil)
            $0.read(2, 5, of: 1, 40, 50)
        },
        HistoryScenario("two holders at once") {
            $0.grant(1, 5, 0, 10)
            $0.grant(2, 8, 20, 30)
        },
        HistoryScenario("the cluster reports a cancelled acquire that nobody cancelled, and its claim holds") {
            $0.grantAndEnd(1, 5, 0, 10, .cancelled)
            $0.read(2, 5, of: 1, 20, 30)
        },
        HistoryScenario("an acquire is reported as cancelled before its client cancelled it, and its claim holds") {
            $0.grantAndEnd(1, 5, 0, 10, .cancelled)
            $0.cancel(1, $0.latest, 40, 50, .ended(claim: ClaimID(5)))
            $0.read(2, 5, of: 1, 20, 30)
        },
        HistoryScenario("an administrator ends a claim that nobody acquired") {
            $0.grant(1, 5, 0, 10)
            $0.release(1, 5, 20, 30)
            $0.revoke(2, 7, 40, 50)
        },
        HistoryScenario("a claim holds after an administrator ended it") {
            $0.acquire(1, 0, 10, .unknown)
            $0.revoke(3, 7, 20, 30)
            $0.read(2, 7, of: 1, 40, 50)
        },
        HistoryScenario("a token is granted twice") {
            $0.grant(1, 5, 0, 10)
            $0.release(1, 5, 20, 30)
            $0.grant(2, 5, 40, 50)
        },
        HistoryScenario("a token decreases") {
            $0.grant(1, 8, 0, 10)
            $0.release(1, 8, 20, 30)
            $0.grant(2, 5, 40, 50)
        },
        HistoryScenario("a lost grant: a read finds no holder") {
            $0.grant(1, 5, 0, 10)
            $0.read(2, 0, 20, 30)
        },
        HistoryScenario("a lost grant: a renewal finds the claim ended too early") {
            $0.grant(1, 5, 0, 10)
            $0.renew(1, 5, 20, 30, .ended(.expired))
        },
        HistoryScenario("a lost grant: a renewal finds no claim") {
            $0.grant(1, 5, 0, 10)
            $0.renew(1, 5, 20, 30, .unknown)
        },
        HistoryScenario("a stale read shows a released holder") {
            $0.grant(1, 5, 0, 10)
            $0.release(1, 5, 20, 30)
            $0.read(2, 5, of: 1, 40, 50)
        },
        HistoryScenario("a stale read shows an earlier holder") {
            $0.grant(1, 5, 0, 10)
            $0.release(1, 5, 20, 30)
            $0.grant(2, 8, 40, 50)
            $0.read(3, 5, of: 1, 60, 70)
        },
        HistoryScenario("two successive reads go back in time") {
            $0.grant(1, 5, 0, 100, until: 150)
            $0.read(2, 5, of: 1, 10, 20)
            $0.read(3, 0, 30, 40)
        },
        HistoryScenario("an acquire is refused because of an earlier holder") {
            $0.grant(1, 5, 0, 10)
            $0.release(1, 5, 20, 30)
            $0.held(2, by: 5, of: 1, 40, 50)
        },
        HistoryScenario("a release ends another client's claim") {
            $0.grant(1, 5, 0, 10, until: 50)
            $0.grant(2, 8, 60, 70, until: 200)
            $0.release(1, 5, 80, 90, .expired)
            $0.grant(3, 9, 100, 110)
        },
        HistoryScenario("a release ends a claim that nobody held") {
            $0.grant(1, 5, 0, 10, until: 50)
            $0.grant(2, 8, 60, 70)
            $0.release(1, 5, 80, 90)
        },
        HistoryScenario("a release has no effect") {
            $0.grant(1, 5, 0, 10)
            $0.release(1, 5, 20, 30)
            $0.renew(1, 5, 40, 50)
        },
        HistoryScenario("an ended claim holds again") {
            $0.grant(1, 5, 0, 10, until: 50)
            $0.renew(1, 5, 60, 70, .ended(.expired))
            $0.renew(1, 5, 80, 90)
        },
        HistoryScenario("a claim is renewed after another client's grant") {
            $0.grant(1, 5, 0, 10, until: 50)
            $0.grant(2, 8, 60, 70)
            $0.renew(1, 5, 80, 90)
        },
        HistoryScenario("a lease is granted again before the announced end") {
            $0.grant(1, 5, 0, 10, until: 100)
            $0.keeps(1, 5, 60, until: 150)
            $0.grant(2, 9, 110, 120)
        },
        HistoryScenario("an acquire without effect took effect") {
            $0.acquire(1, 0, 10, .notDone)
            $0.read(2, 5, of: 1, 20, 30)
        },
        HistoryScenario("an acquire with unknown result took effect twice") {
            $0.acquire(1, 0, 10, .unknown)
            $0.read(2, 5, of: 1, 20, 30)
            $0.read(2, 8, of: 1, 40, 50)
        },
        HistoryScenario("an acquire with unknown result took effect before it started") {
            $0.read(2, 5, of: 1, 0, 10)
            $0.acquire(1, 20, 30, .unknown)
        },
        HistoryScenario("an acquire with unknown result took effect while another client held the lease") {
            $0.acquire(1, 0, 10, .unknown)
            $0.grant(2, 5, 20, 30)
            $0.read(3, 7, of: 1, 40, 50)
        },
        HistoryScenario("an acquire with unknown result received an old token") {
            $0.acquire(1, 0, 10, .unknown)
            $0.grant(2, 5, 20, 30)
            $0.release(2, 5, 40, 50)
            $0.read(3, 3, of: 1, 60, 70)
        },
        HistoryScenario("a token without an acquire") {
            $0.grant(1, 5, 0, 10)
            $0.held(2, by: 7, of: 3, 20, 30)
        },
        HistoryScenario("a lease is granted before a release with unknown result") {
            $0.grant(1, 5, 0, 10)
            $0.grant(2, 8, 15, 19)
            $0.release(1, 5, 20, 30, open: true)
        },
        HistoryScenario("a cancelled claim still holds") {
            $0.grant(1, 5, 0, 10)
            $0.cancel(1, $0.latest, 20, 30, .ended(claim: ClaimID(5)))
            $0.read(2, 5, of: 1, 40, 50)
        },
        HistoryScenario("a cancelled acquire holds later") {
            $0.acquire(1, 0, 10, .unknown)
            $0.cancel(1, $0.latest, 20, 30, .ended(claim: ClaimID(6)))
            $0.read(2, 6, of: 1, 40, 50)
        },
        HistoryScenario("an update is lost") {
            $0.grant(1, 5, 0, 10, value: [1])
            $0.update(1, 5, 2, 20, 30)
            $0.read(2, 5, of: 1, 40, 50, value: [1])
        },
        HistoryScenario("a value that nobody set") {
            $0.grant(1, 5, 0, 10, value: [1])
            $0.read(2, 5, of: 1, 40, 50, value: [3])
        },
        HistoryScenario("an ended claim is updated") {
            $0.grant(1, 5, 0, 10)
            $0.release(1, 5, 20, 30)
            $0.update(1, 5, 2, 40, 50)
        },
        HistoryScenario("a list omits a held lease") {
            $0.grant(1, 5, 0, 10)
            $0.grant(2, 6, 0, 10, name: "b")
            $0.list(3, [HistoryScenario.view("a", 5, of: 1)], 40, 50)
        },
        HistoryScenario("a list shows an old state") {
            $0.grant(1, 5, 0, 10)
            $0.release(1, 5, 20, 30)
            $0.list(3, [HistoryScenario.view("a", 5, of: 1)], 40, 50)
        },
        HistoryScenario("a late answer to a grant after a read that had seen it, and a later read without it") {
            $0.grant(1, 5, 0, 100, until: 300)
            $0.read(2, 5, of: 1, 10, 20)
            $0.grant(3, 9, 30, 90)
        },
        HistoryScenario("two holders at once, even with wrong clocks", trusted: false) {
            $0.grant(1, 5, 0, 10)
            $0.grant(2, 8, 20, 30)
            $0.renew(1, 5, 40, 50)
        },
    ]

    func testImpossibleHistoryIsFound() {
        forEachCase(Self.stories) { story in
            let result = LinearizabilityChecker().check(story.history)
            XCTAssertEqual(result.violations.count, 1)
            XCTAssertEqual(result.undecidedNames, [])
        }
    }

    func testViolationNamesTheCallAndTheConflict() throws {
        let story = HistoryScenario("stale") {
            $0.grant(1, 5, 0, 10_000)
            $0.release(1, 5, 20_000, 30_000)
            $0.read(2, 5, of: 1, 40_000, 50_000)
        }
        let violation = try XCTUnwrap(LinearizabilityChecker().check(story.history).violations.first)
        XCTAssertEqual(violation.property, .readsAreCurrent)
        XCTAssertEqual(violation.process, "client 2")
        XCTAssertEqual(violation.detectedAt, 50_000)
        XCTAssertEqual(
            violation.fact, "call 2: get a from 0.000040 s to 0.000050 s: at 50000 held by c1 with 5 for 0.000000 s")
        XCTAssertEqual(
            violation.conflictingFact,
            "a is free after 5 after call 1: release a c5 from 0.000020 s to 0.000030 s: claim c5 released")
    }

    func testUndecidedSearchIsReported() {
        var checker = LinearizabilityChecker()
        checker.maxSteps = 1_000
        // Twenty simultaneous calls without a valid order. The search would have to try every subset.
        let story = HistoryScenario("hard") { story in
            for client in 1...20 {
                story.grant(client, UInt64(client * 10), 0, 1_000, until: 1_100)
                story.release(client, UInt64(client * 10), 0, 1_000)
            }
            story.read(1, 0, 0, 1_000)
            story.held(2, by: 7, of: 30, 0, 1_000)
            story.acquire(30, 999, 999, .unknown)
            story.release(1, 10, 1_001, 1_002)
        }
        let result = checker.check(story.history)
        XCTAssertEqual(result.undecidedNames, ["a"])
        XCTAssertEqual(result.violations, [])
    }
}
