public import Leasehold

/// A lease without a cluster, for unit tests of the work under it. It is held until the test ends it.
///
/// ```swift
/// let fake = FakeLease(record: "41".utf8)
/// try await consume(fake.lease) { _ in fake.stop() }
/// #expect(fake.record?.contentString == "42")
/// ```
/// To test several clients, queues or timeouts, use an ``InMemoryCluster``.
public struct FakeLease: Sendable {
    /// Pass this to the work, as a `Lease` or as a `Partition`.
    public let lease: Partition

    /// Creates a lease that is held.
    /// - Parameters:
    ///   - name: The name of the lease.
    ///   - token: The fencing token. Like a real one, the default does not fit into 32 bits.
    ///   - number: The number of the partition.
    ///   - occurrence: The occurrence of a job.
    ///   - record: What the previous holder has saved.
    public init(
        name: String = "test", token: Lease.Token = Lease.Token(rawValue: 1 << 60 + 1), number: Int = 0,
        occurrence: String? = nil, record: (any Sequence<UInt8>)? = nil
    ) {
        lease = Lease.fake(
            name: name, token: token, number: number, occurrence: occurrence, record: record.map { [UInt8]($0) })
    }

    /// What the work has saved last.
    public var record: LeaseRecord? { lease.record }

    /// Asks the work to finish, as a move or `close` does. `check` and `save` still work.
    public func stop() { lease.stopFake() }

    /// Loses the lease, with the reason `expired`.
    public func lose() { lease.loseFake() }

    /// Runs work that relies on the cancellation of its task. ``lose()`` cancels it, and so does ``stop()`` unless
    /// there is a `grace`, which never ends. The lease ends with the work.
    /// - Throws: `LeaseLostError` after a loss; otherwise what the work threw.
    public func run<Result>(
        grace: Duration = .zero, _ work: nonisolated(nonsending) (_ lease: Partition) async throws -> Result
    ) async throws -> Result { try await lease.runFake(hasGrace: grace > .zero) { try await work(lease) } }
}
