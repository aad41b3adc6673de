import LeaseholdBase
import LeaseholdJournal

/// How finely writes are torn when crash states are enumerated.
package struct TearGranularity: Hashable, Sendable {
    /// A write is cut at every multiple of this many bytes, and either part is kept.
    package var cutInterval: Int
    /// Maximum number of parts of a write, of which every subset is kept. Parts end at sectors and records. The
    /// smallest neighbours are joined if there are more parts, and the largest are halved if there are fewer.
    package var maxParts: Int
    /// True if any subset of the directory changes can be kept. Otherwise a prefix per directory.
    package var namesInAnySubset: Bool

    /// Creates a granularity.
    package init(cutInterval: Int, maxParts: Int, namesInAnySubset: Bool) {
        self.cutInterval = cutInterval
        self.maxParts = maxParts
        self.namesInAnySubset = namesInAnySubset
    }

    /// Cuts at every eighth byte, subsets of eight parts, any subset of directory changes.
    package static let fine = TearGranularity(cutInterval: 8, maxParts: 8, namesInAnySubset: true)
    /// Subsets of four parts, and a prefix of the changes of each directory.
    package static let coarse = TearGranularity(cutInterval: .max, maxParts: 4, namesInAnySubset: false)

    /// All ways to keep some of a write, as lists of the parts that are kept. The first keeps all. Keeping nothing is
    /// not included. A write of zeros is kept completely or not at all, because the file contained zeros before.
    func variants(of write: PendingWrite) -> [[PendingWrite]] {
        guard write.bytes.contains(where: { $0 != 0 }) else { return [[write]] }
        var variants: [[PendingWrite]] = [[write]]
        let count = write.bytes.count
        if cutInterval < count {
            for cut in stride(from: cutInterval, to: count, by: cutInterval) {
                variants.append([write.part(0..<cut)])
                variants.append([write.part(cut..<count)])
            }
        }
        let parts = parts(of: write)
        guard parts.count > 1 else { return variants }
        for subset in 1..<(1 << parts.count) - 1 {
            var pieces: [PendingWrite] = []
            for index in parts.indices where subset & 1 << index != 0 { pieces.append(write.part(parts[index])) }
            variants.append(pieces)
        }
        return variants
    }

    private func parts(of write: PendingWrite) -> [Range<Int>] {
        let count = write.bytes.count
        var borders = write.sectors.map(\.lowerBound) + Self.recordBorders(write.bytes)
        borders.sort()
        var parts: [Range<Int>] = []
        for (index, border) in borders.enumerated() {
            let next = index + 1 < borders.count ? borders[index + 1] : count
            if border < next { parts.append(border..<next) }
        }
        while parts.count > self.maxParts {
            var best = 0
            for index in parts.indices.dropLast()
            where parts[index].count + parts[index + 1].count < parts[best].count + parts[best + 1].count {
                best = index
            }
            parts[best] = parts[best].lowerBound..<parts[best + 1].upperBound
            parts.remove(at: best + 1)
        }
        while parts.count < self.maxParts {
            var largest = 0
            for index in parts.indices where parts[index].count > parts[largest].count { largest = index }
            let part = parts[largest]
            guard part.count > 8 else { break }
            let middle = part.lowerBound + (part.count / 2 + 7) / 8 * 8
            parts[largest] = part.lowerBound..<middle
            parts.insert(middle..<part.upperBound, at: largest + 1)
        }
        return parts
    }

    /// Offsets of the records, if the bytes are a batch.
    private static func recordBorders(_ bytes: [UInt8]) -> [Int] {
        guard bytes.count >= 96, case .header(let batch) = unsafe BatchHeader.read(bytes.span.bytes.extracting(0..<96))
        else { return [] }
        var borders = [96]
        var index = 96
        let end = min(bytes.count, batch.totalCount)
        while index + 8 <= end {
            let length = (4..<8).reduce(0) { $0 | Int(bytes[index + $1]) << (8 * ($1 - 4)) }
            guard bytes[index] != 0, index + 8 + length <= end else { break }
            index += 8 + length
            if index < bytes.count { borders.append(index) }
        }
        return borders
    }
}
