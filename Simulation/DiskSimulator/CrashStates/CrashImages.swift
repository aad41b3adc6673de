extension SimulatedDisk {
    /// Enumerates every disk that a loss of power could leave now: any subset of the writes and directory changes that
    /// are not durable, torn in any way. The first one keeps nothing.
    ///
    /// - Parameters:
    ///   - tearing: How finely writes are torn, and which directory changes are kept.
    ///   - earlier: The same disk before the last call. Images that were already possible then are skipped.
    ///   - limit: Maximum number of images.
    ///   - body: Called with each image. Images may repeat.
    /// - Returns: The number of images, and whether the enumeration was complete.
    package func forEachCrashImage(
        _ tearing: TearGranularity, newSince earlier: SimulatedDisk? = nil, limit: Int = .max,
        _ body: (SimulatedDisk) throws -> Void
    ) rethrows -> (count: Int, isAll: Bool) {
        var writes: [(inode: Int, isNew: Bool, variants: [[PendingWrite]])] = []
        for position in inodes.indices {
            let known = earlier.map { position < $0.inodes.count ? $0.inodes[position].pending.count : 0 } ?? .max
            for (index, write) in inodes[position].pending.enumerated() {
                writes.append((position, index >= known, tearing.variants(of: write)))
            }
        }
        let hasNewName = earlier.map { $0.pendingNames.count < pendingNames.count } ?? false
        if earlier != nil, !hasNewName, !writes.contains(where: \.isNew) { return (0, true) }
        let keptNames = nameChoices(tearing).filter { !hasNewName || $0.contains(pendingNames.count - 1) }
        var count = 0
        var isAll = true
        func names(_ disk: SimulatedDisk) throws {
            for kept in keptNames {
                guard count < limit else {
                    isAll = false
                    return
                }
                var image = disk
                for index in kept { pendingNames[index].apply(to: &image.durableNames) }
                image.discardUnsynced()
                count += 1
                try body(image)
            }
        }
        func descend(_ index: Int, _ disk: SimulatedDisk) throws {
            guard index < writes.count else { return try names(disk) }
            if !writes[index].isNew { try descend(index + 1, disk) }
            for pieces in writes[index].variants where isAll {
                var image = disk
                for piece in pieces { image.makeDurable(piece, writes[index].inode) }
                try descend(index + 1, image)
            }
        }
        var start = self
        (start.faults, start.script) = (DiskFaults(), DiskCallScript())
        try descend(0, start)
        return (count, isAll)
    }

    /// The sets of directory changes that may be kept together, as indices in order.
    private func nameChoices(_ tearing: TearGranularity) -> [[Int]] {
        if tearing.namesInAnySubset {
            return (0..<1 << min(16, pendingNames.count)).map { subset in
                pendingNames.indices.filter { subset & 1 << $0 != 0 }
            }
        }
        var choices: [[Int]] = [[]]
        for directory in pendingDirectories {
            let changes = pendingNames.indices.filter { pendingNames[$0].directory == directory }
            choices = choices.flatMap { choice in (0...changes.count).map { choice + changes.prefix($0) } }
        }
        return choices.map { $0.sorted() }
    }

    /// All images in an array.
    package func crashImages(_ tearing: TearGranularity) -> [SimulatedDisk] {
        var images: [SimulatedDisk] = []
        _ = forEachCrashImage(tearing) { images.append($0) }
        return images
    }
}
