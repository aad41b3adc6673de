import LeaseholdBase
import LeaseholdWire
import TestSupport
import XCTest

@testable import LeaseholdReplica

final class SessionTableTests: XCTestCase {
    private func connection(_ slot: Int, _ generation: UInt32 = 1) -> ConnectionID {
        ConnectionID(slot: slot, generation: generation)
    }

    private func table() -> SessionTable { SessionTable(hashSeed: 3, nextCheck: .zero) }

    func testEarlierConnectionOfASlotIsNotFound() {
        var sessions = table()
        sessions.insert(Session(connection: connection(4), role: .newClient, openedAt: .zero))
        sessions.insert(Session(connection: connection(4, 2), role: .newClient, openedAt: .zero))
        XCTAssertNil(sessions[connection(4)])
        XCTAssertNotNil(sessions[connection(4, 2)])
        XCTAssertEqual(sessions.clientCount, 1)
        sessions.remove(connection(4))
        XCTAssertEqual(sessions.clientCount, 1, "the slot belongs to another connection")
    }

    func testConnectionsWithoutAnIdentityAreCounted() throws {
        var sessions = table()
        let worker = try XCTUnwrap(Identity("client/worker"))
        sessions.insert(Session(connection: connection(1), role: .newClient, openedAt: .zero))
        sessions.insert(Session(connection: connection(2), role: .newPeer, openedAt: .zero))
        sessions.insert(Session(connection: connection(3), role: .newClient, identity: worker, openedAt: .zero))
        sessions.insert(Session(connection: connection(4), role: .link(NodeID(2)), openedAt: .zero))
        XCTAssertEqual(sessions.anonymousCount, 2)
        sessions.update(connection(1)) { $0.identity = worker }
        XCTAssertEqual(sessions.anonymousCount, 1)
        for slot in 1...4 { sessions.remove(connection(slot)) }
        XCTAssertEqual(sessions.anonymousCount, 0)
    }

    func testHandshakesAndFramesTimeOut() throws {
        var sessions = table()
        sessions.insert(Session(connection: connection(1), role: .newClient, openedAt: .zero))
        sessions.insert(Session(connection: connection(2), role: .newClient, openedAt: .zero))
        sessions.registerClient(on: connection(2), as: ClientInstance(7))
        let late = sessions.checkTimeouts(now: .zero + ReplicaLimits.handshakeTimeout)
        XCTAssertEqual(late.map(\.0), [connection(1)])
        XCTAssertEqual(late.first?.1, .handshakeTimeout)
        let start = MonotonicTime.zero + .seconds(20)
        sessions.trackFrame(try XCTUnwrap(sessions[connection(2)]), partialBytes: 1, isNew: false, now: start)
        // The rest of the frame arrives slowly, which does not extend its time.
        sessions.trackFrame(
            try XCTUnwrap(sessions[connection(2)]), partialBytes: 1, isNew: false, now: start + .seconds(9))
        let frame = sessions.checkTimeouts(now: start + ReplicaLimits.frameTimeout)
        assertContains(frame.map(\.0), connection(2))
    }

    func testSessionIsFoundByClientInstance() {
        var table = table()
        let connections = (0..<50).map { ConnectionID(slot: $0, generation: 1) }
        for (number, connection) in connections.enumerated() {
            table.insert(Session(connection: connection, role: .newClient, openedAt: .zero))
            table.registerClient(on: connection, as: ClientInstance(UInt64(number / 2)))
        }
        for (number, connection) in connections.enumerated() where number % 4 == 0 { table.remove(connection) }
        XCTAssertEqual(table.connection(of: ClientInstance(0)), connections[1])
        XCTAssertEqual(table.connection(of: ClientInstance(24)), connections[49])
        XCTAssertNil(table.connection(of: ClientInstance(25)))
    }
}
