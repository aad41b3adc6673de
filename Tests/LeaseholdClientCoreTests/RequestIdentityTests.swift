import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

final class RequestIdentityTests: XCTestCase {
    /// A client that is connected as `client/worker`.
    private static func connectedWorker(_ prepare: (inout ClientHarness) throws -> Void) throws -> ClientHarness {
        var harness = ClientHarness()
        try prepare(&harness)
        harness.turn()
        let address = try XCTUnwrap(harness.dials.last?.address)
        let accepted = harness.accept(address)
        let connection = try XCTUnwrap(accepted)
        let node = UInt64((ClientHarness.addresses.firstIndex(of: address) ?? 0) + 1)
        harness.leader = node
        harness.welcome(connection, node: node, leader: node, identity: "client/worker")
        return harness
    }

    /// Nodes refuse renewals for any other identity than that of the connection.
    func testRenewalsNameTheIdentityThatTheNodeHasVerified() throws {
        var harness = try Self.connectedWorker {
            _ = try $0.core.renew([Renewal(claimID: ClaimID(5), identity: "admin/x")], now: $0.now)
        }
        let renewal = Command.Operation.renew([Renewal(claimID: ClaimID(5), identity: "client/worker")])
        XCTAssertEqual(harness.takeRequests().map(\.command), [renewal])
    }

    func testCommandsNameTheIdentityThatTheNodeHasVerified() throws {
        var harness = try Self.connectedWorker { _ = try $0.core.get(name: "jobs/a", now: $0.now) }
        _ = harness.takeRequests()
        let lease = try harness.holding(10, "jobs/a")
        XCTAssertNotNil(lease)
        _ = try harness.acquire("jobs/b")
        guard let sent = harness.takeRequests().first, let header = sent.header, case .acquire = sent.command else {
            XCTFail("no acquire was sent")
            return
        }
        XCTAssertEqual(header.identity, "client/worker")
        harness.runAnsweringPings(.seconds(6))
        let renewals = harness.takeRequests().compactMap(\.command).filter { $0.kind == .renew }
        let item = Renewal(claimID: ClaimID(10), name: "jobs/a", identity: "client/worker")
        assertContains(renewals, .renew([item]))
    }
}
