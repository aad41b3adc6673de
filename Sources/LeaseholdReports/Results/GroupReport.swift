package import LeaseModel
package import LeaseholdBase
package import LeaseholdWire

/// A partition group as `partitions` writes it.
package struct GroupReport: Sendable {
    package let name: String
    package let group: GroupView
    private let version: UInt64
    private let index: LogIndex

    /// Nil unless the response has a whole group.
    package init?(name: String, _ response: AssignmentResponse) {
        guard case .group(let group) = response.content else { return nil }
        (self.name, self.group, version, index) = (name, group, response.version, response.metadata.index)
    }

    /// What happens to a partition.
    package enum State: String, Sendable {
        /// Its target owns it.
        case owned
        /// Its owner is not its target.
        case moving
        case unowned
    }

    package static func state(of partition: GroupView.Partition) -> State {
        partition.owner == nil ? .unowned : partition.owner == partition.target ? .owned : .moving
    }

    /// The partitions of each worker, in ascending order.
    package var ownedPartitions: [[Int]] {
        var owned = [[Int]](repeating: [], count: group.workers.count)
        for (number, partition) in group.partitions.enumerated() {
            if let owner = partition.owner { owned[owner].append(number) }
        }
        return owned
    }

    package var json: JSON {
        func id(_ worker: Int?) -> JSON { .nullable(worker.map { .decimalString(group.workers[$0].id.rawValue) }) }
        let workers = zip(group.workers.indices, ownedPartitions).map { worker, owned in
            JSON.object([
                ("worker", id(worker)), ("holder", .string(group.workers[worker].label)),
                ("member", .bool(worker < group.memberCount)), ("owned_count", .number(owned.count)),
            ])
        }
        let partitions = group.partitions.enumerated().map { number, partition in
            JSON.object([
                ("partition", .number(number)), ("state", .string(Self.state(of: partition).rawValue)),
                ("owner", id(partition.owner)),
                ("token", .nullable(partition.owner.map { _ in .decimalString(partition.token.rawValue) })),
                ("target", id(partition.target)),
            ])
        }
        return .object([
            ("name", .string(name)), ("workers", .array(workers)), ("partitions", .array(partitions)),
            ("version", .decimalString(version)), ("index", .number(index.rawValue)),
        ])
    }
}
