import LeaseModel
import LeaseholdBase
import LeaseholdCommand
import LeaseholdReports
import LeaseholdWire
import TestSupport
import XCTest

final class LeaseReportTests: XCTestCase {
    static func holder(_ value: [UInt8], remaining: Nanoseconds = .milliseconds(14_990)) -> LeaseView.Holder {
        LeaseView.Holder(
            claimID: ClaimID(5), token: FencingToken(7), label: "h:1", value: value, ttl: .seconds(15),
            remaining: remaining)
    }

    static func report(_ holders: [LeaseView.Holder], stale: Bool = false) -> LeaseReport {
        LeaseReport(
            LeaseView(name: "jobs/a", capacity: 1, holders: holders, waiterCount: 0),
            ReadMetadata(index: LogIndex(17), staleness: .milliseconds(42)), stale: stale)
    }

    func testLeasesHaveAllKeys() {
        XCTAssertEqual(
            Self.report([]).json.text,
            #"{"name": "jobs/a", "capacity": 1, "holders": [], "lock_delays": [], "waiter_count": 0, "#
                + #""record_version": null, "pauses": [], "index": 17}"#)
        XCTAssertEqual(
            Self.report([Self.holder(Array("x".utf8))]).json.text,
            #"{"name": "jobs/a", "capacity": 1, "holders": [{"claim": "c5", "token": "7", "holder": "h:1", "#
                + #""capacity": 1, "value": "x", "remaining_ms": 14990, "identity": null, "occurrence": null, "#
                + #""granted_at_ms": null, "duration_ms": null, "revocation": null}], "lock_delays": [], "waiter_count": 0, "#
                + #""record_version": null, "pauses": [], "index": 17}"#)
        assertHasSuffix(Self.report([], stale: true).json.text, #""index": 17, "staleness_ms": 42}"#)
    }

    func testBinaryValuesAreEncodedAsBase64() {
        let text = Self.report([Self.holder([0xFF, 0xFE])]).json.text
        assertContains(text, #""value": null, "#)
        assertContains(text, #", "value_base64": "//4="}"#)
        let empty = Self.report([Self.holder([])]).json.text
        assertContains(empty, #""value": null, "#)
        assertContains(empty, #""revocation": null}"#)
        XCTAssertEqual(Self.report([Self.holder([0xFF, 0xFE])]).rows.first?.last, "base64://4=")
    }

    func testExclusiveLeaseShowsItsClaimOnlyWithTheQueue() {
        var report = Self.report([Self.holder(Array("a\nb".utf8))])
        let labels = report.table.split(separator: "\n").map { String($0.prefix { $0 != " " }) }
        XCTAssertEqual(labels, ["name", "held", "holder", "token", "remaining", "value"])
        report.queue = []
        assertContains(report.table, "CLAIM")
        assertContains(report.table, "index")
    }

    func testRemainingTimeIsNeverNegative() {
        let text = Self.report([Self.holder([], remaining: .milliseconds(-3))]).json.text
        assertContains(text, #""remaining_ms": 0"#)
    }

    func testListsAreWrittenLeaseByLease() {
        func text(_ format: OutputFormat, _ count: Int) -> String {
            var listing = LeaseListWriter(format: format)
            for _ in 0..<count { listing.append(Self.report([])) }
            return listing.text
        }
        let lease = Self.report([]).json.text
        XCTAssertEqual(text(.json, 0), "[]\n")
        XCTAssertEqual(text(.json, 2), "[\(lease), \(lease)]\n")
        XCTAssertEqual(text(.jsonl, 0), "")
        XCTAssertEqual(text(.jsonl, 2), "\(lease)\n\(lease)\n")
        XCTAssertEqual(text(.table, 0), "no lease is held\n")
    }

    func testHeldLeasesHaveAllKeys() {
        var tenure = HeldLeaseReport(
            name: "jobs/a", claim: ClaimID(5), token: FencingToken(7), holder: "h:1", ttl: .seconds(15),
            validFor: .milliseconds(14_690))
        XCTAssertEqual(
            tenure.json.text,
            #"{"name": "jobs/a", "claim": "c5", "token": "7", "holder": "h:1", "ttl_ms": 15000, "#
                + #""valid_for_ms": 14690}"#)
        tenure = HeldLeaseReport(
            name: "jobs/a", claim: ClaimID(5), token: FencingToken(7), holder: nil, ttl: .seconds(2),
            validFor: .seconds(1))
        assertContains(tenure.json.text, #""token": "7", "ttl_ms": 2000, "valid_for_ms": 1000}"#)
    }

    func testInvalidRequestIDsAreRefused() {
        let cases: [String] = [
            "", "1", "ff-1", "00000000000000ff", "00000000000000ff-0", "0000000000000000-1", "x-1-2",
        ]
        forEachCase(cases) { text in
            XCTAssertNil(parseRequestID(text))
        }
    }

    func testRequestIDsSurviveARoundTrip() {
        let request = RequestID(instance: ClientInstance(.max - 1), sequence: RequestSequence(17))
        XCTAssertEqual(parseRequestID(request.description), request)
    }
}
