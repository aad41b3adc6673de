import LeaseModel
import LeaseholdBase
import LeaseholdCommand
import LeaseholdReports
import LeaseholdWire
import TestSupport
import XCTest

final class EventReportTests: XCTestCase {
    static func event(_ kind: EventKind, _ value: [UInt8] = [], note: EndNote? = nil) -> WatchedEvent {
        WatchedEvent(
            kind: kind, position: EventPosition(index: LogIndex(7), ordinal: 1), wallTime: WallTime(5_000_000),
            name: "jobs/a", claim: ClaimID(5), token: FencingToken(6), holder: "h:1", value: value, note: note)
    }

    func testEventsHaveAllKeys() {
        XCTAssertEqual(
            EventReport(Self.event(.granted, Array("x".utf8))).json.text,
            #"{"position": "7.1", "event": "granted", "name": "jobs/a", "claim": "c5", "token": "6", "#
                + #""holder": "h:1", "value": "x", "by": null, "note": null, "successor": null, "succeeded": false, "#
                + #""time_ms": 5}"#)
        XCTAssertEqual(
            EventReport(resyncRequiredAt: .end(of: LogIndex(9))).json.text,
            #"{"position": "9", "event": "resync_required", "name": null, "claim": null, "token": null, "#
                + #""holder": null, "value": null, "by": null, "note": null, "successor": null, "succeeded": false, "#
                + #""time_ms": null}"#)
    }

    func testEventsContainTheAdministratorAndNote() {
        let report = EventReport(Self.event(.ended(.revoked), note: EndNote(by: "ops", note: "upgrade")))
        assertContains(report.json.text, #""event": "revoked""#)
        assertContains(report.json.text, #""by": "ops", "note": "upgrade""#)
        XCTAssertEqual(report.line, "7.1  revoked  jobs/a  h:1  token 6  by ops: upgrade")
        let passedOn = EventReport(Self.event(.ended(.transferred), note: EndNote(successor: ClaimID(9))))
        assertContains(passedOn.json.text, #""by": null, "note": null, "successor": "c9""#)
        assertHasSuffix(passedOn.line, "to claim c9")
    }

    func testBinaryValuesAreEncodedAsBase64() {
        let report = EventReport(Self.event(.updated, [0xFF, 0xFE]))
        assertContains(report.json.text, #""value": null"#)
        assertHasSuffix(report.json.text, #""value_base64": "//4="}"#)
        assertHasSuffix(report.line, "base64://4=")
    }
}
