import LeaseholdBase
import LeaseholdHTTP
import LeaseholdWire
import XCTest

final class IdentityTableTests: XCTestCase {
    func testOnlyUnusedClientsAreIdleTheLongestFirst() {
        let identities = (0..<3).compactMap { Identity("client/\($0)") }.map(PresentedIdentity.certificate)
        var table = IdentityTable(capacity: 3)
        for (client, identity) in identities.enumerated() { table.add(identity, client: client, now: .zero) }
        for client in [0, 1, 1] { table.beginUse(of: client) }
        for client in [0, 1] { table.endUse(of: client, now: .zero + .seconds(5)) }
        XCTAssertTrue(table.isFull)
        XCTAssertEqual(table.clients(idleFor: .zero, limit: 3, now: .zero + .seconds(9)), [2, 0])
        XCTAssertEqual(table.clients(idleFor: .seconds(5), limit: 3, now: .zero + .seconds(9)), [2])
        XCTAssertEqual(table.clients(idleFor: .zero, limit: 1, now: .zero + .seconds(9)), [2])
        table.remove(2)
        table.endUse(of: 1, now: .zero + .seconds(6))
        XCTAssertEqual(table.clients(idleFor: .zero, limit: 3, now: .zero + .seconds(9)), [0, 1])
        XCTAssertFalse(table.isFull)
        XCTAssertEqual(identities.map(table.client), [0, 1, nil])
    }
}
