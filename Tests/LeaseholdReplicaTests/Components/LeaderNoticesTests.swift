import LeaseholdBase
import LeaseholdWire
import Testing

@testable import LeaseholdReplica

struct LeaderNoticesTests {
    private var notices = LeaderNotices()
    private var sessions = SessionTable(hashSeed: 1, nextCheck: .never)
    private let leader = LeaderHint(node: NodeID(2), clientAddress: "n2:7401", term: Term(3))

    init() {
        for slot in 0..<1_000 {
            let connection = ConnectionID(slot: slot, generation: 1)
            sessions.insert(Session(connection: connection, role: slot == 7 ? .newPeer : .newClient, openedAt: .zero))
            if slot != 7 { sessions.registerClient(on: connection, as: ClientInstance(UInt64(slot))) }
        }
        notices.restart()
    }

    /// Returns the slots that one turn notifies.
    private mutating func runTurn(naming leader: LeaderHint) -> [Int] {
        var output = TurnOutput()
        notices.sendSlice(of: 64, naming: leader, to: sessions, now: .zero, &output)
        return output.effects.compactMap { if case .send(let connection, _) = $0 { connection.slot } else { nil } }
    }

    @Test mutating func eachClientIsNotifiedOnceAndEachTurnIsShort() {
        var turns: [[Int]] = []
        while notices.deadline != .never, turns.count < 100 { turns.append(runTurn(naming: leader)) }
        #expect(Array(turns.joined()) == (0..<1_000).filter { $0 != 7 })
        #expect(turns.allSatisfy { $0.count <= 64 })
    }

    @Test mutating func noticesStopDuringAnElectionAndBeginAgainAfterIt() {
        _ = runTurn(naming: leader)
        let duringElection = runTurn(naming: .none)
        #expect(duringElection.isEmpty && notices.deadline == .never)
        notices.restart()
        let afterElection = runTurn(naming: leader)
        #expect(afterElection.first == 0)
    }
}
