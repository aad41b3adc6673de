import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import Testing

struct ClusterInitializerTests {
    private let cluster = ClusterID(high: 1, low: 1)
    private let ticket = InitializeRequest.Ticket(process: Incarnation(1), issuedAt: .zero)

    @Test func runFollowsARedirectAndActsOnce() {
        var run = ClusterInitializer(endpoints: ["b"])
        #expect(run.record([.redirect(clientAddress: "a")]) == nil)
        #expect(run.record([.redirect(clientAddress: "a"), .confirm(ticket)]) == nil)
        #expect(run.endpoints == ["b", "a"] && run.request.ticket == ticket)
        for response in [InitializeResponse.founding(cluster), .confirm(ticket), .exists(cluster, isReady: false)] {
            #expect(run.record([response]) == nil)
            #expect(run.request.ticket == nil && run.outcomeAtTimeout == .unknown)
        }
        #expect(run.record([.exists(cluster, isReady: true)]) == .founded(cluster))
    }

    @Test func anyEndpointCanPreventTheConfirmation() {
        let other = InitializeRequest.Ticket(process: Incarnation(2), issuedAt: .zero)
        let cases: [(InitializeResponse, ClusterInitializer.Outcome)] = [
            (.exists(cluster, isReady: false), .exists(cluster, isReady: false)),
            (.seen(cluster, by: "b"), .seen(cluster, by: "b")), (.confirm(other), .ambiguous),
        ]
        for (response, outcome) in cases {
            var run = ClusterInitializer(endpoints: ["a", "b"])
            #expect(run.record([.confirm(ticket), response]) == outcome)
        }
    }

    @Test func outcomeIsUnknownOnlyAfterAnUnansweredTicket() {
        var run = ClusterInitializer(endpoints: ["a"])
        for responses in [[], [InitializeResponse.confirm(ticket)], [.wait("b is down")]] { _ = run.record(responses) }
        #expect(run.outcomeAtTimeout == .notFounded("b is down"))
        for responses in [[InitializeResponse.confirm(ticket)], []] { _ = run.record(responses) }
        #expect(run.outcomeAtTimeout == .unknown)
    }

    @Test func severalNodesAtOneNameFoundNothing() {
        let (one, other) = (InitializeResponder(name: "a", process: Incarnation(1)), Incarnation(2))
        var run = ClusterInitializer(endpoints: ["a"])
        #expect(run.record([.wait("")], from: [one, one, InitializeResponder(name: "b", process: other)]) == nil)
        #expect(
            run.record([.confirm(ticket)], from: [one, InitializeResponder(name: "a", process: other)])
                == .sharedName("a"))
    }
}
