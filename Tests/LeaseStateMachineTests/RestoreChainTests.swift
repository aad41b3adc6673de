import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import TestSupport
import XCTest

/// Nested restores, and restores of older backups. No token is ever issued twice.
final class RestoreChainTests: XCTestCase {
    /// A wall-clock time in milliseconds after 2025-06-15.
    private static func clock(_ milliseconds: UInt64) -> WallTime {
        WallTime((1_750_000_000_000 + milliseconds) * 1_000_000)
    }

    /// The maximum time until the next event, in seconds.
    private static let steps: [UInt64] = [2, 60, 7_200, 2_000_000]

    /// The state of a cluster as of an entry.
    private static func backup(_ machine: StateMachine, at index: UInt64, _ milliseconds: UInt64) -> StateMachine {
        var (machine, output) = (machine, ApplyOutput())
        let stamp = EntryStamp(index: LogIndex(index), logTime: machine.logTime, wallTime: clock(milliseconds))
        machine.applyEmpty(at: stamp, into: &output)
        return machine
    }

    private static func restored(_ backup: StateMachine, at milliseconds: UInt64) throws -> StateMachine {
        var machine = backup
        _ = try machine.restore(at: clock(milliseconds), quarantine: .zero)
        return machine
    }

    /// A day, an hour and ten seconds.
    func testTrap45_oldBackupRestoredAfterNestedRestoresBeginsAboveThem() {
        forEachCase([86_400_000, 3_600_000, 10_000] as [UInt64]) { wait in
            let old = Self.backup(StateMachine(), at: 4_000, 0)
            let first = try Self.restored(old, at: 60_000)
            let saved = Self.backup(first, at: first.appliedIndex.rawValue + 100_000, 160_000)
            let second = try Self.restored(saved, at: 200_000)
            XCTAssertGreaterThan(second.appliedIndex, saved.appliedIndex)
            // The second cluster commits at an impossible rate. Then only the old backup is left.
            let last = second.appliedIndex.rawValue + wait * 1_000
            let third = try Self.restored(old, at: 200_000 + wait)
            XCTAssertGreaterThan(third.appliedIndex.rawValue, last)
        }
    }

    func testTrap45_restoreOfAnEmptyBackupBeginsAtTheClock() throws {
        let first = try Self.restored(Self.backup(StateMachine(), at: 9, 0), at: 1_000)
        let at = try Self.restored(first, at: 1_000)
        XCTAssertEqual(at.appliedIndex, first.appliedIndex.next)
        let later = try Self.restored(first, at: 2_000)
        XCTAssertEqual(later.appliedIndex.rawValue, first.appliedIndex.rawValue + 1 << 20)
    }

    func testTrap45_smallClockDifferencesDoNotMoveTheBaseAheadOfTheClock() throws {
        let old = Self.backup(StateMachine(), at: 9, 0)
        let first = try Self.restored(old, at: 3_600_000)
        // Half an hour behind the machine that restored the first backup.
        let saved = Self.backup(first, at: first.appliedIndex.rawValue + 1_000, 1_800_000)
        let second = try Self.restored(saved, at: 3_700_000)
        let third = try Self.restored(old, at: 3_600_000 + 3_600_000)
        XCTAssertGreaterThan(second.appliedIndex, saved.appliedIndex)
        XCTAssertGreaterThan(third.appliedIndex, second.appliedIndex)
    }

    func testTrap45_everyRestoreInAChainBeginsAboveAllEarlierClusters() {
        forEachCase(1...20 as ClosedRange<UInt64>) { seed in
            var random = RandomSource(seed: seed)
            var milliseconds: UInt64 = 0
            // A cluster: its initial or restored state, and when it began.
            var clusters: [(machine: StateMachine, since: UInt64)] = [(Self.backup(StateMachine(), at: 1, 0), 0)]
            var backups = [clusters[0].machine]
            // The highest index that a cluster could have reached by now, at a million entries per second.
            func most(_ cluster: (machine: StateMachine, since: UInt64)) -> UInt64 {
                cluster.machine.appliedIndex.rawValue + (milliseconds - cluster.since) * 1_000
            }
            for _ in 0..<60 {
                milliseconds += random.below(Self.steps[Int(random.below(4))] * 1_000) + 1
                if random.chance(2, in: 3) {
                    let cluster = clusters[Int(random.below(UInt64(clusters.count)))]
                    let first = cluster.machine.appliedIndex.rawValue
                    let index = first + 1 + random.below(most(cluster) - first + 1)
                    backups.append(Self.backup(cluster.machine, at: index, milliseconds))
                } else {
                    let backup = backups[Int(random.below(UInt64(backups.count)))]
                    let machine = try Self.restored(backup, at: milliseconds)
                    for other in clusters { try require(machine.appliedIndex.rawValue > most(other)) }
                    clusters.append((machine, milliseconds))
                    if random.chance(1, in: 2) { backups.append(machine) }
                }
            }
            XCTAssertGreaterThan(clusters.count, 5)
            XCTAssertGreaterThan(backups.count, 20)
        }
    }
}
