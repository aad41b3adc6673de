package import LeaseholdBase

/// The accepted connections of a listener whose caller is not known yet, from the oldest.
///
/// All operations take O(n) and do not allocate, so a flood of connections costs microseconds each.
package struct PendingHandshakes {
    private struct Entry {
        let id: ConnectionID
        let source: NetworkSource
        let hasReserve: Bool
        /// The sum of the connections in each network of the source.
        var crowding: Int
    }

    private var entries: [Entry] = []

    /// How many connections of a member or a known client are closed last. A node needs one.
    private static var reservedCount: Int { 4 }

    package init() {}

    package var count: Int { entries.count }

    package mutating func insert(_ id: ConnectionID, from source: NetworkSource, hasReserve: Bool) {
        let others = changeCrowding(around: source, by: 1)
        entries.append(
            Entry(id: id, source: source, hasReserve: hasReserve, crowding: others + NetworkSource.levelCount))
    }

    package mutating func remove(_ id: ConnectionID) {
        guard let index = entries.firstIndex(where: { $0.id == id }) else { return }
        _ = changeCrowding(around: entries.remove(at: index).source, by: -1)
    }

    /// Returns the crowding that the entries cause for the source.
    private mutating func changeCrowding(around source: NetworkSource, by change: Int) -> Int {
        var (total, index) = (0, 0)
        // A range is several times slower in debug builds.
        while index < entries.count {
            let levels = source.sharedLevels(with: entries[index].source)
            entries[index].crowding += change * levels
            total += levels
            index += 1
        }
        return total
    }

    /// The connection to close at the limit. It belongs to the most crowded source, so no source can lock out another.
    ///
    /// If most connections of that source wait for this side, it is the oldest of those, whose turn comes last.
    /// Otherwise it is the oldest one that waits for the other side.
    package func victim(isWaitingForTurn: (ConnectionID) -> Bool) -> ConnectionID? {
        guard let source = mostCrowdedSource else { return nil }
        var (oldestSilent, oldestWaiting): (ConnectionID?, ConnectionID?) = (nil, nil)
        var waitingMajority = 0
        for entry in entries where entry.source == source {
            if isWaitingForTurn(entry.id) {
                (oldestWaiting, waitingMajority) = (oldestWaiting ?? entry.id, waitingMajority + 1)
            } else {
                (oldestSilent, waitingMajority) = (oldestSilent ?? entry.id, waitingMajority - 1)
            }
        }
        return waitingMajority > 0 ? oldestWaiting : oldestSilent
    }

    private var mostCrowdedSource: NetworkSource? {
        var (stranger, known): (Entry?, Entry?) = (nil, nil)
        for entry in entries {
            if entry.hasReserve {
                if entry.crowding > known?.crowding ?? 0 { known = entry }
            } else if entry.crowding > stranger?.crowding ?? 0 {
                stranger = entry
            }
        }
        guard let stranger, let known else { return (stranger ?? known)?.source }
        let isBeyondReserve = entries.count { $0.source == known.source } > Self.reservedCount
        return isBeyondReserve && known.crowding > stranger.crowding ? known.source : stranger.source
    }
}
