import LeaseholdBase
import LeaseholdWire
import TestSupport
import XCTest

@testable import LeaseholdReplica

final class LeaderNoticesTests: XCTestCase {
    private var notices = LeaderNotices()
    private var sessions = SessionTable(hashSeed: 1, nextCheck: .never)
    private let leader = LeaderHint(node: NodeID(2), clientAddress: "n2:7401", term: Term(3))

    override func setUp() {
        for slot in 0..<1_000 {
            let connection = ConnectionID(slot: slot, generation: 1)
            sessions.insert(Session(connection: connection, role: slot == 7 ? .newPeer : .newClient, openedAt: .zero))
            if slot != 7 { sessions.registerClient(on: connection, as: ClientInstance(UInt64(slot))) }
        }
        notices.restart()
    }

    /// Returns the slots that one turn notifies.
    private func runTurn(naming leader: LeaderHint) -> [Int] {
        var output = TurnOutput()
        notices.sendSlice(of: 64, naming: leader, to: sessions, now: .zero, &output)
        return output.effects.compactMap { if case .send(let connection, _) = $0 { connection.slot } else { nil } }
    }

    func testEachClientIsNotifiedOnceAndEachTurnIsShort() {
        var turns: [[Int]] = []
        while notices.deadline != .never, turns.count < 100 { turns.append(runTurn(naming: leader)) }
        XCTAssertEqual(Array(turns.joined()), (0..<1_000).filter { $0 != 7 })
        assertAll(turns) { $0.count <= 64 }
    }

    func testNoticesStopDuringAnElectionAndBeginAgainAfterIt() {
        _ = runTurn(naming: leader)
        let duringElection = runTurn(naming: .none)
        assertEmpty(duringElection)
        XCTAssertEqual(notices.deadline, .never)
        notices.restart()
        let afterElection = runTurn(naming: leader)
        XCTAssertEqual(afterElection.first, 0)
    }
}
