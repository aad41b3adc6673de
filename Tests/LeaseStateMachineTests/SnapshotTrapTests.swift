import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import TestSupport
import XCTest

final class SnapshotTrapTests: XCTestCase {
    func testTrap38_restartedSnapshotContainsTheNewState() throws {
        var log = TestLog.varied
        var half: [UInt8] = []
        log.machine.beginSnapshot(chunkBytes: 60)
        XCTAssertFalse(log.machine.writeSnapshot(atMost: 300, into: &half))
        log.renew(2, 3)
        log.release(4, 2)
        let expected = log.machine.snapshotBytes(chunkBytes: 60)
        // The second snapshot begins while the first is incomplete. Nothing saved for the first may appear in it.
        log.machine.beginSnapshot(chunkBytes: 60)
        var bytes: [UInt8] = []
        log.renew(5)
        while !log.machine.writeSnapshot(atMost: 100, into: &bytes) { log.renew(6, 7) }
        XCTAssertEqual(bytes, expected)
        XCTAssertNil(log.machine.snapshotInProgress)
        XCTAssertEqual(log.machine.snapshotOverheadBytes, 0)
        // A third snapshot begins immediately.
        XCTAssertNotEqual(log.machine.snapshotBytes(), expected)
        assertEmpty(log.violations)
    }

    func testTrap39_snapshotStateMatchesItsIndexWhileEntriesAreApplied() throws {
        for share in [1, 90, 400] {
            var log = TestLog.varied
            let (index, digest) = (log.machine.appliedIndex, log.machine.digest)
            log.machine.beginSnapshot()
            var bytes: [UInt8] = []
            var claim: UInt64 = 2
            while !log.machine.writeSnapshot(atMost: share, into: &bytes) {
                // Every claim is renewed, changed or ended in turn, while new ones are added.
                switch claim % 4 {
                case 0: log.renew(claim, claim + 1)
                case 1:
                    let update = Update(claim: ClaimReference(id: ClaimID(claim)), value: [UInt8(claim)])
                    log.apply(Command(log.header(7), .update(update)))
                case 2: log.release(claim, 8)
                default: log.acquire("jobs/\(claim)", 9)
                }
                claim = claim % 14 + 1
                log.pulse(after: .milliseconds(50))
            }
            let loaded = try StateMachine(snapshot: bytes)
            XCTAssertEqual(loaded.appliedIndex, index)
            XCTAssertEqual(loaded.digest, digest)
            XCTAssertNotEqual(log.machine.digest, digest)
            assertEmpty(log.violations)
        }
    }

    func testTrap44_chunkLengthHasItsOwnChecksum() {
        let bytes = TestLog.varied.machine.snapshotBytes()
        for length in [0, 5, 1 << 20, UInt32.max] {
            var damaged = bytes
            damaged.overwrite(uint32: length, at: 12)
            var loader = SnapshotLoader(hashSeed: 1)
            // The wrong length is detected from the header, before that many bytes have arrived.
            let reason = "chunk header is damaged"
            assertThrows(SnapshotError.corrupt(section: "position", offset: 0, reason: reason)) {
                try loader.load(damaged.span.bytes.extracting(0..<20))
            }
        }
    }

    func testTrap45_restoresNeverReuseTokens() throws {
        let second: UInt64 = 1_000_000_000
        // The origin of the state: an old cluster, a recently restored one, or one that was just restored.
        for (last, wall) in [(900, 100), (1 << 51, 1_700_000_000), (3 << 50, 1_700_000_000)] as [(UInt64, UInt64)] {
            var machine = StateMachine()
            var output = ApplyOutput()
            let stamp = EntryStamp(
                index: LogIndex(last), logTime: LogTime(1), wallTime: WallTime(wall * second))
            machine.applyEmpty(at: stamp, into: &output)
            var bases: [UInt64] = []
            for moment in [wall, wall + 1, wall + 100, 1_750_000_000] {
                var restored = machine
                let base = try restored.restore(at: WallTime(moment * second), quarantine: .seconds(86_400)).rawValue
                XCTAssertEqual(restored.appliedIndex.rawValue, base)
                XCTAssertGreaterThanOrEqual(base, last + 1 << 40)
                XCTAssertGreaterThanOrEqual(base, moment << 20)
                // The distance that a cluster would cover at a million entries per second.
                if let before = bases.last { XCTAssertGreaterThanOrEqual(base, before + 1 << 20) }
                bases.append(base)
            }
            var early = machine
            assertThrows(RestoreError.self) { try early.restore(at: WallTime(1), quarantine: .seconds(86_400)) }
            XCTAssertEqual(early.digest, machine.digest, "a refused restore has no effect")
        }
        var exhausted = StateMachine()
        var output = ApplyOutput()
        let stamp = EntryStamp(index: LogIndex(.max - 5), logTime: .zero, wallTime: .zero)
        exhausted.applyEmpty(at: stamp, into: &output)
        assertThrows(RestoreError.exhausted) { try exhausted.restore(at: .zero, quarantine: .seconds(86_400)) }
    }

    func testTrap45_restoredClusterIssuesHigherTokens() throws {
        var log = TestLog.varied
        let tokens = log.index
        log.index = try log.machine.restore(at: WallTime(1_750_000_000_000_000_000), quarantine: .zero).rawValue
        guard case .acquired(_, .holding(let token, _)) = log.acquire("new", 30) else {
            XCTFail("the acquire was not granted")
            return
        }
        XCTAssertGreaterThan(token.rawValue, tokens + 1 << 40)
        XCTAssertGreaterThan(token.rawValue, 1_750_000_000 << 20)
        assertEmpty(log.violations)
    }
}
