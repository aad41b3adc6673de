import LeaseModel
import LeaseholdBase
import LeaseholdWire
import TestSupport
import XCTest

@testable import LeaseholdClientCore

/// While a gateway dials the new leader, its urgent commands avoid the former one, which may be dead.
final class FormerLeaderTests: XCTestCase {
    /// A gateway in node 1, which has just reported that node 3 has replaced node 2.
    private struct Scene {
        var harness = ClientHarness { $0 = .gateway(endpoints: $0.endpoints, isInNode: true, callerTTL: .seconds(15)) }
        let own: ConnectionID
        let former: ConnectionID

        init() throws {
            var harness = harness
            _ = try harness.core.get(name: "jobs/a", now: harness.now)
            harness.turn()
            var accepted = harness.accept(ClientHarness.addresses[0])
            own = try XCTUnwrap(accepted)
            harness.welcome(own, node: 1, leader: 2)
            accepted = harness.accept(ClientHarness.addresses[1])
            former = try XCTUnwrap(accepted)
            harness.welcome(former, node: 2, leader: 2)
            harness.now = harness.now + .milliseconds(500)
            var notice: [UInt8] = []
            LeaderNotice(leader: ClientHarness.hint(3, 2)).encodeFrame(into: &notice)
            harness.receive(own, notice)
            harness.requests.removeAll()
            self.harness = harness
        }

        /// Sends releases and renewals, and returns the connections that they have taken.
        mutating func sendUrgentCommands() throws -> [ConnectionID] {
            for number in 1...3 as ClosedRange<UInt64> {
                _ = try harness.core.release(ClaimReference(id: ClaimID(number), name: "jobs/a"), now: harness.now)
                _ = try harness.core.renew([Renewal(claimID: ClaimID(number), name: "jobs/b")], now: harness.now)
            }
            harness.turn()
            return harness.takeRequests().filter { $0.command != nil }.map(\.connection)
        }

        /// Lets each attempt be redirected once, so that the next attempts begin their search at another endpoint.
        mutating func sendAndRedirect() throws -> [ConnectionID] {
            _ = try harness.core.release(ClaimReference(id: ClaimID(1), name: "jobs/a"), now: harness.now)
            _ = try harness.core.renew([Renewal(claimID: ClaimID(1), name: "jobs/b")], now: harness.now)
            harness.turn()
            var connections: [ConnectionID] = []
            for _ in 0..<3 {
                for request in harness.takeRequests() where request.command != nil {
                    connections.append(request.connection)
                    harness.notLeader(request, 3, term: 2)
                }
            }
            return connections
        }
    }

    func testReleasesAndRenewalsAvoidTheFormerLeader() throws {
        var scene = try Scene()
        XCTAssertEqual(try scene.sendAndRedirect(), Array(repeating: scene.own, count: 6))
    }

    func testFormerLeaderIsUsedAgainAfterItsAnswer() throws {
        var scene = try Scene()
        scene.harness.now = scene.harness.now + .milliseconds(1)
        scene.harness.pong((scene.former, CorrelationID(1)), leader: 3, term: 2)
        XCTAssertTrue(try scene.sendAndRedirect().contains(scene.former))
    }

    func testFormerLeaderIsUsedIfNoOtherNodeIsConnected() throws {
        var scene = try Scene()
        scene.harness.core.closed(scene.own, now: scene.harness.now)
        XCTAssertEqual(try scene.sendUrgentCommands(), Array(repeating: scene.former, count: 6))
    }
}
