internal import LeaseholdBase

/// Decides which worker of a group should own which partition.
///
/// The result is only advice on who acquires what. Each partition is an exclusive lease, so a wrong or late assignment
/// never gives a partition two owners.
package struct PartitionAssignment: Sendable {
    package struct Worker: Hashable, Sendable {
        /// Workers with a lower rank get the extra partitions.
        package var rank: UInt64
        package var state: WorkerState
        /// The partitions whose work has failed or hangs at this worker.
        package var declined: PartitionSet

        package init(rank: UInt64, state: WorkerState = .active, declined: PartitionSet = PartitionSet()) {
            (self.rank, self.state, self.declined) = (rank, state, declined)
        }
    }

    /// With this many declines, the fault is in the partition and not in its workers. It then stays at one worker,
    /// whose backoff applies, instead of visiting all of them.
    package static let maxDeclines = 3

    /// The worker that should own each partition. Nil without active workers.
    package private(set) var targets: [Int?]
    /// How many active workers decline each partition, up to ``maxDeclines``.
    package private(set) var declineCounts: [Int]

    /// The rank of a worker. It differs between groups, so that many small groups spread over their processes.
    package static func rank(of worker: WorkerID, inGroupNamed name: [UInt8]) -> UInt64 {
        var hash = StateHash(.content)
        hash.add(worker.rawValue)
        unsafe hash.add(name.span.bytes)
        return hash.value64
    }

    /// Computes the assignment.
    ///
    /// 1. Workers that are not active keep what they own. The active ones share the rest, and their shares differ by at
    ///    most one.
    /// 2. Each worker keeps its lowest partitions that nobody declines, up to its share.
    /// 3. The other partitions, lowest first, fill the workers in order of age, one worker after the other.
    /// 4. A declined partition stays with its owner. Without one, it goes to a worker that does not decline it. It still
    ///    counts for the share that it has filled in step 3, so it moves no other partition.
    ///
    /// While the workers stay the same, no move changes the result: a worker that takes a partition of step 3 keeps
    /// it in step 2, and the remaining partitions still fill the same workers. Giving each partition to the least
    /// loaded worker does not have this property.
    /// - Parameters:
    ///   - owners: For each partition, the index of the worker that owns it, or nil.
    ///   - workers: The oldest worker first.
    /// - Complexity: O(partitions + workers × log(workers) + the words of the declined sets).
    package init(owners: [Int?], workers: [Worker]) {
        targets = owners.map { owner in owner.flatMap { workers[$0].state == .active ? nil : $0 } }
        declineCounts = Array(repeating: 0, count: owners.count)
        let active = workers.indices.filter { workers[$0].state == .active }
        guard !active.isEmpty else { return }
        countDeclines(active.map { workers[$0].declined })
        let (share, extraCount) = targets.count { $0 == nil }.quotientAndRemainder(dividingBy: active.count)
        var shares = [Int](repeating: 0, count: workers.count)
        let ranked = active.sorted { (workers[$0].rank, $0) < (workers[$1].rank, $1) }
        for (position, worker) in ranked.enumerated() { shares[worker] = position < extraCount ? share + 1 : share }
        fill(shares, owners: owners)

        // A worker that declines a whole share probably fails at everything.
        let healthy = active.filter { workers[$0].declined.count < max(1, share) }
        for partition in targets.indices where declineCounts[partition] > 0 {
            func substitute(among candidates: [Int]) -> Int? {
                guard declineCounts[partition] < Self.maxDeclines else { return nil }
                return candidates.indices.lazy.map { candidates[(partition + $0) % candidates.count] }
                    .first { !workers[$0].declined.contains(partition) }
            }
            if let target = owners[partition] ?? substitute(among: healthy) ?? substitute(among: active) {
                targets[partition] = target
            }
        }
    }

    /// Lets a partition stay with its owner, if it has one.
    package mutating func keep(_ partition: Int, at owner: Int?) { targets[partition] = owner ?? targets[partition] }

    private mutating func countDeclines(_ sets: [PartitionSet]) {
        var atLimit = PartitionSet()
        for set in sets {
            for partition in set.partitions(notIn: atLimit) {
                declineCounts[partition] += 1
                if declineCounts[partition] == Self.maxDeclines { atLimit.insert(partition) }
            }
        }
    }

    private mutating func fill(_ shares: [Int], owners: [Int?]) {
        var room = shares
        for (partition, owner) in owners.enumerated() where declineCounts[partition] == 0 {
            guard let owner, room[owner] > 0 else { continue }
            room[owner] -= 1
            targets[partition] = owner
        }
        var worker = 0
        for partition in targets.indices where targets[partition] == nil {
            while room[worker] == 0 { worker += 1 }
            room[worker] -= 1
            targets[partition] = worker
        }
    }
}
