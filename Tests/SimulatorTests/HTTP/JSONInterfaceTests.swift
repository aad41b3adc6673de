import LeaseholdBase
import Testing

@testable import Simulator

struct JSONInterfaceTests {
    private let scene = GatewayScene()
    private static let queue = #"{"name": "a", "ttl": "3s", "wait": "forever", "block": false}"#

    private func reference(_ response: HTTPMessage, _ more: String = "") -> String {
        #"{"name": "a", "claim": "\#(response.json["claim"]?.stringValue ?? "")"\#(more)}"#
    }

    private func hold() -> HTTPMessage { scene.call("POST acquire", #"{"name": "a", "ttl": "1h"}"#) }

    private var waiterCount: Int64? { scene.call("GET lease/a").json["waiter_count"]?.integerValue }

    private func id(_ sequence: Int, lowest: Int = 1, cluster: String? = nil) -> [String] {
        let known = scene.call("GET cluster").json
        return [
            "Leasehold-Request: 00000000000000ff-\(sequence)", "Leasehold-Lowest-Unanswered: \(lowest)",
            "Leasehold-Cluster: \(cluster ?? known["cluster"]?.stringValue ?? "")",
            "Leasehold-Log-Time: \(known["log_time"]?.stringValue ?? "")",
        ]
    }

    // MARK: Waiting

    @Test(arguments: [true, false]) func heldRenewalEndsAtTheGrant(reachesLeader: Bool) {
        let holder = hold()
        scene.call(
            "PUT record/a", "7",
            fields: ["Leasehold-Claim: \(holder.json["claim"]?.stringValue ?? "")", "If-Match: *"])
        if !reachesLeader {
            scene.world.cut([scene.gateways[1].processIndex], [scene.leader.processIndex])
            scene.world.run(for: .seconds(2))
        }
        let waiter = scene.call("POST acquire", Self.queue, at: 1)
        #expect(waiter.status == 202 && waiter.json["position"]?.integerValue == 1)
        let renewal = scene.begin("POST renew", reference(waiter, #", "wait": "20s""#), at: 1)
        scene.world.run(for: .milliseconds(500))
        #expect(renewal.response == nil)
        scene.call("POST release", reference(holder))
        let (grant, milliseconds) = scene.finish(renewal)
        #expect(grant.status == 200 && milliseconds < 200 && grant.json["record"]?["bytes"]?.integerValue == 1)
        // No second renewal has extended the claim, so it is valid for a TTL from the request (trap 67).
        #expect((2_800...3_000).contains(grant.json["valid_ms_from_request"]?.integerValue ?? 0))
    }

    @Test func onlyTheCallerKeepsAWaitingClaimAlive() {
        _ = hold()
        let waiter = scene.call("POST acquire", Self.queue)
        let (held, milliseconds) = scene.finish(scene.begin("POST renew", reference(waiter, #", "wait": "20s""#)))
        #expect(held.status == 202 && (900...1_005).contains(milliseconds))
        scene.world.run(for: .milliseconds(2_600))
        #expect(waiterCount == 0)
    }

    @Test func renewalIsNotHeldIfOneOfItsClaimsHolds() {
        let claims = [reference(hold()), reference(scene.call("POST acquire", Self.queue))]
        let body = #"{"claims": [\#(claims.joined(separator: ", "))], "wait": "20s"}"#
        let (response, milliseconds) = scene.finish(scene.begin("POST renew-batch", body))
        #expect(milliseconds < 50 && response.text.contains("token") && response.text.contains("position"))
        #expect(scene.call("POST release", claims[1]).status == 200 && waiterCount == 0)
    }

    @Test func waiterWithAKeyLearnsOfItsGrantAtOnceAfterALeaderChange() {
        let holder = hold()
        let body = #"{"name": "a", "ttl": "60s", "wait": "forever"}"#
        let waiter = scene.begin("POST acquire", body, fields: ["Idempotency-Key: k"], at: 1)
        scene.world.run(for: .milliseconds(100))
        scene.world.crash(scene.leader, losingPower: false)
        scene.world.run(for: .seconds(2))
        scene.call("POST release", reference(holder))
        let (grant, milliseconds) = scene.finish(waiter)
        #expect(grant.status == 200 && milliseconds < 200)
    }

    @Test(arguments: [[], ["Idempotency-Key: k"]]) func blockingAcquireEndsWithoutALeader(fields: [String]) {
        _ = hold()
        let body = #"{"name": "a", "wait": "forever"}"#
        let queued = scene.begin("POST acquire", body, fields: fields)
        scene.world.run(for: .milliseconds(100))
        #expect(scene.call("GET /readyz").status == 200)
        scene.world.cut([scene.gateways[0].processIndex], [0, 1, 2])
        let (response, milliseconds) = scene.finish(queued)
        #expect(response.status == 504 && (3_000...3_700).contains(milliseconds))
        #expect(scene.call("GET /readyz").status == 503)
        // This one is never sent.
        #expect(scene.call("POST acquire", body).json["error"]?.stringValue == "unreachable")
    }

    /// The second caller names its cluster, which the gateway cannot check yet.
    @Test func allBlockingAcquiresEndAtAGatewayThatHasNeverReachedANode() {
        let (gateway, body) = (scene.gateways[1], #"{"name": "a", "wait": "forever"}"#)
        let numbered = id(1)
        scene.world.cut([gateway.processIndex], [0, 1, 2])
        gateway.stop()
        gateway.start()
        let calls = [[], numbered, []].map { scene.begin("POST acquire", body, fields: $0, at: 1) }
        scene.world.run(for: .milliseconds(3_200))
        #expect(calls.map { $0.response?.status } == [503, 503, 503])
    }

    // MARK: Request IDs

    @Test func numberedRequestTakesEffectOnceAtAnyServer() {
        let (first, body) = (id(1), #"{"name": "a"}"#)
        let granted = scene.call("POST acquire", body, fields: first)
        #expect(granted.field("Leasehold-API") == "1" && granted.field("Leasehold-Log-Time") != nil)
        #expect(reference(scene.call("POST acquire", body, fields: first, at: 1)) == reference(granted))
        #expect(scene.call("POST acquire", #"{"name": "b"}"#, fields: first).status == 422)
        #expect(scene.call("POST release", reference(granted), fields: id(2, lowest: 2)).status == 200)
        // The caller has promised not to repeat the first request, so this is a late copy.
        #expect(scene.call("POST acquire", body, fields: first).json["error"]?.stringValue == "request_expired")
    }

    @Test func cancelPreventsAnAcquireThatArrivesLater() {
        let acquire = id(1)
        #expect(
            scene.call("POST cancel", #"{"name": "a", "request": "00000000000000ff-1"}"#, fields: id(2)).status == 200)
        #expect(scene.call("POST acquire", #"{"name": "a"}"#, fields: acquire, at: 1).status == 410)
    }

    @Test func requestForAnotherClusterIsRefused() {
        let other = id(1, cluster: String(repeating: "1", count: 32))
        let response = scene.call("POST acquire", #"{"name": "a"}"#, fields: other)
        #expect(response.json["error"]?.stringValue == "wrong_cluster" && response.field("Leasehold-Cluster") != nil)
        let mistakes = [Array(id(1).dropLast()), id(1, lowest: 2), id(1 << 62), id(1) + ["Idempotency-Key: k"]]
        for fields in mistakes { #expect(scene.call("POST acquire", #"{"name": "a"}"#, fields: fields).status == 400) }
        #expect(scene.call("POST acquire", #"{"name": "a"}"#).status == 200)
    }

    // MARK: Records and names

    @Test func writeUnderAClaimNeedsAVersion() {
        let claim = "Leasehold-Claim: \(hold().json["claim"]?.stringValue ?? "")"
        #expect(scene.call("PUT record/a", "1", fields: [claim]).status == 428)
        #expect(scene.call("DELETE record/a", fields: [claim]).status == 428)
        let first = "If-Match: \(scene.call("PUT record/a", "1", fields: [claim, "If-Match: *"]).field("ETag") ?? "")"
        #expect(scene.call("PUT record/a", "2", fields: [claim, first]).status == 200)
        #expect(scene.call("PUT record/a", "late", fields: [claim, first]).status == 412)
    }

    @Test func everyRouteTakesTheNameAsAParameter() {
        scene.call("POST acquire", #"{"name": "/a//b"}"#)
        #expect(scene.call("GET lease?name=/a//b").json["holders"]?.firstElement != nil)
        #expect(scene.call("GET members/?name=%2Fa%2F%2Fb").json["members"]?.firstElement != nil)
        #expect(scene.call("GET history?name=/a//b").status == 200)
        #expect(scene.call("PUT record?name=x//y", "1", fields: ["If-None-Match: *"]).status == 200)
        #expect(scene.call("GET record/x//y").text == "1")
        #expect(scene.call("GET lease/a?name=b").status == 400)
    }
}
