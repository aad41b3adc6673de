import LeaseholdBase

/// Chooses where to damage a disk: either where the node must detect it, or where nothing is lost.
struct DamageChooser {
    /// The damaged ranges, and per file the offsets that a refused start may report. No offsets if nothing is lost.
    struct Choice {
        var ranges: [DamagedRange]
        var offsets: [String: [Int]] = [:]
    }

    private static let blockBytes = 4096

    private let disk: SimulatedDisk
    private let map: JournalMap
    private var random: RandomSource
    /// Segments without damage. Further damage to a segment could remove the evidence that makes the first damage
    /// detectable.
    private let undamagedSegments: [JournalMap.Segment]
    /// Whether the journal has been idle long enough to write its sync marker.
    private let isIdle: Bool

    init(_ disk: SimulatedDisk, _ random: RandomSource, isIdle: Bool = false) {
        self.disk = disk
        self.isIdle = isIdle
        self.random = random
        let map = JournalMap(disk)
        self.map = map
        undamagedSegments = map.segments.filter { segment in
            !disk.damages.contains {
                $0.inode == disk.durableNames[segment.name] && $0.isPresent(in: disk.inodes[$0.inode].durable)
            }
        }
    }

    mutating func choose(_ kind: DamageKind, allowsDataLoss: Bool) -> Choice? {
        // Many places are not allowed, so try several times.
        for _ in 0..<8 {
            let choice: Choice?
            switch kind {
            case .rot: choice = allowsDataLoss && random.chance(3, in: 4) ? rot() : harmless()
            case .lostWrite: choice = allowsDataLoss ? lostWrite() : nil
            case .misdirectedWrite: choice = allowsDataLoss ? misdirectedWrite() : nil
            case .wipe: choice = nil
            }
            if let choice { return choice }
        }
        return nil
    }

    private mutating func pick<Element>(_ elements: [Element]) -> Element? {
        elements.isEmpty ? nil : elements[Int(random.below(UInt64(elements.count)))]
    }

    /// Picks a segment and one of its batches. On an idle node this is sometimes the last batch, because that
    /// batch was acknowledged last and its damage resembles a torn write.
    private mutating func pickBatch() -> (segment: JournalMap.Segment, batch: JournalMap.Batch)? {
        if isIdle, random.chance(1, in: 3), let segment = undamagedSegments.last,
            segment.name == map.segments.last?.name,
            let batch = segment.batches.last
        {
            return (segment, batch)
        }
        guard let segment = pick(undamagedSegments), let batch = pick(segment.batches) else { return nil }
        return (segment, batch)
    }

    private mutating func pick(in range: Range<Int>) -> Int {
        range.lowerBound + Int(random.below(UInt64(range.count)))
    }

    /// The damage as a choice, if the journal promises to detect it.
    private func withinPromise(_ damagedRange: DamagedRange) -> Choice? {
        guard
            case .detected(let offsets) = map.consequence(
                of: [damagedRange.range], in: damagedRange.file, isIdle: isIdle)
        else { return nil }
        let before = disk.durableContents(damagedRange.file)
        guard damagedRange.range.upperBound <= before.count,
            !before[damagedRange.range].elementsEqual(damagedRange.bytes)
        else {
            return nil
        }
        return Choice(ranges: [damagedRange], offsets: [damagedRange.file: offsets])
    }

    private mutating func flip(_ file: String, _ range: Range<Int>) -> DamagedRange {
        let offset = pick(in: range)
        let byte = disk.durableContents(file)[offset] ^ 1 << UInt8(random.below(8))
        return DamagedRange(file: file, offset: offset, bytes: [byte])
    }

    /// Flips a bit, or fills the surrounding sector or block with garbage or zeros.
    private mutating func rot() -> Choice? {
        switch random.below(16) {
        case 0 where map.hasIdentity: return withinPromise(flip(JournalMap.identity, 0..<32))
        case 3, 4:
            // A start reads the snapshot only if no newer one exists by then.
            let snapshots = disk.durableNames.all.filter { $0.hasSuffix(".snap") }
            guard let file = pick(snapshots), !disk.durableContents(file).isEmpty else { return nil }
            let flipped = flip(file, 0..<disk.durableContents(file).count)
            return Choice(ranges: [flipped], offsets: [file: [flipped.offset]])
        case 1, 2:
            guard let segment = pick(undamagedSegments) else { return nil }
            return withinPromise(flip(segment.name, 0..<JournalMap.headerBytes))
        default:
            guard let (segment, batch) = pickBatch() else { return nil }
            guard random.chance(2, in: 3) else { return withinPromise(flip(segment.name, batch.range)) }
            let size = random.chance(1, in: 2) ? PendingWrite.sectorBytes : Self.blockBytes
            let start = pick(in: batch.range) / size * size
            let isGarbage = random.chance(1, in: 2)
            let count = min(size, segment.size - start)
            let bytes = (0..<count).map { _ in isGarbage ? UInt8(truncatingIfNeeded: random.next()) : 0 }
            return withinPromise(DamagedRange(file: segment.name, offset: start, bytes: bytes))
        }
    }

    /// Flips a bit that has no meaning: in the zeros behind the last batch, or in a file that a restart ignores.
    private mutating func harmless() -> Choice? {
        // A snapshot is written under a temporary name and then renamed.
        let temporary = disk.durableNames.all.filter { name in
            name.hasSuffix(".tmp") && !name.hasSuffix("snapshot.tmp") && !name.hasSuffix("received.tmp")
                && !disk.durableContents(name).isEmpty
        }
        if random.chance(1, in: 4), let file = pick(temporary) {
            return Choice(ranges: [flip(file, 0..<disk.durableContents(file).count)])
        }
        guard let segment = pick(undamagedSegments), segment.end < segment.size else { return nil }
        return Choice(ranges: [flip(segment.name, segment.end..<segment.size)])
    }

    /// A whole batch, or one of its sectors, is zeros again.
    private mutating func lostWrite() -> Choice? {
        guard let (segment, batch) = pickBatch() else { return nil }
        var range = batch.range
        if random.chance(1, in: 2) {
            let sector = pick(in: range) / PendingWrite.sectorBytes * PendingWrite.sectorBytes
            range = range.clamped(to: sector..<sector + PendingWrite.sectorBytes)
        }
        let zeros = [UInt8](repeating: 0, count: range.count)
        return withinPromise(DamagedRange(file: segment.name, offset: range.lowerBound, bytes: zeros))
    }

    /// A batch is missing at its offset and was written elsewhere.
    private mutating func misdirectedWrite() -> Choice? {
        guard let segment = pick(undamagedSegments), let batch = pick(segment.batches),
            let target = pick(undamagedSegments)
        else { return nil }
        let bytes = Array(disk.durableContents(segment.name)[batch.range])
        guard bytes.count < target.size else { return nil }
        // Either whole sectors, or any multiple of the batch alignment.
        let step = random.chance(1, in: 2) ? PendingWrite.sectorBytes : 8
        let start = pick(in: 0..<target.size - bytes.count) / step * step
        let overwritten = start..<start + bytes.count
        guard segment.name != target.name || !overwritten.overlaps(batch.range) else { return nil }
        let zeros = [UInt8](repeating: 0, count: bytes.count)
        guard segment.name == target.name else {
            guard
                var choice = withinPromise(
                    DamagedRange(file: segment.name, offset: batch.range.lowerBound, bytes: zeros))
            else { return nil }
            choice.ranges.append(DamagedRange(file: target.name, offset: start, bytes: bytes))
            switch map.consequence(of: [overwritten], in: target.name) {
            case .outsidePromise: return nil
            // The journal may detect it later, when it writes up to this offset.
            case .harmless: choice.offsets[target.name] = [start]
            case .detected(let offsets): choice.offsets[target.name] = offsets + [start]
            }
            return choice
        }
        guard case .detected(let offsets) = map.consequence(of: [batch.range, overwritten], in: segment.name) else {
            return nil
        }
        let damaged = [
            DamagedRange(file: segment.name, offset: batch.range.lowerBound, bytes: zeros),
            DamagedRange(file: segment.name, offset: start, bytes: bytes),
        ]
        return Choice(ranges: damaged, offsets: [segment.name: offsets + [start]])
    }
}
