import CommandLineToolkit
import Simulator
import TestSupport
import XCTest
import simulate

final class DispatcherTests: XCTestCase {
    func message(_ line: String) -> String? {
        let words = line.split(separator: " ").map(String.init)
        let dispatcher = Dispatcher(commands: Subcommand.all)
        return assertThrows(CommandError.self) {
            guard case .run(let command, let arguments) = try dispatcher.parse(words) else { return }
            _ = try command.action(arguments)
        }?.message
    }

    func testInvalidArgumentsHaveOneLineErrors() {
        let cases: [(line: String, complaint: String)] = [
            ("--profile smoke", "no command given; simulate help lists all commands"),
            ("rnu 4", "unknown command 'rnu'; did you mean run?"),
            ("run", "SEED is missing: simulate run SEED [flags]"),
            ("run 1 2", "unexpected argument '2': simulate run SEED [flags]"),
            ("run x", "a seed must be an integer from 0 to 18446744073709551615, not 'x'"),
            (
                "run 18446744073709551616",
                "a seed must be an integer from 0 to 18446744073709551615, not '18446744073709551616'"
            ),
            ("run 1 --tme 5s", "unknown flag --tme; did you mean --time?"),
            ("run 1 --seeds 1..2", "unknown flag --seeds"),
            ("run -1", "a seed must be an integer from 0 to 18446744073709551615, not '-1'"),
            ("trace -1", "a seed must be an integer from 0 to 18446744073709551615, not '-1'"),
            ("run 1 --time 60", "--time must be a duration such as 500ms, 1.5s, 1m30s or 7d, not '60'"),
            ("run 1 --time 0.0005s", "--time must be a duration such as 500ms, 1.5s, 1m30s or 7d, not '0.0005s'"),
            ("run 1 --time 25h", "--time must be at most 24h, not '25h'"),
            ("fleet --seeds 1..2 --time 25h", "--time must be at most 24h, not '25h'"),
            ("run 1 --timeout 1000001h", "--timeout must be at most 1000000h, not '1000001h'"),
            ("trace 42 --to 1000001h", "--to must be at most 1000000h, not '1000001h'"),
            ("trace 42 --from 5s --to 1s", "--from is later than --to"),
            ("trace /nowhere --profile smoke", "--profile needs a seed; a replay file contains this value"),
            ("view /nowhere --time 5s -o /tmp/none", "--time needs a seed; a replay file contains this value"),
            ("crash-states --workload nope", "unknown workload 'nope'; see --list"),
            (
                "run 1 --profile some",
                "unknown profile 'some'; profiles are smoke, swarm, clocks, disks, membership, declared, http, flood, "
                    + "failover, slowdown, lasting, mistakes, sequences, schedules, quiet"
            ),
            ("run 1 --time 5s --time 5s", "--time is given twice"), ("run 1 --json=x", "--json takes no value"),
            ("run 1 --profile", "--profile needs a value: --profile P"),
            ("run 1 --profile smok", "unknown profile 'smok'; did you mean smoke?"),
            ("fleet", "--seeds or --duration is missing"),
            ("fleet --seeds 5..1", "--seeds 5..1 is reversed; use 1..5"),
            ("fleet --seeds 1..2 --jobs 0", "--jobs takes a whole number from 1 to 256, not '0'"),
            ("replay /nowhere/at/all", "cannot read /nowhere/at/all: No such file or directory"),
            ("scenario /dev/zero", "cannot read /dev/zero: it exceeds the limit of 1 MiB"),
            ("replay /dev/zero", "cannot read /dev/zero: it exceeds the limit of 64 MiB"),
            ("check /", "cannot read /: Is a directory"),
            ("history 1 -o /nowhere/at/all", "cannot write /nowhere/at/all: No such file or directory"),
            (
                "fleet --seeds 1..2 --failures /dev/null/x",
                "cannot create the directory /dev/null/x: Not a directory"
            ),
        ]
        forEachCase(cases) { line, complaint in
            XCTAssertEqual(message(line), complaint)
        }
    }

    func testHelpAcceptsACommandName() throws {
        let dispatcher = Dispatcher(commands: Subcommand.all)
        for (words, beginning) in [(["help"], "Runs simulated"), (["help", "run"], "Usage: simulate run")] {
            guard case .show(let text) = try dispatcher.parse(words) else {
                XCTFail("\(words) show nothing")
                continue
            }
            assertHasPrefix(text, beginning)
        }
    }

    func testDurationsMayHaveFractions() {
        let cases: [(text: String, time: Int)] = [
            ("500ms", 500), ("1.5s", 1_500), ("0.001s", 1), ("2m", 120_000), ("0.5h", 1_800_000), ("0s", 0),
            ("1m30s", 90_000), ("7d", 604_800_000),
        ]
        forEachCase(cases) { text, time in
            XCTAssertEqual(milliseconds(text), time)
        }
    }

    func testInvalidDurationsAreRejected() {
        let cases: [String] = [
            "", "s", "5", ".s", "1.2.3s", "0.5ms", "-1s", "99999999999999999999s", "9999999999999999h",
        ]
        forEachCase(cases) { text in
            XCTAssertNil(milliseconds(text))
        }
    }

    func testEveryCommandHasHelpWithExamples() throws {
        for command in Subcommand.all {
            guard case .show(let text) = try Dispatcher(commands: Subcommand.all).parse([command.name, "--help"]) else {
                XCTFail("\(command.name) has no help")
                continue
            }
            assertHasPrefix(text, "Usage: simulate \(command.name)")
            assertAll(command.example.split(separator: "\n")) { $0.contains("simulate \(command.name)") }
        }
    }

    func testFleetProfilesTakeTurns() {
        XCTAssertEqual(
            Profile.supported,
            [
                .smoke, .swarm, .clocks, .disks, .membership, .declared, .http, .flood, .failover, .slowdown, .lasting,
                .mistakes, .sequences, .schedules,
                .quiet,
            ])
        XCTAssertEqual(Dispatcher(commands: Subcommand.all).run(["run", "1", "--profile", "restores"]), 1)
    }

    func testExitStatusesIdentifyOutcomes() {
        let codes = Outcome.allCases.map(\.exitCode)
        XCTAssertEqual(codes, [0, 10, 11, 12, 13, 14, 15, 16, 130])
        XCTAssertEqual(Set(Outcome.allCases.map(\.severity)).count, Outcome.allCases.count)
        XCTAssertEqual(Outcome.passed.severity, 0)
    }
}
