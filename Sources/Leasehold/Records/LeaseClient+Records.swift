internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdWire

/// Records of leases that this client does not hold.
extension LeaseClient {
    /// Reads the record of a lease. Nil if there is none.
    /// - Parameters:
    ///   - name: The name of the lease.
    ///   - consistency: Whether the answer must be current, or may come from any node.
    ///   - timeout: Limits the whole call. The default is ``Configuration/requestTimeout``.
    public func record(
        _ name: String, consistency: ReadConsistency = .linearizable, timeout: Duration? = nil
    ) async throws -> LeaseRecord? {
        var request = RecordsRequest(name: name)
        request.isStale = consistency == .stale
        guard case .records(let page) = try await thread.call(.records(request), timeout: timeout) else {
            throw LeaseholdError.refused(.malformed)
        }
        return page.records.first.map { LeaseRecord($0) }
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
    public func saveRecord(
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
        guard case .recordWritten(let version) = try await call(.writeRecord(write), timeout: timeout) else {
            throw LeaseholdError.refused(.malformed)
        }
        return version
    }
}
