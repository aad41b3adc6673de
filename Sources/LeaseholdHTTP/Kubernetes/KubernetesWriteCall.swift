internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// The last successful writes of holders over one HTTP connection.
///
/// client-go fetches a Lease before it releases it. A deposed elector can therefore send its successor's version, and
/// clear its successor's lease. Only the connection tells the two apart, and only if no proxy shares it.
package struct HolderWrites: Sendable {
    private var writes: [(claim: ClaimID, renewTime: MicroTime?, receivedAt: MonotonicTime)] = []

    /// An elector has few leases. The release of an older one only takes longer.
    private static let capacity = 64

    /// Creates the memory of a new connection.
    package init() {}

    mutating func record(_ claim: ClaimID, renewTime: MicroTime?, receivedAt: MonotonicTime) {
        writes.removeAll { $0.claim == claim }
        writes.append((claim, renewTime, receivedAt))
        if writes.count > Self.capacity { writes.removeFirst() }
    }

    /// When a write has arrived. Nil if it is not the last one of its claim over this connection.
    func arrival(of claim: ClaimID, renewTime: MicroTime?) -> MonotonicTime? {
        writes.first { $0.claim == claim && $0.renewTime == renewTime }?.receivedAt
    }
}

/// What the last successful acquire or renewal over one HTTP connection has left.
///
/// With it, the next renewal needs no read. It is only a guess, and says nothing about the caller: the write names the
/// version and the claim, and the cluster refuses it if the record has changed or the claim has ended. Otherwise a read
/// would have led to the same write.
package final class LastRenewal: Sendable {
    fileprivate let version: UInt64
    fileprivate let claim: ClaimID
    fileprivate let holder: String
    fileprivate let uid: String
    fileprivate let createdAt: MicroTime?
    fileprivate let renewTime: MicroTime?

    fileprivate init(_ object: LeaseObject, version: UInt64, claim: ClaimID) {
        (self.version, self.claim, holder, uid) = (version, claim, object.holder, object.uid)
        (createdAt, renewTime) = (object.createdAt, object.renewTime)
    }
}

/// Creates, changes or deletes an object: reads it with its claim, decides, and writes both in one entry if the version
/// is still the same. A renewal that follows a ``LastRenewal`` skips the read.
struct KubernetesWriteCall: HTTPCall {
    var channel: CallChannel
    private let request: ObjectWrite
    /// The write in flight, with the object that it leaves.
    private var writing: (write: RecordWrite, object: LeaseObject)?
    private var attempts = 0

    /// How often a write begins again, because the object or its claim has changed since the read.
    private static let maxAttempts = 8

    init(_ request: ObjectWrite, _ channel: CallChannel) { (self.request, self.channel) = (request, channel) }

    private var name: ObjectName { request.name }

    mutating func handle(_ event: CallEvent, _ core: inout ClientCore, now: MonotonicTime) throws(HTTPError) -> CallStep
    {
        switch (event, writing.take()) {
        case (.begin, _):
            guard let (write, object) = renewalWithoutRead() else { return try read(&core, now) }
            return try send(write, object, &core, now)
        case (.result(let result), nil): return try decide(try channel.records(in: result).page, &core, now)
        case (.result(let result), let writing?): return try finish(writing.write, writing.object, result, &core, now)
        case (.watch, _), (.timer, _), (.leaderLost, _): return .wait
        }
    }

    private mutating func read(_ core: inout ClientCore, _ now: MonotonicTime) throws(HTTPError) -> CallStep {
        attempts += 1
        guard attempts <= Self.maxAttempts else { throw modified }
        try channel.read(RecordsRequest(name: name.leaseName), &core, now: now)
        return .wait
    }

    private var modified: HTTPError {
        .conflict(name, "the object has been modified; please apply your changes to the latest version and try again")
    }

    // MARK: Deciding

    /// The write, if the request only continues the last renewal of its connection.
    private func renewalWithoutRead() -> (RecordWrite, LeaseObject)? {
        guard case .replace(let new) = request.change, !request.isDryRun, let last = channel.context.lastRenewal,
            new.resourceVersion == String(last.version), new.holder == last.holder, new.renewTime != last.renewTime,
            let duration = new.duration, var object = try? validated(new)
        else { return nil }
        (object.name, object.namespace, object.uid) = (name.name, name.namespace, last.uid)
        object.createdAt = last.createdAt
        let write = RecordWrite(
            name: name.leaseName, content: object.content(hasClaim: true), version: last.version,
            claim: .renew(last.claim, ttl: duration.ttl))
        return (write, object)
    }

    private mutating func decide(
        _ page: RecordPage, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> CallStep {
        let record = page.records.first
        let current = record.flatMap { LeaseObject($0, cluster: core.clusterID) }
        var write = RecordWrite(name: name.leaseName, content: nil, version: record?.version ?? 0)
        let ownClaim = claimOfCaller(page.holder, current)
        guard var object = try newObject(replacing: current) else {
            if let ownClaim { write.claim = .release(ownClaim) }
            return try send(write, current ?? LeaseObject(), &core, now)
        }
        if isAnonymousRenewal, ownClaim == nil {
            throw .conflict(
                name,
                "a patch that renews must name spec.holderIdentity or metadata.resourceVersion, because its sender may have lost the lease"
            )
        }
        let old = current ?? LeaseObject()
        (object.name, object.namespace, object.uid) = (name.name, name.namespace, old.uid)
        (object.resourceVersion, object.token) = (old.resourceVersion, old.token)
        object.createdAt = current == nil ? MicroTime(channel.context.wallTime) : old.createdAt
        var hasClaim = record?.holder.isEmpty == false
        if object.holder != old.holder || object.acquireTime != old.acquireTime || object.renewTime != old.renewTime {
            write.claim = try claimAction(
                for: object, replacing: old, isNamed: hasClaim, heldBy: page.holder, ownClaim: ownClaim)
            hasClaim = write.claim.extendsClaim || write.claim == .none && hasClaim
        }
        if current != nil, !object.holder.isEmpty, object.holder != old.holder,
            object.transitions ?? 0 <= old.transitions ?? 0
        {
            object.transitions = min(old.transitions ?? 0, .max - 1) + 1
        }
        write.content = object.content(hasClaim: hasClaim)
        if write.claim == .none, current != nil, write.content == old.content(hasClaim: hasClaim) {
            return .respond(HTTPResponse(old.json))
        }
        return try send(write, object, &core, now)
    }

    /// The claim that holds the lease, if the connection shows that the caller is its holder.
    private func claimOfCaller(_ holder: RecordPage.Holder?, _ current: LeaseObject?) -> ClaimID? {
        guard let holder, let current, !current.holder.isEmpty,
            channel.context.holderWrites?.arrival(of: holder.claimID, renewTime: current.renewTime) != nil
        else { return nil }
        return holder.claimID
    }

    /// Whether the holder's last renewal is so recent that a release means that its work has stopped.
    private func isReleaseTimely(_ claim: ClaimID, _ current: LeaseObject) -> Bool {
        guard let duration = current.duration,
            let renewedAt = channel.context.holderWrites?.arrival(of: claim, renewTime: current.renewTime)
        else { return false }
        return channel.context.receivedAt < renewedAt + duration.releaseLimit
    }

    /// Whether the request is a patch that would renew the lease of any holder, and report success to any sender.
    private var isAnonymousRenewal: Bool {
        guard case .patch(let patch, _) = request.change, case .object(let spec)? = patch["spec"] else { return false }
        let keys = spec.map(\.key)
        return (keys.contains("renewTime") || keys.contains("acquireTime")) && !keys.contains("holderIdentity")
            && (patch["metadata"]?["resourceVersion"]?.stringValue ?? "").isEmpty
    }

    /// The object that the client wants, after the checks of Kubernetes. Nil for a deletion.
    private func newObject(replacing current: LeaseObject?) throws(HTTPError) -> LeaseObject? {
        let object: LeaseObject
        switch (request.change, current) {
        case (.create, _?): throw HTTPError(.versionMismatch, "\(name) already exists", status: .conflict)
        case (.create(let new), nil): return try validated(new)
        case (.replace(let new), nil) where new.resourceVersion.isEmpty: return try validated(new)
        case (_, nil): throw .notFound(name)
        case (.delete(let uid, let version), let current?):
            guard uid ?? current.uid == current.uid, version ?? current.resourceVersion == current.resourceVersion
            else {
                throw .conflict(name, "the preconditions of the deletion do not match the object")
            }
            return nil
        case (.replace(let new), _?):
            guard !new.resourceVersion.isEmpty else {
                throw .invalid("metadata.resourceVersion must be specified for an update")
            }
            object = new
        case (.patch(let patch, let isStrict), let current?):
            object = try LeaseObject(json: current.json.merging(patch), isStrict: isStrict)
        }
        guard object.resourceVersion.isEmpty || object.resourceVersion == current?.resourceVersion else {
            throw modified
        }
        return try validated(object)
    }

    private func validated(_ object: LeaseObject) throws(HTTPError) -> LeaseObject {
        guard ["", name.name].contains(object.name), ["", name.namespace].contains(object.namespace) else {
            throw .usage("the name or the namespace of the object does not match that in the URL")
        }
        guard !object.isCoordinated else {
            throw .invalid(
                "spec.strategy and spec.preferredHolder need LeaseCandidate, which this server does not have")
        }
        if let duration = object.duration, !Limits.ttl.contains(duration.ttl) {
            throw LeaseDuration.outOfRange(minimumTTL: Limits.ttl.lowerBound, maximumTTL: Limits.ttl.upperBound)
        }
        guard object.transitions ?? 0 >= 0 else { throw .invalid("spec.leaseTransitions must not be negative") }
        try object.validateLabelsAndAnnotations()
        return object
    }

    /// What a change of the holder or of its times does to the claim.
    /// - Parameter isNamed: Whether the record names a holder.
    private func claimAction(
        for object: LeaseObject, replacing old: LeaseObject, isNamed: Bool, heldBy holder: RecordPage.Holder?,
        ownClaim: ClaimID?
    ) throws(HTTPError) -> RecordWrite.ClaimAction {
        if object.holder.isEmpty {
            if let ownClaim, object.durationSeconds == 1, isReleaseTimely(ownClaim, old) { return .release(ownClaim) }
            return isNamed ? .vacate : .none
        }
        if let holder, !holder.label.utf8.elementsEqual(object.holder.utf8) {
            throw .conflict(name, "\(holder.label) holds it until its lease duration has passed")
        }
        guard let ttl = object.duration?.ttl else {
            if holder == nil { return isNamed ? .vacate : .none }
            guard isNamed else { throw .conflict(name, "its holder needs spec.leaseDurationSeconds to take it back") }
            return .none
        }
        return holder.map { .renew($0.claimID, ttl: ttl) } ?? .acquire(holder: object.holder, ttl: ttl)
    }

    // MARK: Writing

    /// When it is too late to report the success of a write. client-go counts its lease from the reply.
    private func replyDeadline(of write: RecordWrite, _ object: LeaseObject) -> MonotonicTime {
        guard write.claim.extendsClaim, let duration = object.duration else { return .never }
        return channel.context.receivedAt + duration.replyLimit
    }

    /// Without `Retry-After`, so that the client reads the object before it writes again.
    private var tooLate: HTTPError {
        HTTPError(
            .outcomeUnknown,
            "the write was not confirmed within a tenth of the lease duration; read the lease, and try again")
    }

    private mutating func send(
        _ write: RecordWrite, _ object: LeaseObject, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> CallStep {
        if request.isDryRun { return .respond(response(to: write, object)) }
        let deadline = replyDeadline(of: write, object)
        guard now < deadline else { throw tooLate }
        try channel.submit(&core) { (core, timeout) throws(SubmissionError) in
            try core.writeRecord(write, timeout: min(timeout, deadline - now), now: now)
        }
        writing = (write, object)
        return .wait
    }

    private mutating func finish(
        _ write: RecordWrite, _ object: LeaseObject, _ result: RequestResult, _ core: inout ClientCore,
        _ now: MonotonicTime
    ) throws(HTTPError) -> CallStep {
        switch result.refusal {
        // The guess was wrong.
        case _? where attempts == 0: return try read(&core, now)
        // The next attempt finds the conflict, or acquires the lease again.
        case .versionMismatch, .ended(.expired, _), .ended(.released, _): return try read(&core, now)
        case .held, .ended, .claimUnknown:
            throw .conflict(name, "its holder has been revoked, or belongs to another client; try again later")
        case .ttlOutOfRange(let minimum, let maximum):
            throw LeaseDuration.outOfRange(minimumTTL: minimum, maximumTTL: maximum)
        default: break
        }
        guard now < replyDeadline(of: write, object) else { throw tooLate }
        guard case .outcome(.recordWritten(let version, let claim, let status)) = try channel.answer(result) else {
            throw .unexpectedAnswer
        }
        var object = object
        object.resourceVersion = String(version)
        if write.version == 0 { object.uid = uuid(high: core.clusterID.high, low: version) }
        if write.claim.extendsClaim {
            guard case .holding(let token, _) = status else { throw .conflict(name, "the lease was lost meanwhile") }
            object.token = token
            let receivedAt = channel.context.receivedAt
            channel.context.holderWrites?.record(claim, renewTime: object.renewTime, receivedAt: receivedAt)
            channel.context.lastRenewal = LastRenewal(object, version: version, claim: claim)
        }
        return .respond(response(to: write, object))
    }

    private func response(to write: RecordWrite, _ object: LeaseObject) -> HTTPResponse {
        guard write.content == nil else {
            return HTTPResponse(object.json, status: write.version == 0 ? .created : .ok)
        }
        let details = JSON.object([
            ("name", .string(name.name)), ("group", .string("coordination.k8s.io")), ("kind", .string("leases")),
            ("uid", .string(object.uid)),
        ])
        return HTTPResponse(
            .object([
                ("kind", .string("Status")), ("apiVersion", .string("v1")), ("metadata", .object([])),
                ("status", .string("Success")), ("details", details),
            ]))
    }
}

extension RecordWrite.ClaimAction {
    /// Whether the action gives the client a new lease duration.
    fileprivate var extendsClaim: Bool {
        switch self {
        case .acquire, .renew: true
        default: false
        }
    }
}
