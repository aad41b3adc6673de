import LeaseholdBase

/// The memberships in the log that may still matter: the one in effect at the last applied entry, and all later ones.
struct MembershipHistory: Hashable, Sendable {
    struct Version: Hashable, Sendable {
        var index: LogIndex
        var membership: Membership
    }

    private(set) var versions: [Version] = []
    /// The membership in effect: the newest in the log, committed or not (trap 28).
    private(set) var current = Membership.none

    /// Whether the current membership is joint.
    var isJoint: Bool { current.isJoint }

    /// The index of the current membership's entry. Zero if there is none.
    var currentIndex: LogIndex { versions.last?.index ?? .zero }

    /// The membership in effect at an index, or nil if it was discarded. A snapshot at the index must contain this one,
    /// and not a later one that may be rolled back (trap 29).
    func version(at index: LogIndex) -> Version? { versions.last { $0.index <= index } }

    /// Whether a node is a voter in the current membership, or in an earlier one that could come back through a
    /// rollback.
    func mayBeVoter(_ id: NodeID, commitIndex: LogIndex) -> Bool {
        for version in versions.reversed() {
            if version.membership.isVoter(id) { return true }
            if version.index <= commitIndex { break }
        }
        return false
    }

    /// Adds a membership that is appended to the log, and takes effect.
    mutating func append(_ membership: Membership, at index: LogIndex) {
        versions.append(Version(index: index, membership: membership))
        current = membership
    }

    /// Removes the memberships whose entries are truncated (trap 29).
    mutating func truncate(after index: LogIndex) {
        while let last = versions.last, last.index > index { versions.removeLast() }
        current = versions.last?.membership ?? .none
    }

    /// Replaces all memberships up to a snapshot's index with the one in the snapshot. Later ones stay as long as their
    /// entries do (trap 30).
    mutating func restore(from snapshot: SnapshotMetadata) {
        versions.removeAll { $0.index <= snapshot.index }
        versions.insert(Version(index: snapshot.membershipIndex, membership: snapshot.membership), at: 0)
        current = versions.last?.membership ?? .none
    }

    /// Removes all memberships.
    mutating func removeAll() { self = MembershipHistory() }

    /// Removes memberships that are needed neither for a rollback nor for a snapshot at this index or later.
    mutating func discardObsolete(through applied: LogIndex) {
        while versions.count > 1, versions[1].index <= applied { versions.removeFirst() }
    }
}

extension MembershipHistory {
    /// Describes each violated invariant. Empty unless there is a bug.
    func violations() -> [String] {
        var found: [String] = []
        for index in versions.indices.dropFirst() {
            let (before, after) = (versions[index - 1], versions[index])
            if before.index >= after.index { found.append("memberships are out of order at \(after.index)") }
            if !after.membership.sharesQuorums(with: before.membership) {
                found.append("the memberships at \(before.index) and \(after.index) have disjoint quorums")
            }
        }
        if versions.isEmpty ? current != .none : current != versions[versions.count - 1].membership {
            found.append("the current membership is not the newest in the log")
        }
        return found
    }
}
