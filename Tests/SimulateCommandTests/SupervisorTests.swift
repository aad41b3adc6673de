import CommandLineToolkit
import Simulator
import TestSupport
import XCTest
import simulate

/// The children are shell scripts that answer, crash or hang on request.
final class SupervisorTests: XCTestCase {
    func supervisor(_ script: String, timeout: Int = 60_000, jobs: Int = 1) throws -> Supervisor {
        try Supervisor(jobs: jobs, timeout: timeout, executable: "/bin/sh", arguments: ["-c", script])
    }

    /// Answers each job with a passed result.
    static let answering = """
        while read line; do
            number=$(echo "$line" | sed 's/.*"number":\\([0-9]*\\).*/\\1/')
            echo '{"number":'$number',"outcome":"passed","headline":"","hash":7,"report":[],"micros":1,"cpuMicros":1,\
        "statistics":STATISTICS,"coverage":COVERAGE}'
        done
        """.replacing("STATISTICS", with: JSONText.line(RunStatistics())).replacing(
            "COVERAGE", with: JSONText.line(Coverage()))

    func testTrapEndsOnlyItsChildProcess() throws {
        let dying = "read line; echo 'Fatal error: index out of range' >&2; kill -ILL $$"
        guard case .crashed(let status, let lastErrorLines) = try supervisor(dying).run(Job(seed: 1, profile: .smoke))
        else {
            XCTFail("not seen as a crash")
            return
        }
        XCTAssertEqual(status, "killed by signal 4 (SIGILL)")
        XCTAssertEqual(lastErrorLines, ["Fatal error: index out of range"])
        var tally = FleetResults()
        tally.add(Job(seed: 1, profile: .smoke), .crashed(status: status, lastErrorLines: lastErrorLines))
        XCTAssertEqual(tally.worst, .crash)
        XCTAssertEqual(tally.worst.exitCode, 14)
        assertContains(tally.failures[0].report, "    Fatal error: index out of range")
        XCTAssertEqual(tally.failures[0].command, "simulate run 1 --profile smoke")
    }

    func testTrapBeforeTheFirstEventIsReported() throws {
        let dying = "read line; echo 'Fatal error: index out of range' >&2; kill -ILL $$"
        let job = Job(seed: 1, profile: .smoke)
        let failure = assertThrows(CommandError.self) { try RecordedRun(of: job, by: supervisor(dying)) }
        XCTAssertEqual(failure?.exitStatus, 14)
        XCTAssertEqual(failure?.message.contains("Fatal error: index out of range"), true)
        XCTAssertEqual(failure?.message.hasPrefix("seed 1 profile smoke FAILED: crash"), true)
    }

    /// The script crashes unless the job says where to stop, and reports the event in which it crashes.
    func testTrappingRunIsRecordedUntilTheTrap() throws {
        let script = """
            while read line; do
                case "$line" in *'"abort"'*) ;; *)
                    file=$(echo "$line" | sed -n 's/.*"eventFile":"\\([^"]*\\)".*/\\1/p' | tr -d '\\\\')
                    [ -n "$file" ] && printf '\\364\\001\\000\\000\\000\\000\\000\\000' > "$file"
                    echo 'Fatal error: index out of range' >&2
                    kill -ILL $$
                esac
                echo '{"number":0,"outcome":"safety","headline":"","hash":7,"report":[],"micros":1,"cpuMicros":1,\
            "statistics":STATISTICS,"coverage":COVERAGE}'
            done
            """.replacing("STATISTICS", with: JSONText.line(RunStatistics()))
            .replacing("COVERAGE", with: JSONText.line(Coverage()))
        let seen = try RecordedRun(of: Job(seed: 1, profile: .smoke), by: supervisor(script))
        XCTAssertEqual(seen.outcome, .crash)
        XCTAssertEqual(seen.report.statistics.events, 500)
        assertAll(seen.recorder.events) { $0.event < 500 }
        XCTAssertEqual(seen.report.violations.map(\.property), [.moduleInvariants])
        XCTAssertEqual(seen.report.violations.first?.fact.contains("SIGILL"), true)
        XCTAssertEqual(seen.report.violations.first?.fact.contains("index out of range"), true)
    }

    func testSlowJobIsKilled() throws {
        let hanging = "read line; exec sleep 600"
        guard case .timedOut = try supervisor(hanging, timeout: 50).run(Job(seed: 1, profile: .smoke)) else {
            XCTFail("not seen as too slow")
            return
        }
    }

    func testEveryJobHasOneResultDespiteCrashes() throws {
        // Every child crashes at its third job.
        let script = Self.answering.replacing(
            "while read line; do",
            with: """
                count=0
                while read line; do
                    count=$((count + 1))
                    [ $count = 3 ] && kill -KILL $$
                """)
        var given = 0
        var ended: [Int] = []
        var crashes = 0
        try supervisor(script, jobs: 2).run(
            next: {
                guard given < 20 else { return nil }
                given += 1
                return Job(number: given, seed: UInt64(given), profile: .swarm)
            },
            done: { job, ending, _ in
                ended.append(job.number)
                if case .crashed = ending { crashes += 1 }
            })
        XCTAssertEqual(ended.sorted(), Array(1...20))
        XCTAssertGreaterThan(crashes, 3)
        XCTAssertLessThan(crashes, 10)
    }

    func testRepeatedJobRunsInAnotherProcess() throws {
        var again: [Job] = []
        var rest = (1...6).map { Job(number: $0, seed: UInt64($0), profile: .swarm) }
        var first: [Int: Int] = [:]
        var compared = 0
        try supervisor(Self.answering).run(
            next: { again.popLast() ?? rest.popLast() },
            done: { job, _, child in
                if let before = first[job.number] {
                    XCTAssertNotEqual(before, child)
                    compared += 1
                } else {
                    first[job.number] = child
                    var second = job
                    second.excludedChild = child
                    again.append(second)
                }
            })
        XCTAssertEqual(compared, 6)
    }
}
