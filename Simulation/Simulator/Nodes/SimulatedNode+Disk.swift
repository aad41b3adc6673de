import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica

/// The server's disk driver: one thread for each queue of effects.
extension SimulatedNode {
    func submit(_ effect: DiskEffect, _ world: World) {
        let queue = effect.queue.rawValue
        driver.diskJobs[queue].append((effect, running?.inPlace { $0.journal.copiedBytes(of: effect) } ?? []))
        if driver.diskJobs[queue].count == 1 { beginJob(effect, world) }
    }

    private func beginJob(_ effect: DiskEffect, _ world: World) {
        let end = world.now + disk.duration(of: effect, at: world.now)
        world.eventQueue.schedule(.disk(processIndex, startCount: startCount, effect), at: end)
    }

    /// A disk thread has finished an operation.
    func handleThreadCompletion(_ effect: DiskEffect, _ world: World) {
        let until = max(disk.blockedUntil(effect), suspensionCount > 0 ? pausedUntil : 0)
        if until > world.now {
            return world.eventQueue.schedule(.disk(processIndex, startCount: startCount, effect), at: until + 1_000)
        }
        let queue = effect.queue.rawValue
        let (completion, read) = disk.perform(effect, bytes: driver.diskJobs[queue].removeFirst().bytes)
        world.record(.disk, processIndex) {
            "\(DiskDescription.describe(effect.operation)), \(DiskDescription.describe(completion.result))"
        }
        if disk.isCrashDue { return world.crash(self, losingPower: disk.isPowerLossDue) }
        if case .sync = effect.operation, effect.queue == .batches { syncedAt = reading(at: world.now).monotonic }
        if case .read = effect.operation {
            driver.completions.append((completion, read))
        } else {
            driver.completions.append((completion, nil))
        }
        let next = driver.diskJobs[queue].first?.effect
        if next == nil || !effect.operation.isPreparation { world.deliver(.diskCompleted, to: self) }
        if let next { beginJob(next, world) }
    }
}
