import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import TestSupport
import XCTest

/// Credentials in the replicated state.
final class CredentialTests: XCTestCase {
    private func log() -> TestLog {
        return TestLog()
    }

    private func hash(_ last: UInt8) throws -> CredentialHash {
        // Only the last byte differs, so that the lookup has to compare everything.
        var bytes = [UInt8](repeating: 7, count: CredentialHash.byteCount - 1)
        bytes.append(last)
        let hash = CredentialHash(bytes.span.bytes)
        return try XCTUnwrap(hash)
    }

    private func change(
        _ change: CredentialChange, as identity: String = "admin/ana", _ log: inout TestLog
    ) -> Outcome? {
        var header = log.header(UInt64(identity.utf8.count) + 1)
        header.identity = identity
        return log.apply(Command(header, .changeCredentials(change)))
    }

    private func create(
        _ hash: CredentialHash, for client: String = "client/worker", note: String = "n",
        as identity: String = "admin/ana", _ log: inout TestLog
    ) -> Outcome? {
        change(.create(hash, identity: client, note: note), as: identity, &log)
    }

    func testCredentialIsFoundByItsHashUntilItIsRevoked() throws {
        var log = log()
        XCTAssertEqual(create(try hash(1), &log), .credential(.created(CredentialID(1))))
        XCTAssertEqual(create(try hash(2), for: "client/web", &log), .credential(.created(CredentialID(2))))
        let credential = Credential(
            id: CredentialID(1), identity: "client/worker", note: "n", creator: "admin/ana", createdAt: .zero)
        XCTAssertEqual(log.machine.credentials.credential(withHash: try hash(1)), credential)
        XCTAssertNil(log.machine.credentials.credential(withHash: try hash(3)))
        XCTAssertEqual(change(.revoke(CredentialID(1)), &log), .credential(.revoked(at: LogIndex(3))))
        XCTAssertNil(log.machine.credentials.credential(withHash: try hash(1)))
        XCTAssertEqual(change(.revoke(CredentialID(1)), &log), .credential(.unknown))
        XCTAssertEqual(log.machine.credentials[CredentialID(2)]?.identity, "client/web")
        XCTAssertEqual(log.violations, [])
    }

    /// The answer may have been lost, and the secret with it.
    func testRepeatedCreationHasTheSameResult() throws {
        var log = log()
        for _ in 0..<2 { XCTAssertEqual(create(try hash(1), &log), .credential(.created(CredentialID(1)))) }
        XCTAssertEqual(create(try hash(1), for: "client/other", &log), .refused(.malformed))
        XCTAssertEqual(log.machine.credentials.count, 1)
        XCTAssertEqual(log.violations, [])
    }

    func testCredentialsAreForClientsAndFromAdministrators() throws {
        var log = log()
        for other in ["admin/ana", "node/1", "cn/a", "client/", "worker", ""] {
            XCTAssertEqual(create(try hash(1), for: other, &log), .refused(.malformed), "\(other)")
        }
        XCTAssertEqual(create(try hash(1), note: "a\nb", &log), .refused(.malformed))
        let denied = LeaseError.denied(identity: "client/worker", .administer, name: "")
        XCTAssertEqual(create(try hash(1), as: "client/worker", &log), .refused(denied))
        XCTAssertEqual(change(.revoke(CredentialID(1)), as: "client/worker", &log), .refused(denied))
        // Without rules, a cluster without identities has no other administrators.
        XCTAssertEqual(create(try hash(1), as: "", &log), .credential(.created(CredentialID(log.index))))
    }

    func testSnapshotContainsTheCredentials() throws {
        var log = log()
        let empty = log.machine.digest
        for last in 1...9 as ClosedRange<UInt8> { _ = create(try hash(last), &log) }
        let loaded = try StateMachine(snapshot: log.machine.snapshotBytes())
        XCTAssertEqual(loaded.credentials.credential(withHash: try hash(9))?.id, CredentialID(9))
        XCTAssertEqual(loaded.digest, log.machine.digest)
        XCTAssertEqual(loaded.violations(), [])
        var page = log.machine.credentials.page(after: CredentialID(2), maxBytes: 120)
        XCTAssertEqual(page.credentials.map(\.id.rawValue), [3, 4, 5])
        XCTAssertTrue(page.hasMore)
        page = log.machine.credentials.page(after: CredentialID(8), maxBytes: 100)
        XCTAssertEqual(page.credentials.map(\.id.rawValue), [9])
        XCTAssertFalse(page.hasMore)
        log.machine.removeCredentials()
        XCTAssertEqual(log.machine.credentials.count, 0)
        XCTAssertNotEqual(log.machine.digest, empty)
        XCTAssertEqual(log.machine.violations(), [])
    }

    func testCommandsRoundTrip() throws {
        let header = Fixtures.header
        let command = Command(
            header, .changeCredentials(.create(try hash(5), identity: "client/é", note: "what for", ttl: .seconds(9)))
        )
        var bytes: [UInt8] = []
        command.encode(into: &bytes)
        XCTAssertEqual(try Command(decoding: bytes.span.bytes), command)
    }

    func testExpirationIsInSnapshotsAndTheNextCreationKeepsTheCredential() throws {
        var log = log()
        XCTAssertEqual(
            change(.create(try hash(1), identity: "client/a", note: "", ttl: .zero), &log), .refused(.malformed))
        _ = change(.create(try hash(1), identity: "client/a", note: "", ttl: .milliseconds(1_500)), &log)
        _ = create(try hash(2), &log)
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        log.wallOffset = .seconds(2)
        XCTAssertEqual(log.machine.credentials.credential(withHash: try hash(1))?.expiresAt, log.stamp.wallTime)
        _ = create(try hash(3), &log)
        XCTAssertEqual(log.machine.credentials.count, 3)
        XCTAssertFalse(log.output.hasRemovedCredentials)
        XCTAssertEqual(log.violations, [])
    }

    func testOnlyACredentialWithoutTLSComesWithARule() throws {
        var log = log()
        _ = create(try hash(1), for: "client/a", &log)
        for last in [2, 3] as [UInt8] { _ = create(try hash(last), for: "client/b", as: "", &log) }
        let rights = try StateMachine(snapshot: log.machine.snapshotBytes()).rights
        XCTAssertEqual(rights.rules, [RightsRule(identity: "client/b", right: .hold, prefix: "")])
        XCTAssertTrue(rights.areOpenWithoutTLS)
    }

    /// Claim 2 holds the lease. Claim 3 waits with credential 1, which ends after five seconds, and claim 4 without one.
    private func queue() throws -> TestLog {
        var log = log()
        log.wallOffset = .zero
        _ = change(.create(try hash(1), identity: "client/worker", note: "", ttl: .seconds(5)), &log)
        for client in 1...3 as ClosedRange<UInt64> {
            var command = Command(
                log.header(client), .acquire(Acquire(name: "a", holder: "h", ttl: .seconds(60), wait: .forever)))
            command.credential = CredentialID(client == 2 ? 1 : 0)
            log.apply(command)
        }
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        return log
    }

    func testWaiterWhoseCredentialHasEndedIsSkippedUnlessItHasRenewedSince() {
        forEachCase([false, true], [false, true]) { isRevoked, renews in
            var log = try queue()
            log.renew(3)
            if isRevoked { _ = change(.revoke(CredentialID(1)), &log) } else { log.pulse(after: .seconds(9)) }
            if renews { log.renew(3) }
            log.release(2)
            XCTAssertEqual(log.events, ["released a 2"] + (renews ? ["granted a 3"] : ["revoked a 3", "granted a 4"]))
            XCTAssertEqual(log.violations, [])
        }
    }

    func testRetryWithAnotherCredentialIsTheSameRequest() {
        forEachCase([false, true]) { wantsRecord in
            var log = try queue()
            var acquire = Acquire(name: "a", holder: "h", ttl: .seconds(60), wait: .forever)
            acquire.wantsRecord = wantsRecord
            var (command, bytes) = (Command(log.header(9), .acquire(acquire)), [UInt8]())
            command.encode(into: &bytes)
            let first = log.apply(bytes: bytes)
            let retry = Command.adding(CredentialID(1), to: bytes.span.bytes) ?? []
            command.credential = CredentialID(1)
            XCTAssertEqual(try Command(decoding: retry.span.bytes), command)
            XCTAssertEqual(first, queued(5, at: 3))
            XCTAssertEqual(log.apply(bytes: retry), first)
        }
    }
}
