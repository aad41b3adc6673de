internal import LeaseModel
internal import LeaseholdBase

/// The point-in-time state of the client instances for a snapshot, while entries continue to be applied.
///
/// Instances are written in the order of their last contact. An instance that makes contact or is removed before it is
/// written is saved first, with all its requests.
///
/// Memory: about 40 bytes for each saved instance, and 40 to 600 bytes for each of its requests.
struct RequestCapture: Sendable {
    fileprivate(set) var isActive = false
    /// Increases with every snapshot. An instance with this number has been written or saved, or is newer than the
    /// snapshot.
    fileprivate(set) var number: UInt32 = 0
    /// Instances with a higher contact number are newer than the snapshot, or have made contact since.
    fileprivate var lastContactNumber: UInt64 = 0
    /// The next instance to write from the store.
    var cursor = InstanceSlot.none
    fileprivate var savedInstances = SavedItems()
    /// The saved instances by contact number.
    fileprivate var order = SlotHeap()
    fileprivate var scratch: [UInt8] = []
    /// The sum of the hashes of the items that were encoded.
    fileprivate(set) var digest: UInt128 = 0

    /// The allocated size, for measurements.
    var reservedBytes: Int { savedInstances.reservedBytes }
}

extension RequestStore {
    /// Starts to save whatever changes from now on.
    mutating func beginCapture() {
        endCapture()
        capture.isActive = true
        capture.number += 1
        capture.lastContactNumber = lastContactNumber
        capture.cursor = leastRecent
    }

    mutating func endCapture() {
        let number = capture.number
        capture = RequestCapture()
        capture.number = number
    }

    /// Saves an instance that is about to change.
    /// - Complexity: O(n log n) in its requests, whose number the settings limit.
    mutating func saveInstanceForSnapshot(_ instance: InstanceSlot) {
        guard instances[instance].captureNumber != capture.number else { return }
        instances[instance].captureNumber = capture.number
        var scratch: [UInt8] = []
        swap(&scratch, &capture.scratch)
        scratch.removeAll(keepingCapacity: true)
        encode(instance, into: &scratch)
        capture.order.insert(capture.savedInstances.add(scratch), key: instances[instance].contactNumber, tie: 0)
        swap(&scratch, &capture.scratch)
    }

    private mutating func encode(_ instance: InstanceSlot, into bytes: inout [UInt8]) {
        capture.digest &+= hashOfInstance(instance)
        let row = instances[instance]
        let start = SnapshotFormat.beginItem(.instance, in: &bytes)
        bytes.append(uint64: row.instance.rawValue)
        bytes.append(uint64: row.lowestUnanswered.rawValue)
        bytes.append(uint64: row.lastContact.rawValue)
        bytes.append(UInt8(truncatingIfNeeded: identity(of: instance).byteCount))
        bytes.append(bytes: identity(of: instance))
        SnapshotFormat.endItem(start, in: &bytes)
        guard row.requestCount > 1 else {
            if row.requestCount == 1 { encode(request: row.firstRequest, into: &bytes) }
            return
        }
        var slots: [RequestSlot] = []
        slots.reserveCapacity(Int(row.requestCount))
        var next = row.firstRequest
        while next != .none {
            slots.append(next)
            next = requests[next].next
        }
        slots.sort { requests[$0].sequence < requests[$1].sequence }
        for slot in slots { encode(request: slot, into: &bytes) }
    }

    private mutating func encode(request slot: RequestSlot, into bytes: inout [UInt8]) {
        capture.digest &+= hashOfRequest(slot)
        let request = requests[slot]
        let start = SnapshotFormat.beginItem(.request, in: &bytes)
        bytes.append(uint64: request.sequence.rawValue)
        bytes.append(uint64: request.contentHash)
        bytes.append(uint64: request.claimID.rawValue)
        bytes.append(request.kind.rawValue)
        bytes.append(uint16: request.textLength)
        bytes.append(bytes: answer(slot))
        SnapshotFormat.endItem(start, in: &bytes)
    }

    /// Writes instances until the limit of this turn is reached. Returns whether all are written.
    mutating func writeInstances(into chunks: inout SnapshotChunkWriter) -> Bool {
        while !chunks.hasReachedTurnLimit {
            while capture.cursor != .none, instances[capture.cursor].captureNumber == capture.number {
                // All instances after it have made contact since the snapshot began. There may be many, so stop here.
                let isNewer = instances[capture.cursor].contactNumber > capture.lastContactNumber
                capture.cursor = isNewer ? .none : instances[capture.cursor].later
            }
            let nextNumber = capture.cursor == .none ? UInt64.max : instances[capture.cursor].contactNumber
            if let saved = capture.order.first, saved.key < nextNumber {
                chunks.add(capture.savedInstances.items(saved.slot), to: .instances)
                capture.savedInstances.remove(saved.slot)
                capture.order.remove(saved.slot)
            } else if nextNumber <= capture.lastContactNumber {
                let slot = capture.cursor
                capture.scratch.removeAll(keepingCapacity: true)
                var scratch: [UInt8] = []
                swap(&scratch, &capture.scratch)
                encode(slot, into: &scratch)
                unsafe chunks.add(scratch.span.bytes, to: .instances)
                swap(&scratch, &capture.scratch)
                instances[slot].captureNumber = capture.number
                capture.cursor = instances[slot].later
            } else {
                return true
            }
        }
        return false
    }
}

extension SnapshotLoader {
    mutating func readInstance(_ body: inout ByteReader) throws {
        let number = ClientInstance(try body.uint64())
        let lowestUnanswered = RequestSequence(try body.uint64())
        let lastContact = LogTime(try body.uint64())
        let identity = try body.slice(Int(try body.byte()))
        let mostRecent = machine.requestStore.mostRecent
        guard number.rawValue > 0, machine.requestStore.instance(number, of: identity) == nil,
            identity.isPrintableText
        else { throw SnapshotItemError("invalid client instance") }
        guard lastContact <= machine.logTime,
            mostRecent == .none || machine.requestStore.instances[mostRecent].lastContact <= lastContact
        else { throw SnapshotItemError("instances are out of order") }
        instance = machine.requestStore.addInstance(number, of: identity, at: lastContact)
        machine.requestStore.recordContact(with: instance, at: lastContact, lowestUnanswered: lowestUnanswered)
        lastSequence = RequestSequence(0)
    }

    mutating func readRequest(_ body: inout ByteReader) throws {
        let sequence = RequestSequence(try body.uint64())
        let contentHash = try body.uint64()
        let claim = ClaimID(try body.uint64())
        let kind = RequestRow.Kind(rawValue: try body.byte())
        let answer = try body.slice(Int(try body.uint16()))
        guard instance != .none else { throw SnapshotItemError("request without a client instance") }
        let owner = machine.requestStore.instances[instance]
        guard sequence > lastSequence, sequence >= owner.lowestUnanswered else {
            throw SnapshotItemError("requests are out of order")
        }
        guard UInt64(owner.requestCount) <= SettingKey.requestsPerInstance.range.upperBound + Limits.operatorReserve
        else {
            throw SnapshotItemError("instance has more requests than any setting allows")
        }
        guard let kind else { throw ByteDecodingError.unsupported }
        switch kind {
        case .acquired:
            guard answer.byteCount == 0, claim.rawValue > 0 else {
                throw SnapshotItemError("acquire without a claim")
            }
        case .cancelledInAdvance:
            guard answer.byteCount == 0, claim.rawValue == 0, contentHash == 0 else {
                throw SnapshotItemError("cancelled request with an outcome")
            }
        case .answered:
            guard claim.rawValue == 0, answer.byteCount <= ByteArena.maximumLength else {
                throw SnapshotItemError("invalid outcome of a request")
            }
            var reader = ByteReader(answer)
            if case .refused(.unrecognized) = try Outcome(decoding: &reader, statuses: &statuses) {
                throw ByteDecodingError.unsupported
            }
            try reader.expectEnd()
        }
        lastSequence = sequence
        machine.requestStore.add(
            sequence, of: instance, kind: kind, contentHash: contentHash, claimID: claim, answer: answer)
    }
}
