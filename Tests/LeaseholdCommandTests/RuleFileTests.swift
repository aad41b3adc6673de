import CommandLineToolkit
import LeaseModel
import LeaseholdBase
import LeaseholdCommand
import LeaseholdWire
import TestSupport
import XCTest

final class RuleFileTests: XCTestCase {
    func testFileHasARuleInEachLine() throws {
        let file = try RuleFile(
            """
            # identity            right    names that begin with
            client/worker-*       hold     jobs/

            client/web\tread\tmy services/\u{20}
            *  read
            """, path: "rules")
        let rules = file.rules
        XCTAssertEqual(
            rules,
            [
                RightsRule(identity: "client/worker-*", right: .hold, prefix: "jobs/"),
                RightsRule(identity: "client/web", right: .read, prefix: "my services/"),
                RightsRule(identity: "*", right: .read, prefix: ""),
            ])
        var rights = ClusterRights()
        let isValid = rights.setRules(rules, version: 1)
        XCTAssertTrue(isValid)
        let shown = try RuleFile(rights.text, path: "output")
        XCTAssertEqual(shown.rules, rules)
        XCTAssertEqual(shown.version, 1)
        XCTAssertNil(file.version)
    }

    func testFileFromAnotherSystemHasTheSameRules() {
        forEachCase(["\r\n", "\r"]) { end in
            let file = try RuleFile("\u{FEFF}# version 7 of the rules\(end)client/a hold jobs/ \(end)", path: "rules")
            XCTAssertEqual(file.rules, [RightsRule(identity: "client/a", right: .hold, prefix: "jobs/")])
            XCTAssertEqual(file.version, 7)
        }
    }

    func testMistakesAreExplained() {
        let cases: [(text: String, words: String)] = [
            ("client/a", "line 1: a rule needs"),
            ("# x\nclient/a write x", "line 2: a permission is read, hold, manage or backup"),
            ("client/*a hold", "* only at its end"), ("worker hold jobs/", "did you mean client/worker?"),
            ("client/a hold jobs/   # billing", "line 1: a comment needs a line of its own"),
            ("client/a hold jobs/\t# billing", "a comment needs"), ("client/a hold # all", "a comment needs"),
            ("client/a backup # nightly", "a comment needs"), ("client/a hold \"jobs/\"", "quotes"),
            ("'client/a' hold", "quotes"), ("client/a hold jobs/\u{A0}", "no spaces"),
            (String(repeating: "client/a hold\n", count: 65), "64 of them may match"),
        ]
        forEachCase(cases) { text, words in
            let error = assertThrows(CommandError.self) { try RuleFile(text, path: "rules") }
            XCTAssertEqual(error?.message.contains(words), true, "\(String(describing: error))")
        }
    }

    func testFileWithoutRulesIsExpectedOnlyAsTheListOfNoRules() throws {
        let none = ClusterRights()
        var some = ClusterRights()
        _ = some.setRules([RightsRule(identity: "client/a", right: .hold, prefix: "a#b")], version: 1)
        let cases: [(text: String, current: ClusterRights, isUnexpected: Bool)] = [
            ("", some, true), ("", none, true), ("# nothing\n", some, true), ("# version 1 of the rules", some, true),
            (none.text, none, false), (some.text, some, false),
        ]
        forEachCase(cases) { text, current, isUnexpected in
            XCTAssertEqual(try RuleFile(text, path: "rules").isUnexpectedlyEmpty(replacing: current), isUnexpected)
        }
    }

    func testHoldersThatLoseTheirRightAreListed() throws {
        let names = [("jobs/a", "client/a"), ("jobs/b", "client/b"), ("other", "client/a"), ("plain", "")]
        let leases = names.enumerated().map { number, name in
            let holder = LeaseView.Holder(
                claimID: ClaimID(UInt64(number)), token: FencingToken(1), label: "h", value: [], ttl: .seconds(9),
                remaining: .seconds(9))
            return LeaseView(name: name.0, capacity: 1, holders: [holder], waiterCount: 0)
        }
        let page = LeasePageResponse(
            metadata: ReadMetadata(index: LogIndex(9)),
            page: LeaseViewPage(leases: leases, hasMore: false, index: LogIndex(9)), identities: names.map(\.1))
        var current = ClusterRights()
        _ = current.setRules([RightsRule(identity: "client/*", right: .hold, prefix: "")], version: 0)
        func error(_ text: String) throws -> CommandError? {
            var affected = AffectedHolders(changing: current, to: try RuleFile(text, path: "rules").rules)
            affected.add(page)
            return affected.error
        }
        let found = try XCTUnwrap(try error("client/a hold jobs/"))
        XCTAssertEqual(found.code, .forceRequired)
        assertContains(
            found.message, ": jobs/b (client/b), other (client/a), plain (a client without an identity); add")
        assertContains(found.json.text, #""holder_count": 3, "holders": [{"name": "jobs/b", "claim": "c1", "#)
        XCTAssertNil(try error("* hold"))
        XCTAssertNotNil(try error(""))
    }
}
