import CommandLineToolkit
import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdCommand
import LeaseholdSystem
import Testing

/// The runner's decisions, in virtual time.
struct RunnerStateTests {
    static func at(_ milliseconds: Int64) -> MonotonicTime { GuardianStateTests.at(milliseconds) }
    /// Held for a second; killed after 950 ms.
    var run = RunnerState(heldUntil: [at(1_000)], ttl: .seconds(1), grace: .milliseconds(250))

    @Test func guardianLearnsOfRenewalsButNotOfMissedOnes() {
        var run = run
        #expect(run.deadlines == GuardianStateTests.deadlines(700, 950))
        #expect(run.handleLeaseState(.atRisk(until: Self.at(1_000)), now: Self.at(300)) == nil)
        let order = run.handleLeaseState(.held(until: Self.at(1_500)), now: Self.at(500))
        #expect(order == .renewed(GuardianStateTests.deadlines(1_200, 1_450)))
        #expect(run.killDeadline == Self.at(1_475))
    }

    @Test func exitStatusCountsAlthoughTheLeaseIsLostLater() {
        var run = run
        run.handleMessage(.started(7))
        run.handleMessage(.ended(.exited(3), .finished))
        _ = run.handleLeaseState(.lost(.expired), now: Self.at(2_000))
        #expect(run.mustKillAll(now: Self.at(2_000)) == false)
        #expect(run.outcome == .ended(.exited(3)))
        run.handleMessage(.ended(.exited(0), .lease))
        #expect(run.outcome == .ended(.exited(3)))
    }

    @Test(arguments: [false, true]) func groupsAreKilledOnce(hasGuardianExited: Bool) {
        var run = run
        run.handleMessage(.started(7))
        #expect(run.takeGroupsToKill(guardian: 6) == [])
        if hasGuardianExited { run.handleGuardianExit() }
        #expect(run.mustKillAll(now: Self.at(1_000)) == true)
        #expect(run.takeGroupsToKill(guardian: 6) == (hasGuardianExited ? [7] : [7, 6]))
        #expect(run.takeGroupsToKill(guardian: 6) == [])
    }

    @Test func lostLeasesHaveAReason() {
        var run = run
        run.handleMessage(.started(7))
        #expect(run.handleLeaseState(.lost(.expired), now: Self.at(400)) == .leaseEnds(by: .zero))
        #expect(run.handleLeaseState(.held(until: Self.at(5_000)), now: Self.at(410)) == nil)
        run.handleMessage(.ended(.exited(0), .lease))
        #expect(run.outcome == .leaseLost(.expired))
        run = self.run
        run.handleMessage(.started(7))
        run.handleMessage(.ended(.killed(signal: 15), .lease))
        #expect(run.outcome == .leaseLost(nil))
    }

    @Test func leasesLostBeforeTheStartCountAsNotAcquired() {
        var run = run
        run.handleMessage(.ended(.killed(signal: 9), .lease))
        #expect(run.outcome == .leaseLostBeforeStart(.expiredLocally))
        run = self.run
        _ = run.handleLeaseState(.lost(.expired), now: Self.at(400))
        run.handleMessage(.ended(.killed(signal: 9), .lease))
        #expect(run.outcome == .leaseLostBeforeStart(.expired))
        let failure = CommandError.lostBeforeStart("jobs/a", .expired)
        #expect(failure.exitStatus == 75)
        #expect(
            failure.json.text.hasSuffix(
                #", "name": "jobs/a", "holder": null, "token": null, "remaining_ms": null, "reason": "expired"}"#))
    }

    @Test func announcedEndsLeaveTime() {
        var run = run
        let ending = LeaseState.ending(.revoked(by: "anna", note: "upgrade"), until: Self.at(600))
        let order = run.handleLeaseState(ending, now: Self.at(100))
        #expect(order == .leaseEnds(by: Self.at(550)))
        run.handleMessage(.started(7))
        run.handleMessage(.ended(.exited(0), .lease))
        #expect(run.outcome == .leaseLost(.revoked(by: "anna", note: "upgrade")))
    }

    /// A stopped guardian misses its deadline.
    @Test func trap56_runnerKillsEverythingWhenTheGuardianIsLate() {
        var run = run
        #expect(run.mustKillAll(now: Self.at(974)) == false)
        #expect(run.mustKillAll(now: Self.at(975)) == true)
        run.handleAllExited()
        #expect(run.outcome == .leaseLost(nil))
        // If the lease is lost suddenly, the guardian may still report that the command had already ended.
        run = self.run
        _ = run.handleLeaseState(.lost(.revoked(by: "anna", note: "")), now: Self.at(100))
        #expect(run.mustKillAll(now: Self.at(149)) == false)
        #expect(run.mustKillAll(now: Self.at(150)) == true)
    }

    @Test func trap56_runnerKillsEverythingWhenTheGuardianIsGone() {
        var run = run
        run.handleMessage(.started(7))
        run.handleGuardianExit()
        #expect(run.hasLostGuardian)
        #expect(run.mustKillAll(now: Self.at(1)) == true)
        #expect(run.outcome == nil)
        run.recordExit(of: 6, .exited(0))
        run.recordExit(of: 7, .killed(signal: 9))
        run.handleAllExited()
        #expect(run.outcome == .ended(.killed(signal: 9)))
        // A guardian that has reported the end may exit.
        run = self.run
        run.handleMessage(.executionFailed(errno: Errno.notFound.rawValue))
        run.handleGuardianExit()
        #expect(!run.hasLostGuardian)
        #expect(run.outcome == .executionFailed(errno: Errno.notFound.rawValue))
    }

    @Test func earliestOfSeveralLeasesSetsTheDeadlines() {
        var run = RunnerState(heldUntil: [Self.at(1_000), Self.at(1_200)], ttl: .seconds(1), grace: .milliseconds(250))
        let renewal = run.handleLeaseState(.held(until: Self.at(1_500)), of: 0, now: Self.at(500))
        #expect(renewal == .renewed(GuardianStateTests.deadlines(900, 1_150)))
        #expect(run.firstLeaseToEnd == 1)
        // The announced end of one lease does not hide the sudden loss of another.
        let ending = LeaseState.ending(.revoked(by: "anna", note: ""), until: Self.at(1_100))
        #expect(run.handleLeaseState(ending, of: 0, now: Self.at(600)) == .leaseEnds(by: Self.at(1_050)))
        #expect(run.handleLeaseState(.lost(.expired), of: 1, now: Self.at(700)) == .leaseEnds(by: .zero))
        #expect(run.killDeadline == Self.at(750))
    }

    @Test func runnerEnforcesAStopThatTheGuardianMisses() {
        var run = RunnerState(heldUntil: [Self.at(60_000)], ttl: .seconds(60), grace: .seconds(1))
        let stop = run.requestStop(at: Self.at(100), grace: .milliseconds(200))
        #expect(stop == .stop(GuardianStateTests.deadlines(100, 300)))
        #expect(run.mustKillAll(now: Self.at(1_299)) == false)
        #expect(run.mustKillAll(now: Self.at(1_300)) == true)
        run.handleAllExited()
        #expect(run.outcome == .stopped(.killed(signal: 9)))
    }

    @Test func commandWithoutAGuardianEndsAtOnceAndSavesNothing() {
        var run = run
        _ = run.handleLeaseState(.lost(.expired), now: Self.at(1))
        run.cancelStart()
        #expect(run.outcome == .leaseLostBeforeStart(.expired))
        #expect(run.outcome?.savesRecord == false)
    }

    @Test func outerLeasesSurviveARoundTrip() {
        let text = "\(ClusterID(high: 1, low: 2)):7:a:b c\t\(ClusterID(high: 3, low: 4)):8:d"
        let leases = OuterLease.list(from: "\tx:1:y\t" + text + "\t::")
        #expect(leases.map(\.name) == ["a:b c", "d"])
        #expect(OuterLease.text(of: leases) == text)
    }

    @Test func messagesSurviveARoundTrip() {
        let orders: [RunnerMessage] = [
            .renewed(GuardianStateTests.deadlines(1, 2)), .leaseEnds(by: .zero), .signal(number: Signal.window.number),
            .resume,
            .stop(GuardianStateTests.deadlines(3, 4)),
        ]
        for order in orders { #expect(RunnerMessage(order.bytes) == order) }
        let message: [GuardianMessage] = [
            .started(4711), .executionFailed(errno: Errno.notFound.rawValue), .stopped, .ended(.exited(255), .finished),
            .ended(.exited(0), .lease),
            .ended(.killed(signal: 9), .runner),
        ]
        for item in message { #expect(GuardianMessage(item.bytes) == item) }
        for bytes in [[], [UInt8](repeating: 0, count: 24), [UInt8](repeating: 1, count: 23)] {
            #expect(RunnerMessage(bytes) == nil)
            #expect(GuardianMessage(bytes) == nil)
        }
    }
}
