import LeaseholdBase
import LeaseholdWire
import TestSupport
import XCTest

@testable import LeaseholdClientCore

final class WatchTableTests: XCTestCase {
    private var context = ClientContext(seed: 1, now: MonotonicTime(1_000_000_000))
    private let configuration = ClientConfiguration(endpoints: ["n1:1", "n2:2"])

    func testTableWithoutWatchesDialsNoNode() {
        var connections = ConnectionPool(configuration, instance: ClientInstance(1), &context.random)
        var watches = WatchTable(configuration)
        let watch = watches.add(.prefix("jobs/"), after: nil)
        watches.remove(watch, &connections, &context)
        let endpoint = watches.maintain(handledUntil: context.now, &connections, &context)
        XCTAssertNil(endpoint)
        assertEmpty(context.effects)
        XCTAssertNil(watches.brokenInvariant)
        XCTAssertEqual(watches.nextDeadline(connections, now: context.now), .never)
    }

    func testDisconnectionMovesTheWatchesToAnotherEndpoint() {
        var connections = ConnectionPool(configuration, instance: ClientInstance(1), &context.random)
        var watches = WatchTable(configuration)
        _ = watches.add(.prefix("jobs/"), after: nil)
        var dialed: [Bool] = []
        for _ in 0..<2 {
            _ = watches.maintain(handledUntil: context.now, &connections, &context)
            dialed = connections.indices.map { !connections.isIdle($0) }
            guard let index = dialed.firstIndex(of: true) else { break }
            if dialed.filter({ $0 }).count == 2 { break }
            watches.handleDisconnection(of: EndpointIndex(index), at: context.now)
        }
        XCTAssertEqual(dialed, [true, true])
        XCTAssertNil(watches.brokenInvariant)
    }

    func testRemovedWatchHasNoPosition() {
        var connections = ConnectionPool(configuration, instance: ClientInstance(1), &context.random)
        var watches = WatchTable(configuration)
        let position = EventPosition.end(of: LogIndex(7))
        let first = watches.add(.name("jobs/a"), after: position)
        XCTAssertEqual(watches.position(of: first), position)
        watches.remove(first, &connections, &context)
        let second = watches.add(.name("jobs/b"), after: nil)
        XCTAssertNil(watches.position(of: first))
        XCTAssertEqual(second.slot, first.slot)
        XCTAssertEqual(watches.count, 1)
    }
}
