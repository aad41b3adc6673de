import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import TestSupport
import XCTest

/// One client can neither use up what all clients share, nor make one entry do unlimited work.
final class HostileClientTests: XCTestCase {
    private func log(_ change: (inout Settings) -> Void = { _ in }) -> TestLog {
        var settings = Settings.newCluster
        change(&settings)
        return TestLog(settings: settings)
    }

    func testRenewalRecordsALimitedNumberOfExpirations() {
        var log = log { $0.expirationsPerEntry = 4 }
        for index in 0..<30 {
            log.acquireWithOptions("s\(index % 3)", 1, capacity: .max, ttl: .seconds(index < 3 ? 10 : 1))
        }
        log.now = .seconds(2)
        XCTAssertEqual(log.renew(1, 2, 3, 30), [holding(1), holding(2), holding(3), .ended(.expired)])
        XCTAssertEqual(log.events.count, 4)
        for _ in 0..<6 { log.pulse() }
        XCTAssertEqual(log.machine.claimCount, 3)
        XCTAssertEqual(log.violations, [])
    }

    func testGrantsUnderBudgetsRecordALimitedNumberOfExpirations() throws {
        try skipUnlessLongTestsRun()
        var log = log()
        log.checksInvariants = false
        for service in ["a", "b"] {
            for _ in 0..<2_000 { log.acquireWithOptions(service, 1, capacity: .max, ttl: .seconds(2)) }
            log.acquire("drain/\(service)", ttl: .seconds(1))
            log.acquire(.drain(of: service), as: "")
        }
        log.pulse(after: .seconds(3))
        XCTAssertEqual(log.output.events.count, 2_001)
        log.pulse()
        XCTAssertEqual(log.machine.claimCount, 2)
        XCTAssertEqual(log.machine.violations(), [])
    }

    func testRequestsOfIdentitiesWithoutRightsAreNotStored() {
        var log = log()
        let claim = ClaimReference(id: ClaimID(9))
        XCTAssertEqual(log.apply(Command(log.header(of: "cn/a"), .release(claim))), .refused(.claimUnknown))
        XCTAssertEqual(
            log.apply(Command(log.header(of: "cn/b"), .update(Update(claim: claim, value: [])))),
            .refused(.claimUnknown))
        let outcome = log.apply(Command(log.header(of: "cn/c"), .cancel(Cancel(target: .of(5, 1), name: "a"))))
        XCTAssertEqual(outcome, .refused(.denied(identity: "cn/c", .hold, name: "a")))
        XCTAssertEqual(log.machine.instanceCount, 0)
    }

    func testBudgetErrorHidesAServiceThatTheCallerMayNotRead() {
        var log = log()
        let rule = RightsRule(identity: "client/a", right: .hold, prefix: "drain/")
        log.apply(Command(log.header(of: "admin/ana"), .changeRights(.setRules([rule], replacing: 0))))
        log.acquire(.drain(of: "secret"), as: "admin/ana")
        for (identity, service) in [("client/a", ""), ("admin/ana", "secret")] {
            let outcome = log.acquire(.named("drain/secret"), as: identity)
            XCTAssertEqual(outcome, .refused(.budgetExceeded(service: service, available: 0, expected: 0)))
        }
    }

    func testRevokingAnUnknownClaimNeedsTheRightToAllLeases() throws {
        var log = log()
        let end = ForcedEnd(claim: ClaimReference(id: ClaimID(9)), mode: .now, by: "eve")
        let bytes = Command(log.header(of: "client/a"), .forceEnd(end)).bytes
        let error = log.machine.authorizationError(for: try CommandView(bytes.span.bytes))
        XCTAssertEqual(error, .denied(identity: "client/a", .manage, name: ""))
    }
}

extension TestLog {
    fileprivate mutating func header(of identity: String) -> RequestHeader {
        var header = header()
        header.identity = identity
        return header
    }

    @discardableResult fileprivate mutating func acquire(_ acquire: Acquire, as identity: String) -> Outcome? {
        apply(Command(header(of: identity), .acquire(acquire)))
    }
}

extension Acquire {
    fileprivate static func named(_ name: String, value: [UInt8] = []) -> Acquire {
        Acquire(name: name, holder: "h", ttl: .seconds(10), value: value)
    }

    fileprivate static func drain(of service: String) -> Acquire {
        Acquire(
            name: "drain/\(service)", holder: "h", ttl: .seconds(10), wait: .forever,
            budget: BudgetRule(of: service, .maxUnavailable(.count(1))))
    }
}
