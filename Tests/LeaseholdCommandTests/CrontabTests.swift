import LeaseholdBase
import LeaseholdClientCore
import LeaseholdCrontab
import TestSupport
import XCTest

final class CrontabTests: XCTestCase {
    private struct Host: CrontabHost {
        let program = "/usr/bin/leasehold"
        let now = WallTime(1_800_000_000 * 1_000_000_000)

        func localZone() -> ZoneRules { .utc }
        func zone(named name: String) -> ZoneRules { .utc }
        func namesOnlyUser(_ word: String, path: String) -> Bool { word == "root" }
        func checkEndpoints(_ list: String) {}

        func isRoot(_ user: String?) throws(CrontabError) -> Bool {
            guard user != "nemo" else { throw CrontabError("no user") }
            return user == "root"
        }

        func readRun(_ words: [String]) -> (name: String, flags: [String]) { (words[0], Array(words.dropFirst())) }
    }

    private static let head = "zone UTC\nLEASEHOLD_ENDPOINTS=a\n"
    private static let run = "/usr/bin/leasehold run j --schedule @daily --zone UTC"

    private func read(_ body: String, hasUsers: Bool = false) -> Crontab {
        Crontab(Self.head + body, hasUsers: hasUsers, host: Host())
    }

    /// The lines of the result after the header and the endpoints.
    private func result(_ body: String, hasUsers: Bool = false) -> [String] {
        let crontab = read(body, hasUsers: hasUsers)
        XCTAssertEqual(crontab.errors, [], body)
        return Array(crontab.translated(from: "f").split(at: "\n").dropFirst(2))
    }

    func testCommandIsCopiedUpToItsInputAndOnlyQuotesChange() {
        let cases = [
            ("a | b > c && d", "'a | b > c && d'"), ("echo 'x'", #"'echo '\''x'\'''"#),
            (#"date +\%F%it's%b"#, #"'date +\%F'%it's%b"#), (#"cat \\%'"#, #"'cat \\'%'"#), (#"a \"#, #"'a \'"#),
        ]
        for (command, quoted) in cases {
            XCTAssertEqual(result("once j\n@daily \(command)"), ["@daily  \(Self.run) -- /bin/sh -c \(quoted)"])
        }
    }

    func testOtherLinesPassThroughAndTheShellFollowsItsVariable() {
        XCTAssertEqual(
            result(
                "everywhere\n@reboot\ta &\nonce j --record # why\n# 2 tries are enough\n SHELL = '/b%sh' \n@daily b"),
            [
                "@reboot\ta &", "# 2 tries are enough", " SHELL = '/b%sh' ",
                #"@daily  \#(Self.run) --record -- /b\%sh -c 'b'"#,
            ])
        XCTAssertEqual(result("once j\n@daily\tana\tb", hasUsers: true), ["@daily  ana  \(Self.run) -- /bin/sh -c 'b'"])
    }

    func testFileAsPeopleSaveItHasTheSameResult() {
        let clean = Self.head + "once j --ttl 1m\n0 9 * * 1-5 a%b\n"
        let expected = Crontab(clean, hasUsers: false, host: Host()).translated(from: "f")
        let forms = [
            clean.replacingEach("\n", with: "\r\n"), "\u{FEFF}" + clean, clean.replacingEach(" ", with: "\t"),
            clean.removingSuffix("\n") ?? "",
        ]
        for form in forms {
            XCTAssertEqual(Crontab(form, hasUsers: false, host: Host()).translated(from: "f"), expected)
        }
    }

    func testProseBetweenADirectiveAndItsJobIsNoCommentedJob() {
        XCTAssertEqual(read("once j\n# @ops owns this\n# 2026 - new report\n# --- * ---\n@daily a").errors, [])
    }

    func testInputIsResolvedAsByDebiansCron() {
        for (written, input) in [(#"a\\%b"#, "'a\\%b\n'"), (#"a%\"#, "'a\n\\'"), ("a%", "'a\n'"), ("", "''")] {
            assertContains(read("once j\n@daily cat%\(written)").script(ofJobNamed: "j") ?? "", "printf %s \(input) |")
        }
    }

    func testLinesOfOneNameGetAllItsSchedules() {
        let run = "/usr/bin/leasehold run j --schedule @daily --schedule '0 9 * * *' --zone UTC -- /bin/sh -c 'a'"
        XCTAssertEqual(
            result("A=1\nonce j\n@daily a\nA=2\nA=1\nonce j\n0 9 * * * a").filter { !$0.hasPrefix("A=") },
            ["@daily  \(run)", "0 9 * * *  \(run)"])
    }

    func testEachMistakeIsReportedWithItsLineAndCause() {
        let cases: [(body: String, line: Int, cause: String)] = [
            ("@daily a", 3, "needs a line above"), ("once j\n@daily a\neverywhere", 5, "is missing"),
            ("once j\n#0 9 * * * a\nonce k\n@daily a", 3, "commented out"),
            ("once j\nonce k\n@daily a", 3, "is missing"),
            ("CRON_TZ=UTC\nonce j\n@daily a", 3, "CRON_TZ"), ("zone UTC\nonce j\n@daily a", 3, "twice"),
            ("export A=1\nonce j\n@daily a", 3, "not a job"), ("once j\n@reboot a", 4, "@reboot"),
            ("once j\n0/5 * * * * a", 4, "0-59/5"), ("once j\n0 9 ? * 1 a", 4, "'?'"),
            ("once j\n0 9 * * *", 4, "command"),
            ("once j\n0\u{A0}9 * * * a b", 4, "non-breaking"), ("once j\n@daily a & # b", 4, "final &"),
            ("once j\n@daily a &>/dev/null", 4, "2>&1"), ("once j\n@daily -n a", 4, "-n"),
            ("once j\n@daily root\ta | b", 4, "--system"), ("RANDOM_DELAY=45\nonce j\n@daily a", 5, "RANDOM_DELAY"),
            ("LEASEHOLD_ENDPOINTS=\nonce j\n@daily a", 5, "LEASEHOLD_ENDPOINTS"),
            ("once j\n@daily cd /; /usr/bin/leasehold run j -- a", 4, "second one"),
            ("once j\n@daily a\nonce j\n@hourly b", 6, "another command"),
            ("once j\n@daily a%1\nonce j\n@hourly a%2", 6, "another command"),
            ("once j\n@daily a\nonce j --record\n@hourly a", 6, "other flags"),
            ("once j\n@daily a\nA=1\nonce j\n@hourly a", 7, "other variables"),
        ]
        for (body, line, cause) in cases {
            let errors = read(body).errors
            XCTAssertEqual(errors.map(\.line), [line], body)
            assertContains(errors.first?.message ?? "", cause)
        }
    }

    func testAllErrorsAreReportedTogether() {
        let source = "once j\n@daily ana a\neverywhere\n@daily nemo a\n@daily root b"
        XCTAssertEqual(Crontab(source, hasUsers: true, host: Host()).errors.map(\.line), [2, 4, 5, nil])
        XCTAssertEqual(read("once j\n@daily ana a\nonce j\n@hourly bo a", hasUsers: true).errors.map(\.line), [6])
        assertContains(read("# nothing").errors.first?.message ?? "", "no job")
    }

    func testResultMayHaveExactlyTheBytesThatCronReads() {
        let room = 998 - "\(Self.run) -- /bin/sh -c ''".utf8.count
        XCTAssertEqual(read("once j\n@daily " + String(repeating: "a", count: room)).errors, [])
        XCTAssertEqual(read("once j\n@daily " + String(repeating: "a", count: room) + "%").errors.map(\.line), [4])
    }

    func testChangeOfUserIsFoundAsAnyCommandWord() {
        let refused = [
            "sudo a", "cd /; /usr/bin/sudo a", "a && su -c b", "a | doas b", "A=1 sudo a", "if a; then sudo b; fi",
            #"a "$(sudo b)""#, "a `sudo b`", "(sudo a)", "nice -n 5 sudo a", "2>log sudo a", "a > >(sudo b)",
            "'sudo' a", "sh -ec 'a; sudo b'", #"flock f -c "sudo a""#, "find . -exec sudo a {} +",
        ]
        for command in refused {
            XCTAssertEqual(read("once j\n@daily \(command)").errors.count, 1, command)
            XCTAssertEqual(read("once j --allow-hidden\n@daily \(command)").errors, [])
            XCTAssertEqual(read("once j\n@daily root \(command)", hasUsers: true).errors, [])
        }
        let accepted = [
            "grep sudo log", "a '; sudo b'", #"a "; sudo b""#, "a > su", "a # ; sudo b", "a%; sudo b", "a 2>&1",
            #"a \&"#,
            "a & wait", "a $(b) su", "leasehold run other -- j", String(repeating: "(", count: 500) + "a",
        ]
        for command in accepted { XCTAssertEqual(read("once j\n@daily \(command)").errors, [], command) }
    }

    func testScriptHasTheVariablesAndTheInputButNoLimitOfAttempts() {
        let crontab = read(
            #"A="x y"\#nonce j --max-attempts 2 --record\#n@daily ana date +\%F%a%b\#nB=1"#, hasUsers: true)
        XCTAssertEqual(
            crontab.script(ofJobNamed: "j"),
            #"""
            # Run this as the user ana.
            (
              cd ~ana || exit
              printf %s 'a
            b
            ' | env \
                'A=x y' \
                LEASEHOLD_ENDPOINTS=a \
                \#(Self.run) --record \
                -- /bin/sh -c 'date +%F'
            )

            """#)
        XCTAssertNil(crontab.script(ofJobNamed: "k"))
    }
}
