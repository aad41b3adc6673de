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
            acquire.lockDelay == .zero, acquire.budget == nil, acquire.oncePer == nil
        else { return false }
        if suffix == "members" { return acquire.capacity == Limits.unlimited && acquire.wait == .none }
        return acquire.capacity == 1 && (0..<worker.partitionCount).contains { "\($0)" == suffix }
    }

    /// Why the group of a lease refuses a worker.
    func refusal(of worker: GroupWorker, on name: String) -> LeaseError? {
        let (group, suffix) = Self.split(name)
        let others = workerClaims(in: group)
        if let count = others.first?.worker?.partitionCount, count != worker.partitionCount {
            return .partitionCountMismatch(current: Int(count))
        }
        guard suffix == "members", others.count(where: { $0.name == name }) >= 1_024 else { return nil }
        return .quotaExceeded(prefix: name, limit: 1_024)
    }

    /// The partitions that a worker should own.
    func assignment(of worker: WorkerID, in group: String) -> [Int] {
        let all = workerClaims(in: group)
        let count = Int(all.first?.worker?.partitionCount ?? 0)
        var members: [WorkerID] = []
        for claim in all where claim.name == "\(group)/members" {
            if let id = claim.worker?.id, !members.contains(id) { members.append(id) }
        }
        let shares = members.indices.map { age in (0..<count).count { $0 % members.count == age } }
        let kept = zip(members, shares).map { member, share in
            (0..<count).filter { number in
                all.contains { $0.name == "\(group)/\(number)" && $0.grant != nil && $0.worker?.id == member }
            }.prefix(share)
        }
        var rest = (0..<count).filter { !kept.joined().contains($0) }[...]
        for age in members.indices {
            let added = rest.prefix(shares[age] - kept[age].count)
            if members[age] == worker { return (kept[age] + added).sorted() }
            rest = rest.dropFirst(added.count)
        }
        return []
    }
}
