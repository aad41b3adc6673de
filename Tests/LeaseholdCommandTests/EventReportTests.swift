import LeaseModel
import LeaseholdBase
import LeaseholdCommand
import LeaseholdReports
import LeaseholdWire
import Testing

struct EventReportTests {
    static func event(_ kind: EventKind, _ value: [UInt8] = [], note: EndNote? = nil) -> WatchedEvent {
        WatchedEvent(
            kind: kind, position: EventPosition(index: LogIndex(7), ordinal: 1), wallTime: WallTime(5_000_000),
            name: "jobs/a", claim: ClaimID(5), token: FencingToken(6), holder: "h:1", value: value, note: note)
    }

    @Test func eventsHaveAllKeys() {
        #expect(
            EventReport(Self.event(.granted, Array("x".utf8))).json.text
                == #"{"position": "7.1", "event": "granted", "name": "jobs/a", "claim": "c5", "token": "6", "#
                + #""holder": "h:1", "value": "x", "by": null, "note": null, "successor": null, "succeeded": false, "#
                + #""time_ms": 5}"#)
        #expect(
            EventReport(resyncRequiredAt: .end(of: LogIndex(9))).json.text
                == #"{"position": "9", "event": "resync_required", "name": null, "claim": null, "token": null, "#
                + #""holder": null, "value": null, "by": null, "note": null, "successor": null, "succeeded": false, "#
                + #""time_ms": null}"#)
    }

    @Test func eventsContainTheAdministratorAndNote() {
        let report = EventReport(Self.event(.ended(.revoked), note: EndNote(by: "ops", note: "upgrade")))
        #expect(report.json.text.contains(#""event": "revoked""#))
        #expect(report.json.text.contains(#""by": "ops", "note": "upgrade""#))
        #expect(report.line == "7.1  revoked  jobs/a  h:1  token 6  by ops: upgrade")
        let passedOn = EventReport(Self.event(.ended(.transferred), note: EndNote(successor: ClaimID(9))))
        #expect(passedOn.json.text.contains(#""by": null, "note": null, "successor": "c9""#))
        #expect(passedOn.line.hasSuffix("to claim c9"))
    }

    @Test func binaryValuesAreEncodedAsBase64() {
        let report = EventReport(Self.event(.updated, [0xFF, 0xFE]))
        #expect(report.json.text.contains(#""value": null"#) && report.json.text.hasSuffix(#""value_base64": "//4="}"#))
        #expect(report.line.hasSuffix("base64://4="))
    }
}
