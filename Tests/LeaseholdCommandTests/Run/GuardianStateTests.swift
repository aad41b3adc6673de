import LeaseholdBase
import LeaseholdClientCore
import Testing

/// The guardian's decisions, in virtual time.
struct GuardianStateTests {
    /// A time on the steady clock.
    static func at(_ milliseconds: Int64) -> MonotonicTime {
        MonotonicTime(1_000_000_000) + .milliseconds(milliseconds)
    }
    static func deadlines(_ terminate: Int64, _ kill: Int64) -> CommandDeadlines {
        CommandDeadlines(terminateAt: at(terminate), killAt: at(kill))
    }

    static func state(_ terminate: Int64, _ kill: Int64, grace: Int64 = 100) -> GuardianState {
        GuardianState(deadlines(terminate, kill), grace: .milliseconds(grace), sendsTerminateFirst: grace > 0)
    }

    /// All actions until a time, if the guardian asks exactly when they are due.
    func orders(_ state: inout GuardianState, until end: Int64) -> [String] {
        var list: [String] = []
        while state.nextActionTime <= Self.at(end) {
            let now = max(state.nextActionTime, Self.at(0))
            while let order = state.nextAction(now: now) {
                list.append("\(order) \((now - Self.at(0)).milliseconds)")
            }
        }
        return list
    }

    @Test func trap56_commandsAreTerminatedAndKilledBeforeTheLeaseEnds() {
        let lease = CommandDeadlines(heldUntil: Self.at(15_000), ttl: .seconds(15), grace: .milliseconds(3_750))
        #expect(lease == Self.deadlines(10_750, 14_500))
        #expect(
            CommandDeadlines(heldUntil: Self.at(500), ttl: .milliseconds(500), grace: .zero) == Self.deadlines(475, 475)
        )
        #expect(CommandDeadlines.defaultGrace(ttl: .seconds(15)) == .milliseconds(3_750))
        #expect(CommandDeadlines.defaultGrace(ttl: .seconds(3600)) == .seconds(10))

        var state = Self.state(200, 300)
        #expect(orders(&state, until: 199) == [])
        #expect(orders(&state, until: 310) == ["terminate 200", "kill 300", "kill 301", "kill 303", "kill 307"])
        #expect(state.cause == .lease)
    }

    @Test func renewalsPostponeTheEndUntilTermIsSent() {
        var state = Self.state(200, 300)
        state.leaseRenewed(Self.deadlines(500, 600))
        #expect(orders(&state, until: 499) == [])
        #expect(orders(&state, until: 500) == ["terminate 500"])
        state.leaseRenewed(Self.deadlines(900, 1_000))
        #expect(orders(&state, until: 600) == ["kill 600"])
    }

    /// The process did not run while the deadlines passed.
    @Test func trap56_lateGuardiansKillImmediately() {
        var state = Self.state(200, 300)
        #expect(state.nextAction(now: Self.at(5_000)) == .kill)
        #expect(state.cause == .lease)
    }

    @Test func withoutTermTheCommandIsKilledAtTheSameTime() {
        var state = Self.state(300, 300, grace: 0)
        #expect(orders(&state, until: 300) == ["kill 300"])
        state = Self.state(300, 300, grace: 0)
        state.leaseEnds(by: Self.at(100))
        #expect(orders(&state, until: 100) == ["kill 100"])
    }

    @Test func endingLeasesCannotBeRenewed() {
        var state = Self.state(200, 300)
        state.leaseEnds(by: Self.at(150))
        state.leaseRenewed(Self.deadlines(900, 1_000))
        #expect(orders(&state, until: 150) == ["terminate 0", "kill 150"])
        // A lease that has already ended leaves no time for TERM.
        state = Self.state(200, 300)
        state.leaseEnds(by: .zero)
        #expect(orders(&state, until: 0) == ["kill 0"])
        // An announced end cannot postpone the deadline.
        state = Self.state(200, 300)
        state.leaseEnds(by: Self.at(5_000))
        #expect(orders(&state, until: 300) == ["terminate 0", "kill 300"])
    }

    @Test func stopHasItsGracePeriodUnlessTheLeaseEndsEarlier() {
        var state = Self.state(900, 900, grace: 0)
        state.requestStop(Self.deadlines(100, 200))
        state.requestStop(Self.deadlines(150, 250))
        #expect(orders(&state, until: 200) == ["terminate 100", "kill 200"])
        #expect(state.cause == .stop)
        state = Self.state(200, 300)
        state.requestStop(Self.deadlines(150, 5_000))
        #expect(orders(&state, until: 150) == ["terminate 150"])
        state.leaseRenewed(Self.deadlines(400, 500))
        #expect(orders(&state, until: 500) == ["kill 500"])
    }

    @Test func trap60_remainingProcessesAreEndedBeforeTheRelease() {
        var state = Self.state(200, 300, grace: 50)
        state.commandExited(now: Self.at(10))
        #expect(orders(&state, until: 60) == ["terminate 0", "kill 60"])
        #expect(state.cause == .finished)
        // The end of the lease shortens the grace period.
        state = Self.state(200, 300, grace: 50)
        state.commandExited(now: Self.at(270))
        #expect(orders(&state, until: 300) == ["terminate 0", "kill 300"])
        #expect(state.cause == .finished)
    }

    @Test func trap56_everythingIsKilledWithoutARunner() {
        var state = Self.state(200, 300)
        state.runnerExited(now: Self.at(20))
        #expect(orders(&state, until: 20) == ["kill 20"])
        #expect(state.cause == .runner)
        // Processes that are being killed for another reason are still killed.
        state = Self.state(200, 300)
        #expect(state.nextAction(now: Self.at(300)) == .kill)
        state.runnerExited(now: Self.at(300))
        #expect(orders(&state, until: 301) == ["kill 301"])
        #expect(state.cause == .lease)
    }

    @Test func killingIsRepeatedWithLongerPauses() {
        var state = Self.state(0, 0)
        let rounds = orders(&state, until: 10_000)
        #expect(rounds.count > 100 && rounds.count < 120)
        // Survivors are reported once.
        let reports = rounds.filter { $0.hasPrefix("report") }
        #expect(reports.count == 1 && rounds.prefix(50).allSatisfy { !$0.hasPrefix("report") })
    }
}
