import LeaseStateMachine
import LeaseholdBase
import LeaseholdWire
import Testing

@testable import LeaseholdReplica

struct ProposalsTests {
    private func requester(_ number: UInt64) -> Requester {
        Requester(connection: ConnectionID(slot: 1, generation: 1), correlation: CorrelationID(number))
    }

    /// The correlation numbers of the completed requests, and whether each has its own entry.
    private func completed(_ proposals: Proposals) -> [[UInt64]] {
        proposals.completed.map { [$0.request.requester.correlation.rawValue, $0.isApplied ? 1 : 0] }
    }

    @Test func requestsAreCompletedInTheOrderOfTheirEntries() {
        var proposals = Proposals()
        proposals.add(requester(1), index: LogIndex(5), term: Term(2))
        proposals.add(requester(2), index: LogIndex(7), term: Term(2))
        proposals.entryApplied(LogIndex(5), term: Term(2))
        #expect(completed(proposals) == [[1, 1]] && proposals.pendingCount == 1)
        proposals.entryApplied(LogIndex(6), term: Term(2))
        #expect(completed(proposals) == [] && proposals.violations(isLeader: true) == [])
        #expect(!proposals.violations(isLeader: false).isEmpty, "a follower responses no commands")
        proposals.entryApplied(LogIndex(7), term: Term(2))
        #expect(completed(proposals) == [[2, 1]] && proposals.pendingCount == 0)
    }

    @Test func entryOfAnotherTermCompletesNoCommand() {
        var proposals = Proposals()
        proposals.add(requester(1), index: LogIndex(5), term: Term(2))
        proposals.entryApplied(LogIndex(5), term: Term(3))
        #expect(completed(proposals) == [[1, 0]])
    }

    @Test func losingLeadershipReturnsAllRequesters() {
        var proposals = Proposals()
        for number in 1...3 as ClosedRange<UInt64> {
            proposals.add(requester(number), index: LogIndex(number), term: Term(1))
        }
        proposals.pulse.appended(at: LogIndex(4))
        var lost: [UInt64] = []
        proposals.leadershipLost { lost.append($0.correlation.rawValue) }
        #expect(lost == [1, 2, 3] && proposals.pendingCount == 0 && proposals.pulse.inFlight == nil)
        #expect(proposals.violations(isLeader: false) == [])
    }

    @Test func onePulseIsInFlightAtATime() {
        var pulse = Proposals.Internal()
        let now = MonotonicTime(1_000)
        #expect(pulse.isAllowed(now: now))
        pulse.wait(until: MonotonicTime(2_000))
        #expect(!pulse.isAllowed(now: now) && pulse.isAllowed(now: MonotonicTime(2_000)))
        pulse.appended(at: LogIndex(9))
        #expect(!pulse.isAllowed(now: MonotonicTime(3_000)))
    }

    @Test func acquiresAreRefusedBeforeOtherCommands() {
        var proposals = Proposals()
        for number in 0..<UInt64(ReplicaLimits.pendingAcquires) {
            proposals.add(requester(number), index: LogIndex(number + 1), term: Term(1))
        }
        #expect(proposals.overloadRefusal(for: .acquire)?.code == .overloaded)
        #expect(proposals.overloadRefusal(for: .release) == nil && proposals.acceptsRenewals)
    }
}
