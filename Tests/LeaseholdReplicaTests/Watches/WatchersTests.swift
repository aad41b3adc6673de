import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdWire
import TestSupport
import XCTest

@testable import LeaseholdReplica

/// Delivery of events. Each client checks every frame against a complete history.
final class WatchersTests: XCTestCase {
    private static let scopes: [WatchScope] = [
        .prefix(""), .prefix("a/"), .prefix("a/1"), .prefix("b/"), .name("a/1"), .name("b/2"), .name("nobody's"),
    ]

    /// Starts and ends watches at random, and makes some clients stop reading for a while.
    private func watchAtRandom(_ bench: inout WatchTestBench, steps: Int = 4_000, seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        for _ in 0..<steps {
            switch random.below(20) {
            case 0..<7: try bench.applyRandomCommand(["a/", "b/"][random.integer(in: 0...1)] + "\(random.below(60))")
            case 7..<14: try bench.applyRandomCommand()
            case 14:
                guard bench.clients.count < 40 else { continue }
                let scope = Self.scopes[random.integer(in: 0...Self.scopes.count - 1)]
                let back = random.chance(1, in: 2) ? bench.allEvents.dropLast(random.integer(in: 0...90)).last : nil
                try bench.watch(scope, over: random.integer(in: 0...9), after: back?.position)
            case 15: if !bench.clients.isEmpty { bench.cancel(random.integer(in: 0...bench.clients.count - 1)) }
            case 16: bench.isReading[random.integer(in: 0...9)] = random.chance(2, in: 3)
            default: try bench.turn(UInt64(random.integer(in: 0...40)))
            }
        }
        bench.isReading = [:]
        var turns = 0
        // Clients that read again acknowledge only in the next turn.
        repeat {
            try bench.turn()
            turns += 1
        } while bench.watches.watchers.hasPendingEvents && turns < 50_000
        // Long enough for the next progress message of each client.
        for _ in 0..<2_000 { try bench.turn() }
        XCTAssertFalse(bench.watches.watchers.hasPendingEvents)
        assertAll(bench.clients) { $0.position == .end(of: bench.machine.appliedIndex) }
        XCTAssertEqual(bench.watches.watchers.count, bench.clients.count)
    }

    /// The event log has room for few events.
    func testTrap54_noEventIsLostWhenTheLogIsCompacted() {
        forEachCase([1, 2] as [UInt64]) { seed in
            var bench = WatchTestBench(bytes: 2 * WatchedEvent.maxBytes + 2_000, window: 2_048)
            try watchAtRandom(&bench, seed: seed)
            XCTAssertGreaterThan(bench.receivedEvents, 300)
            XCTAssertGreaterThan(bench.endedWatches, 0)
        }
    }

    func testNoEventIsLostWithSmallScanLimits() throws {
        try skipUnlessLongTestsRun()
        forEachCase([1, 3, 10, 40]) { scans in
            var bench = WatchTestBench(bytes: 2 * WatchedEvent.maxBytes + 20_000, window: 2_048, scansPerTurn: scans)
            try watchAtRandom(&bench, steps: 1_500, seed: UInt64(scans))
            XCTAssertGreaterThan(bench.receivedEvents, 20)
        }
    }

    func testLongLogIsScannedOverSeveralTurns() throws {
        var bench = WatchTestBench(bytes: 4 << 20, window: 192 << 10, scansPerTurn: 100)
        try bench.watch(.name("a"), over: 0)
        try bench.applyRandomCommand("a")
        for number in 0..<1_000 { try bench.applyRandomCommand("b/\(number)") }
        // Releases the first lease.
        try bench.applyRandomCommand()
        var maxScanned = 0
        for _ in 0..<50 {
            try bench.turn()
            maxScanned = max(maxScanned, bench.watches.watchers.scannedCount)
        }
        XCTAssertEqual(bench.receivedEvents, 2)
        XCTAssertEqual(bench.frames, 2)
        XCTAssertFalse(bench.watches.watchers.hasPendingEvents)
        assertContains((100...110), maxScanned, "a turn examined \(maxScanned) events")
    }

    func testSlowReadersOfManyTopicsCostLittle() throws {
        try skipUnlessLongTestsRun()
        // With an empty window, nothing may be sent.
        var bench = WatchTestBench(bytes: 4 << 20, window: 0, scansPerTurn: 100)
        for number in 0..<2_000 { try bench.watch(.name("jobs/\(number)"), over: number % 10) }
        for number in 0..<2_000 { try bench.applyRandomCommand("jobs/\(number)") }
        var (maxScanned, totalScanned) = (0, 0)
        for _ in 0..<100 where bench.watches.watchers.hasPendingEvents {
            try bench.turn()
            maxScanned = max(maxScanned, bench.watches.watchers.scannedCount)
            totalScanned += bench.watches.watchers.scannedCount
        }
        XCTAssertFalse(bench.watches.watchers.hasPendingEvents)
        XCTAssertEqual(bench.frames, 0)
        XCTAssertLessThanOrEqual(maxScanned, 110, "a turn examined \(maxScanned) topics and watches")
        // Each topic and its watch are examined once, and no event is.
        XCTAssertEqual(totalScanned, 4_000)
    }

    func testWatchesOfAPrefixShareAFrame() throws {
        var bench = WatchTestBench(bytes: 1 << 20, window: 192 << 10)
        for slot in 0..<1_000 { try bench.watch(.prefix("jobs/"), over: slot) }
        for number in 0..<100 { try bench.applyRandomCommand("jobs/\(number)") }
        var output = TurnOutput()
        bench.watches.deliver(applied: bench.machine.appliedIndex, staleness: .zero, now: bench.now, into: &output)
        // The frame is copied once per turn, and sent up to the limit of a turn.
        XCTAssertEqual(output.effects.count, ReplicaLimits.watchSendsPerTurn)
        XCTAssertEqual(output.bytes.count, bench.watches.watchers.frame.count)
        XCTAssertEqual(bench.watches.deadline, bench.now, "the next turn measures the time of this one")
    }

    func testSlowReaderMustResync() throws {
        try skipUnlessLongTestsRun()
        var bench = WatchTestBench(bytes: 20_000, window: 4_096)
        try bench.watch(.prefix(""), over: 0)
        try bench.watch(.prefix(""), over: 1)
        bench.isReading[0] = false
        for number in 0..<2_000 {
            try bench.applyRandomCommand("jobs/\(number)")
            try bench.turn()
        }
        XCTAssertEqual(bench.endedWatches, 1)
        XCTAssertEqual(bench.clients.map(\.connection.slot), [1])
        XCTAssertLessThan(bench.arrived[0] ?? 0, 8_192)
        XCTAssertLessThanOrEqual(bench.watches.log.byteCount, 20_000)
    }

    /// The client has seen events on another node that this one has not applied yet. It does not need them again.
    func testTrap54_watchAheadOfTheNodeSurvivesCatchUp() throws {
        var other = WatchTestBench(bytes: 20_000, window: 1 << 20)
        let beginning = other.watches.log.floor
        while other.watches.log.floor == beginning { try other.applyRandomCommand("a/\(other.sequence)") }
        let (discarded, last) = (other.watches.log.floor.index, other.machine.appliedIndex)
        for isAhead in [true, false] {
            var bench = WatchTestBench(bytes: 20_000, window: 1 << 20)
            try bench.applyRandomCommand("a/0")
            let position = isAhead ? discarded.next : LogIndex(1)
            try bench.watch(.prefix("a/"), over: 0, after: .end(of: position))
            while bench.machine.appliedIndex < last {
                try bench.applyRandomCommand("a/\(bench.sequence)")
                // A few entries arrive first, and totalScanned others at once.
                if bench.sequence == 4 { for _ in 0..<10 { try bench.turn() } }
            }
            for _ in 0..<50 { try bench.turn() }
            XCTAssertEqual(bench.endedWatches, (isAhead ? 0 : 1))
            XCTAssertEqual(bench.receivedEvents, (isAhead ? Int(last.rawValue - position.rawValue) : 3))
        }
    }

    /// Each acknowledgement makes room for few of the client's watches.
    func testTrap54_slowReaderGetsEventsOfAllItsWatches() throws {
        var bench = WatchTestBench(bytes: 40_000, window: 256)
        for name in ["a/", "b/", "c/", "d/", "e/", "f/"] { try bench.watch(.prefix(name), over: 0) }
        for round in 0..<300 {
            for name in ["a/", "b/", "c/", "d/", "e/", "f/"] { try bench.applyRandomCommand("\(name)\(round)") }
            try bench.turn()
        }
        XCTAssertEqual(bench.endedWatches, 0, "\(bench.receivedEvents) of 1,800")
        XCTAssertGreaterThan(bench.receivedEvents, 1_500, "\(bench.receivedEvents) of 1,800")
    }

    func testInstalledSnapshotEndsWatchesBehindIt() throws {
        var bench = WatchTestBench(bytes: 1 << 20, window: 4_096)
        try bench.watch(.prefix(""), over: 0)
        try bench.watch(.prefix(""), over: 1, after: .end(of: LogIndex(900)))
        try bench.applyRandomCommand("a")
        bench.watches.reset(after: LogIndex(500))
        try bench.turn()
        XCTAssertEqual(bench.endedWatches, 1)
        XCTAssertEqual(bench.clients.map(\.connection.slot), [1])
    }
}
