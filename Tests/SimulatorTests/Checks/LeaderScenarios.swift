import LeaseholdBase
import Raft

@testable import Simulator

/// Elections and log clocks of leaders.
enum LeaderScenarios {
    static let scenarios: [CheckScenario] = [
        .init(.noEarlyExpiration, "a leader counts time in which it was stalled") { checkLogTimes([0, 50, 151], &$0) },
        .init(.abandonedLeasesBecomeFree, "a leader appends no clock entry although a claim is due") {
            checkLogTimes([0, 100, 200, 300, 400, 500, 600, 700], owesPulses: true, &$0)
        },
        .init(nil, "a leader is late by up to two heartbeats") { checkLogTimes([0, 100, 200, 300], &$0) },
        .init(nil, "a leader without pending claims appends nothing") {
            checkLogTimes([0, 100, 200, 300, 400, 500, 600, 700, 800, 900], &$0)
        },
        .init(.oneLeaderPerTerm, "a node leads with votes on fewer disks than a majority") {
            ElectionCheck.check(Term(4), votes: 2, of: 5, by: "node 1", &$0)
        },
        .init(nil, "a node leads with votes on a majority of the disks") {
            ElectionCheck.check(Term(4), votes: 3, of: 5, by: "node 1", &$0)
        },
        .init(nil, "a new term starts a new measurement") {
            var clocks = LogClockCheck(nodeCount: 3, heartbeat: .milliseconds(50))
            clocks.check(clock(1, 0), of: 0, "node 1", &$0)
            clocks.check(clock(2, 10_000), of: 0, "node 1", &$0)
        },
    ]

    private static func clock(_ term: UInt64, _ milliseconds: Int64, owesPulses: Bool = false) -> LogClockSample {
        var clock = LogClockSample()
        clock.term = Term(term)
        clock.logTime = LogTime.zero + .milliseconds(milliseconds)
        clock.requiresPulses = owesPulses
        clock.pulse = .milliseconds(500)
        return clock
    }

    /// Checks a leader whose log clock has these readings turn by turn. Its last entry is at zero.
    private static func checkLogTimes(_ times: [Int64], owesPulses: Bool = false, _ findings: inout Findings) {
        var clocks = LogClockCheck(nodeCount: 3, heartbeat: .milliseconds(50))
        for time in times { clocks.check(clock(1, time, owesPulses: owesPulses), of: 0, "node 1", &findings) }
    }
}
