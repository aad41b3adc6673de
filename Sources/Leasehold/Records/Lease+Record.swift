internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// The record of a lease that is held.
extension Lease {
    /// The record as of the grant, or as this tenure has saved it last. Nil if there is none. Uses no network.
    ///
    /// While an exclusive lease is held, only its holder can change the record. Holders of a shared lease read the
    /// current one with ``LeaseClient/getRecord(_:consistency:timeout:)``.
    public var record: LeaseRecord? { tenure.record }

    /// Saves the record, so that the next holder continues from there. The cluster refuses the write if the lease is no
    /// longer held, so a former holder never overwrites the progress of its successor.
    ///
    /// The call retries through an outage while the lease is held. It also works while a body stops, although its task
    /// is cancelled. It counts as progress of the work. Of calls that overlap, the later one wins. The `ttl` of the
    /// earlier call still takes effect, unless the later call names one.
    ///
    /// After the grace of a body has ended, or the body has become overdue, one more save succeeds if the client still
    /// holds the lease. That save is no progress, and later ones throw.
    ///
    /// ```swift
    /// try await client.withLease("imports/orders", ttl: .seconds(15)) { lease in
    ///     var offset = lease.record?.contentString.flatMap { Int($0) } ?? 0
    ///     while let count = try await importBatch(from: offset) {
    ///         offset += count
    ///         try await lease.save("\(offset)".utf8)
    ///     }
    /// }
    /// ```
    /// - Parameters:
    ///   - content: At most 16 KiB.
    ///   - ttl: How long the record is kept without a holder: 1 second to 366 days, or zero for no limit. By default,
    ///     it keeps its TTL. A new record has none.
    ///   - version: The version that the record must have; zero if it must not exist. Required if the claim has a
    ///     capacity above 1.
    ///   - timeout: Limits the whole call. The default is the TTL of the lease.
    /// - Returns: The new version.
    /// - Throws: ``LeaseLostError`` if the lease is lost before or during the call; `.refused(.versionMismatch)` only if
    ///   the call names a version. After a loss or `.unknown`, the write may have taken effect, so ``record`` may be
    ///   outdated.
    @discardableResult
    public func save(
        _ content: some Sequence<UInt8>, ttl: Duration? = nil, replacing version: UInt64? = nil,
        timeout: Duration? = nil
    ) async throws -> UInt64 {
        try await write([UInt8](content), ttl: ttl, replacing: version, timeout: timeout)
    }

    /// Deletes the record, if there is one. The conditions are those of ``save(_:ttl:replacing:timeout:)``.
    public func deleteRecord(replacing version: UInt64? = nil, timeout: Duration? = nil) async throws {
        _ = try await write(nil, ttl: nil, replacing: version, timeout: timeout)
    }

    private func write(_ content: [UInt8]?, ttl: Duration?, replacing version: UInt64?, timeout: Duration?) async throws
        -> UInt64
    {
        var isLate = false
        do throws(LeaseLostError) { try check() } catch {
            isLate = tenure.withValidity { validity, now in validity.beginLateSave(now: now) }
            guard isLate else { throw error }
        }
        let write = RecordWrite(
            name: name, content: content, version: version, claim: .keep(tenure.details.claim),
            ttl: ttl.map { Nanoseconds($0) })
        let written: SaveRequest.Answer
        if let thread {
            defer { _ = recordProgress() }
            let timeout = timeout ?? Duration(tenure.details.ttl)
            do {
                written = try await writeUntilLost(write, isLate: isLate, through: thread, timeout: timeout)
            } catch LeaseholdError.refused(.versionMismatch(let current)) where version == nil {
                // A later write of this lease has overtaken this one, which counts as replaced at once.
                return current
            }
        } else {
            written = (try nextFakeVersion(for: write), ttl)
        }
        let saved = content.map {
            LeaseRecord(name: name, content: $0, version: written.version, ttl: written.ttl ?? record?.ttl)
        }
        tenure.setRecord(saved, version: written.version)
        return written.version
    }

    /// Writes a record for as long as the work may use the lease. The cancellation that stops a body does not end the write.
    private func writeUntilLost(
        _ write: RecordWrite, isLate: Bool, through thread: ClientThread, timeout: Duration
    ) async throws -> SaveRequest.Answer {
        let call = TypedCall(SaveRequest(write: write, tenure: tenure), timeout: timeout)
        do {
            let answer = try await thread.perform(call, whileUsable: tenure, isLate: isLate) { [tenure] in
                guard tenure.use.hasBody, tenure.isStopping else { return thread.enqueue(.abandon(call)) }
                // The last save of an interrupted body must not delay a shutdown during an outage.
                if tenure.isLeaving || thread.isDraining { thread.enqueue(.limitWait(call, releasing: nil)) }
            }
            _ = call.handle.map(tenure.finishSave)
            return answer
        } catch {
            let wasTTLTakenOver = call.handle.map(tenure.finishSave) ?? false
            guard wasTTLTakenOver, case LeaseholdError.notDone = error else { throw error }
            throw LeaseholdError.unknown(.timedOut)
        }
    }
}

/// A save or a deletion by the holder.
private struct SaveRequest: CallRequest {
    /// The new version, and the TTL that the write has set, if any.
    typealias Answer = (version: UInt64, ttl: Duration?)

    let write: RecordWrite
    let tenure: SharedTenure
    /// It may be the TTL of an earlier save: see ``SaveSequence``.
    let sentTTL = Monitor<Nanoseconds?>(nil)

    var traits: CallTraits { CallTraits(event: .record, outlastsClose: true) }

    func submit(
        to engine: inout ClientEngine, timeout: Nanoseconds, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        let (request, ttl) = try tenure.submitSave(write, timeout: timeout, &engine.loop.cores[0], now: now)
        sentTTL.withLock { $0 = ttl }
        return request
    }

    func convert(_ answer: RequestAnswer, of _: Call, in _: inout ClientEngine) throws(LeaseholdError) -> Answer {
        guard case .outcome(.recordWritten(let version, _, _)) = answer else {
            throw LeaseholdError(unexpected: answer)
        }
        return (version, sentTTL.withLock { $0 }.map { Duration($0) })
    }
}
