internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore

/// A tenure without a client, for `FakeLease` of LeaseholdTesting. Its signals are those of a real one.
extension Lease {
    package static func fake(name: String, token: Token, number: Int, occurrence: String?, record: [UInt8]?)
        -> Partition
    {
        let details = HeldLease.unmanaged(name: name, token: FencingToken(token.rawValue))
        let tenure = SharedTenure(details, lease: .unmanaged, for: .partition, now: .zero, occurrence: occurrence)
        if let record { tenure.setRecord(LeaseRecord(name: name, content: record, version: 1, ttl: nil), version: 1) }
        return Partition(number, tenure, thread: nil)
    }

    package func stopFake() { tenure.stop()?.cancel() }

    package func loseFake() { tenure.end(.expired)?.work?.cancel() }

    /// Runs a body in a task that the signals can cancel. Throws the loss, or else the body's error.
    package func runFake<Result>(hasGrace: Bool, _ body: nonisolated(nonsending) () async throws -> Result) async throws
        -> Result
    {
        tenure.withValidity { validity, _ in validity.finishesInGrace = hasGrace }
        let task = BodyTask()
        let interrupt: @Sendable () -> Void = { [tenure] in
            _ = tenure.stop()
            task.cancel()
        }
        let work = SharedTenure.Work(cancel: interrupt)
        if tenure.beginWork(work) { task.cancel() }
        let result: Result
        do {
            result = try await task.run(
                { _ in try await body() }, with: self, holding: .ofCaller, isolation: #isolation, onCancel: work.cancel)
        } catch { throw tenure.finishWork().map(tenure.lostError) ?? error }
        if let reason = tenure.finishWork() { throw tenure.lostError(reason) }
        return result
    }

    func nextFakeVersion(for write: RecordWrite) throws(LeaseholdError) -> UInt64 {
        guard write.content?.count ?? 0 <= Limits.recordBytes else { throw .refused(.recordTooLong) }
        let current = record?.version ?? 0
        guard write.version ?? current == current else { throw .refused(.versionMismatch(current: current)) }
        return tenure.recordVersion + 1
    }
}
