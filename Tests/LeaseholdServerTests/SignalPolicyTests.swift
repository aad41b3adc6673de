import LeaseholdServer
import LeaseholdSystem
import Testing

struct SignalPolicyTests {
    @Test func hangupStopsOnlyNodesWithATerminal() {
        #expect(SignalPolicy(hasTerminal: true).response(to: .hangUp) == .stop)
        #expect(SignalPolicy(hasTerminal: false).response(to: .hangUp) == .reload)
    }

    @Test(arguments: [true, false]) func onlyTerminateAndInterruptAlwaysStop(hasTerminal: Bool) {
        let policy = SignalPolicy(hasTerminal: hasTerminal)
        #expect(policy.response(to: .terminate) == .stop && policy.response(to: .interrupt) == .stop)
        #expect(policy.response(to: .user1) != .stop && policy.response(to: .user2) != .stop)
    }
}
