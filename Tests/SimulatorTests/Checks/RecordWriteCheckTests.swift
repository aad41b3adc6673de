import LeaseModel
import LeaseholdBase
import Raft
import TestSupport
import XCTest

@testable import Simulator

final class RecordWriteCheckTests: XCTestCase {
    private let write = RecordWrite(name: "a", content: [1], claim: .keep(ClaimID(2)))
    private let ledger = ClaimLedger()
    private var findings = Findings()

    /// Claim 1 holds the lease for five seconds, and claim 2 waits.
    override func setUp() {
        apply(.acquire(Acquire(name: "a", holder: "x", ttl: .seconds(5))), ClaimFixture.entry(1, 0))
        apply(.acquire(Acquire(name: "a", holder: "y", ttl: .seconds(60), wait: .forever)), ClaimFixture.entry(2, 0))
    }

    private func apply(_ operation: Command.Operation, _ entry: ClaimLedger.StampedEntry) {
        var payload: [UInt8] = []
        Command(ClaimFixture.makeHeader(entry.index.rawValue), operation).encode(into: &payload)
        let header = EntryHeader(
            index: entry.index, term: Term(1), logTime: LogTime(entry.logTime), wallTime: WallTime(0), kind: .command,
            payloadCount: payload.count)
        ledger.apply(header, payload.span.bytes, stampedAt: entry.stampedAt, &findings)
    }

    func testWaiterMayWriteInTheEntryThatGrantsItTheLease() {
        apply(.writeRecord(write), ClaimFixture.entry(3, 6_000))
        XCTAssertEqual(ledger.recordVersions["a"], 3)
        assertEmpty(findings.violations)
    }

    func testWriteIsCheckedBetweenTheGrantAndTheReleaseOfItsEntry() {
        let last = RecordWrite(name: "a", content: [1], claim: .release(ClaimID(2)))
        apply(.writeRecord(last), ClaimFixture.entry(3, 6_000))
        assertEmpty(findings.violations)
        XCTAssertEqual(findings.evaluations[Property.Part.recordWriters.rawValue], 1)
        ledger.checkWriter(last, ClaimFixture.makeHeader(3), ClaimFixture.entry(3, 6_000), &findings)
        XCTAssertEqual(findings.violations.map(\.property), [.recordsAreFencedAndVersioned])
    }

    func testGrantDoesNotExcuseTheWriteOfAnotherWaiter() {
        apply(.acquire(Acquire(name: "a", holder: "z", ttl: .seconds(60), wait: .forever)), ClaimFixture.entry(3, 0))
        apply(.writeRecord(write), ClaimFixture.entry(4, 6_000))
        assertEmpty(findings.violations)
        let other = RecordWrite(name: "a", content: [1], claim: .keep(ClaimID(3)))
        ledger.checkWriter(other, ClaimFixture.makeHeader(4), ClaimFixture.entry(4, 6_000), &findings)
        XCTAssertEqual(findings.violations.map(\.property), [.recordsAreFencedAndVersioned])
    }
}
