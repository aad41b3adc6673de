import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdHTTP
import LeaseholdWire
import Testing

/// Calls for clients of Kubernetes and Consul, above all the time limits that keep them from relying on a lost lease.
@Suite struct ForeignCallTests {
    private static let create = "POST /apis/coordination.k8s.io/v1/namespaces/default/leases"
    private static let lease =
        #"{"metadata": {"name": "a"}, "spec": {"holderIdentity": "one", "leaseDurationSeconds": 10}}"#
    private static let granted = RequestResult.done(
        .outcome(
            .recordWritten(version: 10, claim: ClaimID(10), .holding(token: FencingToken(10), validFor: .seconds(11)))))

    /// client-go counts its lease from the reply, and the claim lasts only a tenth longer than the duration.
    @Test(arguments: [(999, 201), (1_000, 504)])
    func grantIsReportedOnlyWithinATenthOfTheDuration(milliseconds: Int64, status: Int) throws {
        var driver = try CallDriver(Self.create, Self.lease)
        driver.answer([])
        driver.answer(Self.granted, after: .milliseconds(milliseconds))
        #expect(driver.status == status)
        #expect(driver.text.contains("fencing-token") == (status == 201))
    }

    @Test(arguments: [(128, nil), (129, 422), (257, 400)] as [(Int, Int?)])
    func labelsAreLimited(count: Int, status: Int?) throws {
        let labels = (0..<count).map { #""k\#($0)": """# }.joined(separator: ",")
        do {
            var driver = try CallDriver(Self.create, #"{"metadata": {"name": "a", "labels": {\#(labels)}}}"#)
            driver.answer([])
            #expect(driver.status == status)
        } catch let error as HTTPError { #expect(error.status.rawValue == status) }
    }

    @Test(arguments: [
        ("GET /v1/kv/a?", "a&", 64), ("GET /apis/coordination.k8s.io/v1/leases?labelSelector=z", ",a", 31),
    ])
    func listsInAQueryAreLimited(start: String, item: String, most: Int) {
        #expect(throws: Never.self) { try CallDriver(start + String(repeating: item, count: most)) }
        #expect(throws: HTTPError.self) { try CallDriver(start + String(repeating: item, count: most + 1)) }
    }

    @Test func writeIsNotSentAfterASlowRead() throws {
        var driver = try CallDriver(Self.create, Self.lease)
        driver.answer([], after: .seconds(1))
        #expect(driver.status == 504 && driver.call.channel.pending.isEmpty)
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

    @Test func renewalOverTheSameConnectionNeedsNoRead() throws {
        var driver = try beginRenewal()
        driver.answer(Self.granted, after: .zero)
        #expect(driver.status == 200 && driver.text.contains("fencing-token") && driver.text.contains("uid"))
    }

    @Test(arguments: [(11, "one", ""), (10, "two", ""), (10, "one", "?dryRun=All")])
    func otherWritesBeginWithARead(version: Int, holder: String, query: String) throws {
        var driver = try beginRenewal(version: version, holder: holder, query: query)
        driver.answer([])
        #expect(driver.status == 404)
    }

    @Test(arguments: [.versionMismatch(current: 12), .claimUnknown, .ended(.revoked)] as [LeaseError])
    func refusedRenewalWithoutAReadBeginsAgain(error: LeaseError) throws {
        var driver = try beginRenewal()
        driver.answer(.done(.outcome(.refused(error))), after: .zero)
        #expect(driver.status == nil)
        driver.answer([])
        #expect(driver.status == 404)
    }

    @Test func deletedLeaseStaysWithItsHolder() throws {
        var driver = try CallDriver(Self.create, Self.lease)
        driver.answer([], holder: RecordPage.Holder(claimID: ClaimID(4), label: "two"))
        #expect(driver.status == 409 && driver.text.contains("two holds it"))
    }

    @Test func contendedWriteEndsWithAConflict() throws {
        var driver = try CallDriver(Self.create, Self.lease)
        for _ in 0..<8 {
            #expect(driver.status == nil)
            driver.answer([])
            driver.answer(.done(.outcome(.refused(.versionMismatch(current: 5)))), after: .zero)
        }
        #expect(driver.status == 409)
    }

    /// The answer of the driver has the index 9.
    @Test(arguments: [(9, 200), (10, 504)])
    func listIsNeverOlderThanTheRequestedVersion(version: Int, status: Int) throws {
        var driver = try CallDriver("GET /apis/coordination.k8s.io/v1/leases?resourceVersion=\(version)")
        driver.answer([])
        #expect(driver.status == status)
        #expect(driver.text.contains("ResourceVersionTooLarge") == (status == 504))
    }

    /// A faulty node may answer with a key that is not under the prefix.
    @Test func keyShorterThanThePrefixIsListedAsItIs() throws {
        var driver = try CallDriver("GET /v1/kv/long/prefix?keys&separator=/")
        driver.answer([StoredRecord(name: "consul/a", content: [], version: 5, createdIndex: 5)])
        #expect(driver.text == #"["a"]"# + "\n")
    }

    /// A holder notices the loss of its lock only through its blocked read. Its session has a TTL of 20 s.
    @Test(arguments: [true, false])
    func blockedReadFailsAfterSilenceOnlyIfAnotherReadFails(isAnswered: Bool) throws {
        var key = StoredRecord(name: "consul/a", content: [], version: 5, createdIndex: 5)
        (key.holder, key.holderTTL) = ("consul-session/1", .seconds(40))
        var driver = try CallDriver("GET /v1/kv/a?index=9&wait=60s")
        driver.answer([key])
        #expect(driver.call.channel.timer == CallDriver.start + .seconds(5))
        driver.handle(.timer, after: .seconds(5))
        guard isAnswered else {
            driver.answer(.notDone(.unreachable(Refusal(.unreachable))), after: .seconds(8))
            return #expect(driver.status == 500)
        }
        // The read proves the state at the time of its sending, not of its answer.
        driver.answer([key], after: .seconds(7))
        #expect(driver.status == nil && driver.call.channel.timer == CallDriver.start + .seconds(10))
        driver.handle(.timer, after: .seconds(10))
        driver.answer([], after: .seconds(10))
        #expect(driver.status == 404)
    }

    /// The answer of the driver has the index 9.
    @Test(arguments: [("a?index=5", 9), ("a?index=5&recurse", 5), ("missing?index=5", 5)])
    func onlyOneExistingKeyWaitsFromTheIndexOfItsRead(target: String, start: UInt64) throws {
        var driver = try CallDriver("GET /v1/kv/\(target)")
        let key = StoredRecord(name: "consul/a", content: [], version: 5, createdIndex: 5)
        driver.answer(target.hasPrefix("a") ? [key] : [])
        let watch = try #require(driver.call.channel.watch)
        #expect(driver.core.position(of: watch) == .end(of: LogIndex(start)))
    }
}
