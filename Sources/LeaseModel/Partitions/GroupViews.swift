package import LeaseholdBase

/// What one worker needs to know about its group.
package struct WorkerAssignment: Hashable, Sendable {
    /// Differs whenever the active workers, their order or their declines differ.
    package var workersVersion: UInt64
    /// The registration of the youngest worker. Workers renew theirs when it changes: see ``RollCall``.
    package var rollCall: ClaimID
    /// The partitions that the worker should own, in ascending order. Empty if it is not registered.
    package var partitions: [Int]

    package init(workersVersion: UInt64, rollCall: ClaimID, partitions: [Int]) {
        self.workersVersion = workersVersion
        self.rollCall = rollCall
        self.partitions = partitions
    }

    /// Appends the workers' version 8, roll call 8, count 2, and each partition 2.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: workersVersion)
        bytes.append(uint64: rollCall.rawValue)
        bytes.append(uint16: UInt16(clamping: partitions.count))
        for partition in partitions { bytes.append(uint16: UInt16(clamping: partition)) }
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        workersVersion = try reader.uint64()
        rollCall = ClaimID(try reader.uint64())
        partitions = []
        for _ in 0..<(try reader.uint16()) {
            let partition = Int(try reader.uint16())
            guard partition > partitions.last ?? -1, partition < Limits.partitionsPerGroup else { throw .invalid }
            partitions.append(partition)
        }
    }
}

/// A partition group with its owners and its assignment. A group that does not exist has no partitions.
package struct GroupView: Hashable, Sendable {
    /// A worker that is registered or owns a partition.
    package struct Worker: Hashable, Sendable {
        /// ``WorkerID/none`` for a client that holds a partition without being a worker.
        package var id: WorkerID
        /// Up to ``GroupView/labelBytes``.
        package var label: String
        /// Nil unless it is registered.
        package var state: WorkerState?
        /// How many partitions it declines.
        package var declinedCount = 0

        package init(id: WorkerID, label: String) { (self.id, self.label) = (id, label) }
    }

    package struct Partition: Hashable, Sendable {
        /// An index into ``GroupView/workers``. Nil if the lease is not held.
        package var owner: Int?
        /// The owner's token. Zero without an owner.
        package var token: FencingToken
        /// The worker that should own the partition. Nil if there are no workers.
        package var target: Int?
        /// How many active workers decline it, up to ``PartitionAssignment/maxDeclines``.
        package var declineCount = 0
        /// Whether it is declined and has no owner, or is declined by its owner.
        package var isFailing = false

        package init(owner: Int?, token: FencingToken, target: Int?) {
            (self.owner, self.token, self.target) = (owner, token, target)
        }
    }

    /// Labels are cut to this length, so that a view with 5,120 workers fits into half a frame.
    package static let labelBytes = 80

    /// The registered workers, oldest first. Other owners follow, for example workers that are stopping.
    package var workers: [Worker]
    package var registeredCount: Int
    /// Indexed by the number of the partition.
    package var partitions: [Partition]

    package init(workers: [Worker] = [], registeredCount: Int = 0, partitions: [Partition] = []) {
        (self.workers, self.registeredCount, self.partitions) = (workers, registeredCount, partitions)
    }

    /// Appends the counts of registered workers, all workers and partitions, 2 bytes each. Then for each worker: ID 8, label with a
    /// two-byte length, and if it is registered: state 1, declined partitions 2. Then for each partition: owner 2, target 2,
    /// token 8, and one byte with the declines × 2 + whether it is failing. Indexes count from 1, and zero is nil.
    package func encode(into bytes: inout [UInt8]) {
        for count in [registeredCount, workers.count, partitions.count] {
            bytes.append(uint16: UInt16(clamping: count))
        }
        for worker in workers {
            bytes.append(uint64: worker.id.rawValue)
            bytes.append(prefixedText: worker.label)
            guard let state = worker.state else { continue }
            bytes.append(state.rawValue)
            bytes.append(uint16: UInt16(clamping: worker.declinedCount))
        }
        for partition in partitions {
            bytes.append(uint16: UInt16(clamping: (partition.owner ?? -1) + 1))
            bytes.append(uint16: UInt16(clamping: (partition.target ?? -1) + 1))
            bytes.append(uint64: partition.token.rawValue)
            bytes.append(UInt8(clamping: 2 * partition.declineCount + (partition.isFailing ? 1 : 0)))
        }
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        self.init(registeredCount: Int(try reader.uint16()))
        let (workerCount, partitionCount) = (Int(try reader.uint16()), Int(try reader.uint16()))
        guard registeredCount <= workerCount, partitionCount <= Limits.partitionsPerGroup else { throw .invalid }
        for index in 0..<workerCount {
            workers.append(Worker(id: WorkerID(try reader.uint64()), label: try reader.prefixedText()))
            guard index < registeredCount else { continue }
            guard let state = WorkerState(rawValue: try reader.byte()) else { throw .invalid }
            workers[index].state = state
            workers[index].declinedCount = Int(try reader.uint16())
        }
        for index in 0..<partitionCount {
            let (owner, target) = (Int(try reader.uint16()), Int(try reader.uint16()))
            guard owner <= workerCount, target <= registeredCount else { throw .invalid }
            partitions.append(
                Partition(
                    owner: owner == 0 ? nil : owner - 1, token: FencingToken(try reader.uint64()),
                    target: target == 0 ? nil : target - 1))
            let declines = Int(try reader.byte())
            (partitions[index].declineCount, partitions[index].isFailing) = (declines / 2, declines % 2 == 1)
        }
    }
}
