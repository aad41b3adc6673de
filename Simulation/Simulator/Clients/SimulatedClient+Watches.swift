import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire

/// Clients watch leases during the whole run. Each remembers its position, as if on disk, and resumes from there after
/// a restart.
extension SimulatedClient {
    /// A watch that survives restarts of the client.
    struct ClientWatch {
        var check: WatchCheck
        /// Identifies the watch in the current core.
        var handle: WatchHandle?
        /// When the core was asked for the watch, in true time.
        var requestedAt: UInt64 = 0
    }

    /// The scopes match the names that clients use.
    private static let scopes: [WatchScope] = [.prefix(""), .name("name-0"), .prefix("name-"), .prefix("name-1")]
    private static let recordScopes: [WatchScope] = [.records(prefix: ""), .record("name-0")]

    /// Starts or resumes the watches after the client was started.
    func startWatches(_ world: World, _ now: MonotonicTime) {
        guard let plan = world.plan.watching, self !== world.probeClient else { return }
        let scopes = Self.scopes + (world.plan.records == nil ? [] : Self.recordScopes)
        while watches.count < plan.watches {
            watches.append(ClientWatch(check: WatchCheck(scopes[(number + watches.count) % scopes.count])))
        }
        for index in watches.indices {
            let watcher = watches[index].check
            watches[index].requestedAt = world.now
            watches[index].handle = try? core?.watch(watcher.scope, after: watcher.position, now: now)
        }
    }

    func handleWatchEvent(_ update: WatchUpdate, of handle: WatchHandle, _ world: World) {
        guard let index = watches.firstIndex(where: { $0.handle == handle }) else { return }
        switch update {
        case .begins(let position, let isResync):
            watches[index].check.begin(
                after: position, isResync: isResync, world.checks.watchLedger, by: label, &world.findings)
        case .events(let range):
            for event in core?.watchedEvents[range] ?? [] {
                watches[index].check.checkEvent(event, world.checks.watchLedger, by: label, &world.findings)
            }
        case .refused(let error):
            if case .denied(let identity, let right, let name, _) = error, world.plan.identities?.rightsInterval != nil
            {
                recordRights(.denied(identity: identity, right, name: name), since: watches[index].requestedAt, world)
                return retryWatch(index, world)
            }
            world.violate(.watchesAreComplete, by: label, "cannot watch: \(error)", "the name is valid")
        }
    }

    /// Resumes a watch that was denied, until the client has the right to it.
    private func retryWatch(_ index: Int, _ world: World) {
        watches[index].handle = nil
        let expectedStartCount = startCount
        world.schedule(after: .milliseconds(500)) { [unowned self, unowned world] in
            guard isUp, self.startCount == expectedStartCount, !isStopping, watches[index].handle == nil else { return }
            let watcher = watches[index].check
            watches[index].requestedAt = world.now
            watches[index].handle = try? core?.watch(
                watcher.scope, after: watcher.position, now: steadyNow(world))
            world.scheduleTurn(self)
        }
    }

    /// Saves the position of each watch at the end of a turn.
    func saveWatchPositions(_ world: World) {
        for index in watches.indices {
            guard let handle = watches[index].handle, let position = core?.mutate({ $0.position(of: handle) }) else {
                continue
            }
            watches[index].check.checkProgress(to: position, world.checks.watchLedger, by: label, &world.findings)
        }
    }

    func hasReceivedAllEvents(_ world: World) -> Bool {
        !isUp || watches.allSatisfy { $0.handle == nil || !$0.check.hasUndeliveredEvents(world.checks.watchLedger) }
    }
}
