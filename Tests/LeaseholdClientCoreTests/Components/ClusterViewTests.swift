import LeaseModel
import LeaseholdBase
import LeaseholdWire
import Testing

@testable import LeaseholdClientCore

struct ClusterViewTests {
    private let own = ClusterID(high: 1, low: 1)
    private let other = ClusterID(high: 2, low: 2)
    private let third = ClusterID(high: 3, low: 3)

    private func time(_ seconds: UInt64) -> MonotonicTime { MonotonicTime((seconds + 100) * 1_000_000_000) }

    private func view() -> ClusterView {
        var view = ClusterView(ClientConfiguration(endpoints: []))
        view.adopt(own)
        return view
    }

    @Test func replacementMustBeReportedWithoutInterruption() {
        var view = view()
        #expect(view.recordOtherCluster(other, now: time(0)) == nil)
        #expect(view.recordOtherCluster(other, now: time(9)) == nil)
        #expect(view.recordOtherCluster(other, now: time(10)) == time(0))
        // Another cluster, or the client's own, restarts the wait.
        #expect(view.recordOtherCluster(third, now: time(11)) == nil)
        #expect(view.recordOtherCluster(other, now: time(12)) == nil)
        view.recordOwnLeader()
        #expect(!view.isSearchingForReplacement(now: time(12)))
        #expect(view.recordOtherCluster(other, now: time(21)) == nil)
    }

    @Test func claimsOfCallersDelayTheChange() {
        var view = view()
        view.recordCallerClaim(until: time(30))
        for second in UInt64(0)..<30 { #expect(view.recordOtherCluster(other, now: time(second)) == nil) }
        #expect(view.recordOtherCluster(other, now: time(30)) == time(20))
    }

    @Test func changeForgetsTheLogTimeOfTheOldCluster() {
        var view = view()
        view.recordLogTime(LogTime(500))
        view.recordCallerClaim(until: time(30))
        view.change(to: other)
        #expect(view.id == other && view.newestLogTime == .zero && view.callerClaimsEndAt == .zero)
    }

    @Test func strictestValidityRuleApplies() {
        var configuration = ClientConfiguration(endpoints: [])
        configuration.validityRule = ValidityRule(driftPartsPerMillion: 0, margin: .seconds(1))
        var view = ClusterView(configuration)
        let hint = LeaderHint(node: nil, clientAddress: "", term: .zero)
        view.apply(
            ServerHello(
                cluster: own, node: NodeID(1), validityRule: ValidityRule(driftPartsPerMillion: 10_000, margin: .zero),
                logTime: .zero, leader: hint))
        #expect(view.validityRule == ValidityRule(driftPartsPerMillion: 10_000, margin: .seconds(1)))
    }
}
