internal import LeaseModel
internal import LeaseholdBase

/// The point-in-time state of the ended claims for a snapshot. Saves those that are removed before they are written.
///
/// Memory: 40 bytes for each ended claim removed before it is written.
struct EndedClaimCapture: Sendable {
    /// The next ended claim to write from the store. All claims before it have been written or saved.
    fileprivate(set) var cursor = EndedClaimSlot.none
    /// How many ended claims remain to be written, counted from the cursor.
    fileprivate var remaining = 0
    fileprivate var saved = SavedItems()
    /// How many of the saved ended claims have been written.
    fileprivate var writtenSavedCount: UInt32 = 0
    /// The sum of the hashes of the items that were encoded.
    fileprivate(set) var digest: UInt128 = 0

    /// The allocated size, for measurements.
    var reservedBytes: Int { saved.reservedBytes }
}

extension EndedClaimStore {
    /// Starts to save ended claims that are removed from now on.
    mutating func beginCapture() {
        capture = EndedClaimCapture()
        capture.cursor = first
        capture.remaining = count
    }

    mutating func endCapture() { capture = EndedClaimCapture() }

    /// Saves the first ended claim, which is about to be removed and has not been written.
    mutating func saveFirstForSnapshot(_ endedClaim: EndedClaimRow) {
        var bytes: [UInt8] = []
        encode(first, into: &bytes)
        _ = capture.saved.add(bytes)
        advance(past: endedClaim)
    }

    private mutating func advance(past endedClaim: EndedClaimRow) {
        capture.remaining -= 1
        capture.cursor = capture.remaining == 0 ? .none : endedClaim.next
    }

    private mutating func encode(_ slot: EndedClaimSlot, into bytes: inout [UInt8]) {
        capture.digest &+= hashOfEndedClaim(slot)
        let endedClaim = endedClaims[slot]
        let start = SnapshotFormat.beginItem(.endedClaim, in: &bytes)
        bytes.append(uint64: endedClaim.id.rawValue)
        bytes.append(uint64: endedClaim.endedAt.rawValue)
        bytes.append(uint32: endedClaim.nameTag)
        bytes.append(uint32: endedClaim.identityTag)
        bytes.append(endedClaim.reason.rawValue)
        if endedClaim.noteLength == 0 { bytes.append(uint16: 0) } else { bytes.append(bytes: note(slot)) }
        SnapshotFormat.endItem(start, in: &bytes)
    }

    /// Writes ended claims until the limit of this turn is reached. Returns whether all are written.
    mutating func writeEndedClaims(into chunks: inout SnapshotChunkWriter) -> Bool {
        var scratch: [UInt8] = []
        while !chunks.hasReachedTurnLimit {
            if Int(capture.writtenSavedCount) < capture.saved.count {
                chunks.add(capture.saved.items(capture.writtenSavedCount), to: .endedClaims)
                capture.saved.remove(capture.writtenSavedCount)
                capture.writtenSavedCount += 1
            } else if capture.cursor != .none {
                let endedClaim = endedClaims[capture.cursor]
                scratch.removeAll(keepingCapacity: true)
                encode(capture.cursor, into: &scratch)
                unsafe chunks.add(scratch.span.bytes, to: .endedClaims)
                advance(past: endedClaim)
            } else {
                return true
            }
        }
        return false
    }
}

extension SnapshotLoader {
    mutating func readEndedClaim(_ body: inout ByteReader) throws {
        let id = ClaimID(try body.uint64())
        let endedAt = LogTime(try body.uint64())
        let nameTag = try body.uint32()
        let identityTag = try body.uint32()
        guard let reason = EndReason(rawValue: try body.byte()) else { throw ByteDecodingError.unsupported }
        let note = try EndNote?(decoding: &body)
        let previous = machine.endedClaimStore.last
        guard endedAt <= machine.logTime,
            previous == .none || machine.endedClaimStore.endedClaims[previous].endedAt <= endedAt
        else {
            throw SnapshotItemError("ended claims are out of order")
        }
        guard id.rawValue > 0, id.rawValue <= machine.appliedIndex.rawValue, machine.claimStore.claim(id) == nil,
            machine.endedClaimStore.reason(of: id) == nil
        else { throw SnapshotItemError("invalid claim ID of an ended claim") }
        machine.endedClaimStore.append(
            id, reason, note: note, at: endedAt, nameTag: nameTag, identityTag: identityTag)
    }
}
