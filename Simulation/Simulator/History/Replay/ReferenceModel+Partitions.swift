import LeaseModel
import LeaseholdBase

/// Partition groups.
extension ReferenceModel {
    /// The name of a lease without its last part, and that part.
    static func split(_ name: String) -> (group: String, suffix: String) {
        let bytes = Array(name.utf8)
        guard let slash = bytes.lastIndex(of: UInt8(ascii: "/")) else { return ("", name) }
        return (
            String(decoding: bytes[..<slash], as: UTF8.self), String(decoding: bytes[(slash + 1)...], as: UTF8.self)
        )
    }

    /// The claims of the workers of a group, oldest first.
    private func workerClaims(in group: String) -> [Claim] {
        claims.filter { $0.worker != nil && Self.split($0.name).group == group }.sorted { $0.id < $1.id }
    }

    /// Whether a worker's acquire is a registration, or the acquire of one of its partitions.
    func isValid(_ worker: GroupWorker, in acquire: Acquire) -> Bool {
        let (group, suffix) = Self.split(acquire.name)
        guard worker.id.rawValue > 0, (1...4_096).contains(worker.partitionCount), (1...247).contains(group.utf8.count),
            acquire.lockDelay == .zero, acquire.budget == nil, acquire.job == nil
        else { return false }
        if suffix == "workers" { return acquire.capacity == Limits.unlimited && acquire.wait == .none }
        return acquire.capacity == 1 && (0..<worker.partitionCount).contains { "\($0)" == suffix }
    }

    /// Why the group of a lease refuses a worker.
    func refusal(of worker: GroupWorker, on name: String) -> LeaseError? {
        let (group, suffix) = Self.split(name)
        let others = workerClaims(in: group)
        if let count = others.first?.worker?.partitionCount, count != worker.partitionCount {
            return .partitionCountMismatch(current: Int(count))
        }
        guard suffix == "workers", others.count(where: { $0.name == name }) >= 1_024 else { return nil }
        return .quotaExceeded(prefix: name, limit: 1_024)
    }

    private struct Worker {
        var id: WorkerID
        var joinedAt: LogTime
        var renewedAt: LogTime
        var declined: [Int]
    }

    /// The workers among the claims of a group, oldest first.
    private func workers(of group: String, among all: [Claim], count: Int) -> [Worker] {
        let registrations = all.filter { $0.name == "\(group)/workers" }
        return registrations.compactMap { claim in
            let own = registrations.filter { $0.worker == claim.worker }
            guard own[0].id == claim.id, let id = claim.worker?.id, let joinedAt = claim.grant?.at else { return nil }
            let digits = own[own.count - 1].value.reversed().map { Array("0123456789abcdef".utf8).firstIndex(of: $0) }
            let declined = (0..<min(count, 4 * digits.count)).filter { ((digits[$0 / 4] ?? 0) >> ($0 % 4)) % 2 == 1 }
            return Worker(
                id: id, joinedAt: joinedAt, renewedAt: own.reduce(joinedAt) { max($0, $1.deadline - $1.ttl) },
                declined: digits.contains(nil) ? [] : declined)
        }
    }

    /// The workers that have missed no roll call, and whose own one the older workers have answered.
    private func activeWorkers(among workers: [Worker]) -> [Worker] {
        func isSilent(_ worker: Worker) -> Bool {
            workers.contains { newcomer in
                worker.renewedAt < newcomer.joinedAt
                    && workers.contains { $0.renewedAt >= newcomer.joinedAt + .seconds(2) }
            }
        }
        let counted = workers.drop(while: isSilent)
        return counted.filter { worker in !isSilent(worker) && counted.allSatisfy { $0.renewedAt >= worker.joinedAt } }
    }

    /// The partitions that a worker should own.
    func assignment(of worker: WorkerID, in group: String) -> [Int] {
        let all = workerClaims(in: group)
        let count = Int(all.first?.worker?.partitionCount ?? 0)
        let workers = workers(of: group, among: all, count: count)
        let active = activeWorkers(among: workers)
        let owners = (0..<count).map { number in
            let id = all.first { $0.name == "\(group)/\(number)" && $0.grant != nil }?.worker?.id
            return workers.first { $0.id == id }?.id
        }
        guard let age = active.firstIndex(where: { $0.id == worker }) else {
            return (0..<count).filter { owners[$0] == worker }
        }
        let shared = (0..<count).filter { number in owners[number] == nil || active.contains { $0.id == owners[number] }
        }
        let declines = (0..<count).map { number in active.count { $0.declined.contains(number) } }
        let ranks = active.map { PartitionAssignment.rank(of: $0.id, inGroupNamed: Array(group.utf8)) }
        let shares = ranks.map { rank in
            let position = ranks.count { $0 < rank }
            return shared.indices.count { $0 % active.count == position }
        }
        let kept = zip(active, shares).map { worker, share in
            shared.filter { owners[$0] == worker.id && declines[$0] == 0 }.prefix(share)
        }
        let room = zip(shares, kept).map { $0 - $1.count }
        let added = shared.filter { !kept.joined().contains($0) }.dropFirst(room[..<age].reduce(0, +)).prefix(room[age])
        let healthy = active.filter { $0.declined.isEmpty || $0.declined.count < shared.count / active.count }
        return shared.filter { number in
            if declines[number] > 0 || isPaused("\(group)/\(number)"), let owner = owners[number] {
                return owner == worker
            }
            let candidates = [healthy, active].flatMap { list in list.indices.map { list[(number + $0) % list.count] } }
            if (1...2).contains(declines[number]),
                let other = candidates.first(where: { !$0.declined.contains(number) })
            {
                return other.id == worker
            }
            return kept[age].contains(number) || added.contains(number)
        }
    }
}
