internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// Records of leases that this client does not hold.
extension LeaseClient {
    /// Reads the record of a lease. Nil if there is none.
    /// - Parameters:
    ///   - name: The name of the lease.
    ///   - consistency: Whether the answer must be current, or may come from any node.
    ///   - timeout: Limits the whole call. The default is ``Configuration/requestTimeout``.
    public func getRecord(
        _ name: String, consistency: ReadConsistency = .linearizable, timeout: Duration? = nil
    ) async throws -> LeaseRecord? {
        var read = RecordsRequest(name: name)
        read.isStale = consistency == .stale
        let request = CoreRequest<RecordPage>(.record) { [read] core, timeout, now throws(SubmissionError) in
            try core.getRecords(read, timeout: timeout, now: now)
        } answer: {
            if case .records(let response) = $0 { response.page } else { nil }
        }
        return try await thread.call(request, timeout: timeout).records.first.map { LeaseRecord($0) }
    }

    /// Writes the record of a lease that nobody holds, if it still has the version that the caller has read.
    /// - Parameters:
    ///   - name: The name of the lease.
    ///   - content: At most 16 KiB.
    ///   - version: The version that the record must have; zero if it must not exist.
    ///   - ttl: How long the record is kept without a holder: 1 second to 366 days, or zero for no limit. By default,
    ///     it keeps its TTL. A new record has none.
    ///   - timeout: Limits the whole call. The default is ``Configuration/requestTimeout``.
    /// - Returns: The new version.
    /// - Throws: `.refused(.held)` while the lease is held; `.refused(.versionMismatch)`.
    @discardableResult
    public func putRecord(
        _ name: String, _ content: some Sequence<UInt8>, replacing version: UInt64, ttl: Duration? = nil,
        timeout: Duration? = nil
    ) async throws -> UInt64 {
        let write = RecordWrite(
            name: name, content: [UInt8](content), version: version, ttl: ttl.map { Nanoseconds($0) })
        return try await thread.write(write, timeout: timeout)
    }

    /// Deletes the record of a lease that nobody holds, if it still has the version that the caller has read.
    /// - Throws: `.refused(.held)` while the lease is held; `.refused(.versionMismatch)`.
    public func deleteRecord(_ name: String, replacing version: UInt64, timeout: Duration? = nil) async throws {
        _ = try await thread.write(RecordWrite(name: name, content: nil, version: version), timeout: timeout)
    }
}

extension ClientThread {
    /// Writes a record, and returns its version.
    func write(_ write: RecordWrite, timeout: Duration?) async throws -> UInt64 {
        let request = CoreRequest<UInt64>(.record) { core, timeout, now throws(SubmissionError) in
            try core.writeRecord(write, timeout: timeout, now: now)
        } answer: {
            if case .outcome(.recordWritten(let version, _, _)) = $0 { version } else { nil }
        }
        return try await call(request, timeout: timeout)
    }
}

extension LeaseClient.Event.Request {
    /// A record was read, saved or deleted.
    public static let record = Self("record")
}
