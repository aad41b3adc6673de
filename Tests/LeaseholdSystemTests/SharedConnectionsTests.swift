import LeaseholdBase
import TestSupport
import XCTest

@testable import LeaseholdSystem

/// How identities share the buffers of a loop, and the reads of its turns.
final class SharedConnectionsTests: XCTestCase {
    private func open(_ loopback: LoopbackConnections, as name: String) throws -> (
        near: ConnectionID, far: ConnectionID
    ) {
        let pair = try loopback.open()
        loopback.loop.identify(pair.far, as: try identity(name))
        return pair
    }

    private func bytes(kibibytes: Int) -> [UInt8] { [UInt8](repeating: 1, count: kibibytes << 10) }

    /// Lets bytes arrive, and leaves them in the input.
    private func fill(_ pair: (near: ConnectionID, far: ConnectionID), kibibytes: Int, _ loopback: LoopbackConnections)
        throws
    {
        _ = loopback.send(bytes(kibibytes: kibibytes), to: pair.near)
        _ = try loopback.next { _ in
            !loopback.isOpen(pair.far) || loopback.input(of: pair.far).count == kibibytes << 10 ? true : nil
        }
    }

    func testOwnersTakeTurnsAndSoDoTheirConnections() {
        var turns = ConnectionTurns()
        for _ in 0..<2 {
            for (slot, owner) in [1, 1, 1, 2, 3, 2].enumerated() {
                turns.append(ConnectionID(slot: slot, generation: 1), of: FairShare.Owner(number: UInt64(owner)))
            }
            XCTAssertEqual((0..<7).map { _ in turns.popFirst()?.slot }, [0, 3, 4, 1, 5, 2, nil])
        }
    }

    func testManyConnectionsOfOneIdentityGetOneShareOfATurn() throws {
        let loopback = try LoopbackConnections(maxConnections: 256)
        let greedy = try (0..<100).map { _ in try open(loopback, as: "client/greedy") }
        let modest = try open(loopback, as: "client/modest")
        for pair in greedy { _ = loopback.send(bytes(kibibytes: 8), to: pair.near) }
        _ = loopback.send([1], to: modest.near)
        try loopback.turn()
        XCTAssertEqual(loopback.input(of: modest.far), [1])
        XCTAssertLessThanOrEqual(
            greedy.reduce(0) { $0 + loopback.input(of: $1.far).count }, ConnectionLoop.turnReadBytes)
        for pair in greedy { XCTAssertEqual(try loopback.receive(8 << 10, at: pair.far).count, 8 << 10) }
    }

    func testLongReadsOfOneIdentityLeaveAFleetItsShareOfATurn() throws {
        let loopback = try LoopbackConnections(maxConnections: 512)
        let greedy = try (0..<100).map { _ in try open(loopback, as: "client/greedy") }
        let fleet = try (0..<HolderPriority.holdersPerTurn).map { _ in try open(loopback, as: "client/fleet") }
        for pair in greedy { _ = loopback.send(bytes(kibibytes: 8), to: pair.near) }
        for pair in fleet { _ = loopback.send([1], to: pair.near) }
        try loopback.turn()
        XCTAssertEqual(fleet.count { loopback.input(of: $0.far) == [1] }, fleet.count)
    }

    func testNewcomersReadLittleWhileHoldersWait() throws {
        let loopback = try LoopbackConnections(maxConnections: 512)
        let greedy = try (0..<16).map { try open(loopback, as: "client/greedy\($0)") }
        let fleet = try (0..<150).map { _ in try open(loopback, as: "client/fleet") }
        for pair in greedy { _ = loopback.send(bytes(kibibytes: 8), to: pair.near) }
        for pair in fleet {
            loopback.loop.setHolder(pair.far, true)
            _ = loopback.send([1], to: pair.near)
        }
        try loopback.turn()
        XCTAssertEqual(fleet.count { loopback.input(of: $0.far) == [1] }, HolderPriority.holdersPerTurn)
        XCTAssertEqual(greedy.reduce(0) { $0 + loopback.input(of: $1.far).count }, 16 << 10)
    }

    func testLongInputOfOneHolderTakesAtMostHalfOfATurnWhileHoldersWait() throws {
        let loopback = try LoopbackConnections(maxConnections: 512)
        let greedy = try (0..<8).map { _ in try open(loopback, as: "client/greedy") }
        let fleet = try (0..<150).map { _ in try open(loopback, as: "client/fleet") }
        for pair in greedy + fleet { loopback.loop.setHolder(pair.far, true) }
        for pair in greedy { _ = loopback.send(bytes(kibibytes: 32), to: pair.near) }
        for pair in fleet { _ = loopback.send([1], to: pair.near) }
        try loopback.turn()
        let servedRenewals = fleet.count { loopback.input(of: $0.far) == [1] }
        XCTAssertEqual(servedRenewals, HolderPriority.holdersPerTurn - greedy.count)
        XCTAssertLessThanOrEqual(greedy.reduce(0) { $0 + loopback.input(of: $1.far).count }, 68 << 10)
    }

    func testReadyClientsDelayNeitherPeersNorWakeUps() throws {
        _ = CurrentProcess.raiseDescriptorLimit()
        // Unix sockets deliver data before the write returns.
        let directory = try TemporaryDirectory()
        defer { withExtendedLifetime(directory) {} }
        let loopback = try LoopbackConnections(
            at: .unixSocket(path: "\(directory.path)/clients"), maxConnections: 1_024)
        let peerEndpoint = Endpoint.unixSocket(path: "\(directory.path)/peers")
        try loopback.loop.listen(Listener(at: peerEndpoint), tag: 5)
        let wakeUp = try WakeUp()
        try loopback.loop.watch(wakeUp, tag: 7)
        let peer = try loopback.open(to: peerEndpoint)
        // More than one wait reports.
        let clients = try (0..<300).map { _ in try loopback.open() }
        for pair in clients { _ = loopback.send([1], to: pair.near) }
        for end in [peer.near, peer.far] { _ = loopback.send([2], to: end) }
        loopback.loop.flush()
        wakeUp.signal()
        try loopback.turn()
        for end in [peer.near, peer.far] { XCTAssertEqual(loopback.input(of: end), [2]) }
        assertAny(loopback.events) { if case .ready(tag: 7) = $0 { true } else { false } }
        wakeUp.clear()
        for pair in clients { XCTAssertEqual(try loopback.receive(1, at: pair.far), [1]) }
    }

    func testIdentityWithMostMemoryLosesConnections() throws {
        let loopback = try LoopbackConnections(bufferBudget: 4 << 20)
        // Its one connection is larger than each of the others.
        let modest = try open(loopback, as: "client/modest")
        try fill(modest, kibibytes: 100, loopback)
        let greedy = try (0..<30).map { _ in try open(loopback, as: "client/greedy") }
        for pair in greedy { try fill(pair, kibibytes: 30, loopback) }
        try loopback.turn()
        XCTAssertTrue(loopback.isOpen(modest.far))
        assertContains((1..<30), greedy.count { loopback.isOpen($0.far) })
        XCTAssertLessThanOrEqual(loopback.loop.shared.buffers.used, 4 << 20)
        XCTAssertEqual(loopback.loop.takeThrottledNotice(now: .zero)?.hasPrefix("client/greedy "), true)
        for pair in greedy + [modest] { loopback.loop.abort(pair.far) }
        XCTAssertEqual(loopback.loop.shared.buffers.used, 0)
    }

    func testEvictionsFollowTheRemainingMemoryOfOwners() throws {
        let loopback = try LoopbackConnections()
        let slots = try [("a", 30), ("a", 50), ("a", 40), ("b", 100), ("c", 0), ("d", 35)].map { name, bytes in
            let slot = try open(loopback, as: "client/\(name)").far.slot
            loopback.loop.setCharge(slot, bytes)
            return slot
        }
        let order = loopback.loop.evictionOrder()
        XCTAssertEqual(order, [1, 3, 2, 5, 0].map { slots[$0] })
    }

    func testOutputThatIsReadCostsNoConnection() {
        forEachCase(Transport.allCases) { transport in
            let loopback = try LoopbackConnections(over: transport, bufferBudget: 64 << 10)
            let pairs = try (0..<20).map { _ in try loopback.open() }
            for pair in pairs { XCTAssertTrue(loopback.send(bytes(kibibytes: 10), to: pair.far)) }
            for pair in pairs { XCTAssertEqual(try loopback.receive(10 << 10, at: pair.near).count, 10 << 10) }
        }
    }

    func testIdleBuffersAreFreed() throws {
        let loopback = try LoopbackConnections()
        loopback.loop.sweepInterval = .zero
        let pair = try loopback.open()
        try fill(pair, kibibytes: 100, loopback)
        for _ in 0..<2 { try loopback.turn() }
        XCTAssertGreaterThanOrEqual(loopback.loop.shared.buffers.used, 96 << 10)
        loopback.loop.consume(100 << 10, of: pair.far)
        for _ in 0..<2 { try loopback.turn() }
        XCTAssertEqual(loopback.loop.shared.buffers.used, 0)
    }

    func testUnreadOutputTimesOut() {
        forEachCase(Transport.allCases) { transport in
            let loopback = try LoopbackConnections(over: transport, limits: ConnectionLimits(maxOutputBytes: 64 << 20))
            (loopback.loop.sweepInterval, loopback.loop.outputTimeout) = (.zero, .zero)
            let pair = try loopback.open()
            // More than the input of the other end and the buffers of the kernel.
            XCTAssertTrue(loopback.send(bytes(kibibytes: 48 << 10), to: pair.far))
            XCTAssertEqual(try loopback.closeReason(of: pair.far), .outputTimedOut)
            XCTAssertEqual(loopback.loop.shared.buffers.used, 0)
        }
    }
}
