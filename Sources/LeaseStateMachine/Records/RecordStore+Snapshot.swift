internal import LeaseModel
internal import LeaseholdBase

struct RecordCapture: Sendable {
    let store: RecordStore
    /// The name of the last record that was written.
    private var last: [UInt8] = []
    /// The sum of the hashes of the items that were encoded.
    private(set) var digest: UInt128 = 0

    init(_ store: RecordStore) { self.store = store }

    /// Writes records until the limit of this turn is reached. Returns whether all are written.
    mutating func write(into chunks: inout SnapshotChunkWriter) -> Bool {
        var (bytes, isDone, after): ([UInt8], Bool, [UInt8]) = ([], true, last)
        let (start, store) = (last, store)
        unsafe store.visit(prefix: RawSpan(), after: start.span.bytes) { entry in
            isDone = !chunks.hasReachedTurnLimit
            guard isDone else { return false }
            bytes.removeAll(keepingCapacity: true)
            let start = SnapshotFormat.beginItem(.storedRecord, in: &bytes)
            entry.record.encode(into: &bytes)
            bytes.append(uint64: entry.expiresAt.rawValue)
            bytes.append(uint64: entry.session.rawValue)
            bytes.append(entry.deletesWithSession ? 1 : 0)
            unsafe bytes.append(shortBytes: entry.owner.span.bytes)
            SnapshotFormat.endItem(start, in: &bytes)
            unsafe chunks.add(bytes.span.bytes, to: .tenures)
            after = entry.key
            digest &+= entry.digest
            return true
        }
        last = after
        return isDone
    }
}

extension SnapshotLoader {
    mutating func readStoredRecord(_ body: inout ByteReader) throws {
        let record = try StoredRecord(decoding: &body)
        var entry = RecordStore.Entry(record: record, key: Array(record.name.utf8), owner: [])
        entry.expiresAt = LogTime(try body.uint64())
        entry.session = ClaimID(try body.uint64())
        entry.deletesWithSession = try body.byte() != 0
        let owner = try body.slice(Int(try body.uint16()))
        entry.owner = owner.array
        let key = entry.key
        let name = unsafe key.span.bytes
        guard name.leaseNameError == nil, lastRecordName.precedes(name) else {
            throw SnapshotItemError("records are out of order")
        }
        guard record.byteCount == record.content.count, record.byteCount <= Limits.recordBytes,
            record.holder.utf8.count <= Limits.holderBytes, owner.byteCount <= Limits.identityBytes,
            machine.recordStore.count < Limits.records,
            machine.recordStore.keys(ofSession: entry.session).count < Limits.keysPerSession
        else { throw SnapshotItemError("record exceeds a limit") }
        guard 0 < record.createdIndex, record.createdIndex <= record.version,
            record.version <= machine.appliedIndex.rawValue,
            record.ttl == .zero ? entry.expiresAt == .never : Limits.recordTTL.contains(record.ttl),
            record.ttl == .zero || entry.session.rawValue == 0, machine.hasValidSession(entry)
        else { throw SnapshotItemError("invalid record of a lease") }
        lastRecordName = key
        machine.recordStore.store(entry)
        machine.quotaStore.countRecord(named: name, by: 1)
    }
}
