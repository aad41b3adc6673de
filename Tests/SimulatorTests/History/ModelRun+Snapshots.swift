import LeaseModel
import LeaseStateMachine
import LeaseholdBase

@testable import Simulator

/// Snapshots that both state machines are writing, and the expected result.
struct SnapshotsInProgress {
    /// The same state written at once.
    var expected: [UInt8]
    var chunkBytes: Int
    var first: [UInt8] = []
    var second: [UInt8] = []
    var isFirstDone = false
    var isSecondDone = false
    /// Entries since the start of the snapshot.
    var log: [(command: [UInt8]?, stamp: EntryStamp)] = []
}

extension ModelRun {
    /// Sometimes starts a snapshot on both state machines, and continues it in parts of random size. When both are
    /// complete, a state machine loaded from the snapshot replaces the second one.
    mutating func continueSnapshots(_ command: [UInt8]?, _ stamp: EntryStamp) {
        guard var snapshots else {
            if random.chance(1, in: 6) { beginSnapshots() }
            return
        }
        snapshots.log.append((command, stamp))
        if random.chance(1, in: 60) {
            first.abandonSnapshot()
            second.abandonSnapshot()
            coverage.note("snapshot abandoned")
            self.snapshots = nil
            return
        }
        if !snapshots.isFirstDone, random.chance(2, in: 3) {
            snapshots.isFirstDone = first.writeSnapshot(atMost: randomByteCount(), into: &snapshots.first)
        }
        if !snapshots.isSecondDone, random.chance(1, in: 2) {
            snapshots.isSecondDone = second.writeSnapshot(atMost: randomByteCount(), into: &snapshots.second)
        }
        self.snapshots = snapshots
        guard snapshots.isFirstDone, snapshots.isSecondDone else { return }
        self.snapshots = nil
        coverage.note("snapshot")
        if snapshots.first != snapshots.expected {
            differences.append("entry \(index): the snapshot differs from the state")
        }
        if snapshots.second != snapshots.expected { differences.append("entry \(index): the snapshots differ") }
        loadAndReplay(snapshots)
    }

    private mutating func randomByteCount() -> Int { random.integer(in: 1...(random.chance(1, in: 4) ? 2_000 : 150)) }

    private mutating func beginSnapshots() {
        let chunkBytes = random.integer(in: 1...(random.chance(1, in: 2) ? 3_000 : 200))
        var frozen = first
        frozen.beginSnapshot(chunkBytes: chunkBytes)
        var expected: [UInt8] = []
        if !frozen.writeSnapshot(atMost: .max, into: &expected) {
            differences.append("an unlimited part is incomplete")
        }
        first.beginSnapshot(chunkBytes: chunkBytes)
        second.beginSnapshot(chunkBytes: chunkBytes)
        snapshots = SnapshotsInProgress(expected: expected, chunkBytes: chunkBytes)
    }

    /// Loads the snapshot, applies the entries since, and replaces the second state machine.
    private mutating func loadAndReplay(_ taken: SnapshotsInProgress) {
        do throws(SnapshotError) {
            var loaded = try load(taken.expected)
            differences += loaded.violations().map { "loaded: \($0)" }
            var again: [UInt8] = []
            loaded.beginSnapshot(chunkBytes: taken.chunkBytes)
            _ = loaded.writeSnapshot(atMost: 100_000, into: &again)
            if again != taken.expected { differences.append("entry \(index): a snapshot of a snapshot differs") }
            for (command, stamp) in taken.log {
                if let command {
                    try? loaded.apply(command.span.bytes, at: stamp, into: &otherOutput)
                } else {
                    loaded.applyEmpty(at: stamp, into: &otherOutput)
                }
            }
            if loaded.digest != first.digest { differences.append("entry \(index): the loaded state differs") }
            second = loaded
            coverage.note("snapshot loaded")
            if first.marks.contains(.deadlineSaved) { coverage.note("deadline saved") }
            if first.marks.contains(.leaseSaved) { coverage.note("lease saved") }
        } catch {
            differences.append("entry \(index): \(error)")
        }
    }

    private mutating func load(_ bytes: [UInt8]) throws(SnapshotError) -> StateMachine {
        var loader = SnapshotLoader(hashSeed: random.next())
        var offset = 0
        while offset < bytes.count {
            let count = min(bytes.count - offset, random.integer(in: 1...300))
            try loader.load(bytes.span.bytes.extracting(offset..<offset + count))
            offset += count
        }
        return try loader.finish()
    }

    /// Restores a new cluster from the current state.
    mutating func restore() {
        snapshots = nil
        let clock = first.wallTime + .seconds(Int64(random.below(100_000)))
        let isWaived = random.chance(1, in: 2)
        do throws(RestoreError) {
            let base = try first.restore(at: clock, quarantine: isWaived ? .zero : .seconds(86_400))
            if try second.restore(at: clock, quarantine: isWaived ? .zero : .seconds(86_400)) != base {
                differences.append("the bases differ")
            }
            if base.rawValue < index + 1 << 40 { differences.append("the base is too low") }
            index = base.rawValue
        } catch { differences.append("\(error)") }
        model.restore(from: LogIndex(index), at: clock, quarantine: isWaived ? .zero : Limits.ttl.upperBound)
        if first.digest != second.digest { differences.append("the digests of restored states differ") }
        coverage.note("restore")
    }
}
