internal import LeaseModel
internal import LeaseholdBase

/// The prefixes under which no lease is granted. There are few, so every lookup is a linear search.
struct PauseStore: Sendable {
    struct Entry: Sendable {
        let prefix: [UInt8]
        let by: String
        let note: String
        let pausedAt: WallTime
        /// When the pause ends, or never.
        let until: LogTime

        func view(at time: LogTime) -> Pause {
            Pause(
                prefix: String(decoding: prefix, as: UTF8.self), by: by, note: note, pausedAt: pausedAt,
                remaining: until == .never ? nil : until - time)
        }
    }

    /// In the byte order of their prefixes.
    private(set) var entries: [Entry] = []
    /// When the next pause ends, or never.
    private(set) var nextEnd = LogTime.never

    var isEmpty: Bool { entries.isEmpty }

    func entry(withPrefix prefix: RawSpan) -> Entry? {
        entries.first { $0.prefix.count == prefix.byteCount && $0.prefix.isPrefix(of: prefix) }
    }

    func covers(_ name: RawSpan) -> Bool { entries.contains { $0.prefix.isPrefix(of: name) } }

    /// Adds a pause, or replaces the one with the same prefix.
    mutating func store(_ entry: Entry) {
        entries.removeAll { $0.prefix == entry.prefix }
        entries.insert(entry, at: entries.count { $0.prefix.lexicographicallyPrecedes(entry.prefix) })
        nextEnd = entries.map(\.until).min() ?? .never
    }

    /// Removes the pauses that meet a condition, and returns them.
    mutating func remove(where isRemoved: (Entry) -> Bool) -> [Entry] {
        let removed = entries.filter(isRemoved)
        entries.removeAll(where: isRemoved)
        nextEnd = entries.map(\.until).min() ?? .never
        return removed
    }

    /// Appends the snapshot items of all pauses.
    func encode(into bytes: inout [UInt8]) {
        for entry in entries {
            let start = SnapshotFormat.beginItem(.pause, in: &bytes)
            bytes.append(uint64: entry.until.rawValue, entry.pausedAt.rawValue)
            unsafe bytes.append(shortBytes: entry.prefix.span.bytes)
            bytes.append(prefixedText: entry.by)
            bytes.append(prefixedText: entry.note)
            SnapshotFormat.endItem(start, in: &bytes)
        }
    }

    /// The hash of all pauses. Zero if there are none.
    var digest: UInt128 {
        var sum: UInt128 = 0
        for entry in entries {
            var hash = StateHash(.pause)
            unsafe hash.add(entry.prefix.span.bytes)
            hash.add(entry.until.rawValue)
            for text in [entry.by, entry.note] { text.withBytes { hash.add($0) } }
            sum &+= hash.value
        }
        return sum
    }
}

extension SnapshotLoader {
    mutating func readPause(_ body: inout ByteReader) throws {
        let until = LogTime(try body.uint64())
        let pausedAt = WallTime(try body.uint64())
        let prefix = try body.slice(Int(try body.uint16()))
        let by = try body.slice(Int(try body.uint16()))
        let note = try body.slice(Int(try body.uint16()))
        let earlier = machine.claimStore.pauseStore.entries
        guard machine.settings.hasLevel2, earlier.count < Limits.pauses, prefix.leaseNameError == nil,
            (earlier.last?.prefix ?? []).precedes(prefix), until > machine.logTime,
            (1...Limits.noteBytes).contains(by.byteCount), by.isPrintableText,
            note.byteCount <= Limits.storedNoteTextBytes, note.isPrintableText
        else { throw SnapshotItemError("invalid pause") }
        machine.claimStore.pauseStore.store(
            PauseStore.Entry(
                prefix: prefix.array, by: Text.string(by), note: Text.string(note), pausedAt: pausedAt, until: until))
    }
}
