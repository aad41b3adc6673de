import LeaseholdBase
import LeaseholdReplica
import TestSupport
import XCTest

@testable import Simulator

final class JSONInterfaceTests: XCTestCase {
    private var scene: GatewayScene!

    override func setUp() {
        scene = GatewayScene()
    }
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

    func testHeldRenewalEndsAtTheGrant() {
        forEachCase([true, false]) { reachesLeader in
            let holder = hold()
            scene.call(
                "PUT record/a", "7",
                fields: ["Leasehold-Claim: \(holder.json["claim"]?.stringValue ?? "")", "If-Match: *"])
            if !reachesLeader {
                scene.world.cut([scene.gateways[1].processIndex], [scene.leader.processIndex])
                scene.world.run(for: .seconds(2))
            }
            let waiter = scene.call("POST acquire", Self.queue, at: 1)
            XCTAssertEqual(waiter.status, 202)
            XCTAssertEqual(waiter.json["position"]?.integerValue, 1)
            let renewal = scene.begin("POST renew", reference(waiter, #", "wait": "20s""#), at: 1)
            scene.world.run(for: .milliseconds(500))
            XCTAssertNil(renewal.response)
            scene.call("POST release", reference(holder))
            let (grant, milliseconds) = scene.finish(renewal)
            XCTAssertEqual(grant.status, 200)
            XCTAssertLessThan(milliseconds, 200)
            XCTAssertEqual(grant.json["record"]?["bytes"]?.integerValue, 1)
            // No second renewal has extended the claim, so it is valid for a TTL from the request (trap 67).
            assertContains((2_800...3_000), grant.json["valid_ms_from_request"]?.integerValue ?? 0)
        }
    }

    func testOnlyTheCallerKeepsAWaitingClaimAlive() {
        _ = hold()
        let waiter = scene.call("POST acquire", Self.queue)
        let (held, milliseconds) = scene.finish(scene.begin("POST renew", reference(waiter, #", "wait": "20s""#)))
        XCTAssertEqual(held.status, 202)
        assertContains((900...1_005), milliseconds)
        scene.world.run(for: .milliseconds(2_600))
        XCTAssertEqual(waiterCount, 0)
    }

    func testRenewalIsNotHeldIfOneOfItsClaimsHolds() {
        let claims = [reference(hold()), reference(scene.call("POST acquire", Self.queue))]
        let body = #"{"claims": [\#(claims.joined(separator: ", "))], "wait": "20s"}"#
        let (response, milliseconds) = scene.finish(scene.begin("POST renew-batch", body))
        XCTAssertLessThan(milliseconds, 50)
        assertContains(response.text, "token")
        assertContains(response.text, "position")
        XCTAssertEqual(scene.call("POST release", claims[1]).status, 200)
        XCTAssertEqual(waiterCount, 0)
    }

    func testWaiterWithAKeyLearnsOfItsGrantAtOnceAfterALeaderChange() {
        let holder = hold()
        let body = #"{"name": "a", "ttl": "60s", "wait": "forever"}"#
        let waiter = scene.begin("POST acquire", body, fields: ["Idempotency-Key: k"], at: 1)
        scene.world.run(for: .milliseconds(100))
        scene.world.crash(scene.leader, losingPower: false)
        scene.world.run(for: .seconds(2))
        scene.call("POST release", reference(holder))
        let (grant, milliseconds) = scene.finish(waiter)
        XCTAssertEqual(grant.status, 200)
        XCTAssertLessThan(milliseconds, 200)
    }

    func testBlockingAcquireEndsWithoutALeader() throws {
        try skipUnlessOptimized()
        forEachCase([[], ["Idempotency-Key: k"]]) { (fields: [String]) in
            _ = hold()
            let body = #"{"name": "a", "ttl": "15s", "wait": "forever"}"#
            let queued = scene.begin("POST acquire", body, fields: fields)
            scene.world.run(for: .milliseconds(100))
            XCTAssertEqual(scene.call("GET /readyz").status, 200)
            scene.world.cut([scene.gateways[0].processIndex], [0, 1, 2])
            let (response, milliseconds) = scene.finish(queued)
            XCTAssertEqual(response.status, 504)
            assertContains((3_000...3_700), milliseconds)
            XCTAssertEqual(scene.call("GET /readyz").status, 503)
            // This one is never sent.
            XCTAssertEqual(scene.call("POST acquire", body).json["error"]?.stringValue, "unreachable")
        }
    }

    /// The second caller names its cluster, which the gateway cannot check yet.
    func testAllBlockingAcquiresEndAtAGatewayThatHasNeverReachedANode() {
        let (gateway, body) = (scene.gateways[1], #"{"name": "a", "ttl": "15s", "wait": "forever"}"#)
        let numbered = id(1)
        scene.world.cut([gateway.processIndex], [0, 1, 2])
        gateway.stop()
        gateway.start()
        let calls = [[], numbered, []].map { scene.begin("POST acquire", body, fields: $0, at: 1) }
        scene.world.run(for: .milliseconds(3_200))
        XCTAssertEqual(calls.map { $0.response?.status }, [503, 503, 503])
    }

    // MARK: Request IDs

    func testNumberedRequestTakesEffectOnceAtAnyServer() {
        let (first, body) = (id(1), #"{"name": "a", "ttl": "15s"}"#)
        let granted = scene.call("POST acquire", body, fields: first)
        XCTAssertEqual(granted.field("Leasehold-API"), "1")
        XCTAssertNotNil(granted.field("Leasehold-Log-Time"))
        XCTAssertEqual(reference(scene.call("POST acquire", body, fields: first, at: 1)), reference(granted))
        XCTAssertEqual(scene.call("POST acquire", #"{"name": "b", "ttl": "15s"}"#, fields: first).status, 422)
        XCTAssertEqual(scene.call("POST release", reference(granted), fields: id(2, lowest: 2)).status, 200)
        // The caller has promised not to repeat the first request, so this is a late copy.
        XCTAssertEqual(scene.call("POST acquire", body, fields: first).json["error"]?.stringValue, "request_expired")
    }

    func testCancelPreventsAnAcquireThatArrivesLater() {
        let acquire = id(1)
        XCTAssertEqual(
            scene.call("POST cancel", #"{"name": "a", "request": "00000000000000ff-1"}"#, fields: id(2)).status, 200)
        XCTAssertEqual(scene.call("POST acquire", #"{"name": "a", "ttl": "15s"}"#, fields: acquire, at: 1).status, 410)
    }

    func testRequestForAnotherClusterIsRefused() {
        let other = id(1, cluster: String(repeating: "1", count: 32))
        let response = scene.call("POST acquire", #"{"name": "a", "ttl": "15s"}"#, fields: other)
        XCTAssertEqual(response.json["error"]?.stringValue, "wrong_cluster")
        XCTAssertNotNil(response.field("Leasehold-Cluster"))
        let mistakes = [Array(id(1).dropLast()), id(1, lowest: 2), id(1 << 62), id(1) + ["Idempotency-Key: k"]]
        for fields in mistakes {
            XCTAssertEqual(scene.call("POST acquire", #"{"name": "a", "ttl": "15s"}"#, fields: fields).status, 400)
        }
        XCTAssertEqual(scene.call("POST acquire", #"{"name": "a", "ttl": "15s"}"#).status, 200)
    }

    func testOnlyTheServerOfANodeStatesARole() {
        XCTAssertNil(scene.call("GET cluster").field("Leasehold-Role"))
        let scene = GatewayScene(isInNodes: true)
        func assertRoles() {
            let roles = scene.gateways.indices.map { scene.call("GET cluster", at: $0).field("Leasehold-Role") }
            XCTAssertEqual(roles, scene.world.nodes.map { $0 === scene.leader ? "leader" : "follower" })
        }
        assertRoles()
        let oldLeader = scene.leader
        scene.world.cut([oldLeader.processIndex], scene.world.nodes.filter { $0 !== oldLeader }.map(\.processIndex))
        scene.world.run(for: .seconds(5)) { oldLeader.replica?.isLeader == false }
        let oldGateway = scene.world.nodes.firstIndex { $0 === oldLeader } ?? 0
        XCTAssertEqual(scene.call("GET cluster", at: oldGateway).field("Leasehold-Role"), "follower")
        scene.world.run(for: .seconds(8))
        XCTAssertFalse(scene.leader === oldLeader)
        assertRoles()
    }

    // MARK: Records and names

    func testWriteUnderAClaimNeedsAVersion() {
        let claim = "Leasehold-Claim: \(hold().json["claim"]?.stringValue ?? "")"
        XCTAssertEqual(scene.call("PUT record/a", "1", fields: [claim]).status, 428)
        XCTAssertEqual(scene.call("DELETE record/a", fields: [claim]).status, 428)
        let first = "If-Match: \(scene.call("PUT record/a", "1", fields: [claim, "If-Match: *"]).field("ETag") ?? "")"
        XCTAssertEqual(scene.call("PUT record/a", "2", fields: [claim, first]).status, 200)
        XCTAssertEqual(scene.call("PUT record/a", "late", fields: [claim, first]).status, 412)
    }

    func testEveryRouteTakesTheNameAsAParameter() {
        scene.call("POST acquire", #"{"name": "/a//b", "ttl": "15s"}"#)
        XCTAssertNotNil(scene.call("GET lease?name=/a//b").json["holders"]?.firstElement)
        XCTAssertNotNil(scene.call("GET members/?name=%2Fa%2F%2Fb").json["members"]?.firstElement)
        XCTAssertEqual(scene.call("GET history?name=/a//b").status, 200)
        XCTAssertEqual(scene.call("PUT record?name=x//y", "1", fields: ["If-None-Match: *"]).status, 200)
        XCTAssertEqual(scene.call("GET record/x//y").text, "1")
        XCTAssertEqual(scene.call("GET lease/a?name=b").status, 400)
    }
}
