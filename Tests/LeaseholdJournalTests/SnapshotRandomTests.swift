import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import TestSupport
import XCTest

/// Random operations on local and received snapshots, with power failures at any point.
final class SnapshotRandomTests: XCTestCase {
    private static let seeds: UInt64 = searchSize(debug: 3, optimized: 1_500)

    func testAcknowledgedStateSurvivesRandomOperations() throws {
        var (taken, installed, starts) = (0, 0, 0)
        for seed in 0..<Self.seeds {
            var random = RandomSource(seed: seed)
            var harness = try JournalHarness.initialized(segmentBytes: 1024, tail: random.chance(1, in: 2) ? 0 : 2_000)
            var term: UInt64 = 1
            for _ in 0..<60 {
                switch random.below(12) {
                case 0...4: harness.append(random.integer(in: 1...4), bytes: random.integer(in: 0...90), term: term)
                case 5: truncate(&harness, &term, &random)
                case 6: harness.takeSnapshot(at: random.chance(1, in: 2) ? nil : harness.journal.lastIndex.previous)
                case 7:
                    if install(&harness, &term, &random) { installed += 1 }
                case 8: harness.wait()
                default: harness.submit()
                }
                for _ in 0..<random.integer(in: 0...12) { _ = harness.performOne() }
                try requireEqual(harness.violations, [], "seed \(seed)")
                guard random.chance(1, in: 12) else { continue }
                try losePower(&harness, &random, seed)
                starts += 1
                if harness.journal.snapshot != nil { taken += 1 }
            }
        }
        XCTAssertGreaterThan(taken, Int(Self.seeds) * 2 / 3)
        XCTAssertGreaterThan(installed, Int(Self.seeds) * 2 / 3)
        XCTAssertGreaterThan(starts, Int(Self.seeds) * 10 / 3)
    }

    /// Truncates entries that no snapshot covers, in a new term.
    private func truncate(_ harness: inout JournalHarness, _ term: inout UInt64, _ random: inout RandomSource) {
        let lowest = harness.journal.lastSnapshotIndex
        let last = harness.journal.lastIndex
        guard last > lowest else { return }
        term += 1
        let after = lowest + random.below(last - lowest + 1)
        harness.append(Request(term: Term(term), votedFor: NodeID(1), truncateAfter: after))
    }

    private func install(_ harness: inout JournalHarness, _ term: inout UInt64, _ random: inout RandomSource) -> Bool {
        let index = harness.journal.lastIndex + 1 + random.below(30)
        guard harness.receive(index, Term(term + 1)) == .complete else { return false }
        harness.performAll()
        term += 1
        harness.append(Request(term: Term(term), votedFor: nil))
        harness.install(index, Term(term), resetsLog: true)
        return true
    }

    private func losePower(_ harness: inout JournalHarness, _ random: inout RandomSource, _ seed: UInt64) throws {
        let images = harness.disk.crashImages(.coarse)
        let allowed = harness.states[Int(harness.journal.flushed.rawValue)...Int(harness.journal.submitted.rawValue)]
        if !images.isEmpty, random.chance(4, in: 5) { harness.disk = images[random.integer(in: 0...images.count - 1)] }
        try harness.reopen(seed: random.next())
        harness.journal.setCluster(JournalHarness.cluster)
        try require(
            allowed.contains { harness.last.isState(of: $0) },
            "seed \(seed): base \(String(describing: harness.last.base?.id)), \(harness.last.entries.count) entries")
        try requireEqual(harness.journal.violations(), [])
    }
}
