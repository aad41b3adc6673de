import CommandLineToolkit
import LeaseModel
import LeaseholdBase
import LeaseholdCommand
import LeaseholdJournal
import Raft
import TestSupport
import XCTest

final class JournalReportTests: XCTestCase {
    static let identity = JournalIdentity(node: NodeID(2), incarnation: Incarnation(9))
    static let segment = JournalInspector.Item.segment(
        name: "journal/a.seg",
        SegmentHeader(
            identity: identity, segmentID: 1, firstIndex: LogIndex(1), firstBatch: 1, previousTerm: .zero, term: Term(3)
        ),
        size: 4096, syncMarker: nil)
    static let batch = JournalInspector.Item.batch(
        BatchHeader(
            flags: [], identity: identity, segmentID: 1, number: 1, lastIndex: LogIndex(7), lastTerm: Term(3),
            commitIndex: LogIndex(6), payloadCount: 0, payloadChecksum: 0),
        offset: 128)
    static let entry = JournalRecord.entry(
        EntryHeader(
            index: LogIndex(7), term: Term(3), logTime: LogTime(5_000_000), wallTime: WallTime(1), kind: .command,
            payloadCount: 0),
        payload: 0..<0)

    static func summary(_ items: [JournalInspector.Item]) throws -> JournalSummary {
        var summary = JournalSummary(owner: DirectoryIdentity(node: NodeID(2), incarnation: Incarnation(9)))
        for item in items { try summary.record(item) }
        return summary
    }

    func testSummaryCountsItemsAndKeepsTheFirstDamage() throws {
        let damage = JournalError.corrupt(file: "journal/a.seg", offset: 512, reason: "bad checksum")
        let summary = try Self.summary([
            Self.segment, Self.batch, .record(.hardState(term: Term(4), votedFor: NodeID(1))), .record(Self.entry),
            .segmentEnd(name: "journal/a.seg", offset: 224, isClear: false), .damage(damage),
            .damage(.corrupt(file: "other", offset: 1, reason: "later")),
        ])
        let text = JSON.object(summary.jsonFields).text
        assertContains(text, #"{"node": 2, "incarnation": "0000000000000009", "cluster": null, "term": 4"#)
        assertContains(text, #""last": 7, "commit": 6, "segment_count": 1, "batch_count": 1, "entry_count": 1"#)
        assertContains(text, #""torn": {"file": "journal/a.seg", "offset": 224}"#)
        assertHasSuffix(text, #""first_damage": {"file": "journal/a.seg", "offset": 512, "reason": "bad checksum"}}"#)
        assertContains(summary.table, "first damage  journal/a.seg at offset 512: bad checksum\n")
    }

    func testDiskErrorsAreThrown() throws {
        let error = JournalError.disk(DiskError(.failed(code: 5)), call: "read", file: "journal/a.seg")
        assertThrows(error) { _ = try Self.summary([.damage(error)]) }
    }

    func testMembershipsShowVotersAndLearners() throws {
        let members = (1...4 as ClosedRange<UInt64>).map {
            Member(id: NodeID($0), peerAddress: "p:\($0)", clientAddress: "c:\($0)", incarnation: Incarnation($0))
        }
        func words(_ voters: [UInt64], _ outgoing: [UInt64], _ learners: [UInt64]) throws -> String {
            let membership = try XCTUnwrap(
                Membership(
                    clusterID: ClusterID(high: 1, low: 2), members: members, voters: voters.map { NodeID($0) },
                    outgoing: outgoing.map { NodeID($0) }, learners: learners.map { NodeID($0) }))
            let payload = membership.encoded()
            let header = EntryHeader(
                index: LogIndex(1), term: Term(1), logTime: .zero, wallTime: WallTime(1), kind: .membership,
                payloadCount: payload.count)
            return JournalFormatter.text(.entry(header, payload: 0..<payload.count), payload: payload)
        }
        assertContains(try words([1, 2, 3], [], [4]), ": voters 1, 2, 3; learners 4; 1=p:1/c:1 incarnation ")
        assertContains(
            try words([1, 2, 4], [1, 2, 3], []), ": joint, voters of the new 1, 2, 4 and of the old 1, 2, 3; ")
    }

    func testAllFormatsAreWellFormed() throws {
        let items: [JournalInspector.Item] = [
            Self.segment, Self.batch, .record(.truncation(after: LogIndex(3))), Self.batch, Self.segment,
        ]
        func text(_ format: OutputFormat) throws -> String {
            var writer = JournalReportWriter(format: format, summary: try Self.summary(items))
            for item in items { writer.write(item) }
            writer.finish()
            return writer.takeText()
        }
        let json = try text(.json)
        assertHasSuffix(json, "\"batches\": []}]}\n")
        assertContains(json, #""records": [{"kind": "truncation", "after": 3}]}, {"kind": "batch""#)
        XCTAssertEqual(json.filter { $0 == "{" }.count, json.filter { $0 == "}" }.count)
        XCTAssertEqual(json.filter { $0 == "[" }.count, json.filter { $0 == "]" }.count)
        let lines = try text(.jsonl).split(separator: "\n")
        XCTAssertEqual(lines.count, 1 + items.count)
        assertAll(lines) { $0.hasPrefix("{\"kind\": ") && $0.hasSuffix("}") }
        assertContains(try text(.table), "    entries after 3 are deleted\n")
    }

    func testEntriesShowTheirCommand() {
        var payload: [UInt8] = []
        Command.renew([Renewal(claimID: ClaimID(5), name: "jobs/a")]).encode(into: &payload)
        XCTAssertEqual(
            JournalFormatter.text(Self.entry, payload: payload), "entry 7 term 3 at 5ms renew jobs/a claim c5")
        assertContains(
            JournalFormatter.record(Self.entry, payload: [1]).text, "1 bytes that this version cannot decode")
    }
}
