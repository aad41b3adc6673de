internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// A partition that this worker owns: an exclusive lease with a number.
public final class Partition: Lease, @unchecked Sendable {
    /// From zero to the count of the group minus one.
    public let number: Int

    init(_ number: Int, _ tenure: SharedTenure, thread: ClientThread?) {
        self.number = number
        super.init(tenure, thread: thread)
    }
}

extension LeaseClient {
    /// Works on an even share of the partitions of a group: runs a body for each partition that this worker owns.
    ///
    /// Each partition is an exclusive lease, so it never has two owners. When workers join or leave, as few partitions
    /// as possible move. The body of a moving partition is asked to stop, and can still save its record. A partition whose
    /// body fails or hangs goes to another worker. Other bodies are not interrupted. <doc:StoppingWork> has the rules.
    ///
    /// The call keeps running through failovers and outages. A body also runs again, after a short delay, if it has
    /// returned or lost its lease while the partition is still assigned to this worker. The call ends when its task is
    /// cancelled, or when the client is drained or closed. It then leaves the group, and waits for all bodies.
    ///
    /// ```swift
    /// try await client.runPartitions(of: "orders", count: 6, ttl: .seconds(2), grace: .seconds(10)) { partition in
    ///     var offset = partition.record?.contentString.flatMap { Int($0) } ?? 0
    ///     while !partition.isStopping {
    ///         offset += try await consume(partition.number, from: offset, fencedBy: partition.token)
    ///         try await partition.save("\(offset)".utf8)
    ///     }
    /// }
    /// ```
    /// - Parameters:
    ///   - group: 1 to 247 bytes of UTF-8 without control characters. The group `orders` uses the leases
    ///     `orders/workers`, `orders/0`, `orders/1` and so on. It has up to 1,024 workers.
    ///   - count: The number of partitions, from 1 to 4,096. All workers of a group use the same count.
    ///   - ttl: How long the partitions of a worker that has died stay without an owner.
    ///   - grace: How long the body may finish after ``Lease/isStopping`` was set. With zero, it is cancelled at once.
    ///   - progressTimeout: The body hangs if it neither checks its lease nor saves for this time.
    ///   - onLoss: What happens at a loss, besides the cancellation of the body.
    ///   - onError: Whether an error or a hang of a body ends the call, or lets the body run again.
    ///   - timeout: Limits each request, without the time in a queue. The default is ``Configuration/requestTimeout``.
    ///   - body: The work on one partition. Bodies run concurrently, each in a task of its own.
    /// - Throws: With ``ErrorPolicy/stop``, the failure of a body; `CancellationError` if the task was cancelled;
    ///   ``LeaseholdError`` if a retry would not help, for example `.refused(.partitionCountMismatch)`. A refused
    ///   identity or a missing right ends the call only before the worker's first registration.
    public func runPartitions(
        of group: String, count: Int, ttl: Duration = .seconds(15),
        grace: Duration = .zero, progressTimeout: Duration? = nil, onLoss: LossPolicy = .waitForBody,
        onError: ErrorPolicy = .retry,
        timeout: Duration? = nil, _ body: @escaping @Sendable (_ partition: Partition) async throws -> Void
    ) async throws {
        let worker: PartitionWorker
        do throws(LeaseError) {
            worker = try PartitionWorker(group: group, partitionCount: count, seed: .random(in: 0...UInt64.max))
        } catch { throw LeaseholdError(error) }
        let work = WorkOptions(grace, progressTimeout, onLoss, timeout)
        let options = PartitionTasks.Options(ttl: ttl, work: work, onError: onError)
        try await PartitionTasks(worker, client: self, options, body).run()
    }

    /// Reads who owns the partitions of a group, and who should. The answer may be one second old.
    ///
    /// ```swift
    /// let unowned = try await client.partitions(of: "orders").filter { $0.owner == nil }
    /// ```
    /// - Parameters:
    ///   - group: The name of the group.
    ///   - timeout: Limits the whole call. The default is ``Configuration/requestTimeout``.
    /// - Returns: The partitions in order. Empty if the group has neither workers nor owners.
    public func partitions(of group: String, timeout: Duration? = nil) async throws -> [PartitionStatus] {
        let response = try await thread.call(CoreRequest.assignment(AssignmentRequest(group: group)), timeout: timeout)
        guard case .group(let view) = response.content else { throw LeaseholdError.unknown(.unexpectedAnswer) }
        let workers = view.workers.map { PartitionStatus.Worker(id: $0.id.rawValue, label: $0.label) }
        return view.partitions.enumerated().map { number, partition in
            PartitionStatus(
                number: number, owner: partition.owner.map { workers[$0] },
                token: partition.owner.map { _ in Lease.Token(partition.token) },
                target: partition.target.map { workers[$0] })
        }
    }
}

/// Who owns a partition, and who should.
public struct PartitionStatus: Hashable, Sendable {
    /// A worker of a partition group.
    public struct Worker: Hashable, Sendable {
        /// Identifies one call of `runPartitions`. Zero for a client that holds the lease without being a worker.
        public let id: UInt64
        /// The first 80 bytes of its client's label. Labels are not unique.
        public let label: String
    }

    /// From zero.
    public let number: Int
    /// The holder of the partition's lease, if it has one.
    public let owner: Worker?
    /// The owner's fencing token.
    public let token: Lease.Token?
    /// The worker that should own the partition. If it is not the owner, the partition is moving. Nil without workers.
    public let target: Worker?
}

extension CoreRequest<AssignmentResponse> {
    static func assignment(_ request: AssignmentRequest, wait: Nanoseconds = .zero) -> Self {
        var request = CoreRequest(.partitions) { core, timeout, now throws(SubmissionError) in
            try core.getAssignment(request, wait: wait, timeout: timeout, now: now)
        } answer: {
            if case .assignment(let response) = $0 { response } else { nil }
        }
        request.traits.endsWhenDraining = wait > .zero
        return request
    }
}

extension LeaseClient.Event.Request {
    /// The assignment of a partition group was read. For a worker, the duration includes the wait for a change.
    public static let partitions = Self("partitions")
}
