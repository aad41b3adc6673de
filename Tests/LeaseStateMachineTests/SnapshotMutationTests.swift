import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import TestSupport
import XCTest

/// Loading arbitrary bytes throws an error or returns a valid state machine.
final class SnapshotMutationTests: XCTestCase {
    private static let rounds = searchSize(debug: 100, optimized: 100_000)

    func testLoadingMutatedSnapshotsNeverTraps() {
        for level in 1...Settings.knownLevel { loadMutatedSnapshots(level: level) }
    }

    private func loadMutatedSnapshots(level: UInt64) {
        var random = RandomSource(seed: 26)
        let original = TestLog.varied(level: level).machine.snapshotBytes(chunkBytes: 200)
        let parts = SnapshotBytes(original)
        var (loaded, corrupt, unsupported) = (0, 0, 0)
        for round in 0..<Self.rounds {
            var bytes = original
            if round.isMultiple(of: 3) {
                bytes = MutatedBytesTests.mutated(original, &random)
            } else {
                // Changes the contents of chunks, and corrects all checksums.
                var parts = parts
                for _ in 0..<random.integer(in: 1...2) {
                    let index = random.integer(in: 0...parts.chunks.count - 1)
                    parts.chunks[index].payload = MutatedBytesTests.mutated(parts.chunks[index].payload, &random)
                    if random.chance(1, in: 20) { parts.chunks[index].section = UInt8(random.below(8)) }
                }
                bytes = parts.bytes
            }
            do throws(SnapshotError) {
                let machine = try Self.load(bytes, &random)
                loaded += 1
                let violations = machine.violations()
                if !violations.isEmpty { XCTFail("level \(level), round \(round): \(violations)") }
            } catch {
                switch error {
                case .corrupt: corrupt += 1
                case .unsupported: unsupported += 1
                }
            }
        }
        XCTAssertGreaterThan(loaded, 0)
        XCTAssertGreaterThan(corrupt, Self.rounds / 4)
        XCTAssertGreaterThan(unsupported, 0)
    }

    private static func load(_ bytes: [UInt8], _ random: inout RandomSource) throws(SnapshotError) -> StateMachine {
        var loader = SnapshotLoader(hashSeed: 3)
        var offset = 0
        while offset < bytes.count {
            let count = min(bytes.count - offset, random.integer(in: 1...400))
            try loader.load(bytes.span.bytes.extracting(offset..<offset + count))
            offset += count
        }
        return try loader.finish()
    }
}
