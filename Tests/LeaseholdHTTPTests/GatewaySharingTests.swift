import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdHTTP
import LeaseholdWire
import TestSupport
import XCTest

final class GatewaySharingTests: XCTestCase {
    private static let paths = [
        "POST /leasehold/v1/acquire", "POST /apis/coordination.k8s.io/v1/namespaces/a/leases", "PUT /v1/session/create",
    ]
    /// Gets 400 when its body is parsed, without the cluster.
    private static let small = GatewayHarness.request(paths[0], body: "?")
    private static let large = GatewayHarness.request(paths[0], body: String(repeating: "?", count: 60_000))

    func testBodyOfAStrangerIsNotParsed() {
        forEachCase(zip(Self.paths, [401, 401, 403])) { line, status in
            let gateway = GatewayHarness()
            let stranger = gateway.connect(
                nil, sending: GatewayHarness.request(line, body: "?") + GatewayHarness.request("GET /livez"))
            gateway.turn()
            XCTAssertEqual(gateway.connections[stranger].statuses, [status, 200])
        }
    }

    func testBodyWaitsUntilItsCallerIsChecked() {
        let cases = zip([IdentityStatus.refused, .withoutRights(.anonymous), .accepted], [401, 403, 400])
        forEachCase(cases) { answer, status in
            let gateway = GatewayHarness()
            let request = GatewayHarness.request(Self.paths[0], fields: "Authorization: Bearer a\r\n", body: "???")
            let caller = gateway.connect(nil, sending: request)
            gateway.turn()
            XCTAssertEqual(gateway.connections[caller].input.count, 3)
            XCTAssertFalse(gateway.hasWork)
            gateway.answerChecks(answer)
            gateway.turn()
            XCTAssertEqual(gateway.connections[caller].statuses, [status])
        }
    }

    func testNewCallerReplacesOnlyAnIdleOne() {
        let gateway = GatewayHarness(maxIdentities: 2)
        let read = GatewayHarness.request("GET /leasehold/v1/lease/a")
        gateway.introduce("client/busy", "client/idle")
        let callers = ["client/busy", "client/second", "client/third"].map { name in
            let caller = gateway.connect(name, sending: read)
            gateway.turn()
            gateway.answerChecks(.accepted)
            return caller
        }
        XCTAssertEqual(callers.map { gateway.connections[$0].statuses }, [[], [], [429]])
    }

    func testOnlyReleasesAndSavesOutlastTheirConnection() {
        let cases = [
            ("release", #"{"name":"a","claim":"c7"}"#, 1), ("update", #"{"name":"a","claim":"c7","value":"b"}"#, 1),
            ("renew", #"{"name":"a","claim":"c7"}"#, 0), ("acquire", #"{"name":"a","ttl":"5s"}"#, 0),
        ]
        for hasHadItsTurn in [false, true] {
            forEachCase(cases) { operation, body, remainingCount in
                let gateway = GatewayHarness()
                gateway.introduce("client/a")
                let request = GatewayHarness.request("POST /leasehold/v1/\(operation)", body: body)
                let caller = gateway.connect("client/a", sending: request)
                if hasHadItsTurn {
                    gateway.turn()
                    XCTAssertEqual(gateway[1].activeRequestCount, 1)
                }
                gateway.disconnect(caller)
                XCTAssertEqual(gateway[1].activeRequestCount, remainingCount)
            }
        }
    }

    func testFloodDoesNotDelayAnotherCaller() {
        forEachCase(["client/tenant", nil]) { (attacker: String?) in
            let gateway = GatewayHarness()
            gateway.introduce("client/tenant", "client/victim")
            let flood = (0..<100).map {
                gateway.connect(attacker, from: "10.1.0.\($0)", sending: Self.large + Self.large)
            }
            let victim = gateway.connect("client/victim", sending: Self.small)
            XCTAssertLessThanOrEqual(gateway.turn(), HTTPLimits.workPerTurn + Self.large.count + Self.small.count)
            gateway.turn()
            XCTAssertEqual(gateway.connections[victim].statuses, [400])
            for _ in 0..<1_000 where gateway.hasWork { gateway.turn() }
            assertAll(flood) { gateway.connections[$0].statuses.count == 2 }
        }
    }

    func testStrangerWaitsForOtherAddressesAndNotForTheirConnections() {
        let gateway = GatewayHarness()
        let request = GatewayHarness.request("GET /leasehold/v1/openapi.json")
        for number in 0..<1_000 { gateway.connect(nil, from: "10.1.0.\(number % 8)", sending: request) }
        let probe = gateway.connect(nil, from: "10.0.0.2", sending: GatewayHarness.request("GET /livez"))
        for _ in 0..<9 { gateway.turn() }
        XCTAssertEqual(gateway.connections[probe].statuses, [200])
        XCTAssertTrue(gateway.hasWork)
    }

    func testListsOfOneCallerFinishInSeparateTurns() {
        let gateway = GatewayHarness()
        gateway.introduce("client/tenant")
        let request = GatewayHarness.request("GET /v1/kv/a?recurse")
        let lists = (0..<3).map { _ in gateway.connect("client/tenant", sending: request) }
        gateway.turn()
        let record = StoredRecord(name: "consul/a", content: [], version: 1, createdIndex: 1)
        for hasMore in [true, false] {
            let page = RecordPage(records: [record], hasMore: hasMore)
            let response = RecordsResponse(metadata: ReadMetadata(index: LogIndex(9)), page: page)
            XCTAssertEqual(gateway.answerAll(of: 1, with: .records(response)), 3)
        }
        for turns in 0...3 {
            XCTAssertEqual(lists.count { gateway.connections[$0].statuses == [200] }, turns)
            gateway.turn()
        }
    }

    func testLongSeparatorIsRefused() {
        let gateway = GatewayHarness()
        gateway.introduce("client/tenant")
        let list = gateway.connect("client/tenant", sending: GatewayHarness.request("GET /v1/kv/?keys&separator=aaaaa"))
        gateway.turn()
        XCTAssertEqual(gateway.connections[list].statuses, [400])
    }

    func testWrongCredentialsLeaveChecksForOtherAddresses() {
        let gateway = GatewayHarness()
        let request = GatewayHarness.request("GET /leasehold/v1/leases", fields: "Authorization: Bearer a\r\n")
        let flood = (0..<2 * HTTPLimits.checks).map { _ in gateway.connect(nil, sending: request) }
        let other = gateway.connect(nil, from: "10.0.0.2", sending: request)
        for _ in 0..<10 { gateway.turn() }
        XCTAssertFalse(gateway.hasWork)
        XCTAssertLessThanOrEqual(gateway.answerChecks(.refused), HTTPLimits.checks)
        XCTAssertEqual(gateway.connections[other].statuses, [401])
        for _ in 0..<10 {
            gateway.turn()
            gateway.answerChecks(.refused)
        }
        assertAll(flood) { gateway.connections[$0].statuses == [401] }
    }

    func testUnfinishedBodiesLeaveMemoryForOthers() {
        let gateway = GatewayHarness()
        gateway.introduce("client/tenant", "client/victim")
        for _ in 0..<HTTPLimits.allBodyBytes / 60_000 {
            gateway.connect("client/tenant", sending: Array(Self.large.prefix(200)))
        }
        for _ in 0..<100 where gateway.hasWork { gateway.turn() }
        let late = ["client/tenant", "client/victim"].map { gateway.connect($0, sending: Self.large) }
        for _ in 0..<100 where gateway.hasWork { gateway.turn() }
        XCTAssertEqual(late.map { gateway.connections[$0].statuses }, [[429], [400]])
        XCTAssertEqual(gateway.refusals.last?.hasPrefix("client/tenant has too many"), true)
    }

    func testNewConnectionReplacesOneOfTheLargestUser() {
        forEachCase(["client/tenant", nil]) { (attacker: String?) in
            let gateway = GatewayHarness(maxConnections: 64)
            let victims = [gateway.connect("client/victim")]
            for host in 0..<200 { gateway.connect(attacker, from: "10.1.0.\(host)") }
            let late = [gateway.connect(nil, from: "10.0.0.2"), gateway.connect("client/victim")]
            for _ in 0..<10 { gateway.connect(attacker) }
            assertAll((victims + late)) { gateway.connections[$0].isOpen }
            XCTAssertEqual(gateway.connections.count(where: \.isOpen), 64)
        }
    }

    func testUnreadOutputIsTakenFromTheLargestUser() throws {
        try skipUnlessLongTestsRun()
        let gateway = GatewayHarness()
        gateway.silentReaders = ["client/tenant", "client/victim"].compactMap { Identity($0) }
        // A larger response, such as the live page, is refused at the limit, so no connection would have to be closed.
        gateway.metrics.addGauge("large", String(repeating: "a", count: 60 << 10), 1)
        let pages = Array(repeatElement(GatewayHarness.request("GET /metrics"), count: 8).joined())
        let victim = gateway.connect("client/victim", sending: pages)
        for _ in 0..<HTTPLimits.unreadBytes / GatewayCore.highWatermark + 50 {
            gateway.connect("client/tenant", sending: pages)
            repeat { gateway.turn() } while gateway.answerChecks(.withoutRights(.anonymous)) > 0 || gateway.hasWork
        }
        for _ in 0..<10_000 where gateway.hasWork { gateway.turn() }
        gateway.turn()
        XCTAssertLessThanOrEqual(gateway.connections.reduce(0) { $0 + $1.unreadBytes }, HTTPLimits.unreadBytes)
        XCTAssertTrue(gateway.connections[victim].isOpen)
        assertAny(gateway.connections) { !$0.isOpen }
    }

    func testRequestsWhoseChecksEndTogetherTakeTurnsAndTheirCallerIsNamed() {
        let gateway = GatewayHarness()
        gateway.metrics.addGauge("large", String(repeating: "a", count: HTTPLimits.workPerTurn / 4), 1)
        let request = GatewayHarness.request("GET /metrics")
        let flood = (0..<100).map { _ in gateway.connect("client/nobody", sending: request) }
        gateway.turn()
        XCTAssertEqual(gateway.answerChecks(.withoutRights(.anonymous)), flood.count)
        for turns in 1...2 {
            XCTAssertNil(gateway.takeThrottledNotice())
            gateway.now = gateway.now + .seconds(1)
            gateway.turn()
            XCTAssertLessThanOrEqual(flood.count { gateway.connections[$0].statuses == [200] }, 4 * turns)
        }
        XCTAssertEqual(gateway.takeThrottledNotice()?.hasPrefix("client/nobody at 10.0.0.1"), true)
        for _ in 0..<100 where gateway.hasWork { gateway.turn() }
        assertAll(flood) { gateway.connections[$0].statuses == [200] }
    }

    func testConnectionFromBeforeTheWarningPeriodIsRetired() {
        let gateway = GatewayHarness()
        gateway.certificateValidity = CertificateValidity(from: .zero, until: .zero + .seconds(100))
        gateway.wallTime = .zero + .seconds(74)
        let unwarned = gateway.connect("client/a")
        gateway.now = gateway.now + .seconds(2)
        gateway.wallTime = gateway.wallTime + .seconds(2)
        let warned = gateway.connect("client/a")
        gateway.turn()
        for caller in [unwarned, warned] { gateway.receive(GatewayHarness.request("GET /livez"), on: caller) }
        gateway.turn()
        XCTAssertEqual(gateway.connections.map(\.statuses), [[200], [200]])
        XCTAssertFalse(gateway.connections[unwarned].isOpen)
        XCTAssertTrue(gateway.connections[warned].isOpen)
    }

    func testRetiredConnectionEndsAfterItsNextResponse() {
        let gateway = GatewayHarness()
        let caller = gateway.connect("client/a", sending: GatewayHarness.request("GET /livez"))
        gateway.retire(caller)
        gateway.turn()
        XCTAssertEqual(gateway.connections[caller].statuses, [200])
        XCTAssertFalse(gateway.connections[caller].isOpen)
    }

    func testTurnServesAllRenewalsThatItHasReadBesideATenantWithLongInput() {
        let gateway = GatewayHarness()
        gateway.introduce("client/fleet", "client/tenant")
        let renewal = GatewayHarness.request("POST /leasehold/v1/renew", body: #"{"name": "a", "claim": "c1"}"#)
        let confirmation = RequestAnswer.outcome(.recordWritten(version: 1, claim: ClaimID(1), .waiting(position: 1)))
        let fleet = (0..<100).map { _ in gateway.connect("client/fleet", sending: renewal) }
        let flood = (0..<28).map { _ in gateway.connect("client/tenant", sending: renewal) }
        gateway.turn()
        for client in 1...2 { gateway.answerAll(of: client, with: confirmation) }
        let probe = GatewayHarness.request("GET /livez", fields: "X: \(String(repeating: "x", count: 2_000))\r\n")
        for connection in flood { gateway.receive(Array(repeatElement(probe, count: 16).joined()), on: connection) }
        for connection in fleet { gateway.receive(renewal, on: connection) }
        gateway.turn()
        XCTAssertEqual(fleet.count { gateway.connections[$0].input.isEmpty }, fleet.count)
    }

    func testOnlyAConfirmedRenewalGivesPriorityAndProbesDoNotKeepIt() {
        let gateway = GatewayHarness()
        gateway.introduce("client/a")
        let renewal = GatewayHarness.request("POST /leasehold/v1/renew", body: #"{"name": "a", "claim": "c1"}"#)
        let connection = gateway.connect("client/a")
        func isHolder(after answer: RequestAnswer) -> Bool {
            gateway.receive(renewal, on: connection)
            gateway.turn()
            XCTAssertEqual(gateway.answerAll(of: 1, with: answer), 1)
            return gateway.connections[connection].isHolder
        }
        XCTAssertFalse(isHolder(after: .outcome(.recordWritten(version: 1, claim: ClaimID(1), .unknown))))
        XCTAssertTrue(isHolder(after: .outcome(.recordWritten(version: 1, claim: ClaimID(1), .waiting(position: 1)))))
        gateway.now = gateway.now + HolderPriority.lifetime
        gateway.receive(GatewayHarness.request("GET /livez"), on: connection)
        XCTAssertTrue(gateway.connections[connection].isHolder, "the input could be the renewal of a long lease")
        gateway.turn()
        XCTAssertFalse(gateway.connections[connection].isHolder)
    }
}
