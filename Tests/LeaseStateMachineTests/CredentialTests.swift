import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import Testing

/// Credentials in the replicated state.
@Suite struct CredentialTests {
    private func log() -> TestLog {
        return TestLog()
    }

    private func hash(_ last: UInt8) throws -> CredentialHash {
        // Only the last byte differs, so that the lookup has to compare everything.
        var bytes = [UInt8](repeating: 7, count: CredentialHash.byteCount - 1)
        bytes.append(last)
        let hash = CredentialHash(bytes.span.bytes)
        return try #require(hash)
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

    @Test func credentialIsFoundByItsHashUntilItIsRevoked() throws {
        var log = log()
        #expect(create(try hash(1), &log) == .credential(.created(CredentialID(1))))
        #expect(create(try hash(2), for: "client/web", &log) == .credential(.created(CredentialID(2))))
        let credential = Credential(
            id: CredentialID(1), identity: "client/worker", note: "n", creator: "admin/ana", createdAt: .zero)
        #expect(log.machine.credentials.credential(withHash: try hash(1)) == credential)
        #expect(log.machine.credentials.credential(withHash: try hash(3)) == nil)
        #expect(change(.revoke(CredentialID(1)), &log) == .credential(.revoked(at: LogIndex(3))))
        #expect(log.machine.credentials.credential(withHash: try hash(1)) == nil)
        #expect(change(.revoke(CredentialID(1)), &log) == .credential(.unknown))
        #expect(log.machine.credentials[CredentialID(2)]?.identity == "client/web" && log.violations == [])
    }

    /// The answer may have been lost, and the secret with it.
    @Test func repeatedCreationHasTheSameResult() throws {
        var log = log()
        for _ in 0..<2 { #expect(create(try hash(1), &log) == .credential(.created(CredentialID(1)))) }
        #expect(create(try hash(1), for: "client/other", &log) == .refused(.malformed))
        #expect(log.machine.credentials.count == 1 && log.violations == [])
    }

    @Test func credentialsAreForClientsAndFromAdministrators() throws {
        var log = log()
        for other in ["admin/ana", "node/1", "cn/a", "client/", "worker", ""] {
            #expect(create(try hash(1), for: other, &log) == .refused(.malformed), "\(other)")
        }
        #expect(create(try hash(1), note: "a\nb", &log) == .refused(.malformed))
        let denied = LeaseError.denied(identity: "client/worker", .administer, name: "")
        #expect(create(try hash(1), as: "client/worker", &log) == .refused(denied))
        #expect(change(.revoke(CredentialID(1)), as: "client/worker", &log) == .refused(denied))
        // Without rules, a cluster without identities has no other administrators.
        #expect(create(try hash(1), as: "", &log) == .credential(.created(CredentialID(log.index))))
    }

    @Test func snapshotContainsTheCredentials() throws {
        var log = log()
        let empty = log.machine.digest
        for last in 1...9 as ClosedRange<UInt8> { _ = create(try hash(last), &log) }
        let loaded = try StateMachine(snapshot: log.machine.snapshotBytes())
        #expect(loaded.credentials.credential(withHash: try hash(9))?.id == CredentialID(9))
        #expect(loaded.digest == log.machine.digest && loaded.violations() == [])
        var page = log.machine.credentials.page(after: CredentialID(2), maxBytes: 120)
        #expect(page.credentials.map(\.id.rawValue) == [3, 4, 5] && page.hasMore)
        page = log.machine.credentials.page(after: CredentialID(8), maxBytes: 100)
        #expect(page.credentials.map(\.id.rawValue) == [9] && !page.hasMore)
        log.machine.removeCredentials()
        #expect(log.machine.credentials.count == 0 && log.machine.digest != empty && log.machine.violations() == [])
    }

    @Test func commandsRoundTrip() throws {
        let header = Fixtures.header
        let command = Command(
            header, .changeCredentials(.create(try hash(5), identity: "client/é", note: "what for", ttl: .seconds(9)))
        )
        var bytes: [UInt8] = []
        command.encode(into: &bytes)
        #expect(try Command(decoding: bytes.span.bytes) == command)
    }

    @Test func expirationIsInSnapshotsAndTheNextCreationKeepsTheCredential() throws {
        var log = log()
        #expect(change(.create(try hash(1), identity: "client/a", note: "", ttl: .zero), &log) == .refused(.malformed))
        _ = change(.create(try hash(1), identity: "client/a", note: "", ttl: .milliseconds(1_500)), &log)
        _ = create(try hash(2), &log)
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        log.wallOffset = .seconds(2)
        #expect(log.machine.credentials.credential(withHash: try hash(1))?.expiresAt == log.stamp.wallTime)
        _ = create(try hash(3), &log)
        #expect(log.machine.credentials.count == 3 && !log.output.hasRemovedCredentials && log.violations == [])
    }

    @Test func onlyACredentialWithoutTLSComesWithARule() throws {
        var log = log()
        _ = create(try hash(1), for: "client/a", &log)
        for last in [2, 3] as [UInt8] { _ = create(try hash(last), for: "client/b", as: "", &log) }
        let rights = try StateMachine(snapshot: log.machine.snapshotBytes()).rights
        #expect(
            rights.rules == [RightsRule(identity: "client/b", right: .hold, prefix: "")] && rights.areOpenWithoutTLS)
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

    @Test(arguments: [false, true], [false, true])
    func waiterWhoseCredentialHasEndedIsSkippedUnlessItHasRenewedSince(isRevoked: Bool, renews: Bool) throws {
        var log = try queue()
        log.renew(3)
        if isRevoked { _ = change(.revoke(CredentialID(1)), &log) } else { log.pulse(after: .seconds(9)) }
        if renews { log.renew(3) }
        log.release(2)
        #expect(log.events == ["released a 2"] + (renews ? ["granted a 3"] : ["revoked a 3", "granted a 4"]))
        #expect(log.violations == [])
    }

    @Test(arguments: [false, true]) func retryWithAnotherCredentialIsTheSameRequest(wantsRecord: Bool) throws {
        var log = try queue()
        var acquire = Acquire(name: "a", holder: "h", ttl: .seconds(60), wait: .forever)
        acquire.wantsRecord = wantsRecord
        var (command, bytes) = (Command(log.header(9), .acquire(acquire)), [UInt8]())
        command.encode(into: &bytes)
        let first = log.apply(bytes: bytes)
        let retry = Command.adding(CredentialID(1), to: bytes.span.bytes) ?? []
        command.credential = CredentialID(1)
        #expect(try Command(decoding: retry.span.bytes) == command)
        #expect(first == queued(5, at: 3) && log.apply(bytes: retry) == first)
    }
}
