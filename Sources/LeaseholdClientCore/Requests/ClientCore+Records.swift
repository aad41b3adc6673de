package import LeaseModel
package import LeaseholdBase
package import LeaseholdWire

/// Requests about records.
extension ClientCore {
    /// Writes or deletes a record. A managed lease that the write releases is lost at once, whatever the result is
    /// (trap 60). A claim that it acquires is not managed, and is not cancelled if the outcome is unknown.
    /// - Parameter failureReason: Why the work has failed, if the write releases its claim without a success.
    package mutating func writeRecord(
        _ write: RecordWrite, failureReason: String = "", timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        guard (1...Limits.nameBytes).contains(write.name.utf8.count) else { throw .invalid(.nameInvalid) }
        guard write.content?.count ?? 0 <= Limits.recordBytes else { throw .invalid(.recordTooLong) }
        let request = try submit(.command, .writeRecord(write), timeout: timeout, now: now)
        if case .release = write.claim { requests[request].message.setFailureReason(failureReason) }
        switch write.claim {
        case .release(let claim), .complete(let claim): endLocally(ClaimReference(id: claim, name: write.name))
        case .none, .keep, .renew, .acquire, .lock, .vacate: break
        }
        return requests.handle(request)
    }

    /// Reads one record, or a page of them.
    package mutating func getRecords(
        _ request: RecordsRequest, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        guard request.isPrefix || !request.name.isEmpty, request.name.utf8.count <= Limits.nameBytes,
            request.after.utf8.count <= Limits.nameBytes
        else { throw .invalid(.nameInvalid) }
        return try read(.records, isStale: request.isStale, isList: request.isPrefix, timeout: timeout, now: now) {
            request.encode(into: &$0)
        }
    }
}
