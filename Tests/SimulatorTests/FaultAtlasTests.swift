import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import Simulator
import TestSupport
import XCTest

/// Which data may be damaged, and how nodes react.
final class FaultAtlasTests: XCTestCase {
    /// The recovered log.
    struct RecoveredLog: JournalVisitor, Equatable {
        var entries: [UInt64] = []
        var term = Term.zero
        mutating func visitHardState(term: Term, votedFor: NodeID?) { self.term = term }
        mutating func visitEntry(_ header: EntryHeader, payload: RawSpan) -> Bool {
            entries.append(header.index.rawValue)
            return true
        }
        mutating func visitTruncation(after index: LogIndex) {
            entries.removeAll { $0 > index.rawValue }
        }
        mutating func visitCommitIndex(_ index: LogIndex) {}
    }

    private static let configuration: JournalConfiguration = {
        var configuration = JournalConfiguration()
        configuration.segmentBytes = 4096
        return configuration
    }()

    private func recover(_ disk: inout SimulatedDisk) throws(JournalError) -> (Journal, RecoveredLog) {
        var found = RecoveredLog()
        let journal = try Journal.recover(
            from: &disk, node: NodeID(2), configuration: Self.configuration, seed: 2, visitor: &found)
        return (journal, found)
    }

    /// A journal with several segments.
    private func makeJournal(batches: Int, sealed: Bool) throws -> (SimulatedDisk, RecoveredLog) {
        var disk = SimulatedDisk(choices: SeededChoices(seed: 1), nodeIndex: 1)
        try JournalDirectory.initialize(
            on: &disk, identity: DirectoryIdentity(node: NodeID(2), incarnation: Incarnation(8)),
            configuration: Self.configuration, seed: 1)
        var (journal, found) = try recover(&disk)
        var effects: [DiskEffect] = []
        func settle(_ now: Int64) {
            while !effects.isEmpty {
                let (completion, _) = disk.perform(effects.removeFirst(), batch: journal.batchBytes)
                _ = journal.handleCompletion(completion, now: .zero + .milliseconds(now), into: &effects)
            }
        }
        for number in 1...UInt64(batches) {
            journal.beginAppend(
                number: PersistNumber(number), issuedIn: Term(1), hardState: number == 1 ? (Term(1), nil) : nil,
                truncateAfter: nil, commitIndex: .zero)
            let payload = [UInt8](repeating: UInt8(truncatingIfNeeded: number), count: 30 + Int(number) * 7 % 200)
            journal.appendEntry(
                EntryHeader(
                    index: LogIndex(number), term: Term(1), logTime: LogTime(number), wallTime: WallTime(1),
                    kind: .command, payloadCount: payload.count), payload: payload.span.bytes)
            found.entries.append(number)
            journal.submit(now: .zero, into: &effects)
            settle(0)
        }
        found.term = Term(1)
        if sealed {
            journal.tick(now: .zero + .milliseconds(50), into: &effects)
            settle(50)
        }
        disk.endProcess()
        return (disk, found)
    }

    func testDamagedNodeReportsItAndOthersKeepTheirData() throws {
        try skipUnlessOptimized()
        forEachCase([DamageKind.rot, .lostWrite, .misdirectedWrite], [false, true]) {
            (kind: DamageKind, sealed: Bool) in
            let (whole, expected) = try makeJournal(batches: 60, sealed: sealed)
            var (reported, harmless, refused) = (0, 0, 0)
            for seed in 0..<100 as Range<UInt64> {
                var disk = SimulatedDisk(choices: SeededChoices(seed: seed), nodeIndex: 1)
                disk.copyContents(of: whole)
                var atlas = FaultAtlas(protecting: [0, 2])
                guard disk.damage(kind, isVisible: seed % 2 == 0, isIdle: sealed, &atlas, at: 5) else {
                    refused += 1
                    continue
                }
                try require(disk.isDamaged)
                try requireEqual(atlas.isDamaged(1), !atlas.entries.isEmpty)
                var repaired = disk.durableCopy(repaired: true)
                try requireEqual(try recover(&repaired).1, expected)
                disk.losePower()
                do throws(JournalError) {
                    let found = try recover(&disk).1
                    harmless += 1
                    XCTAssertEqual(found, expected, "seed \(seed): \(atlas.entries)")
                    XCTAssertFalse(atlas.isDamaged(1), "seed \(seed): \(atlas.entries)")
                } catch {
                    reported += 1
                    try require(atlas.explains(error, of: 1), "seed \(seed): \(error) \(atlas.entries)")
                    try require(!atlas.explains(error, of: 0))
                }
            }
            XCTAssertGreaterThan(reported, 40, "\(reported) reported, \(harmless) harmless, \(refused) refused")
            XCTAssertLessThan(refused, 10, "\(reported) reported, \(harmless) harmless, \(refused) refused")
            XCTAssertEqual((harmless > 8), (kind == .rot))
        }
    }

    func testMajorityIsNeverDamaged() throws {
        let (whole, expected) = try makeJournal(batches: 20, sealed: true)
        for seed in 0..<100 as Range<UInt64> {
            var disk = SimulatedDisk(choices: SeededChoices(seed: seed), nodeIndex: 1)
            disk.copyContents(of: whole)
            var atlas = FaultAtlas(protecting: [0, 1])
            for kind in DamageKind.allCases {
                let isHit = disk.damage(kind, isVisible: true, &atlas, at: 5)
                try require(!isHit || kind == .rot)
            }
            try require(atlas.entries.isEmpty)
            disk.losePower()
            try requireEqual(try recover(&disk).1, expected)
        }
    }

    func testOnlyBatchIsNotDamagedBeforeItsSyncMarker() throws {
        for sealed in [false, true] {
            let (whole, _) = try makeJournal(batches: 1, sealed: sealed)
            var hits = 0
            for seed in 0..<100 as Range<UInt64> {
                var disk = SimulatedDisk(choices: SeededChoices(seed: seed), nodeIndex: 1)
                disk.copyContents(of: whole)
                var atlas = FaultAtlas(protecting: [0, 2])
                if disk.damage(.lostWrite, isVisible: true, isIdle: sealed, &atlas, at: 5) { hits += 1 }
            }
            XCTAssertEqual((hits > 0), sealed)
        }
    }

    /// The new directory has files with the same names. Their damage must not be expected again.
    func testWipeRemovesRecordedDamage() throws {
        let (whole, _) = try makeJournal(batches: 60, sealed: true)
        var disk = SimulatedDisk(choices: SeededChoices(seed: 1), nodeIndex: 1)
        disk.copyContents(of: whole)
        var atlas = FaultAtlas(protecting: [0, 2])
        XCTAssertTrue(disk.damage(.lostWrite, isVisible: true, &atlas, at: 5))
        XCTAssertTrue(atlas.isDamaged(1))
        let file = try XCTUnwrap(atlas.entries.first?.file)
        XCTAssertTrue(disk.damage(.wipe, isVisible: true, &atlas, at: 6))
        XCTAssertEqual(atlas.entries.map(\.kind), [.wipe])
        XCTAssertFalse(atlas.explains(.corrupt(file: file, offset: 0, reason: ""), of: 1))
    }

    /// Otherwise a journal without a sync marker would never be tested.
    func testIdleNodeMustDetectDamageToItsLastBatch() throws {
        let (whole, _) = try makeJournal(batches: 1, sealed: false)
        var hits = 0
        for seed in 0..<100 as Range<UInt64> {
            var disk = SimulatedDisk(choices: SeededChoices(seed: seed), nodeIndex: 1)
            disk.copyContents(of: whole)
            var atlas = FaultAtlas(protecting: [0, 2])
            if disk.damage(.lostWrite, isVisible: true, isIdle: true, &atlas, at: 5) { hits += 1 }
        }
        XCTAssertGreaterThan(hits, 50)
    }

    func testWipeRemovesEverythingAndIsRecorded() throws {
        var (disk, _) = try makeJournal(batches: 5, sealed: true)
        var atlas = FaultAtlas(protecting: [0, 2])
        XCTAssertTrue(disk.damage(.wipe, isVisible: true, &atlas, at: 5))
        assertEmpty(disk.fileNames)
        XCTAssertTrue(atlas.isDamaged(1))
        XCTAssertFalse(atlas.isDamaged(0))
    }
}
