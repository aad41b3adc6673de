import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import TestSupport
import XCTest

/// Rules that say who may do what.
final class RightsTests: XCTestCase {
    private static let rules = [
        RightsRule(identity: "client/worker-*", right: .hold, prefix: "jobs/"),
        RightsRule(identity: "client/web", right: .read, prefix: "services/"),
        RightsRule(identity: "client/boss", right: .manage, prefix: ""),
        RightsRule(identity: "*", right: .read, prefix: "public/"),
    ]

    private func rights(_ rules: [RightsRule]) throws -> ClusterRights {
        var rights = ClusterRights()
        let isValid = rights.setRules(rules, version: 1)
        try require(isValid)
        return rights
    }

    private func allows(_ rights: ClusterRights, _ identity: String, _ right: Right, _ name: String) -> Bool {
        rights.allows(Array(identity.utf8).span.bytes, right, Array(name.utf8).span.bytes)
    }

    func testWithoutRulesClientsHaveNoRights() {
        forEachCase(Right.allCases) { right in
            let identities = ["", "admin/ana", "client/a", "cn/a", "node/2", "node/a", "node", "a"]
            XCTAssertEqual(identities.filter { allows(ClusterRights(), $0, right, "") }, ["", "admin/ana"])
            let emptied = try rights([])
            XCTAssertEqual(identities.filter { allows(emptied, $0, right, "") }, ["admin/ana"])
        }
    }

    func testBackupIsARightOfItsOwn() throws {
        let rights = try rights(Self.rules + [RightsRule(identity: "client/a", right: .backup, prefix: "")])
        XCTAssertEqual(Right.allCases.filter { allows(rights, "client/a", $0, "") }, [.backup])
        XCTAssertFalse(allows(rights, "client/boss", .backup, ""))
        let readable = rights.readablePrefixes(of: Array("client/a".utf8).span.bytes, within: RawSpan())
        XCTAssertEqual(readable, ["public/"])
        XCTAssertFalse(RightsRule(identity: "client/a", right: .backup, prefix: "jobs/").isValid)
    }

    func testRulesOnlyAllow() throws {
        let rights = try rights(Self.rules)
        let cases: [(String, Right, String, Bool)] = [
            ("client/worker-1", .hold, "jobs/a", true), ("client/worker-1", .read, "jobs/a", true),
            ("client/worker-1", .manage, "jobs/a", false), ("client/worker-1", .hold, "job", false),
            ("client/worker-1", .read, "jobs", false), ("client/worker", .hold, "jobs/a", false),
            ("client/web", .hold, "services/a", false), ("client/web", .read, "services/", true),
            ("client/boss", .manage, "x", true), ("client/boss", .administer, "x", false),
            ("cn/a", .read, "public/a", true), ("cn/a", .hold, "public/a", false), ("", .read, "public/a", true),
            ("", .administer, "", false), ("", .read, "jobs/a", false), ("admin/ana", .administer, "", true),
            ("node/2", .read, "public/a", false), ("node/a", .read, "public/a", false),
            ("node", .read, "public/a", false),
        ]
        for (identity, right, name, isAllowed) in cases {
            XCTAssertEqual(allows(rights, identity, right, name), isAllowed, "\(identity) \(right) \(name)")
        }
    }

    func testRefusedReadNamesWhatIsAllowed() throws {
        var log = log()
        _ = set(
            Self.rules + [
                RightsRule(identity: "client/w*", right: .read, prefix: "services/a/"),
                RightsRule(identity: "client/web", right: .hold, prefix: "shop/"),
            ], &log)
        func readable(_ identity: String, _ name: String) -> [String]? {
            let (who, name) = (Array(identity.utf8), Array(name.utf8))
            let error = log.machine.readError(for: who.span.bytes, name: name.span.bytes)
            guard case .denied(_, .read, _, let readable)? = error else { return nil }
            return readable
        }
        XCTAssertEqual(readable("client/web", ""), ["public/", "services/", "shop/"])
        XCTAssertEqual(readable("client/web", "s"), ["services/", "shop/"])
        XCTAssertEqual(readable("client/web", "jobs/a"), ["public/", "services/", "shop/"])
        XCTAssertNil(readable("client/web", "services/b"))
        XCTAssertEqual(readable("node/1", ""), [])
        _ = log.apply(Command(header(&log, "admin/ana"), .changeRights(.block("client/web"))))
        XCTAssertEqual(readable("client/web", ""), [])
    }

    func testImpossibleRulesAreRefused() {
        func isValid(_ rules: [RightsRule]) -> Bool {
            var rights = ClusterRights()
            return rights.setRules(rules, version: 1)
        }
        let rule = RightsRule(identity: "client/*", right: .hold, prefix: "")
        XCTAssertTrue(isValid(Array(repeating: rule, count: 64)))
        XCTAssertFalse(isValid(Array(repeating: rule, count: 65)))
        // The last rule matches only identities that all others match as well.
        let exact = RightsRule(identity: "client/a", right: .hold, prefix: "")
        XCTAssertFalse(isValid(Array(repeating: rule, count: 64) + [exact]))
        for pattern in ["", "client/*a", "**", "a\n", String(repeating: "a", count: 256)] {
            XCTAssertFalse(isValid([RightsRule(identity: pattern, right: .hold, prefix: "")]), "\(pattern)")
        }
        XCTAssertFalse(isValid([RightsRule(identity: "a", right: .administer, prefix: "")]))
        let others = (0..<1_001).map { RightsRule(identity: "client/\($0)", right: .hold, prefix: "") }
        XCTAssertFalse(isValid(others))
        XCTAssertTrue(isValid(Array(others.dropLast())))
    }

    // MARK: The replicated state

    private func log(expirationsPerEntry: UInt64 = 500) -> TestLog {
        var settings = Settings.newCluster
        settings.expirationsPerEntry = expirationsPerEntry
        return TestLog(settings: settings)
    }

    private func header(_ log: inout TestLog, _ identity: String) -> RequestHeader {
        var header = log.header(UInt64(identity.utf8.count) + 50)
        header.identity = identity
        return header
    }

    private func set(_ rules: [RightsRule], as identity: String = "admin/ana", _ log: inout TestLog) -> Outcome? {
        let version = log.machine.rights.version
        return log.apply(Command(header(&log, identity), .changeRights(.setRules(rules, replacing: version))))
    }

    private func acquire(_ name: String, as identity: String, wait: Wait = .none, _ log: inout TestLog) -> Outcome? {
        log.apply(
            Command(header(&log, identity), .acquire(Acquire(name: name, holder: "h", ttl: .seconds(10), wait: wait))))
    }

    func testCommandsAreCheckedWhenTheyAreApplied() throws {
        var log = log()
        XCTAssertEqual(set(Self.rules, &log), .rightsChanged(version: 1))
        XCTAssertEqual(
            acquire("other", as: "client/worker-1", &log),
            .refused(.denied(identity: "client/worker-1", .hold, name: "other")))
        XCTAssertEqual(acquire("jobs/a", as: "client/worker-1", &log), granted(3))
        let claim = ClaimReference(id: ClaimID(3))
        let end = ForcedEnd(claim: claim, mode: .now, by: "x")
        XCTAssertEqual(
            log.apply(Command(header(&log, "client/worker-2"), .forceEnd(end))),
            .refused(.denied(identity: "client/worker-2", .manage, name: "jobs/a")))
        let setting = [SettingChange(.pulse, 250_000_000)]
        for identity in ["", "client/boss"] {
            XCTAssertEqual(
                log.apply(Command(header(&log, identity), .settings(setting))),
                .refused(.denied(identity: identity, .administer, name: "")))
        }
        XCTAssertEqual(log.apply(Command(header(&log, "admin/ana"), .settings(setting))), .settingsChanged)
        XCTAssertEqual(
            log.apply(Command(header(&log, "client/worker-1"), .release(claim))), .released(claim: claim.id, .released))
        XCTAssertEqual(log.violations, [])
    }

    func testOnlyAdministratorsChangeRules() {
        var log = log()
        for identity in ["", "client/a", "node/1"] {
            XCTAssertEqual(
                set(Self.rules, as: identity, &log), .refused(.denied(identity: identity, .administer, name: "")))
        }
        XCTAssertEqual(set(Self.rules, &log), .rightsChanged(version: 4))
        // Somebody else has changed the rules since version 0.
        let outdated = Command(header(&log, "admin/ben"), .changeRights(.setRules([], replacing: 0)))
        XCTAssertEqual(log.apply(outdated), .rightsUnchanged(version: 4))
        XCTAssertEqual(log.machine.rights.rules, Self.rules)
    }

    /// The next holder must not be granted early.
    func testHolderWithoutRightKeepsItsLeaseUntilItsDeadline() throws {
        var log = log()
        XCTAssertEqual(acquire("jobs/a", as: "client/a", &log), granted(1))
        XCTAssertEqual(acquire("jobs/a", as: "client/b", wait: .forever, &log), queued(2, at: 1))
        _ = set([RightsRule(identity: "client/c", right: .hold, prefix: "")], &log)
        log.pulse(after: .seconds(4))
        func renew(_ claim: UInt64, _ identity: String) -> ClaimStatus? {
            log.apply(.renew([Renewal(claimID: ClaimID(claim), identity: identity)]))
            return log.output.statuses.first
        }
        let note = EndNote(by: "rules", note: "no rule allows this identity to hold the lease any more")
        XCTAssertEqual(renew(1, "client/a"), .ending(.revoked, validFor: .seconds(6), note: note))
        XCTAssertEqual(renew(2, "client/b"), .ended(.revoked, note: note))
        XCTAssertEqual(log.machine.leaseCount, 1)
        log.pulse(after: .seconds(6))
        XCTAssertEqual(acquire("jobs/a", as: "client/c", &log), granted(log.index))
        XCTAssertEqual(log.violations, [])
    }

    func testBlockDeniesEverything() throws {
        var log = log()
        XCTAssertEqual(
            log.apply(Command(header(&log, "admin/ana"), .changeRights(.block("admin/eve")))),
            .rightsChanged(version: 0))
        XCTAssertEqual(acquire("a", as: "admin/eve", &log), .refused(.denied(identity: "admin/eve", .hold, name: "a")))
        XCTAssertEqual(set([], as: "admin/eve", &log), .refused(.denied(identity: "admin/eve", .administer, name: "")))
        _ = set(Self.rules, &log)
        let loaded = try StateMachine(snapshot: log.machine.snapshotBytes())
        XCTAssertEqual(loaded.rights, log.machine.rights)
        XCTAssertEqual(loaded.digest, log.machine.digest)
        log.machine = loaded
        XCTAssertEqual(
            log.apply(Command(header(&log, "admin/ana"), .changeRights(.unblock("admin/eve")))),
            .rightsChanged(version: 4))
        XCTAssertEqual(acquire("a", as: "admin/eve", &log), granted(log.index))
        XCTAssertEqual(log.violations, [])
    }

    // MARK: Waiters without a right

    private func block(_ identity: String, _ log: inout TestLog) {
        log.apply(Command(header(&log, "admin/ana"), .changeRights(.block(identity))))
    }

    func testSlotGoesToTheFirstWaiterWithTheRight() {
        var log = log()
        for identity in ["client/a", "client/b", "client/c"] {
            _ = acquire("jobs/a", as: identity, wait: .forever, &log)
        }
        block("client/b", &log)
        log.apply(Command(header(&log, "client/a"), .release(ClaimReference(id: ClaimID(1)))))
        XCTAssertEqual(log.events, ["released jobs/a 1", "revoked jobs/a 2", "granted jobs/a 3"])
        // The same after an expiration. No waiter is left, and so no lease.
        _ = acquire("jobs/a", as: "client/d", wait: .forever, &log)
        block("client/d", &log)
        log.pulse(after: .seconds(10))
        XCTAssertEqual(log.machine.leaseCount, 0)
        XCTAssertEqual(log.violations, [])
    }

    /// A blocked identity may have thousands of claims in a queue.
    func testEntryEndsALimitedNumberOfWaiters() {
        var log = log(expirationsPerEntry: 2)
        XCTAssertEqual(acquire("jobs/a", as: "client/a", &log), granted(1))
        for _ in 0..<5 { _ = acquire("jobs/a", as: "client/b", wait: .forever, &log) }
        _ = acquire("jobs/a", as: "client/c", wait: .forever, &log)
        block("client/b", &log)
        log.apply(Command(header(&log, "client/a"), .release(ClaimReference(id: ClaimID(1)))))
        XCTAssertEqual(log.events, ["released jobs/a 1", "revoked jobs/a 2", "revoked jobs/a 3"])
        XCTAssertEqual(log.machine.nextDue, .zero)
        log.pulse()
        XCTAssertEqual(log.events, ["revoked jobs/a 4", "revoked jobs/a 5"])
        log.pulse()
        XCTAssertEqual(log.events, ["revoked jobs/a 6", "granted jobs/a 7"])
        XCTAssertEqual(log.violations, [])
    }

    func testLeaseIsNotTransferredToAWaiterWithoutRight() {
        var log = log()
        for identity in ["client/a", "client/b"] { _ = acquire("jobs/a", as: identity, wait: .forever, &log) }
        block("client/b", &log)
        let transfer = LeaseTransfer(claim: ClaimReference(id: ClaimID(1)), successor: ClaimID(2))
        XCTAssertEqual(log.apply(Command(header(&log, "client/a"), .transfer(transfer))), .refused(.notWaiting))
        XCTAssertEqual(log.events, ["revoked jobs/a 2"])
        XCTAssertEqual(log.machine.status(of: ClaimID(1)), holding(1))
        XCTAssertEqual(log.violations, [])
    }

    func testRemovalOfAllRulesEndsRights() {
        var log = log()
        _ = set([RightsRule(identity: "cn/*", right: .hold, prefix: "")], &log)
        XCTAssertEqual(acquire("jobs/a", as: "cn/a", &log), granted(2))
        _ = set([], &log)
        log.apply(.renew([Renewal(claimID: ClaimID(2), identity: "cn/a")]))
        guard case .ending(.revoked, _, _)? = log.output.statuses.first else {
            XCTFail("renewed without a right")
            return
        }
        XCTAssertEqual(log.violations, [])
    }
}
