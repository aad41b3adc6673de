import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import Testing

/// Bearer tokens in the replicated state.
@Suite struct BearerTokenTests {
    private func log() -> TestLog {
        return TestLog()
    }

    private func hash(_ last: UInt8) throws -> BearerTokenHash {
        // Only the last byte differs, so that the lookup has to compare everything.
        var bytes = [UInt8](repeating: 7, count: BearerTokenHash.byteCount - 1)
        bytes.append(last)
        let hash = BearerTokenHash(bytes.span.bytes)
        return try #require(hash)
    }

    private func change(
        _ change: BearerTokenChange, as principal: String = "admin/ana", _ log: inout TestLog
    ) -> Outcome? {
        var header = log.header(UInt64(principal.utf8.count) + 1)
        header.principal = principal
        return log.apply(Command(header, .changeBearerTokens(change)))
    }

    private func create(
        _ hash: BearerTokenHash, for client: String = "client/worker", note: String = "n",
        as principal: String = "admin/ana", _ log: inout TestLog
    ) -> Outcome? {
        change(.create(hash, principal: client, note: note), as: principal, &log)
    }

    @Test func tokenIsFoundByItsHashUntilItIsRevoked() throws {
        var log = log()
        #expect(create(try hash(1), &log) == .bearerToken(.created(BearerTokenID(1))))
        #expect(create(try hash(2), for: "client/web", &log) == .bearerToken(.created(BearerTokenID(2))))
        let token = BearerToken(
            id: BearerTokenID(1), principal: "client/worker", note: "n", creator: "admin/ana", createdAt: .zero)
        #expect(log.machine.bearerTokens.token(withHash: try hash(1)) == token)
        #expect(log.machine.bearerTokens.token(withHash: try hash(3)) == nil)
        #expect(change(.revoke(BearerTokenID(1)), &log) == .bearerToken(.revoked(at: LogIndex(3))))
        #expect(log.machine.bearerTokens.token(withHash: try hash(1)) == nil)
        #expect(change(.revoke(BearerTokenID(1)), &log) == .bearerToken(.unknown))
        #expect(log.machine.bearerTokens[BearerTokenID(2)]?.principal == "client/web" && log.violations == [])
    }

    /// The answer may have been lost, and the secret with it.
    @Test func repeatedCreationHasTheSameResult() throws {
        var log = log()
        for _ in 0..<2 { #expect(create(try hash(1), &log) == .bearerToken(.created(BearerTokenID(1)))) }
        #expect(create(try hash(1), for: "client/other", &log) == .refused(.malformed))
        #expect(log.machine.bearerTokens.count == 1 && log.violations == [])
    }

    @Test func tokensAreForClientsAndFromAdministrators() throws {
        var log = log()
        for other in ["admin/ana", "node/1", "cn/a", "client/", "worker", ""] {
            #expect(create(try hash(1), for: other, &log) == .refused(.malformed), "\(other)")
        }
        #expect(create(try hash(1), note: "a\nb", &log) == .refused(.malformed))
        let denied = LeaseError.denied(principal: "client/worker", .administer, name: "")
        #expect(create(try hash(1), as: "client/worker", &log) == .refused(denied))
        #expect(change(.revoke(BearerTokenID(1)), as: "client/worker", &log) == .refused(denied))
        // Without rules, a cluster without identities has no other administrators.
        #expect(create(try hash(1), as: "", &log) == .bearerToken(.created(BearerTokenID(log.index))))
    }

    @Test func snapshotContainsTheTokens() throws {
        var log = log()
        let empty = log.machine.digest
        for last in 1...9 as ClosedRange<UInt8> { _ = create(try hash(last), &log) }
        let loaded = try StateMachine(snapshot: log.machine.snapshotBytes())
        #expect(loaded.bearerTokens.token(withHash: try hash(9))?.id == BearerTokenID(9))
        #expect(loaded.digest == log.machine.digest && loaded.violations() == [])
        var page = log.machine.bearerTokens.page(after: BearerTokenID(2), maxBytes: 120)
        #expect(page.tokens.map(\.id.rawValue) == [3, 4, 5] && page.hasMore)
        page = log.machine.bearerTokens.page(after: BearerTokenID(8), maxBytes: 100)
        #expect(page.tokens.map(\.id.rawValue) == [9] && !page.hasMore)
        log.machine.removeBearerTokens()
        #expect(log.machine.bearerTokens.count == 0 && log.machine.digest != empty && log.machine.violations() == [])
    }

    @Test func commandsRoundTrip() throws {
        let header = Fixtures.header
        let command = Command(
            header, .changeBearerTokens(.create(try hash(5), principal: "client/é", note: "what for", ttl: .seconds(9)))
        )
        var bytes: [UInt8] = []
        command.encode(into: &bytes)
        #expect(try Command(decoding: bytes.span.bytes) == command)
    }

    @Test func expirationIsInSnapshotsAndTheNextCreationRemovesTheToken() throws {
        var log = log()
        #expect(change(.create(try hash(1), principal: "client/a", note: "", ttl: .zero), &log) == .refused(.malformed))
        _ = change(.create(try hash(1), principal: "client/a", note: "", ttl: .milliseconds(1_500)), &log)
        _ = create(try hash(2), &log)
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        log.wallOffset = .seconds(2)
        #expect(log.machine.bearerTokens.token(withHash: try hash(1))?.expiresAt == log.stamp.wallTime)
        _ = create(try hash(3), &log)
        #expect(log.machine.bearerTokens.token(withHash: try hash(1)) == nil)
        #expect(log.machine.bearerTokens.count == 2 && log.output.hasRemovedBearerTokens && log.violations == [])
    }

    @Test func onlyATokenWithoutTLSComesWithARule() throws {
        var log = log()
        _ = create(try hash(1), for: "client/a", &log)
        for last in [2, 3] as [UInt8] { _ = create(try hash(last), for: "client/b", as: "", &log) }
        let rights = try StateMachine(snapshot: log.machine.snapshotBytes()).rights
        #expect(
            rights.rules == [RightsRule(principal: "client/b", right: .hold, prefix: "")] && rights.areOpenWithoutTLS)
    }
}
