internal import LeaseModel
internal import LeaseholdBase

/// Detects late writes. A client gives a write up and sends a newer one, but the first can still arrive.
///
/// The stored outcomes suffice for that. The cluster accepts a request only from the client's lowest unanswered one on,
/// and stores the outcomes of all later writes for as long. The index is derived from them, and is in no snapshot.
extension RequestStore {
    /// Whether a request of the same instance with a higher number has already written the target.
    func hasWrite(of target: WriteTarget, after request: RequestID, by identity: RawSpan) -> Bool {
        guard let owner = instance(request.instance, of: identity), let newest = newestWrite(of: target, by: owner)
        else { return false }
        return requests[newest].sequence > request.sequence
    }

    /// Indexes a request that was added, if it is the newest write of its target.
    mutating func indexWrite(_ slot: RequestSlot) {
        guard let target = WriteTarget(ofEncodedOutcome: answer(slot)) else { return }
        let key = hashOfWrite(of: target, by: requests[slot].owner)
        if let newest = newestWrite(of: target, by: requests[slot].owner) {
            guard requests[newest].sequence < requests[slot].sequence else { return }
            newestWrites.remove(newest, hash: key)
        }
        newestWrites.insert(slot, hash: key)
    }

    /// Removes a request from the index. No older write takes its place, because all of them are removed with it.
    mutating func unindexWrite(_ slot: RequestSlot) {
        let owner = requests[slot].owner
        guard let target = WriteTarget(ofEncodedOutcome: answer(slot)), newestWrite(of: target, by: owner) == slot
        else { return }
        newestWrites.remove(slot, hash: hashOfWrite(of: target, by: owner))
    }

    private func newestWrite(of target: WriteTarget, by owner: InstanceSlot) -> RequestSlot? {
        var probe = newestWrites.probe(hashOfWrite(of: target, by: owner))
        while let slot = newestWrites.next(&probe) {
            if requests[slot].owner == owner, WriteTarget(ofEncodedOutcome: answer(slot)) == target { return slot }
        }
        return nil
    }

    private func hashOfWrite(of target: WriteTarget, by owner: InstanceSlot) -> UInt64 {
        switch target {
        case .value(let claim), .record(let claim): hash(UInt64(owner.rawValue), claim.rawValue)
        }
    }
}
