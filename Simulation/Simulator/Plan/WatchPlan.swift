import DiskSimulator
import LeaseholdBase

/// What clients watch, and how many events nodes keep. The limits are so small that some watches must start over.
package struct WatchPlan: Codable, Hashable, Sendable {
    /// Number of watches per client.
    package var watches = 2
    /// Size of the events that a node keeps, in bytes.
    package var eventBytes = 64 << 10
    /// Unacknowledged bytes after which a node stops sending to a client.
    package var windowBytes = 8 << 10

    /// Creates the default plan.
    package init() {}

    /// The valid ranges in a replay file.
    var rangeChecks: [RangeCheck] {
        [
            RangeCheck("watching.watches", watches, 0...100),
            RangeCheck("watching.eventBytes", eventBytes, 1_024...1 << 30),
            RangeCheck("watching.windowBytes", windowBytes, 1...1 << 30),
        ]
    }
}

extension Plan {
    /// Half of the runs have watches. They use their own random source, so the rest of the plan does not change.
    mutating func drawWatches() {
        var random = choices.randomSource(.plan, 2)
        guard random.chance(1, in: 2) else { return }
        var watching = WatchPlan()
        watching.watches = random.integer(in: 1...4)
        watching.eventBytes = 12 << (10 + random.integer(in: 0...5))
        // A client acknowledges a small window once per second. All kept events must arrive within 15 seconds.
        watching.windowBytes = max(1 << random.integer(in: 10...15), watching.eventBytes / 16)
        self.watching = watching
    }
}
