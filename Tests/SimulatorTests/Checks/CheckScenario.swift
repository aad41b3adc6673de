import LeaseModel
import LeaseholdBase
import Raft
import XCTest

@testable import Simulator

/// Made-up facts that violate exactly one property, or none.
struct CheckScenario: Sendable, CustomStringConvertible {
    /// The violated property, or nil.
    var property: Property?
    var what: String
    var run: @Sendable (inout Findings) -> Void

    init(_ property: Property?, _ what: String, _ tell: @escaping @Sendable (inout Findings) -> Void) {
        self.property = property
        self.what = what
        self.run = tell
    }

    var description: String { "\(property.map { "property \($0.rawValue)" } ?? "nothing"): \(what)" }
}

/// Checks the logs of several nodes.
struct LogFixture {
    var table: LogTable
    var ledger = CommitLedger()
    var logs: [RaftRecovery]

    init(nodes: Int = 3) {
        table = LogTable(nodeCount: nodes)
        logs = (0..<nodes).map { _ in RaftRecovery(logMemoryBytes: 1 << 20) }
    }

    /// Appends an entry to a node's log.
    mutating func append(
        _ node: Int, _ term: UInt64, _ payload: String, logTime: UInt64 = 0, _ findings: inout Findings
    ) {
        let bytes = Array(payload.utf8)
        let header = EntryHeader(
            index: logs[node].log.lastIndex.next, term: Term(term), logTime: LogTime(logTime), wallTime: WallTime(0),
            kind: .empty, payloadCount: bytes.count)
        do {
            try logs[node].recordHardState(term: max(Term(term), logs[node].hardState.term), votedFor: nil)
            try logs[node].append(header, payload: bytes.span.bytes)
        } catch { XCTFail("\(error)") }
        follow(node, &findings)
    }

    mutating func cut(_ node: Int, after index: UInt64) {
        do { try logs[node].truncate(after: LogIndex(index)) } catch { XCTFail("\(error)") }
    }

    mutating func follow(_ node: Int, life: Int = 1, _ findings: inout Findings) {
        table.readNewEntries(node, startCount: life, "node \(node)", logs[node].log, commit: .zero, &findings)
    }

    mutating func commit(_ node: Int, _ index: UInt64, in term: UInt64, _ findings: inout Findings) {
        let log = logs[node].log
        ledger.recordCommit(
            through: LogIndex(index), in: Term(term), by: "node \(node)", &table, termAt: { log.term(at: $0) },
            &findings
        ) { _, _ in }
    }

    mutating func lead(_ node: Int, _ term: UInt64, _ findings: inout Findings) {
        let log = logs[node].log
        ledger.checkLeader(Term(term), "node \(node)", &table, termAt: { log.term(at: $0) }, &findings)
    }

    mutating func apply(_ node: Int, _ index: UInt64, digest: UInt64, _ findings: inout Findings) {
        let log = logs[node].log
        ledger.checkApplied(
            through: LogIndex(index), digest, by: "node \(node)", &table, termAt: { log.term(at: $0) }, &findings)
    }
}

/// A claim ledger with functions that feed it.
struct ClaimFixture {
    var ledger = ClaimLedger()

    static func makeHeader(_ sequence: UInt64) -> RequestHeader {
        RequestHeader(
            request: RequestID(instance: ClientInstance(7), sequence: RequestSequence(sequence)),
            lowestUnanswered: RequestSequence(1), newestSeen: .zero)
    }

    /// An entry. Log time and true time are equal, in milliseconds, unless `at` is given.
    static func entry(_ index: UInt64, _ time: UInt64, at: UInt64? = nil) -> ClaimLedger.StampedEntry {
        .init(index: LogIndex(index), logTime: time * 1_000_000, stampedAt: (at ?? time) * 1_000_000)
    }

    mutating func grant(
        _ index: UInt64, _ time: UInt64, at: UInt64? = nil, name: String = "a", request: UInt64? = nil,
        token: UInt64? = nil, ttl: Int64 = 1_000, capacity: UInt32 = 1, lockDelay: Int64 = 0,
        _ findings: inout Findings
    ) {
        let acquire = Acquire(
            name: name, holder: "x", ttl: .milliseconds(ttl), capacity: capacity,
            lockDelay: .milliseconds(lockDelay))
        ledger.checkGrant(
            ClaimID(index), FencingToken(token ?? index), name, Self.entry(index, time, at: at),
            Command(Self.makeHeader(request ?? index), .acquire(acquire)), &findings)
    }

    /// Adds a claim to the queue.
    mutating func queue(
        _ index: UInt64, _ time: UInt64, wait: Wait = .forever, ttl: Int64 = 60_000, capacity: UInt32 = 1,
        request: UInt64? = nil, _ findings: inout Findings
    ) {
        let acquire = Acquire(name: "a", holder: "x", ttl: .milliseconds(ttl), capacity: capacity, wait: wait)
        ledger.checkQueued(
            ClaimID(index), "a", Self.entry(index, time), Command(Self.makeHeader(request ?? index), .acquire(acquire)),
            &findings)
    }

    /// Grants a waiting claim with an entry that contains the command.
    mutating func grantQueued(
        _ claim: UInt64, _ index: UInt64, _ time: UInt64, at: UInt64? = nil, by command: Command? = nil,
        _ findings: inout Findings
    ) {
        ledger.checkGrant(
            ClaimID(claim), FencingToken(index), "a", Self.entry(index, time, at: at), command, &findings)
    }

    /// Ends a claim with the command.
    mutating func end(
        _ claim: UInt64, _ reason: EndReason, _ index: UInt64, _ time: UInt64, by command: Command? = nil,
        _ findings: inout Findings
    ) { ledger.checkEnd(ClaimID(claim), reason, Self.entry(index, time), command, &findings) }

    static func forceEnd(_ claim: UInt64, _ end: ForcedEndMode) -> Command {
        let reference = ClaimReference(id: ClaimID(claim), name: "a")
        return Command(makeHeader(99), .forceEnd(ForcedEnd(claim: reference, mode: end, by: "op")))
    }

    static func transfer(_ claim: UInt64, to successor: UInt64) -> Command {
        let reference = ClaimReference(id: ClaimID(claim), name: "a")
        return Command(makeHeader(99), .transfer(LeaseTransfer(claim: reference, successor: ClaimID(successor))))
    }

    mutating func renew(
        _ claim: UInt64, _ index: UInt64, _ time: UInt64, name: String = "a", says status: ClaimStatus? = nil,
        _ findings: inout Findings
    ) {
        ledger.checkRenewal(
            Renewal(claimID: ClaimID(claim), name: name),
            status ?? .holding(token: FencingToken(claim), validFor: .seconds(1)), Self.entry(index, time), &findings)
    }

    mutating func expire(
        _ claim: UInt64, _ index: UInt64, _ time: UInt64, at: UInt64? = nil, _ findings: inout Findings
    ) { ledger.checkEnd(ClaimID(claim), .expired, Self.entry(index, time, at: at), nil, &findings) }

    mutating func release(_ claim: UInt64, by named: UInt64? = nil, _ index: UInt64, _ findings: inout Findings) {
        let command = Command(Self.makeHeader(index), .release(ClaimReference(id: ClaimID(named ?? claim), name: "a")))
        ledger.checkEnd(ClaimID(claim), .released, Self.entry(index, 100), command, &findings)
    }
}
