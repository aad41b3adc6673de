import LeaseModel
import LeaseholdBase
import Raft
import Testing

@testable import Simulator

struct RecordWriteCheckTests {
    private let write = RecordWrite(name: "a", content: [1], claim: .keep(ClaimID(2)))
    private let ledger = ClaimLedger()
    private var findings = Findings()

    /// Claim 1 holds the lease for five seconds, and claim 2 waits.
    init() {
        apply(.acquire(Acquire(name: "a", holder: "x", ttl: .seconds(5))), ClaimFixture.entry(1, 0))
        apply(.acquire(Acquire(name: "a", holder: "y", ttl: .seconds(60), wait: .forever)), ClaimFixture.entry(2, 0))
    }

    private mutating func apply(_ operation: Command.Operation, _ entry: ClaimLedger.StampedEntry) {
        var payload: [UInt8] = []
        Command(ClaimFixture.makeHeader(entry.index.rawValue), operation).encode(into: &payload)
        let header = EntryHeader(
            index: entry.index, term: Term(1), logTime: LogTime(entry.logTime), wallTime: WallTime(0), kind: .command,
            payloadCount: payload.count)
        ledger.apply(header, payload.span.bytes, stampedAt: entry.stampedAt, &findings)
    }

    @Test mutating func waiterMayWriteInTheEntryThatGrantsItTheLease() {
        apply(.writeRecord(write), ClaimFixture.entry(3, 6_000))
        #expect(ledger.recordVersions["a"] == 3)
        #expect(findings.violations.isEmpty)
    }

    @Test mutating func writeIsCheckedBetweenTheGrantAndTheReleaseOfItsEntry() {
        let last = RecordWrite(name: "a", content: [1], claim: .release(ClaimID(2)))
        apply(.writeRecord(last), ClaimFixture.entry(3, 6_000))
        #expect(findings.violations.isEmpty && findings.evaluations[Property.Part.recordWriters.rawValue] == 1)
        ledger.checkWriter(last, ClaimFixture.makeHeader(3), ClaimFixture.entry(3, 6_000), &findings)
        #expect(findings.violations.map(\.property) == [35])
    }

    @Test mutating func grantDoesNotExcuseTheWriteOfAnotherWaiter() {
        apply(.acquire(Acquire(name: "a", holder: "z", ttl: .seconds(60), wait: .forever)), ClaimFixture.entry(3, 0))
        apply(.writeRecord(write), ClaimFixture.entry(4, 6_000))
        #expect(findings.violations.isEmpty)
        let other = RecordWrite(name: "a", content: [1], claim: .keep(ClaimID(3)))
        ledger.checkWriter(other, ClaimFixture.makeHeader(4), ClaimFixture.entry(4, 6_000), &findings)
        #expect(findings.violations.map(\.property) == [35])
    }
}
