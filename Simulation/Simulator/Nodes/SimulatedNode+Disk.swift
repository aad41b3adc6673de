import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica

/// The server's disk driver: some operations block the event loop, others run on threads.
extension SimulatedNode {
    func submit(_ effect: DiskEffect, _ world: World) {
        switch driver.placement.assignThread(to: effect) {
        case .loop: runOnLoop(effect, disk.duration(of: effect, at: world.now), world)
        case .syncThread:
            driver.syncStartedAt = reading(at: world.now).monotonic
            driver.threadedSync = effect.number
            runOnThread(effect, busyUntil: &driver.batchBusyUntil, world)
        case .backgroundThread: runOnThread(effect, busyUntil: &driver.auxiliaryBusyUntil, world)
        }
    }

    /// A thread starts the operation when it is free. A stall that has ended by then is not applied again.
    private func runOnThread(_ effect: DiskEffect, busyUntil: inout UInt64, _ world: World) {
        let begin = max(busyUntil, world.now)
        busyUntil = begin + disk.duration(of: effect, at: begin)
        world.eventQueue.schedule(.disk(processIndex, startCount: startCount, effect), at: busyUntil)
    }

    /// The event loop waits for syncs and other slow operations, and accumulates the time of short ones.
    private func runOnLoop(_ effect: DiskEffect, _ time: UInt64, _ world: World) {
        if case .sync = effect.operation {
            // Followers write to disk in parallel.
            sendPackets(world)
            driver.pendingDelay += max(busyUntil, world.now) - world.now
            driver.syncStartedAt = reading(at: world.now + driver.pendingDelay).monotonic
            driver.pendingDelay += time
        } else {
            driver.pendingDelay += time
            guard driver.pendingDelay > NodeDriver.maxPendingDelay else { return completeOnLoop(effect, world) }
        }
        driver.blockingEffect = effect
        world.stall(self, for: driver.pendingDelay)
        driver.pendingDelay = 0
    }

    /// A disk thread has finished an operation.
    func handleThreadCompletion(_ effect: DiskEffect, _ world: World) {
        let until = max(disk.blockedUntil(effect), suspensionCount > 0 ? pausedUntil : 0)
        if until > world.now {
            return world.eventQueue.schedule(.disk(processIndex, startCount: startCount, effect), at: until + 1_000)
        }
        let (completion, _) = disk.perform(effect, bytes: [])
        world.record(.disk, processIndex) {
            "\(DiskDescription.describe(effect.operation)), \(DiskDescription.describe(completion.result))"
        }
        if disk.isCrashDue { return world.crash(self, losingPower: disk.isPowerLossDue) }
        if effect.number == driver.threadedSync { syncedAt = reading(at: world.now).monotonic }
        world.deliver(.disk(completion), to: self)
    }

    func completeOnLoop(_ effect: DiskEffect, _ world: World) {
        var bytes: [UInt8] = []
        if let running { bytes = running.inPlace { $0.journal.copiedBytes(of: effect) } }
        let (completion, read) = disk.perform(effect, bytes: bytes)
        world.record(.disk, processIndex) {
            "\(DiskDescription.describe(effect.operation)), \(DiskDescription.describe(completion.result))"
        }
        if disk.isCrashDue { return world.crash(self, losingPower: disk.isPowerLossDue) }
        switch effect.operation {
        case .sync:
            syncedAt = reading(at: world.now).monotonic
            driver.placement.recordSyncDuration(syncedAt - driver.syncStartedAt)
            driver.completions.append((completion, nil))
        case .read: driver.completions.append((completion, read))
        default: driver.completions.append((completion, nil))
        }
    }
}
