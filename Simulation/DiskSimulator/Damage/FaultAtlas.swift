package import LeaseholdJournal

/// Decides which disks may be damaged, and records the damage.
///
/// The cluster must stay recoverable, so that every failure is a bug of the program. The name and the idea come from
/// TigerBeetle's simulator. There are three rules:
///
/// 1. Damage that destroys acknowledged data (bit rot, lost and misdirected writes, a wiped directory) hits only nodes
///    outside a fixed majority. No node repairs another's journal, so a damaged node stays down, and the majority must
///    be enough.
/// 2. Damage is placed wherever the manual promises that it is detected: anywhere in an idle journal, and under load
///    anywhere before the last batch. The name of the last segment is never damaged.
/// 3. Damage that destroys nothing may hit any node: zeros behind the last batch, and files that a restart ignores.
///
/// A lost or misdirected write is recorded only when later data is durable. Before that, nobody could detect it, and a
/// power loss would have the same result.
package struct FaultAtlas: Hashable, Sendable {
    /// One destroyed range.
    package struct Entry: Hashable, Sendable {
        /// Index of the node.
        package var nodeIndex: Int
        /// The kind of damage.
        package var kind: DamageKind
        /// The file, relative to the data directory. Empty for the whole directory.
        package var file: String
        /// The damaged ranges of the file.
        package var ranges: [Range<Int>]
        /// The offsets that a refused start may report.
        package var offsets: [Int]
        /// True time in nanoseconds.
        package var damagedAt: UInt64
        /// Whether a start that reads the damage must be refused. False for a misdirected write to an unused part of a
        /// file.
        package var mustBeDetected = false
    }

    /// Indices of the nodes that are never damaged: a majority.
    package let protectedNodes: [Int]
    /// All destroyed ranges in order of time.
    package private(set) var entries: [Entry] = []

    /// Creates an atlas without damage.
    /// - Parameter protectedNodes: Indices of the nodes that must stay intact: a majority.
    package init(protecting protectedNodes: [Int]) { self.protectedNodes = protectedNodes }

    /// Whether acknowledged data of the node may be destroyed.
    package func mayDamage(_ node: Int) -> Bool { !protectedNodes.contains(node) }

    /// Whether data of the node was destroyed. Such a node may refuse to start, or stop when it reads the damage.
    package func isDamaged(_ node: Int) -> Bool { entries.contains { $0.nodeIndex == node } }

    /// Whether the error names the file and offset of recorded damage.
    package func explains(_ error: JournalError, of node: Int) -> Bool {
        if case .snapshotCorrupt(let file, _, _) = error {
            return entries.contains { $0.nodeIndex == node && $0.file == file }
        }
        guard case .corrupt(let file, let offset, _) = error else { return false }
        return entries.contains { $0.nodeIndex == node && $0.file == file && $0.offsets.contains(offset) }
    }

    /// Recorded damage that the node must detect when it starts on its disk, or nil.
    package func undetectedDamage(of node: Int, on disk: SimulatedDisk) -> Entry? {
        entries.first {
            $0.nodeIndex == node && $0.mustBeDetected && disk.showsDamage(in: $0.file, $0.ranges)
        }
    }

    /// Whether the message names a file with recorded damage.
    package func explains(_ message: String, of node: Int) -> Bool {
        entries.contains { $0.nodeIndex == node && !$0.file.isEmpty && message.contains($0.file) }
    }

    /// Records a wiped directory in place of its earlier damage. New files may have the same names.
    package mutating func recordWipe(of node: Int, at now: UInt64) {
        entries.removeAll { $0.nodeIndex == node }
        record(Entry(nodeIndex: node, kind: .wipe, file: "", ranges: [], offsets: [], damagedAt: now))
    }

    /// Records destroyed data.
    package mutating func record(_ entry: Entry) { entries.append(entry) }
}

extension SimulatedDisk {
    /// Damages durable data at a random place that the atlas allows.
    ///
    /// - Parameters:
    ///   - kind: The kind of damage. A wipe removes the whole directory.
    ///   - isVisible: Whether a running process sees it at its next read. Otherwise the next power loss reveals it.
    ///   - isIdle: Whether the journal has marked its last batch as synced. Damage there must be detected then.
    ///   - atlas: Records what was destroyed.
    ///   - now: True time in nanoseconds.
    /// - Returns: Whether anything was damaged.
    package mutating func damage(
        _ kind: DamageKind, isVisible: Bool, isIdle: Bool = false, _ atlas: inout FaultAtlas, at now: UInt64
    ) -> Bool {
        if kind == .wipe {
            guard atlas.mayDamage(nodeIndex) else { return false }
            wipe()
            atlas.recordWipe(of: nodeIndex, at: now)
            return true
        }
        var chooser = DamageChooser(self, randomSource(.diskDamage), isIdle: isIdle)
        guard let choice = chooser.choose(kind, allowsDataLoss: atlas.mayDamage(nodeIndex)) else { return false }
        let map = JournalMap(self)
        corrupt(choice.ranges, isVisible: isVisible)
        for damaged in choice.ranges where !(choice.offsets[damaged.file] ?? []).isEmpty {
            let ranges = choice.ranges.filter { $0.file == damaged.file }.map(\.range)
            var mustBeNoticed = false
            if case .detected = map.consequence(of: ranges, in: damaged.file, isIdle: isIdle) { mustBeNoticed = true }
            atlas.record(
                .init(
                    nodeIndex: self.nodeIndex, kind: kind, file: damaged.file, ranges: [damaged.range],
                    offsets: choice.offsets[damaged.file] ?? [], damagedAt: now, mustBeDetected: mustBeNoticed))
        }
        return true
    }
}
