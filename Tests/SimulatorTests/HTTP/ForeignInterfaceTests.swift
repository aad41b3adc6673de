import LeaseholdBase
import TestSupport
import XCTest

@testable import Simulator

final class ForeignInterfaceTests: XCTestCase {
    private static let leases = "/apis/coordination.k8s.io/v1/namespaces/default/leases"

    private static func lease(_ holder: String, seconds: Int = 60, version: String = "") -> String {
        #"{"metadata": {"name": "a", "resourceVersion": "\#(version)"}, "#
            + #""spec": {"holderIdentity": "\#(holder)", "leaseDurationSeconds": \#(seconds)}}"#
    }

    private static func version(of response: HTTPMessage) -> String {
        response.json["metadata"]?["resourceVersion"]?.stringValue ?? ""
    }

    // MARK: Kubernetes

    /// The holder is caller 0. Caller 1 has another connection.
    func testOnlyTheHoldersOwnConnectionProvesWhoSends() throws {
        try skipUnlessOptimized()
        let cases: [(isDirect: Bool, caller: Int, fields: [String], isProved: Bool)] = [
            (true, 0, [], true), (false, 0, [], false), (true, 1, [], false), (true, 0, ["Via: 1.1 a"], false),
        ]
        forEachCase(cases) { isDirect, caller, fields, isProved in
            let scene = GatewayScene(isDirect: isDirect)
            scene.call("POST \(Self.leases)", Self.lease("one"))
            let patch = #"{"spec": {"renewTime": "2026-01-01T00:00:00.000000Z"}}"#
            XCTAssertEqual(
                scene.call("PATCH \(Self.leases)/a", patch, fields: fields, by: caller).status, (isProved ? 200 : 409))
            XCTAssertEqual(scene.call("DELETE \(Self.leases)/a", fields: fields, by: caller).status, 200)
            let next = scene.call("POST \(Self.leases)", Self.lease("two"))
            XCTAssertEqual(next.status, (isProved ? 201 : 409))

            let version = Self.version(of: isProved ? next : scene.call("POST \(Self.leases)", Self.lease("one")))
            let release = Self.lease("", seconds: 1, version: version)
            let released = scene.call("PUT \(Self.leases)/a", release, fields: fields, by: caller)
            let third = Self.lease("three", version: Self.version(of: released))
            XCTAssertEqual(scene.call("PUT \(Self.leases)/a", third).status, (isProved ? 200 : 409))
        }
    }

    func testPatchRenewsIfItNamesTheHolderOrTheVersionAndNotAfterARevocation() {
        let scene = GatewayScene()
        let version = Self.version(of: scene.call("POST \(Self.leases)", Self.lease("one")))
        func patch(_ second: Int, _ spec: String = "", _ metadata: String = "", by caller: Int) -> Int {
            let body = #"{\#(metadata)"spec": {\#(spec)"renewTime": "2026-01-01T00:00:0\#(second).000000Z"}}"#
            return scene.call("PATCH \(Self.leases)/a", body, by: caller).status
        }
        XCTAssertEqual(patch(1, "", #""metadata": {"resourceVersion": "\#(version)"}, "#, by: 1), 200)
        XCTAssertEqual(patch(2, #""holderIdentity": "one", "#, by: 0), 200)
        scene.call("POST revoke", #"{"name": "k8s/default/a"}"#, by: 1)
        XCTAssertEqual(patch(3, by: 0), 409)
    }

    /// client-go sends a late release while it still works.
    func testReleaseIsImmediateOnlyWithinHalfOfTheDuration() {
        let cases: [(milliseconds: Int64, status: Int)] = [(800, 200), (1_100, 409)]
        forEachCase(cases) { milliseconds, status in
            let scene = GatewayScene(isDirect: true)
            let version = Self.version(of: scene.call("POST \(Self.leases)", Self.lease("one", seconds: 2)))
            scene.world.run(for: .milliseconds(milliseconds))
            let released = scene.call("PUT \(Self.leases)/a", Self.lease("", seconds: 1, version: version))
            XCTAssertEqual(released.status, 200)
            let next = Self.lease("two", version: Self.version(of: released))
            XCTAssertEqual(scene.call("PUT \(Self.leases)/a", next).status, status)
        }
    }

    // MARK: Consul

    func testSessionLastsTwiceItsTTL() {
        let scene = GatewayScene()
        let id = scene.call("PUT /v1/session/create", #"{"TTL": "1s"}"#).json["ID"]?.stringValue ?? ""
        scene.world.run(for: .milliseconds(1_900))
        XCTAssertEqual(scene.call("GET /v1/session/info/\(id)").json.firstElement?["TTL"]?.stringValue, "1s")
        scene.world.run(for: .milliseconds(300))
        XCTAssertEqual(scene.call("PUT /v1/session/renew/\(id)").status, 404)
    }

    func testSessionsThatCannotKeepTheirPromiseAreRefused() {
        let scene = GatewayScene()
        let expected = [
            (#"{"TTL": "12h"}"#, 200), (#"{"TTL": "12h1s"}"#, 400), ("", 400), (#"{"TTL": "0s"}"#, 400),
            (#"{"TTL": "1s", "Checks": ["serfHealth"]}"#, 200), (#"{"TTL": "1s", "Checks": "a"}"#, 400),
            (#"{"TTL": "1s", "Checks": ["serfHealth", "a"]}"#, 400), (#"{"TTL": "1s", "nodechecks": ["a"]}"#, 400),
            (#"{"TTL": "1s", "ServiceChecks": [{"ID": "a"}]}"#, 400),
            (#"{"TTL": "1s", "ServiceChecks": null, "Checks": []}"#, 200),
        ]
        for (body, status) in expected {
            XCTAssertEqual(scene.call("PUT /v1/session/create", body).status, status, "\(body)")
        }
    }

    func testIndexOfOneKeyIsItsVersion() {
        let scene = GatewayScene()
        for key in ["a", "b"] { scene.call("PUT /v1/kv/\(key)", "1") }
        let index = scene.call("GET /v1/kv/a").field("X-Consul-Index") ?? ""
        assertHasPrefix(scene.call("PUT /v1/kv/a?cas=\(index)", "2").text, "true")
        XCTAssertEqual(scene.call("GET /v1/status/leader").json.stringValue, "node\(scene.leader.id):7501")
        XCTAssertEqual(scene.call("GET /v1/agent/self").json["Member"]?["Name"]?.stringValue, "leasehold")
    }
}
