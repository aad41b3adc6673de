import LeaseholdBase
import LeaseholdSystem
import TestSupport
import XCTest

final class SupervisionCallsTests: XCTestCase {
    static func entry(_ id: Int32, _ parent: Int32, _ group: Int32, session: Int32 = 1, isZombie: Bool = false)
        -> ProcessTable.Entry
    {
        ProcessTable.Entry(id: id, parent: parent, group: group, session: session, isZombie: isZombie)
    }

    func testSessionHasOtherGroupsButNeitherDaemonsNorTheirZombies() {
        let table = ProcessTable([
            Self.entry(1, 0, 1), Self.entry(2, 1, 2), Self.entry(3, 2, 3), Self.entry(4, 3, 4),
            Self.entry(5, 2, 3, isZombie: true),
            // This process has started two children before it became a daemon.
            Self.entry(6, 2, 6, session: 6), Self.entry(7, 6, 3), Self.entry(8, 6, 3, isZombie: true),
        ])
        XCTAssertEqual(table.descendantsInSession(of: 2).map(\.id).sorted(), [3, 4, 5, 7])
    }

    func testReleasedKillSwitchKillsItsGroup() throws {
        try XCTSkipUnless(Descendants.canBeSupervised, "the portable backend has no kill switch")
        var options = ChildProcess.Options(arguments: ["sleep", "1000"])
        options.hasOwnGroup = true
        let child = try ChildProcess.spawn(executable: "/bin/sleep", options)
        try KillSwitch().arm(for: ProcessGroup(id: child.id))
        XCTAssertEqual(try child.wait(), .killed(signal: 9))
    }

    func testDescendantsAreFoundExceptExcludedOnes() {
        let table = ProcessTable([
            Self.entry(1, 0, 1), Self.entry(5, 1, 5), Self.entry(9, 5, 9), Self.entry(3, 9, 9), Self.entry(4, 9, 5),
            Self.entry(6, 5, 6), Self.entry(7, 6, 6), Self.entry(8, 1, 8),
        ])
        XCTAssertEqual(table.descendants(of: 5).map(\.id).sorted(), [3, 4, 6, 7, 9])
        XCTAssertEqual(table.descendants(of: 5, excluding: [6]).map(\.id).sorted(), [3, 4, 9])
        XCTAssertEqual(table.descendants(of: 7), [])
        // The leader of group 4 is not a descendant, so the group may contain other processes.
        XCTAssertEqual(ProcessTable.groupsLed(by: table.descendants(of: 5)), [6, 9])
        XCTAssertEqual(ProcessTable.groupsLed(by: [Self.entry(4, 1, 3)], including: 3), [3])
    }

    func testProcessTableContainsThisProcessAndItsChildren() throws {
        try XCTSkipUnless(Descendants.canBeSupervised, "the portable backend cannot track descendants")
        let child = try ChildProcess.spawn(executable: "/bin/sleep", .init(arguments: ["a (b) c", "1000"]))
        XCTAssertTrue(ProcessTable.current().isComplete)
        XCTAssertFalse(ProcessTable([]).isComplete)
        let found = ProcessTable.current().entries.first { $0.id == child.id }
        let session = try XCTUnwrap(ProcessTable.current().entries.first { $0.id == CurrentProcess.id }).session
        XCTAssertEqual(found, Self.entry(child.id, CurrentProcess.id, ProcessGroup.current.id, session: session))
        XCTAssertEqual(ProcessTable.ownTree().entries.first { $0.id == child.id }, found)
        try child.send(.kill)
        _ = try child.wait()
    }

    func testChannelPreservesMessagesAndReportsItsEnd() throws {
        let ends = try MessageChannel.pair()
        var arrivals = [ends.near.receive()]
        var isSent = [ends.far.send([1, 2, 3]), ends.far.send([4])]
        let near = ends.takeNearEnd()
        for _ in 0..<3 { arrivals.append(near.receive()) }
        isSent.append(near.send([5]))
        XCTAssertEqual(arrivals, [.wouldBlock, .message([1, 2, 3]), .message([4]), .closed])
        XCTAssertEqual(isSent, [true, true, false])
    }

    /// Closing an end with unread messages resets the connection.
    func testLastMessagesArriveDespiteUnreadOnes() throws {
        let ends = try MessageChannel.pair()
        let isSent = [ends.near.send([1]), ends.far.send([2]), ends.far.send([3])]
        let near = ends.takeNearEnd()
        var arrivals: [MessageChannel.ReceiveResult] = []
        for _ in 0..<4 { arrivals.append(near.receive()) }
        XCTAssertEqual(isSent, [true, true, true])
        XCTAssertEqual(arrivals, [.message([2]), .message([3]), .closed, .closed])
    }

    func testSetTimerWakesTheLoop() throws {
        let timer = try MonotonicTimer()
        var loop = try ConnectionLoop(maxConnections: 1)
        try loop.watch(timer, tag: 3)
        var events: [LoopEvent] = []
        try timer.set(.zero)
        try loop.wait(until: .never, into: &events)
        XCTAssertEqual(events.count, 1)
        try timer.set(.never)
        try loop.wait(until: SystemClocks.monotonic, into: &events)
        assertEmpty(events)
    }
}
