internal import LeaseModel
internal import LeaseholdBase

/// The past tenures as of a snapshot. There are few of them compared with leases, so this holds a copy of the store.
struct HistoryCapture: Sendable {
    private let historyStore: HistoryStore
    private var nextTenure: TenureSlot
    /// The sum of the hashes of the items that were encoded.
    private(set) var digest: UInt128 = 0

    init(_ historyStore: HistoryStore) {
        self.historyStore = historyStore
        nextTenure = historyStore.earliest
    }

    /// Writes tenures in the order of recording, until the limit of this turn is reached. Returns whether all are
    /// written.
    mutating func write(into chunks: inout SnapshotChunkWriter) -> Bool {
        var scratch: [UInt8] = []
        while !chunks.hasReachedTurnLimit {
            guard nextTenure != .none else { return true }
            scratch.removeAll(keepingCapacity: true)
            encode(tenure: nextTenure, into: &scratch)
            digest &+= historyStore.hashOfTenure(nextTenure)
            nextTenure = historyStore.tenures[nextTenure].later
            unsafe chunks.add(scratch.span.bytes, to: .tenures)
        }
        return false
    }

    private func encode(tenure slot: TenureSlot, into bytes: inout [UInt8]) {
        let tenure = historyStore.tenures[slot]
        let start = SnapshotFormat.beginItem(.tenure, in: &bytes)
        for field in [
            tenure.claimID.rawValue, tenure.token.rawValue, tenure.grantedAt.rawValue, tenure.endedAt.rawValue,
            tenure.grantedAtWallTime.rawValue, tenure.endedAtWallTime.rawValue, tenure.renewedAtWallTime.rawValue,
            tenure.timeWithoutLeader.rawValue.magnitude,
        ] {
            bytes.append(uint64: field)
        }
        bytes.append(tenure.reason.rawValue)
        bytes.append(historyStore.histories[tenure.history].nameLength)
        bytes.append(tenure.holderLength)
        bytes.append(uint16: tenure.noteLength)
        bytes.append(bytes: historyStore.name(tenure.history))
        bytes.append(bytes: historyStore.holder(slot))
        bytes.append(bytes: historyStore.note(slot))
        bytes.append(tenure.identityLength)
        bytes.append(bytes: historyStore.identity(slot))
        SnapshotFormat.endItem(start, in: &bytes)
    }
}

extension SnapshotLoader {
    mutating func readTenure(_ body: inout ByteReader) throws {
        let (claimID, token) = (ClaimID(try body.uint64()), FencingToken(try body.uint64()))
        let (grantedAt, endedAt) = (LogTime(try body.uint64()), LogTime(try body.uint64()))
        let (grantedAtWallTime, endedAtWallTime) = (WallTime(try body.uint64()), WallTime(try body.uint64()))
        let renewedAt = WallTime(try body.uint64())
        let timeWithoutLeader = Nanoseconds(Int64(clamping: try body.uint64()))
        guard let reason = EndReason(rawValue: try body.byte()) else { throw ByteDecodingError.unsupported }
        let (nameBytes, holderBytes) = (Int(try body.byte()), Int(try body.byte()))
        let noteBytes = Int(try body.uint16())
        let name = try body.slice(nameBytes)
        let holder = try body.slice(holderBytes)
        let note = try body.slice(noteBytes)
        let identity = try body.slice(Int(try body.byte()))
        guard canHaveIssued(token, to: claimID), grantedAt <= endedAt, endedAt <= machine.logTime else {
            throw SnapshotItemError("invalid claim or time of a tenure")
        }
        guard name.leaseNameError == nil, holderBytes > 0, holder.isPrintableText,
            noteBytes <= Limits.storedNoteBytes + (machine.settings.hasLevel2 ? Limits.endDetailsBytes : 0),
            identity.isPrintableText
        else { throw SnapshotItemError("tenure exceeds a limit") }
        machine.historyStore.add(
            TenureRow(
                claimID: claimID, token: token, grantedAt: grantedAt, endedAt: endedAt,
                grantedAtWallTime: grantedAtWallTime, endedAtWallTime: endedAtWallTime, history: .none, reason: reason,
                renewedAtWallTime: renewedAt, timeWithoutLeader: timeWithoutLeader),
            named: name, holder: holder, identity: identity, note: note)
    }

    /// Whether the entries up to the snapshot can have granted a claim with this token.
    func canHaveIssued(_ token: FencingToken, to claimID: ClaimID) -> Bool {
        claimID.rawValue > 0 && claimID.rawValue <= token.rawValue && token.rawValue <= machine.appliedIndex.rawValue
    }
}
