internal import LeaseModel
internal import LeaseholdBase

/// Loads a state machine from a snapshot, which may arrive in pieces of any size. Validates everything and never traps.
///
///     var loader = SnapshotLoader(hashSeed: seed)
///     while let piece = next() { try loader.load(piece) }
///     let machine = try loader.finish()
///
/// Memory: the state machine and one chunk.
package struct SnapshotLoader: Sendable {
    var machine: StateMachine
    /// The contents of the position item, once it has been read.
    var manifest: SnapshotManifest?
    /// The current lease and client instance, and the last keys, to check the order of items.
    var lease = LeaseSlot.none
    var instance = InstanceSlot.none
    var lastName: [UInt8] = []
    var lastClaim = ClaimID(0)
    var lastRecordName: [UInt8] = []
    var lastSequence = RequestSequence(0)
    var lastSetting: UInt16 = 0
    /// The rules, until all have been read, and their version.
    var rules: (list: [RightsRule], version: UInt64) = ([], 0)
    /// A buffer for checking that stored outcomes can be decoded.
    var statuses: [ClaimStatus] = []

    private var section = SnapshotSection.position
    private var chunks: UInt32 = 0
    private var payloadBytes: UInt64 = 0
    private var checksum: UInt32 = 0
    private var isComplete = false
    /// The beginning of an incomplete chunk, and the chunk's offset in the snapshot.
    private var pending: [UInt8] = []
    private var offset = 0
    private var failure: SnapshotError?

    /// Creates a loader.
    ///
    /// - Parameters:
    ///   - hashSeed: The seed of the state machine's lookup tables.
    ///   - knownLevel: The highest command level that this node supports.
    package init(hashSeed: UInt64, knownLevel: UInt64 = Settings.knownLevel) {
        machine = StateMachine(hashSeed: hashSeed)
        machine.knownLevel = knownLevel
    }

    /// The position that the snapshot reflects, once its first chunk is loaded.
    package var position: SnapshotPosition? { manifest?.position }

    /// Loads the next bytes. After an error, nothing more can be loaded.
    package mutating func load(_ bytes: RawSpan) throws(SnapshotError) {
        if let failure { throw failure }
        do throws(SnapshotError) { try loadChunks(from: bytes) } catch {
            failure = error
            throw error
        }
    }

    /// Returns the state machine after all bytes have been loaded. Checks the digest.
    package consuming func finish() throws(SnapshotError) -> StateMachine {
        if let failure { throw failure }
        guard isComplete, pending.isEmpty, let manifest else {
            throw .corrupt(section: "\(section)", offset: offset, reason: "the snapshot is truncated")
        }
        guard manifest.matches(machine) else {
            throw .corrupt(section: "end", offset: offset, reason: "loaded state does not match the position item")
        }
        machine.marks.hit(.snapshotLoaded)
        return machine
    }

    private mutating func loadChunks(from bytes: RawSpan) throws(SnapshotError) {
        var remaining = bytes
        if !pending.isEmpty {
            try fillPending(from: &remaining, to: SnapshotFormat.chunkHeaderBytes)
            guard pending.count >= SnapshotFormat.chunkHeaderBytes else { return }
            let header = try unsafe header(pending.span.bytes)
            try fillPending(from: &remaining, to: SnapshotFormat.chunkHeaderBytes + header.length)
            guard pending.count == SnapshotFormat.chunkHeaderBytes + header.length else { return }
            var chunk: [UInt8] = []
            swap(&chunk, &pending)
            try unsafe loadChunk(header, chunk.span.bytes)
            chunk.removeAll(keepingCapacity: true)
            swap(&chunk, &pending)
        }
        while remaining.byteCount >= SnapshotFormat.chunkHeaderBytes {
            let header = try header(remaining)
            let count = SnapshotFormat.chunkHeaderBytes + header.length
            guard remaining.byteCount >= count else { break }
            try loadChunk(header, remaining.extracting(0..<count))
            remaining = remaining.extracting(count..<remaining.byteCount)
        }
        pending.append(bytes: remaining)
    }

    private mutating func fillPending(from remaining: inout RawSpan, to count: Int) throws(SnapshotError) {
        let addedCount = min(max(0, count - pending.count), remaining.byteCount)
        pending.append(bytes: remaining.extracting(0..<addedCount))
        remaining = remaining.extracting(addedCount..<remaining.byteCount)
    }

    /// Reads and validates the header of the next chunk.
    private func header(_ bytes: RawSpan) throws(SnapshotError) -> SnapshotChunkHeader {
        guard !isComplete else { throw corrupt("bytes after the end item") }
        guard let header = SnapshotChunkHeader.read(bytes) else { throw corrupt("chunk header is damaged") }
        let format = FormatVersion(found: header.format, oldest: SnapshotFormat.format, newest: SnapshotFormat.format)
        guard format.isReadable else {
            throw .unsupported(section: "\(section)", offset: offset, reason: format.unsupportedReason)
        }
        guard header.number == chunks else { throw corrupt("chunk \(header.number) instead of chunk \(chunks)") }
        guard header.length <= SnapshotFormat.payloadBytesMax else { throw corrupt("chunk is too long") }
        return header
    }

    /// Validates and reads a complete chunk.
    private mutating func loadChunk(_ header: SnapshotChunkHeader, _ chunk: RawSpan) throws(SnapshotError) {
        let payload = chunk.extracting(SnapshotFormat.chunkHeaderBytes..<chunk.byteCount)
        guard CRC32C.checksum(payload) == header.payloadChecksum else {
            throw corrupt("chunk does not match its checksum")
        }
        if let next = SnapshotSection(rawValue: header.section) {
            guard next.rawValue >= section.rawValue else { throw corrupt("sections are out of order") }
            if next != section { try finishSection() }
            section = next
            try read(payload)
        } else if header.flags & SnapshotFormat.optionalFlag == 0 {
            throw .unsupported(section: "section \(header.section)", offset: offset, reason: "unknown section")
        }
        chunks += 1
        payloadBytes += UInt64(payload.byteCount)
        checksum = SnapshotFormat.checksum(header.payloadChecksum, from: checksum)
        offset += chunk.byteCount
    }

    private mutating func read(_ payload: RawSpan) throws(SnapshotError) {
        var reader = ByteReader(payload)
        while reader.remaining > 0 {
            let start = reader.offset
            do {
                let length = Int(try reader.uint16())
                let kind = try reader.byte()
                guard length >= SnapshotFormat.itemHeaderBytes else { throw ByteDecodingError.invalid }
                var body = ByteReader(try reader.slice(length - SnapshotFormat.itemHeaderBytes))
                guard let knownKind = SnapshotItemKind(rawValue: kind) else {
                    if kind >= 128 { continue }
                    throw ByteDecodingError.unsupported
                }
                guard manifest != nil || knownKind == .position else { throw ByteDecodingError.invalid }
                if knownKind == .end {
                    try readEnd(&body)
                } else {
                    try read(knownKind, in: section, &body)
                }
            } catch {
                let itemOffset = offset + SnapshotFormat.chunkHeaderBytes + start
                if let unsupported = error as? UnsupportedCommandError {
                    throw .unsupported(section: "\(section)", offset: itemOffset, reason: "it \(unsupported)")
                }
                switch error as? ByteDecodingError {
                case .unsupported:
                    throw .unsupported(section: "\(section)", offset: itemOffset, reason: "unknown item")
                case .truncated:
                    throw .corrupt(section: "\(section)", offset: itemOffset, reason: "item is truncated")
                default:
                    let reason = (error as? SnapshotItemError)?.reason ?? "invalid item"
                    throw .corrupt(section: "\(section)", offset: itemOffset, reason: reason)
                }
            }
        }
    }

    private mutating func readEnd(_ body: inout ByteReader) throws {
        guard section == .end, try body.uint64() == payloadBytes, try body.uint32() == checksum else {
            throw SnapshotItemError("end item does not match the chunks")
        }
        isComplete = true
    }

    private mutating func finishSection() throws(SnapshotError) {
        do throws(SnapshotItemError) {
            try finishLease()
            // The members of a service may follow the waiters that depend on it.
            if section == .leases { _ = machine.updatePendingGrants() }
            if section == .settings, !machine.rights.setRules(rules.list, version: rules.version) {
                throw SnapshotItemError("invalid rules")
            }
            if section == .settings, !machine.settings.areValid { throw SnapshotItemError("setting out of range") }
        } catch {
            throw corrupt(error.reason)
        }
    }

    private func corrupt(_ reason: String) -> SnapshotError {
        .corrupt(section: "\(section)", offset: offset, reason: reason)
    }
}

struct SnapshotItemError: Error {
    let reason: String
    init(_ reason: String) { self.reason = reason }
}
