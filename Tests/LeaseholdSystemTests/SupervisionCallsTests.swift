import LeaseholdBase
import LeaseholdSystem
import Testing

struct SupervisionCallsTests {
    static func entry(_ id: Int32, _ parent: Int32, _ group: Int32) -> ProcessTable.Entry {
        ProcessTable.Entry(id: id, parent: parent, group: group)
    }

    @Test func descendantsAreFoundExceptExcludedOnes() {
        let table = ProcessTable([
            Self.entry(1, 0, 1), Self.entry(5, 1, 5), Self.entry(9, 5, 9), Self.entry(3, 9, 9), Self.entry(4, 9, 5),
            Self.entry(6, 5, 6), Self.entry(7, 6, 6), Self.entry(8, 1, 8),
        ])
        #expect(table.descendants(of: 5).map(\.id).sorted() == [3, 4, 6, 7, 9])
        #expect(table.descendants(of: 5, excluding: [6]).map(\.id).sorted() == [3, 4, 9])
        #expect(table.descendants(of: 7) == [])
        // The leader of group 4 is not a descendant, so the group may contain other processes.
        #expect(ProcessTable.groupsLed(by: table.descendants(of: 5)) == [6, 9])
        #expect(ProcessTable.groupsLed(by: [Self.entry(4, 1, 3)], including: 3) == [3])
    }

    @Test(.enabled(if: Descendants.canBeSupervised))
    func processTableContainsThisProcessAndItsChildren() throws {
        let child = try ChildProcess.spawn(executable: "/bin/sleep", .init(arguments: ["a (b) c", "1000"]))
        #expect(ProcessTable.current().isComplete && !ProcessTable([]).isComplete)
        let found = ProcessTable.current().entries.first { $0.id == child.id }
        #expect(found == Self.entry(child.id, CurrentProcess.id, ProcessGroup.current.id))
        #expect(ProcessTable.ownTree().entries.first { $0.id == child.id } == found)
        try child.send(.kill)
        _ = try child.wait()
    }

    @Test(.enabled(if: Descendants.canBeSupervised))
    func channelPreservesMessagesAndReportsItsEnd() throws {
        let ends = try MessageChannel.pair()
        var arrivals = [ends.near.receive()]
        var isSent = [ends.far.send([1, 2, 3]), ends.far.send([4])]
        let near = ends.takeNearEnd()
        for _ in 0..<3 { arrivals.append(near.receive()) }
        isSent.append(near.send([5]))
        #expect(arrivals == [.wouldBlock, .message([1, 2, 3]), .message([4]), .closed])
        #expect(isSent == [true, true, false])
    }

    /// The kernel reports lost messages before it delivers the received ones.
    @Test(.enabled(if: Descendants.canBeSupervised))
    func lastMessagesArriveDespiteUnreadOnes() throws {
        let ends = try MessageChannel.pair()
        let isSent = [ends.near.send([1]), ends.far.send([2]), ends.far.send([3])]
        let near = ends.takeNearEnd()
        var arrivals: [MessageChannel.ReceiveResult] = []
        for _ in 0..<4 { arrivals.append(near.receive()) }
        #expect(isSent == [true, true, true])
        #expect(arrivals == [.message([2]), .message([3]), .closed, .closed])
    }

    @Test func setTimerWakesTheLoop() throws {
        let timer = try MonotonicTimer()
        var loop = try ConnectionLoop(maxConnections: 1)
        try loop.watch(timer, tag: 3)
        var events: [LoopEvent] = []
        try timer.set(.zero)
        try loop.wait(until: .never, into: &events)
        #expect(events.count == 1)
        try timer.set(.never)
        try loop.wait(until: SystemClocks.monotonic, into: &events)
        #expect(events.isEmpty)
    }
}
