import LeaseholdBase
import LeaseholdJournal
import Raft
import Simulator
import Testing

/// Damage to stored data is reported with file and offset. It is only truncated if no acknowledged data can be
/// affected.
struct DamageTests {
    static let segmentBytes = 1024

    /// Creates a journal of a dozen batches in several segments, with at least three in the last one.
    static func journal(hasSyncMarker: Bool) throws -> Rig {
        var rig = try Rig(segmentBytes: segmentBytes)
        rig.append(Request(term: Term(1), votedFor: NodeID(1)))
        rig.flush()
        for step in 0..<14 {
            rig.append(1 + step % 3, bytes: 10 + step)
            rig.flush()
        }
        if hasSyncMarker { rig.wait() }
        return rig
    }

    /// Returns the byte ranges of the batches in a segment.
    static func batches(_ disk: SimulatedDisk, _ name: String) -> [Range<Int>] {
        var disk = disk
        var found: [Range<Int>] = []
        var isInside = false
        guard var inspector = try? JournalInspector(on: &disk) else { return [] }
        while let item = inspector.next(on: &disk) {
            switch item {
            case .segment(let segment, _, _): isInside = segment == name
            case .batch(let batch, let offset) where isInside: found.append(offset..<offset + batch.totalCount)
            default: break
            }
        }
        return found
    }

    @Test(arguments: [false, true]) func flippedBitsNeverLoseAcknowledgedDataSilently(hasSyncMarker: Bool) throws {
        let rig = try Self.journal(hasSyncMarker: hasSyncMarker)
        let last = rig.journal.segments[rig.journal.segments.count - 1]
        let tail = try #require(Self.batches(rig.disk, last.name).last)
        var (reported, truncated, intact) = (0, 0, 0)
        for segment in rig.journal.segments {
            // Every field has at least three bytes.
            for position in stride(from: 0, to: segment.size, by: 3) {
                var disk = rig.disk
                disk.overwriteDurably(segment.name) { $0[position] ^= 1 << UInt8(position % 8) }
                do {
                    let found = try recovered(from: disk, segmentBytes: Self.segmentBytes)
                    if found == rig.last {
                        intact += 1
                        // Neither a sync marker nor the space after the last batch contains data.
                        try #require(
                            position >= segment.end || hasSyncMarker && segment == last && tail.contains(position))
                    } else {
                        truncated += 1
                        try #require(
                            !hasSyncMarker && segment == last && tail.contains(position) && found == rig.states[14])
                    }
                } catch let error as JournalError {
                    reported += 1
                    guard case .corrupt(let file, let offset, _) = error else {
                        Issue.record("\(error)")
                        continue
                    }
                    try #require(file == segment.name && offset <= position && position < segment.end)
                }
            }
        }
        #expect(
            reported > 300 && intact > 150 && (truncated > 30) == !hasSyncMarker,
            "\(reported) reported, \(truncated) truncated, \(intact) intact")
    }

    @Test func fileTruncatedInItsLastBatchIsRecovered() throws {
        let rig = try Self.journal(hasSyncMarker: false)
        let last = rig.journal.segments[rig.journal.segments.count - 1]
        let tail = try #require(Self.batches(rig.disk, last.name).last)
        for position in tail {
            var (shortened, zeroed) = (rig.disk, rig.disk)
            shortened.overwriteDurably(last.name) { $0.removeLast($0.count - position) }
            zeroed.overwriteDurably(last.name) { bytes in for rest in position..<bytes.count { bytes[rest] = 0 } }
            #expect(try recovered(from: shortened, segmentBytes: Self.segmentBytes) == rig.states[14])
            // The last bytes are padding, so they may already be zero.
            let isWhole = zeroed.contents(last.name) == rig.disk.contents(last.name)
            #expect(!isWhole || position >= tail.upperBound - 7)
            #expect(
                try recovered(from: zeroed, segmentBytes: Self.segmentBytes) == (isWhole ? rig.last : rig.states[14]))
        }
    }

    @Test func earlierSegmentsAreNeverTruncated() throws {
        let rig = try Self.journal(hasSyncMarker: true)
        for segment in rig.journal.segments.dropLast() {
            let tail = try #require(Self.batches(rig.disk, segment.name).last)
            for position in [tail.lowerBound, tail.lowerBound + 40, tail.lowerBound + 100] {
                var (shortened, zeroed) = (rig.disk, rig.disk)
                shortened.overwriteDurably(segment.name) { $0.removeLast($0.count - position) }
                zeroed.overwriteDurably(segment.name) { bytes in for rest in position..<bytes.count { bytes[rest] = 0 }
                }
                for disk in [shortened, zeroed] {
                    let error = try error(of: disk)
                    guard case .corrupt(segment.name, tail.lowerBound, _) = error else {
                        Issue.record("\(error)")
                        continue
                    }
                }
            }
        }
    }

    @Test func missingSegmentIsCorruption() throws {
        let rig = try Self.journal(hasSyncMarker: true)
        for segment in rig.journal.segments.dropLast() {
            var disk = rig.disk
            disk.hide(segment.name)
            guard case .corrupt = try error(of: disk) else {
                Issue.record("\(segment.name) is not missed")
                continue
            }
        }
        var none = rig.disk
        for segment in rig.journal.segments { none.hide(segment.name) }
        #expect(try error(of: none).code == "journal_corrupt")
        var nameless = rig.disk
        nameless.hide("identity")
        #expect(try error(of: nameless).code == "journal_corrupt")
    }

    @Test func duplicateSegmentIsCorruption() throws {
        let rig = try Self.journal(hasSyncMarker: true)
        for segment in rig.journal.segments {
            var disk = rig.disk
            let name =
                "journal/\(hexadecimal(segment.header.firstIndex.rawValue))-\(hexadecimal(segment.header.firstBatch)).seg"
            disk.link(segment.name, as: name)
            guard case .corrupt = try error(of: disk) else {
                Issue.record("\(segment.name) is taken twice")
                continue
            }
            var misnamed = rig.disk
            misnamed.link(segment.name, as: "journal/00000000000000ff.seg")
            guard case .corrupt("journal/00000000000000ff.seg", 0, _) = try error(of: misnamed) else {
                Issue.record("\(segment.name) goes by another name")
                continue
            }
        }
    }

    @Test func batchesOfOtherSegmentsAreIgnored() throws {
        let rig = try Self.journal(hasSyncMarker: true)
        let last = rig.journal.segments[rig.journal.segments.count - 1]
        let first = rig.journal.segments[0]
        let old = Self.batches(rig.disk, first.name)[0]
        var disk = rig.disk
        let bytes = Array(disk.contents(first.name)[old])
        disk.overwriteDurably(last.name) { $0.replaceSubrange(last.end..<last.end + bytes.count, with: bytes) }
        #expect(try recovered(from: disk, segmentBytes: Self.segmentBytes) == rig.last)
        var settled = disk
        var visitor = Recovered()
        _ = try Journal.recover(
            from: &settled, node: Rig.node, configuration: Rig.configuration(segmentBytes: Self.segmentBytes), seed: 4,
            visitor: &visitor)
        #expect(settled.contents(last.name)[last.end...].allSatisfy { $0 == 0 }, "old data remains after the end")
    }

    @Test func failedRecoveryChangesNothing() throws {
        let rig = try Self.journal(hasSyncMarker: true)
        var disk = rig.disk
        disk.overwriteDurably(rig.journal.segments[1].name) { $0[300] ^= 1 }
        disk.script.count = 0
        var visitor = Recovered()
        var refused = false
        do throws(JournalError) {
            _ = try Journal.recover(
                from: &disk, node: Rig.node, configuration: Rig.configuration(), seed: 4, visitor: &visitor)
        } catch { refused = true }
        #expect(refused && disk.script.count == 0)
    }

    func error(of disk: SimulatedDisk) throws -> JournalError {
        do throws(JournalError) {
            _ = try recovered(from: disk, segmentBytes: Self.segmentBytes)
        } catch { return error }
        throw Accepted()
    }

    struct Accepted: Error {}
}
