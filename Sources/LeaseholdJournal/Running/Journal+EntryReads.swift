package import LeaseholdBase
package import Raft

extension Journal {
    /// Returns whether an effect is a read for ``handleEntryReadCompletion(_:bytes:into:effects:)``.
    package func isEntryRead(_ number: DiskEffectNumber) -> Bool { entryReads.contains { $0.number == number } }

    /// Starts to read durable entries in their current version.
    /// - Parameters:
    ///   - reader: The peer that needs the entries. It is returned with the result.
    ///   - index: The first entry.
    ///   - maxBytes: The maximum size of all payloads. At least one entry is returned.
    /// - Returns: False if the journal has no such durable entry, or too many reads are in progress.
    package mutating func readEntries(
        for reader: NodeID, from index: LogIndex, maxBytes: Int, into effects: inout [DiskEffect]
    ) -> Bool {
        // An entry that is not durable may belong to a truncation that is not durable either.
        let last = min(durableLastIndex, terms.lastIndex)
        guard failure == nil, hasRoomForRead, index <= last, let (item, end) = batchIndex.find(index) else {
            return false
        }
        let segmentIndex = Int(item.segment) - removedSegmentCount
        guard segmentIndex >= 0, segmentIndex > 0 || !isRemovingSegment else { return false }
        let read = EntryRead(
            number: nextNumber, reader: reader, from: index, maxBytes: maxBytes, segment: Int(item.segment),
            offset: item.offset,
            count: readSize(forPayload: maxBytes), end: min(end ?? last.next, last.next))
        guard index > terms.baseIndex, read.offset < segments[segmentIndex].end else { return false }
        startEntryRead(read, into: &effects)
        return true
    }

    /// Returns the size of one read, given the requested size of all payloads.
    private func readSize(forPayload maxBytes: Int) -> Int {
        min(max(maxBytes, 0), 1 << 20) + configuration.indexSpacingBytes + JournalFormat.batchHeaderBytes
    }

    private mutating func startEntryRead(_ read: EntryRead, into effects: inout [DiskEffect]) {
        var read = read
        let segment = segments[read.segment - removedSegmentCount]
        read.count = min(read.count, segment.end - read.offset)
        let (offset, count) = (read.offset + read.bytesRead.count, read.count - read.bytesRead.count)
        read.number = emitRead(of: segment.name, offset: offset, count: count, into: &effects)
        entryReads.append(read)
    }

    /// Handles a completed read and decodes its entries.
    /// - Parameters:
    ///   - completion: The completion of the read.
    ///   - bytes: The data, or nothing after a failure.
    ///   - batch: Receives the entries.
    package mutating func handleEntryReadCompletion(
        _ completion: DiskCompletion, bytes: RawSpan, into batch: inout EntryBatch, effects: inout [DiskEffect]
    ) -> EntryReadResult {
        batch.removeAll()
        guard let position = entryReads.firstIndex(where: { $0.number == completion.number }) else { return .unknown }
        var read = entryReads.remove(at: position)
        let name = segments[read.segment - removedSegmentCount].name
        switch completion.result {
        case .success: break
        case .failed(let code, let text):
            marks.hit(.readFailed)
            return .failed(
                for: read.reader, .disk(DiskError(.failed(code: code, text: text)), call: "read", file: name))
        case .outOfSpace:
            return .failed(for: read.reader, .disk(DiskError(.outOfSpace), call: "read", file: name))
        case .replaced: return .failed(for: read.reader, .disk(DiskError(.notFound), call: "read", file: name))
        }
        // The entries may have been truncated or removed since the read was started.
        read.end = min(read.end, terms.lastIndex.next)
        guard read.from > terms.baseIndex, read.from < read.end else {
            return .truncated(for: read.reader, from: read.from)
        }
        let result: ScanResult
        if read.bytesRead.isEmpty {
            result = scanBatches(read, bytes, into: &batch)
        } else {
            read.bytesRead.append(bytes: bytes)
            result = unsafe scanBatches(read, read.bytesRead.span.bytes, into: &batch)
        }
        switch result {
        case .found: return .entries(for: read.reader, from: read.from)
        case .needsMore(let offset, let count):
            marks.hit(.readContinued)
            // Keep the data, so that each read gets closer to the end of the batch.
            if read.bytesRead.isEmpty {
                read.bytesRead.append(bytes: bytes.extracting(droppingFirst: offset - read.offset))
            } else {
                read.bytesRead.removeFirst(offset - read.offset)
            }
            read.emptyReads = bytes.byteCount == 0 ? read.emptyReads + 1 : 0
            guard read.emptyReads < EntryRead.maxEmptyReads else {
                let end = offset + read.bytesRead.count
                return .failed(
                    for: read.reader, .corrupt(file: name, offset: offset, reason: "the file ends at offset \(end)"))
            }
            read.count = max(count, readSize(forPayload: read.maxBytes))
            read.offset = offset
            guard offset + count <= segments[read.segment - removedSegmentCount].end else {
                return .failed(
                    for: read.reader,
                    .corrupt(file: name, offset: offset, reason: "entries are missing from \(read.from) on"))
            }
            startEntryRead(read, into: &effects)
            return .continuing
        case .damaged(let offset, let reason):
            marks.hit(.readDamaged)
            return .failed(for: read.reader, .corrupt(file: name, offset: offset, reason: reason))
        }
    }

    private enum ScanResult {
        case found
        /// No entry is complete yet. Continue at this offset with at least this size.
        case needsMore(offset: Int, count: Int)
        case damaged(offset: Int, String)
    }

    /// Decodes complete batches and collects the requested entries.
    private mutating func scanBatches(_ read: EntryRead, _ bytes: RawSpan, into batch: inout EntryBatch) -> ScanResult {
        var offset = 0
        while true {
            let batchOffset = read.offset + offset
            let rest = bytes.extracting(min(offset, bytes.byteCount)..<bytes.byteCount)
            guard rest.byteCount >= JournalFormat.batchHeaderBytes else {
                return batch.isEmpty ? .needsMore(offset: batchOffset, count: JournalFormat.batchHeaderBytes) : .found
            }
            guard case .header(let header) = BatchHeader.read(rest.extracting(first: JournalFormat.batchHeaderBytes)),
                header.segmentID == segments[read.segment - removedSegmentCount].header.segmentID
            else { return .damaged(offset: batchOffset, "no batch found") }
            guard rest.byteCount >= header.totalCount else {
                return batch.isEmpty ? .needsMore(offset: batchOffset, count: header.totalCount) : .found
            }
            let payload = rest.extracting(JournalFormat.batchHeaderBytes..<header.totalCount)
            guard CRC32C.checksum(payload) == header.payloadChecksum else {
                return .damaged(
                    offset: batchOffset, "the payload of batch \(header.number) does not match its checksum")
            }
            do {
                if try appendEntries(read, payload, into: &batch) { return .found }
            } catch {
                return .damaged(offset: batchOffset, "unreadable record in batch \(header.number): \(error)")
            }
            offset += header.totalCount
        }
    }

    /// Collects the requested entries of a batch in their final version. Returns true if no more are needed.
    private mutating func appendEntries(
        _ read: EntryRead, _ payload: RawSpan, into batch: inout EntryBatch
    ) throws(ByteDecodingError) -> Bool {
        foundEntries.removeAll(keepingCapacity: true)
        var reader = ByteReader(payload)
        while let record = try RecordCodec.next(&reader) {
            switch record {
            case .truncation(let after):
                while let last = foundEntries.last, last.index > after { foundEntries.removeLast() }
            case .entry(let header, let payloadRange):
                foundEntries.append(
                    FoundEntry(index: header.index, body: payloadRange.lowerBound - EntryCodec.headerBytes))
            case .snapshotInstall(let install): if install.resetsLog { foundEntries.removeAll(keepingCapacity: true) }
            case .hardState, .skipped: break
            }
        }
        for found in foundEntries where found.index >= read.from {
            if found.index >= read.end { return true }
            guard found.index == read.from + UInt64(batch.count) else { throw .invalid }
            var body = ByteReader(payload.extracting(found.body..<payload.byteCount))
            try EntryCodec.decode(&body, into: &batch)
            let bytes = batch.payloadBytes + batch.count * EntryCodec.headerBytes
            if batch.payloadBytes >= read.maxBytes || bytes >= Self.maxReadBytes || found.index.next >= read.end {
                return true
            }
        }
        return false
    }

    /// The maximum size of the result, including entry headers, plus one entry. It fits into a message to a peer even
    /// if all entries are empty or the last one has the maximum size.
    private static let maxReadBytes = 512 << 10
}
