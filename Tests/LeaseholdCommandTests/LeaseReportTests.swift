import LeaseModel
import LeaseholdBase
import LeaseholdCommand
import LeaseholdReports
import LeaseholdWire
import Testing

struct LeaseReportTests {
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

    @Test func leasesHaveAllKeys() {
        #expect(
            Self.report([]).json.text
                == #"{"name": "jobs/a", "capacity": 1, "holders": [], "waiter_count": 0, "#
                + #""record_version": null, "index": 17}"#
        )
        #expect(
            Self.report([Self.holder(Array("x".utf8))]).json.text
                == #"{"name": "jobs/a", "capacity": 1, "holders": [{"claim": "c5", "token": "7", "holder": "h:1", "#
                + #""capacity": 1, "value": "x", "remaining_ms": 14990}], "waiter_count": 0, "#
                + #""record_version": null, "index": 17}"#)
        #expect(Self.report([], stale: true).json.text.hasSuffix(#""index": 17, "staleness_ms": 42}"#))
    }

    @Test func binaryValuesAreEncodedAsBase64() {
        let text = Self.report([Self.holder([0xFF, 0xFE])]).json.text
        #expect(text.contains(#""value": null, "remaining_ms": 14990, "value_base64": "//4="}"#))
        #expect(Self.report([Self.holder([])]).json.text.contains(#""value": null, "remaining_ms": 14990}"#))
        #expect(Self.report([Self.holder([0xFF, 0xFE])]).rows.first?.last == "base64://4=")
    }

    @Test func exclusiveLeaseShowsItsClaimOnlyWithTheQueue() {
        var report = Self.report([Self.holder(Array("a\nb".utf8))])
        let labels = report.table.split(separator: "\n").map { String($0.prefix { $0 != " " }) }
        #expect(labels == ["name", "held", "holder", "token", "remaining", "value"])
        report.queue = []
        #expect(report.table.contains("CLAIM") && report.table.contains("index"))
    }

    @Test func remainingTimeIsNeverNegative() {
        let text = Self.report([Self.holder([], remaining: .milliseconds(-3))]).json.text
        #expect(text.contains(#""remaining_ms": 0"#))
    }

    @Test func listsAreWrittenLeaseByLease() {
        func text(_ format: OutputFormat, _ count: Int) -> String {
            var listing = LeaseListWriter(format: format)
            for _ in 0..<count { listing.append(Self.report([])) }
            return listing.text
        }
        let lease = Self.report([]).json.text
        #expect(text(.json, 0) == "[]\n")
        #expect(text(.json, 2) == "[\(lease), \(lease)]\n")
        #expect(text(.jsonl, 0) == "")
        #expect(text(.jsonl, 2) == "\(lease)\n\(lease)\n")
        #expect(text(.table, 0) == "no lease is held\n")
    }

    @Test func heldLeasesHaveAllKeys() {
        var tenure = HeldLeaseReport(
            name: "jobs/a", claim: ClaimID(5), token: FencingToken(7), holder: "h:1", ttl: .seconds(15),
            validFor: .milliseconds(14_690))
        #expect(
            tenure.json.text
                == #"{"name": "jobs/a", "claim": "c5", "token": "7", "holder": "h:1", "ttl_ms": 15000, "#
                + #""valid_for_ms": 14690}"#)
        tenure = HeldLeaseReport(
            name: "jobs/a", claim: ClaimID(5), token: FencingToken(7), holder: nil, ttl: .seconds(2),
            validFor: .seconds(1))
        #expect(tenure.json.text.contains(#""token": "7", "ttl_ms": 2000, "valid_for_ms": 1000}"#))
    }

    @Test(arguments: ["", "1", "ff-1", "00000000000000ff", "00000000000000ff-0", "0000000000000000-1", "x-1-2"])
    func invalidRequestIDsAreRefused(text: String) { #expect(parseRequestID(text) == nil) }

    @Test func requestIDsSurviveARoundTrip() {
        let request = RequestID(instance: ClientInstance(.max - 1), sequence: RequestSequence(17))
        #expect(parseRequestID(request.description) == request)
    }
}
