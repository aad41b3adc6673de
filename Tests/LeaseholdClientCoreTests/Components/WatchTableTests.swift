import LeaseholdBase
import LeaseholdWire
import Testing

@testable import LeaseholdClientCore

struct WatchTableTests {
    private var context = ClientContext(seed: 1, now: MonotonicTime(1_000_000_000))
    private let configuration = ClientConfiguration(endpoints: ["n1:1", "n2:2"])

    @Test mutating func tableWithoutWatchesDialsNoNode() {
        var connections = ConnectionPool(configuration, instance: ClientInstance(1), &context.random)
        var watches = WatchTable(configuration)
        let watch = watches.add(.prefix("jobs/"), after: nil)
        watches.remove(watch, &connections, &context)
        let endpoint = watches.maintain(handledUntil: context.now, &connections, &context)
        #expect(endpoint == nil && context.effects.isEmpty && watches.brokenInvariant == nil)
        #expect(watches.nextDeadline(connections, now: context.now) == .never)
    }

    @Test mutating func disconnectionMovesTheWatchesToAnotherEndpoint() {
        var connections = ConnectionPool(configuration, instance: ClientInstance(1), &context.random)
        var watches = WatchTable(configuration)
        _ = watches.add(.prefix("jobs/"), after: nil)
        var dialed: [Bool] = []
        for _ in 0..<2 {
            _ = watches.maintain(handledUntil: context.now, &connections, &context)
            dialed = connections.endpoints.map { !$0.isIdle }
            guard let index = dialed.firstIndex(of: true) else { break }
            if dialed.filter({ $0 }).count == 2 { break }
            watches.handleDisconnection(of: index, at: context.now)
        }
        #expect(dialed == [true, true] && watches.brokenInvariant == nil)
    }

    @Test mutating func removedWatchHasNoPosition() {
        var connections = ConnectionPool(configuration, instance: ClientInstance(1), &context.random)
        var watches = WatchTable(configuration)
        let position = EventPosition.end(of: LogIndex(7))
        let first = watches.add(.name("jobs/a"), after: position)
        #expect(watches.position(of: first) == position)
        watches.remove(first, &connections, &context)
        let second = watches.add(.name("jobs/b"), after: nil)
        #expect(watches.position(of: first) == nil && second.slot == first.slot && watches.count == 1)
    }
}
