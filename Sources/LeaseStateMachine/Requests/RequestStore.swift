internal import LeaseModel
internal import LeaseholdBase

/// A client instance. Two identities may use the same number.
struct InstanceRow: BitwiseCopyable, Sendable {
    var instance: ClientInstance
    /// The lowest unanswered request that the client has reported. Lower requests are no longer stored, and are
    /// refused.
    var lowestUnanswered: RequestSequence
    var lastContact: LogTime
    /// The neighbors in the order of last contact.
    var earlier: InstanceSlot
    var later: InstanceSlot
    /// The instance's requests as a linked list in no particular order.
    var firstRequest: RequestSlot
    var requestCount: UInt32
    /// Increases with every contact of any instance. Differs between nodes.
    var contactNumber: UInt64 = 0
    /// The number of the last snapshot for which the instance needs no further saving.
    var captureNumber: UInt32 = 0
    /// The identity that the instance belongs to. None without an identity.
    var identity = IdentitySlot.none
}

struct IdentityRow: BitwiseCopyable, Sendable {
    var nameSlot: UInt32
    var nameLength: UInt8
    var instanceCount: UInt64 = 0
    /// How many of the instances are requests with a key.
    var keyedCount: UInt64 = 0
}

struct RequestRow: BitwiseCopyable, Sendable {
    var sequence: RequestSequence
    /// A hash of everything that all attempts of the request have in common.
    var contentHash: UInt64
    /// The claim, if an acquire created one.
    var claimID: ClaimID
    var owner: InstanceSlot
    var previous: RequestSlot
    var next: RequestSlot
    /// The encoded outcome, for all other outcomes.
    var textSlot: UInt32
    var textLength: UInt16
    var kind: Kind

    enum Kind: UInt8 {
        /// An acquire that created a claim. Retries are answered with the claim's current state.
        case acquired = 1
        /// Any other outcome. Retries receive the stored outcome.
        case answered = 2
        /// A cancel that arrived before its acquire. The acquire will have no effect (trap 66).
        case cancelledInAdvance = 3
    }
}

/// The stored outcomes that make requests take effect exactly once (Ongaro's thesis, section 6.3). For each client
/// instance: its lowest unanswered request, and the outcomes of this and later requests.
struct RequestStore: Sendable {
    /// Avoids copies of the store, as in ``ClaimStore``.
    private let addressOnlyMarker: (any Sendable)? = nil
    var instances = Table<InstanceRow>()
    var requests = Table<RequestRow>()
    var texts = TextArena()
    /// The ``Work`` of removing requests in the current entry.
    var work = 0
    var instanceByNumber = HashIndex<InstanceRow>(segmentBits: 10)
    var requestByID = HashIndex<RequestRow>(segmentBits: 10)
    /// For each instance and `WriteTarget`, the stored write with the highest number.
    var newestWrites = HashIndex<RequestRow>(segmentBits: 8)
    private var identities = Table<IdentityRow>()
    private var identityByName = HashIndex<IdentityRow>(segmentBits: 4)
    /// The instances of each identity, and their weight with that of their requests.
    private(set) var identityUsage: IdentityUsage
    /// How many instances are requests with a key.
    private(set) var keyedCount: UInt64 = 0
    /// The instances with the least and most recent contact.
    var leastRecent = InstanceSlot.none
    var mostRecent = InstanceSlot.none
    /// The sum of the hashes of the contents.
    var digest: UInt128 = 0
    /// The contact number of the most recent instance.
    var lastContactNumber: UInt64 = 0
    /// The state of the snapshot in progress.
    var capture = RequestCapture()
    let hash: SeededHash

    init(hash: SeededHash) {
        self.hash = hash
        identityUsage = IdentityUsage(hash: hash)
    }

    // MARK: Lookups

    func instance(_ number: ClientInstance, of identity: RawSpan) -> InstanceSlot? {
        var probe = instanceByNumber.probe(hash(number.rawValue))
        while let slot = instanceByNumber.next(&probe) {
            guard instances[slot].instance == number else { continue }
            if self.identity(of: slot).hasSameBytes(as: identity) { return slot }
        }
        return nil
    }

    /// The identity of an instance.
    @_lifetime(borrow self)
    func identity(of instance: InstanceSlot) -> RawSpan {
        let owner = instances[instance].identity
        if owner == .none { return RawSpan() }
        return texts.bytes(identities[owner].nameSlot, length: Int(identities[owner].nameLength))
    }

    /// How many of an identity's instances are requests with a key. Zero without an identity.
    func keyedCount(of identity: RawSpan) -> UInt64 {
        slot(ofIdentity: identity).map { identities[$0].keyedCount } ?? 0
    }

    private func slot(ofIdentity name: RawSpan) -> IdentitySlot? {
        guard name.byteCount > 0 else { return nil }
        var probe = identityByName.probe(hash(name))
        while let slot = identityByName.next(&probe) {
            let known = texts.bytes(identities[slot].nameSlot, length: Int(identities[slot].nameLength))
            if known.hasSameBytes(as: name) { return slot }
        }
        return nil
    }

    func request(_ sequence: RequestSequence, of instance: InstanceSlot) -> RequestSlot? {
        var probe = requestByID.probe(hash(instances[instance].instance.rawValue, sequence.rawValue))
        while let slot = requestByID.next(&probe) {
            if requests[slot].sequence == sequence, requests[slot].owner == instance { return slot }
        }
        return nil
    }

    /// The encoded ``Outcome`` of a request.
    @_lifetime(borrow self)
    func answer(_ slot: RequestSlot) -> RawSpan {
        texts.bytes(requests[slot].textSlot, length: Int(requests[slot].textLength))
    }

    // MARK: Instances

    /// Adds a client instance that is not stored yet. Returns its slot.
    mutating func addInstance(_ instance: ClientInstance, of identity: RawSpan, at time: LogTime) -> InstanceSlot {
        var owner = IdentitySlot.none
        if identity.byteCount > 0 {
            owner = slot(ofIdentity: identity) ?? addIdentity(identity)
            identities[owner].instanceCount += 1
        }
        let slot = instances.insert(
            InstanceRow(
                instance: instance, lowestUnanswered: RequestSequence(0), lastContact: time, earlier: .none,
                later: .none, firstRequest: .none, requestCount: 0, captureNumber: capture.number,
                identity: owner))
        linkAsMostRecent(slot)
        recordUsage(of: slot, count: 1, bytes: StateWeight.instance)
        instanceByNumber.insert(slot, hash: hash(instance.rawValue))
        digest &+= hashOfInstance(slot)
        return slot
    }

    private mutating func recordUsage(of instance: InstanceSlot, count: Int, bytes: Int) {
        let owner = instances[instance].identity
        guard owner != .none else { return identityUsage.add(count: count, bytes: bytes, for: RawSpan()) }
        let row = identities[owner]
        identityUsage.add(count: count, bytes: bytes, for: 0..<Int(row.nameLength), ofText: row.nameSlot, in: texts)
    }

    private mutating func addIdentity(_ name: RawSpan) -> IdentitySlot {
        let slot = identities.insert(
            IdentityRow(nameSlot: texts.insert(name), nameLength: UInt8(truncatingIfNeeded: name.byteCount)))
        identityByName.insert(slot, hash: hash(name))
        return slot
    }

    /// Uncounts an instance, and removes an identity with its last one.
    private mutating func removeInstance(fromIdentity slot: IdentitySlot) {
        guard slot != .none else { return }
        identities[slot].instanceCount -= 1
        guard identities[slot].instanceCount == 0 else { return }
        let (nameSlot, length) = (identities[slot].nameSlot, Int(identities[slot].nameLength))
        identityByName.remove(slot, hash: hash(texts.bytes(nameSlot, length: length)))
        texts.remove(nameSlot, length: length)
        identities.remove(slot)
    }

    /// Records contact with an instance and raises its lowest unanswered request. Removes the requests below it, whose
    /// answers the client has received.
    /// - Complexity: O(requests removed or stored, whichever is less).
    mutating func recordContact(
        with slot: InstanceSlot, at time: LogTime, lowestUnanswered: RequestSequence = RequestSequence(0)
    ) {
        let previous = instances[slot].lowestUnanswered
        let lowestUnanswered = max(previous, lowestUnanswered)
        guard mostRecent != slot || instances[slot].lastContact != time || lowestUnanswered > previous else { return }
        if capture.isActive { saveInstanceForSnapshot(slot) }
        digest &-= hashOfInstance(slot)
        if mostRecent != slot {
            unlink(slot)
            linkAsMostRecent(slot)
        }
        instances[slot].lastContact = time
        instances[slot].lowestUnanswered = lowestUnanswered
        digest &+= hashOfInstance(slot)
        if previous < .keyed, lowestUnanswered >= .keyed {
            keyedCount += 1
            if instances[slot].identity != .none { identities[instances[slot].identity].keyedCount += 1 }
        }
        if lowestUnanswered > previous { removeRequests(of: slot, from: previous, below: lowestUnanswered) }
    }

    private mutating func removeRequests(of slot: InstanceSlot, from start: RequestSequence, below end: RequestSequence)
    {
        work += Int(min(end - start, UInt64(instances[slot].requestCount))) * Work.reorder
        if end - start <= UInt64(instances[slot].requestCount) {
            var sequence = start
            while sequence < end {
                if let request = recentRequest(sequence, of: slot) { removeRequest(request) }
                sequence = sequence.next
            }
        } else {
            var next = instances[slot].firstRequest
            while next != .none {
                let current = next
                next = requests[current].next
                if requests[current].sequence < end { removeRequest(current) }
            }
        }
    }

    /// Finds a request of an instance. The newest one needs no lookup, and most clients have only one request in
    /// flight.
    private func recentRequest(_ sequence: RequestSequence, of slot: InstanceSlot) -> RequestSlot? {
        let first = instances[slot].firstRequest
        if first != .none, requests[first].sequence == sequence { return first }
        return request(sequence, of: slot)
    }

    /// Removes instances without contact since `time`, until about `count` instances and requests are removed. Returns
    /// whether there were any.
    mutating func removeInactiveInstances(before time: LogTime, atMost count: Int) -> Bool {
        var remaining = count
        while remaining > 0 {
            guard leastRecent != .none, instances[leastRecent].lastContact < time else { return remaining < count }
            let slot = leastRecent
            remaining -= 1 + Int(instances[slot].requestCount)
            work += (1 + Int(instances[slot].requestCount)) * Work.reorder
            if capture.isActive { saveInstanceForSnapshot(slot) }
            while instances[slot].firstRequest != .none { removeRequest(instances[slot].firstRequest) }
            digest &-= hashOfInstance(slot)
            instanceByNumber.remove(slot, hash: hash(instances[slot].instance.rawValue))
            if instances[slot].lowestUnanswered >= .keyed {
                keyedCount -= 1
                if instances[slot].identity != .none { identities[instances[slot].identity].keyedCount -= 1 }
            }
            recordUsage(of: slot, count: -1, bytes: -StateWeight.instance)
            removeInstance(fromIdentity: instances[slot].identity)
            unlink(slot)
            instances.remove(slot)
        }
        return count > 0
    }

    private mutating func unlink(_ slot: InstanceSlot) {
        let (earlier, later) = (instances[slot].earlier, instances[slot].later)
        if capture.cursor == slot { capture.cursor = later }
        if earlier == .none { leastRecent = later } else { instances[earlier].later = later }
        if later == .none { mostRecent = earlier } else { instances[later].earlier = earlier }
    }

    mutating func linkAsMostRecent(_ slot: InstanceSlot) {
        lastContactNumber += 1
        instances[slot].contactNumber = lastContactNumber
        instances[slot].earlier = mostRecent
        instances[slot].later = .none
        if mostRecent == .none { leastRecent = slot } else { instances[mostRecent].later = slot }
        mostRecent = slot
    }

    // MARK: Requests

    mutating func add(
        _ sequence: RequestSequence, of owner: InstanceSlot, kind: RequestRow.Kind, contentHash: UInt64,
        claimID: ClaimID = ClaimID(0), answer: RawSpan = RawSpan()
    ) {
        if capture.isActive { saveInstanceForSnapshot(owner) }
        let first = instances[owner].firstRequest
        let textSlot = texts.insert(answer)
        let slot = requests.insert(
            RequestRow(
                sequence: sequence, contentHash: contentHash, claimID: claimID, owner: owner, previous: .none,
                next: first,
                textSlot: textSlot, textLength: UInt16(truncatingIfNeeded: answer.byteCount), kind: kind))
        if first != .none { requests[first].previous = slot }
        instances[owner].firstRequest = slot
        instances[owner].requestCount += 1
        recordUsage(of: owner, count: 0, bytes: StateWeight.request(answerBytes: answer.byteCount))
        requestByID.insert(slot, hash: hash(instances[owner].instance.rawValue, sequence.rawValue))
        if kind == .answered { indexWrite(slot) }
        digest &+= hashOfRequest(slot)
    }

    private mutating func removeRequest(_ slot: RequestSlot) {
        digest &-= hashOfRequest(slot)
        let request = requests[slot]
        if request.kind == .answered { unindexWrite(slot) }
        if request.previous == .none {
            instances[request.owner].firstRequest = request.next
        } else {
            requests[request.previous].next = request.next
        }
        if request.next != .none { requests[request.next].previous = request.previous }
        instances[request.owner].requestCount -= 1
        recordUsage(of: request.owner, count: 0, bytes: -StateWeight.request(answerBytes: Int(request.textLength)))
        requestByID.remove(
            slot, hash: hash(instances[request.owner].instance.rawValue, request.sequence.rawValue))
        texts.remove(request.textSlot, length: Int(request.textLength))
        requests.remove(slot)
    }

    // MARK: Hashes

    func hashOfInstance(_ slot: InstanceSlot) -> UInt128 {
        let instance = instances[slot]
        var hash = StateHash(.instance)
        hash.add(instance.instance.rawValue)
        hash.add(instance.lowestUnanswered.rawValue)
        hash.add(instance.lastContact.rawValue)
        if instance.identity != .none { hash.add(identity(of: slot)) }
        return hash.value
    }

    func hashOfRequest(_ slot: RequestSlot) -> UInt128 {
        let request = requests[slot]
        var hash = StateHash(.request)
        hash.add(instances[request.owner].instance.rawValue)
        hash.add(request.sequence.rawValue)
        hash.add(request.contentHash)
        hash.add(request.claimID.rawValue)
        hash.add(UInt64(request.kind.rawValue))
        hash.add(answer(slot))
        return hash.value
    }

    func violations() -> [String] {
        var violations: [String] = []
        var sum: UInt128 = 0
        var count = 0
        var requestsSeen = 0
        var previous = InstanceSlot.none
        var next = leastRecent
        while next != .none, count <= instances.count {
            let row = instances[next]
            count += 1
            sum &+= hashOfInstance(next)
            if instance(row.instance, of: identity(of: next)) != next {
                violations.append("instance \(row.instance) is not found")
            }
            if row.earlier != previous { violations.append("instance \(row.instance) has a wrong neighbor") }
            if previous != .none, instances[previous].lastContact > row.lastContact {
                violations.append("instances are out of order")
            }
            sum &+= visitRequests(of: next, &requestsSeen, &violations)
            previous = next
            next = row.later
        }
        if mostRecent != previous { violations.append("the most recent instance is not the end of the list") }
        violations += ownerViolations()
        if count != instances.count || instanceByNumber.count != count {
            violations.append("\(count) of \(instances.count) instances are in the list")
        }
        if requestsSeen != requests.count || requestByID.count != requestsSeen {
            violations.append("\(requestsSeen) of \(requests.count) requests belong to an instance")
        }
        if sum != digest { violations.append("the digest of the requests is wrong") }
        return violations
    }

    /// Recounts the instances of each identity, and their weight.
    private func ownerViolations() -> [String] {
        var usages: [[UInt8]: IdentityUsage.Usage] = [:]
        var next = leastRecent
        for _ in 0..<instances.count where next != .none {
            var (weight, request) = (StateWeight.instance, instances[next].firstRequest)
            for _ in 0..<instances[next].requestCount where request != .none {
                weight += StateWeight.request(answerBytes: Int(requests[request].textLength))
                request = requests[request].next
            }
            let name = identity(of: next).array
            usages[name, default: .init()].count += 1
            usages[name, default: .init()].bytes += weight
            next = instances[next].later
        }
        let isWrong = usages.contains { name, usage in unsafe identityUsage.usage(of: name.span.bytes) != usage }
        return isWrong ? ["the number or weight of the instances of an identity is wrong"] : []
    }

    private func visitRequests(of owner: InstanceSlot, _ seen: inout Int, _ violations: inout [String]) -> UInt128 {
        var sum: UInt128 = 0
        var count: UInt32 = 0
        var previous = RequestSlot.none
        var next = instances[owner].firstRequest
        while next != .none, count <= instances[owner].requestCount {
            let row = requests[next]
            count += 1
            seen += 1
            sum &+= hashOfRequest(next)
            let id = RequestID(instance: instances[owner].instance, sequence: row.sequence)
            if row.owner != owner || row.previous != previous {
                violations.append("request \(id) is in the wrong place of a list")
            }
            if row.sequence < instances[owner].lowestUnanswered {
                violations.append("request \(id) is below the lowest unanswered one")
            }
            if request(row.sequence, of: owner) != next { violations.append("request \(id) is not found") }
            previous = next
            next = row.next
        }
        if count != instances[owner].requestCount {
            violations.append("instance \(owner) has a broken list of requests")
        }
        return sum
    }
}
