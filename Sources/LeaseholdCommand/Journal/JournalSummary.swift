package import LeaseholdBase
package import LeaseholdJournal

/// The summary of a data directory.
package struct JournalSummary: Sendable {
    /// The first damage, which recovery would refuse.
    package struct Damage: Hashable, Sendable {
        /// The path relative to the data directory.
        package let file: String
        /// The offset of the damage.
        package let offset: Int
        /// A description.
        package let reason: String
    }

    /// The node that the directory belongs to; nil if unknown.
    package private(set) var owner: DirectoryIdentity?
    /// The cluster ID; ``ClusterID/uninitialized`` before the bootstrap.
    package private(set) var cluster = ClusterID.uninitialized
    /// The current term.
    package private(set) var term = Term.zero
    /// The vote in that term.
    package private(set) var votedFor: NodeID?
    /// The last log index.
    package private(set) var last = LogIndex.zero
    /// The highest index that the journal knows to be committed.
    package private(set) var commit = LogIndex.zero
    /// The number of segments.
    package private(set) var segments = 0
    /// The number of batches.
    package private(set) var batches = 0
    /// The number of entries, including overwritten ones.
    package private(set) var entries = 0
    /// The position of an incomplete last write, which recovery removes; nil if there is none.
    package private(set) var torn: (file: String, offset: Int)?
    /// The first damage; nil if there is none.
    package private(set) var damage: Damage?

    /// Creates an empty summary.
    package init(owner: DirectoryIdentity?) { self.owner = owner }

    /// Adds an item. Throws if the disk cannot be read.
    package mutating func record(_ item: JournalInspector.Item) throws(JournalError) {
        switch item {
        case .segment(_, let header, _, let marker):
            segments += 1
            commit = max(commit, marker?.commitIndex ?? .zero)
            cluster = header.identity.cluster == .uninitialized ? cluster : header.identity.cluster
            term = max(term, header.term)
            if term == header.term { votedFor = header.votedFor ?? votedFor }
        case .batch(let header, _):
            batches += 1
            cluster = header.identity.cluster == .uninitialized ? cluster : header.identity.cluster
            last = header.lastIndex
            commit = max(commit, header.commitIndex)
        case .record(.hardState(let term, let votedFor)): (self.term, self.votedFor) = (term, votedFor)
        case .record(.entry): entries += 1
        case .record: break
        case .segmentEnd(let name, let offset, let isClear): torn = isClear ? nil : (name, offset)
        case .damage(let error):
            if case .disk = error { throw error }
            if damage == nil { damage = Damage(error) }
        }
    }

    /// The fields of the JSON form, without the items.
    package var jsonFields: [JSON.Member] {
        let node: JSON? = owner.map { JSON.number($0.node.rawValue) }
        let incarnation: JSON? = owner.map { JSON.string(hexadecimal($0.incarnation.rawValue)) }
        let vote: JSON? = votedFor.map { JSON.number($0.rawValue) }
        let tornPosition: JSON? = torn.map { .object([("file", .string($0.file)), ("offset", .number($0.offset))]) }
        var members: [JSON.Member] = []
        members.append(("node", .nullable(node)))
        members.append(("incarnation", .nullable(incarnation)))
        members.append(("cluster", cluster == .uninitialized ? .null : .string(cluster.description)))
        members.append(("term", .number(term.rawValue)))
        members.append(("voted_for", .nullable(vote)))
        members.append(("last", .number(last.rawValue)))
        members.append(("commit", .number(commit.rawValue)))
        members.append(("segment_count", .number(segments)))
        members.append(("batch_count", .number(batches)))
        members.append(("entry_count", .number(entries)))
        members.append(("torn", .nullable(tornPosition)))
        members.append(("first_damage", .nullable(damage?.json)))
        return members
    }

    package var table: String {
        var rows: [(key: String, value: String)] = []
        rows.append(("node", owner?.node.description ?? ""))
        rows.append(("incarnation", owner.map { hexadecimal($0.incarnation.rawValue) } ?? ""))
        rows.append(("cluster", cluster == .uninitialized ? "" : cluster.description))
        rows.append(("term", term.description))
        rows.append(("voted for", votedFor?.description ?? ""))
        rows.append(("last", last.description))
        rows.append(("commit", commit.description))
        rows.append(("segments", String(segments)))
        rows.append(("batches", String(batches)))
        rows.append(("entries", String(entries)))
        if let torn { rows.append(("torn", "\(torn.file) at offset \(torn.offset); the next start removes it")) }
        rows.append(("first damage", damage.map { "\($0.file) at offset \($0.offset): \($0.reason)" } ?? "none"))
        return fieldTable(rows)
    }
}

extension JournalSummary.Damage {
    init(_ error: JournalError) {
        switch error {
        case .corrupt(let file, let offset, let reason), .snapshotCorrupt(let file, let offset, let reason),
            .unsupported(let file, let offset, let reason):
            self.init(file: file, offset: offset, reason: reason)
        case .wrongIdentity(let file, _, _), .disk(_, _, let file):
            self.init(file: file, offset: 0, reason: error.description)
        case .restoreIncomplete: self.init(file: "restoring", offset: 0, reason: error.description)
        case .notInitialized, .alreadyInitialized, .rejected, .unsupportedCommand:
            self.init(file: "", offset: 0, reason: error.description)
        }
    }

    var json: JSON {
        .object([("file", .string(file)), ("offset", .number(offset)), ("reason", .string(reason))])
    }
}
