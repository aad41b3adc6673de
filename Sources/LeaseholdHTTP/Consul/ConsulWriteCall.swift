internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// Writes, locks, unlocks or deletes a key. The response is `true` or `false`.
///
/// As in Consul, a write that changes nothing keeps the key's version, and wakes no blocking read. Every accepted command
/// creates a version, so the call reads the key first. If the key is already as requested, the command names a version
/// that no key has. The cluster checks the caller's permissions and session before the version, so a version mismatch
/// shows that it would have accepted the write.
struct ConsulWriteCall: HTTPCall {
    var channel: CallChannel
    private let request: KeyWrite
    /// The records that a recursive deletion has read and not deleted yet, the next one last.
    private var remaining: [StoredRecord] = []
    private var conflicts = 0
    /// The version of the key, if the last read has shown that the write would not change it.
    private var unchangedVersion: UInt64?

    /// How often a write without a condition begins again, because another one came between its read and itself.
    private static let maxConflicts = 64
    /// A recursive deletion keeps this many keys in memory. Every connection can have one in progress.
    private static let keysPerRead = 16
    /// A version is a log index, and no log gets this far.
    private static let impossibleVersion = UInt64.max

    var collectsPages: Bool { false }

    init(_ request: KeyWrite, _ channel: CallChannel) { (self.request, self.channel) = (request, channel) }

    mutating func handle(_ event: CallEvent, _ core: inout ClientCore, now: MonotonicTime) throws(HTTPError) -> CallStep
    {
        let isDone: Bool?
        switch event {
        case .begin: isDone = try begin(&core, now)
        case .result(let result): isDone = try handle(result, &core, now)
        case .watch, .timer, .leaderLost: isDone = nil
        }
        return isDone.map { .respond(HTTPResponse(.bool($0))) } ?? .wait
    }

    /// Sends the first request. Like the other steps, it returns the response, or nil if a request is in flight.
    private mutating func begin(_ core: inout ClientCore, _ now: MonotonicTime) throws(HTTPError) -> Bool? {
        unchangedVersion = nil
        var read = RecordsRequest(name: request.name)
        read.wantsContent = request.value != nil
        switch request.condition {
        // A creation or a deletion always changes the key.
        case .version(let version) where version == 0 || request.value == nil:
            return try write(version: version, .none, &core, now)
        case .none, .version, .acquire: break
        case .release: read.wantsContent = false
        case .recursive: (read.isPrefix, read.limit) = (true, Self.keysPerRead)
        }
        try channel.read(read, &core, now: now)
        return nil
    }

    /// Whether a key already has the value, the flags and the session of the request, and meets its condition.
    private func wouldNotChange(_ record: StoredRecord) -> Bool {
        guard record.content == request.value, record.flags == request.flags else { return false }
        return switch request.condition {
        case .none: true
        case .version(let version): record.version == version
        case .acquire(let session): record.holder == ConsulSession.leaseName(of: session)
        case .release, .recursive: false
        }
    }

    private mutating func write(
        _ name: String? = nil, version: UInt64?, _ claim: RecordWrite.ClaimAction, _ core: inout ClientCore,
        _ now: MonotonicTime
    ) throws(HTTPError) -> Bool? {
        let version = unchangedVersion == nil ? version : Self.impossibleVersion
        let write = RecordWrite(
            name: name ?? request.name, content: request.value, version: version, claim: claim, flags: request.flags)
        try channel.write(write, &core, now: now)
        return nil
    }

    private mutating func handle(
        _ result: RequestResult, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> Bool? {
        switch (request.condition, result.refusal) {
        case (_, .versionMismatch(let current)) where current == unchangedVersion: return true
        // Deleting a key that does not exist succeeds.
        case (.version, .versionMismatch(let current)): return request.value == nil && current == 0
        case (_, .versionMismatch):
            conflicts += 1
            guard conflicts <= Self.maxConflicts else {
                throw HTTPError(.overloaded, "other clients keep changing the key: try again")
            }
            return try begin(&core, now)
        case (.acquire, .held), (.acquire, .paused), (.release, .ended): return false
        case (.acquire(let session), .ended): throw Self.invalid(session)
        case (_, .claimUnknown): throw .foreignSession
        default: break
        }
        let answer = try channel.answer(result)
        if case .records(let response) = answer, let record = response.page.records.first, wouldNotChange(record) {
            unchangedVersion = record.version
        }
        switch (request.condition, answer) {
        case (.version(let version), .records): return try write(version: version, .none, &core, now)
        case (.acquire(let session), .records):
            try channel.submit(&core) { (core, timeout) throws(SubmissionError) in
                try core.get(name: ConsulSession.leaseName(of: session), timeout: timeout, now: now)
            }
            return nil
        case (.acquire(let id), .lease(let response)):
            guard let (session, claim) = ConsulSession.find(in: response.lease) else { throw Self.invalid(id) }
            let lock = RecordWrite.ClaimAction.lock(
                session: ClaimReference(id: claim, name: response.lease.name), lockDelay: session.lockDelay,
                deletesWithSession: session.deletesKeys)
            return try write(version: nil, lock, &core, now)
        case (.release(let id), .records(let response)):
            guard let record = response.page.records.first, record.holder == ConsulSession.leaseName(of: id) else {
                return false
            }
            return try write(version: nil, .release(ClaimID(record.token.rawValue)), &core, now)
        case (.recursive, .records(let response)):
            remaining = response.page.records.reversed()
            return remaining.isEmpty ? true : try deleteNext(&core, now)
        case (.recursive, .outcome): return remaining.isEmpty ? try begin(&core, now) : try deleteNext(&core, now)
        case (.none, .records(let response)):
            return try write(version: response.page.records.first?.version ?? 0, .none, &core, now)
        case (_, .outcome(.recordWritten)): return true
        default: throw .unexpectedAnswer
        }
    }

    private mutating func deleteNext(_ core: inout ClientCore, _ now: MonotonicTime) throws(HTTPError) -> Bool? {
        let record = remaining.removeLast()
        return try write(record.name, version: record.version, .none, &core, now)
    }

    private static func invalid(_ session: String) -> HTTPError {
        HTTPError(.lost, "invalid session \"\(session)\"", status: .internalError)
    }
}
