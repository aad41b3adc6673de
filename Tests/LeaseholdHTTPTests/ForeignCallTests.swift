import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdHTTP
import LeaseholdWire
import TestSupport
import XCTest

/// Calls for clients of Kubernetes and Consul, above all the time limits that keep them from relying on a lost lease.
final class ForeignCallTests: XCTestCase {
    private static let create = "POST /apis/coordination.k8s.io/v1/namespaces/default/leases"
    private static let lease =
        #"{"metadata": {"name": "a"}, "spec": {"holderIdentity": "one", "leaseDurationSeconds": 10}}"#
    private static let granted = RequestResult.done(
        .outcome(
            .recordWritten(version: 10, claim: ClaimID(10), .holding(token: FencingToken(10), validFor: .seconds(16)))))

    /// The usual times are 15 s, 10 s and 2 s. The leader waits for RetryPeriod after the latest possible reply, tries to
    /// renew for RenewDeadline, and tries to release for as long again.
    func testClaimOutlastsClientGoWithReleaseOnCancel() {
        forEachCase([Int32(15), 60, 54_000]) { seconds in
            let duration = LeaseDuration(seconds: seconds)
            let renewDeadline = Nanoseconds.seconds(Int64(seconds)) * 2 / 3
            let retryPeriod = renewDeadline / 5
            let stopsAt = CallDriver.start + duration.replyLimit + retryPeriod + renewDeadline * 2
            XCTAssertLessThanOrEqual(stopsAt, ValidityRule().deadline(sentAt: CallDriver.start, validFor: duration.ttl))
            XCTAssertLessThan(retryPeriod + duration.replyLimit, duration.releaseLimit)
            XCTAssertLessThan(duration.releaseLimit, renewDeadline)
        }
        XCTAssertEqual(LeaseDuration(seconds: 15).ttl, .seconds(24))
    }

    func testDurationWhoseTTLExceedsADayIsRefused() {
        let cases: [(seconds: Int32, status: Int?)] = [
            (1, nil), (54_000, nil), (54_001, 422), (.max, 422), (0, 422), (.min, 422),
        ]
        forEachCase(cases) { seconds, status in
            let body = #"{"metadata": {"name": "a"}, "spec": {"leaseDurationSeconds": \#(seconds)}}"#
            var driver = try CallDriver(Self.create, body)
            driver.answer([])
            XCTAssertEqual(driver.status, status)
            XCTAssertEqual(driver.text.contains("must be from 1 to 54000"), (status == 422))
        }
    }

    func testRefusedTTLIsReportedAsARangeOfDurations() throws {
        var driver = try CallDriver(Self.create, Self.lease)
        driver.answer([])
        let refusal = LeaseError.ttlOutOfRange(minimum: .seconds(2), maximum: .seconds(15))
        driver.answer(.done(.outcome(.refused(refusal))), after: .zero)
        XCTAssertEqual(driver.status, 422)
        assertContains(driver.text, "spec.leaseDurationSeconds must be from 2 to 9")
    }

    /// Version 0.1.0 has accepted durations up to 78,545 s.
    func testStoredLeaseKeepsItsDuration() throws {
        let content = Array(#"{"metadata":{},"spec":{"leaseDurationSeconds":78545}}"#.utf8)
        var driver = try CallDriver("GET /apis/coordination.k8s.io/v1/namespaces/default/leases/a")
        driver.answer([StoredRecord(name: "k8s/default/a", content: content, version: 5, createdIndex: 5)])
        assertContains(driver.text, "78545")
    }

    func testSessionWithoutATTLIsRefused() {
        forEachCase(["", "{}", #"{"TTL": ""}"#, #"{"TTL": "0s"}"#, #"{"TTL": null}"#]) { body in
            let driver = try CallDriver("PUT /v1/session/create", body)
            XCTAssertEqual(driver.status, 400)
            assertContains(driver.text, "needs a TTL")
            assertEmpty(driver.call.channel.pending)
        }
    }

    /// client-go counts its lease from the reply.
    func testGrantIsReportedOnlyWithinATenthOfTheDuration() {
        let cases: [(milliseconds: Int64, status: Int)] = [(999, 201), (1_000, 504)]
        forEachCase(cases) { milliseconds, status in
            var driver = try CallDriver(Self.create, Self.lease)
            driver.answer([])
            driver.answer(Self.granted, after: .milliseconds(milliseconds))
            XCTAssertEqual(driver.status, status)
            XCTAssertEqual(driver.text.contains("fencing-token"), (status == 201))
        }
    }

    func testLabelsAreLimited() {
        let cases: [(count: Int, status: Int?)] = [(128, nil), (129, 422), (257, 400)]
        forEachCase(cases) { count, status in
            let labels = (0..<count).map { #""k\#($0)": """# }.joined(separator: ",")
            do {
                var driver = try CallDriver(Self.create, #"{"metadata": {"name": "a", "labels": {\#(labels)}}}"#)
                driver.answer([])
                XCTAssertEqual(driver.status, status)
            } catch let error as HTTPError { XCTAssertEqual(error.status.rawValue, status) }
        }
    }

    func testListsInAQueryAreLimited() {
        let cases: [(start: String, item: String, most: Int)] = [
            ("GET /v1/kv/a?", "a&", 64), ("GET /apis/coordination.k8s.io/v1/leases?labelSelector=z", ",a", 31),
        ]
        forEachCase(cases) { start, item, most in
            XCTAssertNoThrow(try CallDriver(start + String(repeating: item, count: most)))
            assertThrows(HTTPError.self) { try CallDriver(start + String(repeating: item, count: most + 1)) }
        }
    }

    func testWriteIsNotSentAfterASlowRead() throws {
        var driver = try CallDriver(Self.create, Self.lease)
        driver.answer([], after: .seconds(1))
        XCTAssertEqual(driver.status, 504)
        assertEmpty(driver.call.channel.pending)
    }

    /// Creates a lease, and begins to replace it over the same connection.
    private func beginRenewal(version: Int = 10, holder: String = "one", query: String = "") throws -> CallDriver {
        var first = try CallDriver(Self.create, Self.lease)
        first.answer([])
        first.answer(Self.granted, after: .zero)
        let body = """
            {"metadata": {"name": "a", "resourceVersion": "\(version)"}, "spec": {"holderIdentity": "\(holder)",
            "leaseDurationSeconds": 10, "renewTime": "2026-01-01T00:00:00.000000Z"}}
            """
        return try CallDriver(
            "PUT /apis/coordination.k8s.io/v1/namespaces/default/leases/a\(query)", body,
            context: first.call.channel.context)
    }

    func testRenewalOverTheSameConnectionNeedsNoRead() throws {
        var driver = try beginRenewal()
        driver.answer(Self.granted, after: .zero)
        XCTAssertEqual(driver.status, 200)
        assertContains(driver.text, "fencing-token")
        assertContains(driver.text, "uid")
    }

    func testOtherWritesBeginWithARead() {
        let cases: [(version: Int, holder: String, query: String)] = [
            (11, "one", ""), (10, "two", ""), (10, "one", "?dryRun=All"),
        ]
        forEachCase(cases) { version, holder, query in
            var driver = try beginRenewal(version: version, holder: holder, query: query)
            driver.answer([])
            XCTAssertEqual(driver.status, 404)
        }
    }

    func testRefusedRenewalWithoutAReadBeginsAgain() {
        let cases: [LeaseError] = [.versionMismatch(current: 12), .claimUnknown, .ended(.revoked)]
        forEachCase(cases) { error in
            var driver = try beginRenewal()
            driver.answer(.done(.outcome(.refused(error))), after: .zero)
            XCTAssertNil(driver.status)
            driver.answer([])
            XCTAssertEqual(driver.status, 404)
        }
    }

    func testDeletedLeaseStaysWithItsHolder() throws {
        var driver = try CallDriver(Self.create, Self.lease)
        driver.answer([], holder: RecordPage.Holder(claimID: ClaimID(4), label: "two"))
        XCTAssertEqual(driver.status, 409)
        assertContains(driver.text, "two holds it")
    }

    func testContendedWriteEndsWithAConflict() throws {
        var driver = try CallDriver(Self.create, Self.lease)
        for _ in 0..<8 {
            XCTAssertNil(driver.status)
            driver.answer([])
            driver.answer(.done(.outcome(.refused(.versionMismatch(current: 5)))), after: .zero)
        }
        XCTAssertEqual(driver.status, 409)
    }

    /// The answer of the driver has the index 9.
    func testListIsNeverOlderThanTheRequestedVersion() {
        let cases: [(version: Int, status: Int)] = [(9, 200), (10, 504)]
        forEachCase(cases) { version, status in
            var driver = try CallDriver("GET /apis/coordination.k8s.io/v1/leases?resourceVersion=\(version)")
            driver.answer([])
            XCTAssertEqual(driver.status, status)
            XCTAssertEqual(driver.text.contains("ResourceVersionTooLarge"), (status == 504))
        }
    }

    /// The key has the version 5. Without a text, the call begins again.
    func testUnchangedWriteSucceedsOnlyIfTheKeyStillHasTheVersionThatWasRead() {
        let cases: [(query: String, current: UInt64, text: String)] = [
            ("", 5, "true\n"), ("", 6, ""), ("?cas=5", 5, "true\n"), ("?cas=5", 6, "false\n"), ("?cas=4", 5, "false\n"),
            ("?cas=4&flags=1", 5, "false\n"), ("?flags=1", 5, ""),
        ]
        forEachCase(cases) { query, current, text in
            var driver = try CallDriver("PUT /v1/kv/a\(query)", "same")
            driver.answer([StoredRecord(name: "consul/a", content: Array("same".utf8), version: 5, createdIndex: 5)])
            XCTAssertNil(driver.status, "only the cluster knows whether the caller may write")
            driver.answer(.done(.outcome(.refused(.versionMismatch(current: current)))), after: .zero)
            XCTAssertEqual(driver.text, text)
        }
    }

    /// A faulty node may answer with a key that is not under the prefix.
    func testKeyShorterThanThePrefixIsListedAsItIs() throws {
        var driver = try CallDriver("GET /v1/kv/long/prefix?keys&separator=/")
        driver.answer([StoredRecord(name: "consul/a", content: [], version: 5, createdIndex: 5)])
        XCTAssertEqual(driver.text, #"["a"]"# + "\n")
    }

    /// A holder notices the loss of its lock only through its blocked read. Its session has a TTL of 20 s.
    func testBlockedReadFailsAfterSilenceOnlyIfAnotherReadFails() {
        forEachCase([true, false]) { isAnswered in
            var key = StoredRecord(name: "consul/a", content: [], version: 5, createdIndex: 5)
            (key.holder, key.holderTTL) = ("consul-session/1", .seconds(40))
            var driver = try CallDriver("GET /v1/kv/a?index=9&wait=60s")
            driver.answer([key])
            XCTAssertEqual(driver.call.channel.timer, CallDriver.start + .seconds(5))
            driver.handle(.timer, after: .seconds(5))
            guard isAnswered else {
                driver.answer(.notDone(.unreachable(Refusal(.unreachable))), after: .seconds(8))
                return XCTAssertEqual(driver.status, 500)
            }
            // The read proves the state at the time of its sending, not of its answer.
            driver.answer([key], after: .seconds(7))
            XCTAssertNil(driver.status)
            XCTAssertEqual(driver.call.channel.timer, CallDriver.start + .seconds(10))
            driver.handle(.timer, after: .seconds(10))
            driver.answer([], after: .seconds(10))
            XCTAssertEqual(driver.status, 404)
        }
    }

    /// The answer of the driver has the index 9.
    func testOnlyOneExistingKeyWaitsFromTheIndexOfItsRead() {
        let cases: [(target: String, start: UInt64)] = [
            ("a?index=5", 9), ("a?index=5&recurse", 5), ("missing?index=5", 5),
        ]
        forEachCase(cases) { target, start in
            var driver = try CallDriver("GET /v1/kv/\(target)")
            let key = StoredRecord(name: "consul/a", content: [], version: 5, createdIndex: 5)
            driver.answer(target.hasPrefix("a") ? [key] : [])
            let watch = try XCTUnwrap(driver.call.channel.watch)
            XCTAssertEqual(driver.core.position(of: watch), .end(of: LogIndex(start)))
        }
    }
}
