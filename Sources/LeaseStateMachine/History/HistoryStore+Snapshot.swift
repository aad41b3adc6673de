internal import LeaseModel
internal import LeaseholdBase

/// The past tenures and recorded successes as of a snapshot. There are few of them compared with leases, so this holds
/// copies of both stores.
struct HistoryCapture: Sendable {
    private let historyStore: HistoryStore
    private let completionStore: CompletionStore
    private var nextTenure: TenureSlot
    private var nextCompletion: CompletionSlot

    init(_ historyStore: HistoryStore, _ completionStore: CompletionStore) {
        self.historyStore = historyStore
        self.completionStore = completionStore
        nextTenure = historyStore.earliest
        nextCompletion = completionStore.earliest
    }

    /// Writes tenures and then successes, each in the order of recording, until the limit of this turn is reached.
    /// Returns whether all are written.
    mutating func write(into chunks: inout SnapshotChunkWriter) -> Bool {
        var scratch: [UInt8] = []
        while !chunks.hasReachedTurnLimit {
            scratch.removeAll(keepingCapacity: true)
            if nextTenure != .none {
                encode(tenure: nextTenure, into: &scratch)
                nextTenure = historyStore.tenures[nextTenure].later
            } else if nextCompletion != .none {
                encode(completion: nextCompletion, into: &scratch)
                nextCompletion = completionStore.completions[nextCompletion].later
            } else {
                return true
            }
            unsafe chunks.add(scratch.span.bytes, to: .tenures)
        }
        return false
    }

    private func encode(tenure slot: TenureSlot, into bytes: inout [UInt8]) {
        let tenure = historyStore.tenures[slot]
        let start = SnapshotFormat.beginItem(.tenure, in: &bytes)
        for field in [
            tenure.claimID.rawValue, tenure.token.rawValue, tenure.grantedAt.rawValue, tenure.endedAt.rawValue,
            tenure.grantedAtWallTime.rawValue, tenure.endedAtWallTime.rawValue,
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
        bytes.append(tenure.principalLength)
        bytes.append(bytes: historyStore.principal(slot))
        SnapshotFormat.endItem(start, in: &bytes)
    }

    private func encode(completion slot: CompletionSlot, into bytes: inout [UInt8]) {
        let completion = completionStore.completions[slot]
        let start = SnapshotFormat.beginItem(.completion, in: &bytes)
        for field in [
            completion.claimID.rawValue, completion.token.rawValue, completion.requestedAt.rawValue,
            UInt64(bitPattern: completion.period.rawValue), completion.startedAt.rawValue,
            completion.endedAt.rawValue,
        ] {
            bytes.append(uint64: field)
        }
        bytes.append(completion.nameLength)
        bytes.append(completion.holderLength)
        bytes.append(bytes: completionStore.name(slot))
        bytes.append(bytes: completionStore.holder(slot))
        bytes.append(completion.principalLength)
        bytes.append(bytes: completionStore.principal(slot))
        SnapshotFormat.endItem(start, in: &bytes)
    }
}

extension SnapshotLoader {
    mutating func readTenure(_ body: inout ByteReader) throws {
        let (claimID, token) = (ClaimID(try body.uint64()), FencingToken(try body.uint64()))
        let (grantedAt, endedAt) = (LogTime(try body.uint64()), LogTime(try body.uint64()))
        let (grantedAtWallTime, endedAtWallTime) = (WallTime(try body.uint64()), WallTime(try body.uint64()))
        guard let reason = EndReason(rawValue: try body.byte()) else { throw ByteDecodingError.unsupported }
        let (nameBytes, holderBytes) = (Int(try body.byte()), Int(try body.byte()))
        let noteBytes = Int(try body.uint16())
        let name = try body.slice(nameBytes)
        let holder = try body.slice(holderBytes)
        let note = try body.slice(noteBytes)
        let principal = try body.slice(Int(try body.byte()))
        guard canHaveIssued(token, to: claimID), grantedAt <= endedAt, endedAt <= machine.logTime else {
            throw SnapshotItemError("invalid claim or time of a tenure")
        }
        guard name.leaseNameError == nil, holderBytes > 0, holder.isPrintableText,
            noteBytes <= Limits.storedNoteBytes, principal.isPrintableText
        else { throw SnapshotItemError("tenure exceeds a limit") }
        machine.historyStore.add(
            TenureRow(
                claimID: claimID, token: token, grantedAt: grantedAt, endedAt: endedAt,
                grantedAtWallTime: grantedAtWallTime, endedAtWallTime: endedAtWallTime, history: .none, reason: reason),
            named: name, holder: holder, principal: principal, note: note)
    }

    mutating func readCompletion(_ body: inout ByteReader) throws {
        let (claimID, token) = (ClaimID(try body.uint64()), FencingToken(try body.uint64()))
        let requestedAt = LogTime(try body.uint64())
        let period = Nanoseconds(Int64(clamping: try body.uint64()))
        let (startedAt, endedAt) = (WallTime(try body.uint64()), WallTime(try body.uint64()))
        let (nameBytes, holderBytes) = (Int(try body.byte()), Int(try body.byte()))
        let name = try body.slice(nameBytes)
        let holder = try body.slice(holderBytes)
        let principal = try body.slice(Int(try body.byte()))
        guard canHaveIssued(token, to: claimID), requestedAt <= machine.logTime, Limits.oncePer.contains(period),
            machine.completionStore.count < Limits.completions
        else { throw SnapshotItemError("invalid claim, period or time of a success") }
        guard name.leaseNameError == nil, machine.completionStore.completion(named: name) == nil,
            holderBytes > 0, holder.isPrintableText, principal.isPrintableText
        else { throw SnapshotItemError("success exceeds a limit") }
        machine.completionStore.add(
            CompletionRow(
                claimID: claimID, token: token, requestedAt: requestedAt, period: period, startedAt: startedAt,
                endedAt: endedAt), named: name, holder: holder, principal: principal)
    }

    /// Whether the entries up to the snapshot can have granted a claim with this token.
    private func canHaveIssued(_ token: FencingToken, to claimID: ClaimID) -> Bool {
        claimID.rawValue > 0 && claimID.rawValue <= token.rawValue && token.rawValue <= machine.appliedIndex.rawValue
    }
}
