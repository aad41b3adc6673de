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
        /// Its work has failed or hangs, and no other worker has taken it over.
        case failing
    }

    package static func state(of partition: GroupView.Partition) -> State {
        if partition.isFailing { return .failing }
        return partition.owner == nil ? .unowned : partition.owner == partition.target ? .owned : .moving
    }

    package static func stateName(of worker: GroupView.Worker) -> String {
        switch worker.state {
        case .active: "active"
        case .waiting: "waiting"
        case .silent: "silent"
        case nil: "leaving"
        }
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
                ("registered", .bool(worker < group.registeredCount)),
                ("state", .string(Self.stateName(of: group.workers[worker]))),
                ("owned_count", .number(owned.count)), ("declined_count", .number(group.workers[worker].declinedCount)),
            ])
        }
        let partitions = group.partitions.enumerated().map { number, partition in
            JSON.object([
                ("partition", .number(number)), ("state", .string(Self.state(of: partition).rawValue)),
                ("owner", id(partition.owner)),
                ("token", .nullable(partition.owner.map { _ in .decimalString(partition.token.rawValue) })),
                ("target", id(partition.target)), ("declines", .number(partition.declineCount)),
            ])
        }
        return .object([
            ("name", .string(name)), ("workers", .array(workers)), ("partitions", .array(partitions)),
            ("version", .decimalString(version)), ("index", .number(index.rawValue)),
        ])
    }
}
