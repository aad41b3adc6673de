import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdWire
import Raft
import Simulator
import TestSupport
import XCTest

/// The checker that uses the log.
final class LogReplayTests: XCTestCase {
    private func violated(_ history: History, _ fixture: HistoryFixture) -> [Property] {
        LogReplayChecker.check(history, fixture.log).violations.map(\.property)
    }

    private func held() -> HistoryFixture {
        var fixture = HistoryFixture()
        fixture.pulse()
        fixture.acquire(1, "a", value: [7])
        return fixture
    }

    /// Settings must have been valid between request and response.
    func testSettingsReadsMatchTheirTime() {
        var fixture = HistoryFixture()
        fixture.pulse()
        var changed = Settings.initial
        changed.endedClaims = 7
        fixture.wait(10)
        let header = fixture.makeHeader(1)
        let changes = [SettingChange(.endedClaims, 7)]
        fixture.call(1, .changeSettings(changes), Command(header, .settings(changes)), header.request)
        let after = fixture.now
        func violations(_ asked: UInt64, _ completedAt: UInt64, _ settings: Settings) -> [Property] {
            let read = LogReplayChecker.SettingsRead(
                client: 1, invokedAt: asked, completedAt: completedAt, settings: settings)
            return LogReplayChecker.check(fixture.history, fixture.log, settings: [read]).violations.map(\.property)
        }
        XCTAssertEqual(violations(0, 1, .initial), [])
        XCTAssertEqual(violations(0, after, .initial), [])
        XCTAssertEqual(violations(0, after, changed), [])
        XCTAssertEqual(violations(after, after, changed), [])
        XCTAssertEqual(violations(0, 1, changed), [.readsAreCurrent])
        XCTAssertEqual(violations(after, after, .initial), [.readsAreCurrent])
    }

    /// What clients learn about rights must have been true between request and response.
    func testObservedRightsMatchTheRules() {
        let fixture = held()
        func violations(_ fact: LogReplayChecker.RightsObservation.Fact) -> [Property] {
            let observation = LogReplayChecker.RightsObservation(
                client: 1, invokedAt: 0, completedAt: fixture.now, fact: fact)
            return LogReplayChecker.check(fixture.history, fixture.log, rights: [observation]).violations.map(
                \.property)
        }
        XCTAssertEqual(violations(.allowed(identity: "admin/a", .hold, name: "a")), [])
        XCTAssertEqual(violations(.denied(identity: "admin/a", .hold, name: "a")), [.linearizability])
        XCTAssertEqual(violations(.denied(identity: "client/a", .manage, name: "a")), [])
        XCTAssertEqual(violations(.changed(.block("client/a"), version: 0)), [.linearizability])
    }

    /// Answers about tokens, past tenures and queues must match their entry, which must not be older than the request.
    func testQueriesMatchTheirTime() {
        var fixture = held()
        fixture.wait(10)
        let before = fixture.now
        fixture.release(1, ClaimID(2))
        fixture.wait(10)
        func violations(_ asked: UInt64, _ index: UInt64, _ answer: LeaseQuery.Answer) -> [Property] {
            let inquiry = LeaseQuery(
                client: 2, invokedAt: asked, completedAt: fixture.now, name: "a", index: LogIndex(index), answer: answer
            )
            return LogReplayChecker.check(fixture.history, fixture.log, queries: [inquiry]).violations.map(\.property)
        }
        let token = FencingToken(2)
        let holds = LeaseQuery.Answer.tokenStatus(.current(validFor: .seconds(1), capacity: 1), of: token)
        let isOver = LeaseQuery.Answer.tokenStatus(.notCurrent(newest: nil), of: token)
        XCTAssertEqual(violations(before, 2, holds), [])
        XCTAssertEqual(violations(before, 3, isOver), [])
        XCTAssertEqual(violations(before, 3, holds), [.readsAreCurrent])
        XCTAssertEqual(violations(before, 2, isOver), [.readsAreCurrent])
        XCTAssertEqual(violations(fixture.now, 2, holds), [.readsAreCurrent], "a deposed leader says so")
        XCTAssertEqual(violations(fixture.now, 3, .queue([])), [])
        XCTAssertEqual(violations(fixture.now, 3, .history([])), [.readsAreCurrent])
        XCTAssertEqual(violations(fixture.now, 4, isOver), [.readsAreCurrent], "there is no such entry")
    }

    /// The client core must send what its client requested.
    func testChangedRequestIsFound() {
        for (isChanged, isWaiting) in [(false, false), (true, false), (false, true)] {
            var fixture = HistoryFixture()
            fixture.pulse()
            let header = fixture.makeHeader(1)
            let wait: Wait = isWaiting ? .upTo(.seconds(3)) : .none
            let asked = Acquire(
                name: "a", holder: "x", ttl: .seconds(1), wait: wait, lockDelay: .seconds(isChanged ? 5 : 0))
            // A waiting client may repeat its acquire with the remaining wait time.
            let sent = Acquire(name: "a", holder: "x", ttl: .seconds(1), wait: isWaiting ? .upTo(.seconds(2)) : .none)
            fixture.call(1, .acquire(asked, isManaged: false), Command(header, .acquire(sent)), header.request)
            XCTAssertEqual(violated(fixture.history, fixture), (isChanged ? [.requestsTakeEffectOnce] : []))
        }
    }

    /// An acquire may return an earlier claim that a renewal has found valid.
    func testResumedClaimNeedsNoEntry() {
        for isTrue in [true, false] {
            var fixture = held()
            fixture.wait(10)
            let acquire = Acquire(name: "a", holder: "c1", ttl: .seconds(1))
            let number = fixture.begin(1, .acquire(acquire, isManaged: true))
            fixture.history.setResumedClaim(of: number, ClaimID(2))
            let (_, statuses) = fixture.commit(.renew([Renewal(claimID: ClaimID(2), name: "a")]))
            let status = isTrue ? statuses[0] : .holding(token: FencingToken(3), validFor: .seconds(1))
            fixture.wait(1)
            fixture.history.recordCompletion(
                of: number, .done(.outcome(.acquired(claim: ClaimID(2), status))), validUntil: [0], at: fixture.now)
            XCTAssertEqual(violated(fixture.history, fixture), (isTrue ? [] : [.requestsTakeEffectOnce]))
        }
    }

    /// The model and the state machine agree on random commands and retries.
    private static let steps = searchSize(debug: 150, optimized: 600)

    func testModelMatchesStateMachine() {
        forEachCase(1...12 as ClosedRange<UInt64>) { seed in
            var random = RandomSource(seed: seed)
            var fixture = HistoryFixture()
            fixture.pulse()
            var requests: [(RequestHeader, Command, Simulator.Operation.Input)] = []
            for _ in 0..<Self.steps {
                let client = Int(random.below(4)) + 1
                let name = ["a", "b", "bc", "c"][Int(random.below(4))]
                let last = fixture.log.lastIndex.rawValue
                let claim = ClaimID(last - min(last, random.below(30)))
                switch random.below(12) {
                case 0, 1, 2:
                    fixture.acquire(
                        client, name, ttl: Int64(500 + random.below(3_000)), value: [UInt8(random.below(9))])
                case 3: fixture.release(client, claim, random.chance(1, in: 3) ? "" : name)
                case 4:
                    fixture.renew(
                        client,
                        (0..<3).map { Renewal(claimID: ClaimID(claim.rawValue + $0), name: $0 == 0 ? name : "") })
                case 5:
                    let header = fixture.makeHeader(client)
                    let update = Update(
                        claim: ClaimReference(id: claim, name: random.chance(1, in: 2) ? name : ""), value: [1, 2])
                    fixture.call(client, .update(update), Command(header, .update(update)), header.request)
                case 6:
                    let header = fixture.makeHeader(client)
                    let target = RequestID(
                        instance: ClientInstance(100 + 1 + random.below(4)),
                        sequence: RequestSequence(1 + random.below(header.request.sequence.rawValue + 3)))
                    let cancel = Cancel(target: target, name: name)
                    fixture.call(client, .cancel(cancel), Command(header, .cancel(cancel)), header.request)
                case 7: fixture.get(client, name, stale: random.chance(1, in: 2))
                case 8:
                    fixture.list(
                        client, ["", "b", "bc", "x"][Int(random.below(4))], after: random.chance(1, in: 2) ? "" : "b",
                        limit: Int(random.below(4)))
                case 9:
                    // The command is remembered and repeated later.
                    let header = fixture.makeHeader(client, settles: false)
                    let acquire = Acquire(name: name, holder: "c\(client)", ttl: .seconds(1))
                    requests.append((header, Command(header, .acquire(acquire)), .acquire(acquire, isManaged: false)))
                    fixture.call(
                        client, .acquire(acquire, isManaged: false), Command(header, .acquire(acquire)), header.request)
                case 10:
                    guard let (_, command, _) = requests.popLast() else { break }
                    fixture.commit(command)
                default: fixture.wait(Int64(random.below(random.chance(1, in: 40) ? 700_000 : 900)))
                }
                if random.chance(1, in: 8) { fixture.pulse() }
            }
            let state = LogReplayChecker.NodeLeases(
                label: "node 1", page: fixture.machine.list(prefix: "", limit: 1_000))
            let result = LogReplayChecker.check(fixture.history, fixture.log, nodeLeases: [state])
            XCTAssertEqual(result.violations, [])
            XCTAssertGreaterThan(result.comparedCount, Self.steps / 2)
            XCTAssertNil(result.firstMissingEntry)
        }
    }

    func testWrongTokenIsFound() {
        let fixture = held()
        let other = Outcome.acquired(
            claim: ClaimID(2), .holding(token: FencingToken(9), validFor: .milliseconds(1_000)))
        XCTAssertEqual(violated(fixture.history, fixture), [])
        XCTAssertEqual(violated(fixture.lastCall(says: .outcome(other)), fixture), [.linearizability])
    }

    func testTooLongValidityIsFound() {
        let fixture = held()
        let other = Outcome.acquired(
            claim: ClaimID(2), .holding(token: FencingToken(2), validFor: .milliseconds(1_001)))
        XCTAssertEqual(violated(fixture.lastCall(says: .outcome(other)), fixture), [.linearizability])
    }

    func testWrongHolderInErrorIsFound() {
        var fixture = held()
        fixture.acquire(2, "a")
        guard case .outcome(.refused(.held(var held))) = fixture.lastAnswer else {
            XCTFail("it was held")
            return
        }
        XCTAssertEqual(violated(fixture.history, fixture), [])
        held.token = FencingToken(1)
        XCTAssertEqual(violated(fixture.lastCall(says: .outcome(.refused(.held(held)))), fixture), [.linearizability])
    }

    func testWrongReleaseReasonIsFound() {
        var fixture = held()
        fixture.release(1, ClaimID(2))
        XCTAssertEqual(violated(fixture.history, fixture), [])
        XCTAssertEqual(
            violated(fixture.lastCall(says: .outcome(.released(claim: ClaimID(2), .expired))), fixture),
            [.endedClaimsStayEnded])
        XCTAssertEqual(
            violated(fixture.lastCall(says: .outcome(.refused(.claimUnknown))), fixture), [.endedClaimsStayEnded])
    }

    /// A blocked waiter ends in the same entry, and displaces the record of the revoked claim.
    func testRevocationReportsItsReasonEvenIfTheClaimIsForgotten() {
        var fixture = held()
        func header(_ client: Int, _ identity: String) -> RequestHeader {
            var header = fixture.makeHeader(client)
            header.identity = identity
            return header
        }
        fixture.commit(Command(header(1, ""), .settings([SettingChange(.endedClaims, 1)])))
        fixture.wait(1)
        fixture.pulse()
        fixture.commit(
            Command(header(2, "admin/b"), .acquire(Acquire(name: "a", holder: "b", ttl: .seconds(1), wait: .forever))))
        fixture.commit(Command(header(3, "admin/ana"), .changeRights(.block("admin/b"))))
        let revocation = ForcedEnd(claim: ClaimReference(id: ClaimID(2), name: "a"), mode: .now, by: "ana")
        let request = header(3, "admin/ana")
        fixture.call(3, .forceEnd(revocation), Command(request, .forceEnd(revocation)), request.request)
        XCTAssertEqual(fixture.machine.status(of: ClaimID(2)), .unknown)
        XCTAssertEqual(violated(fixture.history, fixture), [])
    }

    func testRenewalOfEndedClaimIsFound() {
        var fixture = held()
        fixture.wait(2_000)
        fixture.renew(1, [Renewal(claimID: ClaimID(2), name: "a")])
        XCTAssertEqual(fixture.lastAnswer, .renewed([.ended(.expired)]))
        XCTAssertEqual(violated(fixture.history, fixture), [])
        let holds = ClaimStatus.holding(token: FencingToken(2), validFor: .milliseconds(1_000))
        XCTAssertEqual(violated(fixture.lastCall(says: .renewed([holds])), fixture), [.endedClaimsStayEnded])
        XCTAssertEqual(violated(fixture.lastCall(says: .renewed([])), fixture), [.endedClaimsStayEnded])
    }

    func testRenewalWithoutEntryIsFound() throws {
        var fixture = held()
        let items = [Renewal(claimID: ClaimID(2), name: "a")]
        fixture.renew(1, items)
        let answer = try XCTUnwrap(fixture.lastAnswer)
        XCTAssertEqual(violated(fixture.history, fixture), [])
        fixture.wait(10)
        let number = fixture.begin(1, .renew(items))
        fixture.history.recordCompletion(of: number, .done(answer), at: fixture.now)
        XCTAssertEqual(violated(fixture.history, fixture), [.endedClaimsStayEnded])
    }

    func testWrongReadIsFound() {
        var fixture = held()
        for isStale in [false, true] {
            fixture.get(2, "a", stale: isStale)
            XCTAssertEqual(violated(fixture.history, fixture), [])
            guard case .lease(var answer) = fixture.lastAnswer else { return XCTFail("the read returned no lease") }
            answer.lease.holders[0].value = [8]
            XCTAssertEqual(violated(fixture.lastCall(says: .lease(answer)), fixture), [.readsAreCurrent])
            answer.lease.holders = []
            XCTAssertEqual(violated(fixture.lastCall(says: .lease(answer)), fixture), [.readsAreCurrent])
            answer.metadata.index = LogIndex(99)
            XCTAssertEqual(violated(fixture.lastCall(says: .lease(answer)), fixture), [.readsAreCurrent])
        }
        fixture.list(2, "")
        XCTAssertEqual(violated(fixture.history, fixture), [])
        guard case .page(var page) = fixture.lastAnswer else { return XCTFail("the list returned no page") }
        page.page.leases = []
        XCTAssertEqual(violated(fixture.lastCall(says: .page(page)), fixture), [.readsAreCurrent])
    }

    func testOnlyStaleReadMayReturnOldState() {
        var fixture = HistoryFixture()
        fixture.pulse()
        let free = LeaseResponse(metadata: ReadMetadata(index: LogIndex(1)), lease: fixture.machine.lease(named: "a"))
        fixture.acquire(1, "a")
        fixture.get(2, "a")
        XCTAssertEqual(violated(fixture.lastCall(says: .lease(free)), fixture), [.readsAreCurrent])
        fixture.get(2, "a", stale: true)
        fixture.history = fixture.lastCall(says: .lease(free))
        XCTAssertEqual(violated(fixture.history, fixture), [])
    }

    func testReadFromTheFutureIsFound() {
        var fixture = held()
        let number = fixture.begin(2, .get(name: "b", isStale: true))
        let completedAt = fixture.now
        fixture.wait(1)
        fixture.acquire(1, "b")
        let metadata = ReadMetadata(index: fixture.machine.appliedIndex)
        fixture.history.recordCompletion(
            of: number, .done(.lease(LeaseResponse(metadata: metadata, lease: fixture.machine.lease(named: "b")))),
            at: completedAt)
        XCTAssertEqual(violated(fixture.history, fixture), [.readsAreCurrent])
    }

    /// The client core does not report a grant that is being cancelled. Its own answer instead does not come from the
    /// cluster.
    func testOnlyCancelledGrantMayBeReportedAsEnded() {
        forEachCase([false, true]) { isUndone in
            var fixture = HistoryFixture()
            fixture.pulse()
            let header = fixture.makeHeader(1)
            let acquire = Acquire(name: "a", holder: "c1", ttl: .seconds(1))
            let number = fixture.begin(1, .acquire(acquire, isManaged: false), header.request)
            if isUndone {
                let cancel = Cancel(target: header.request, name: "a")
                _ = fixture.begin(1, .cancel(cancel), fixture.makeHeader(1, settles: false).request)
            }
            fixture.commit(Command(header, .acquire(acquire)))
            fixture.wait(1)
            let reported = Outcome.acquired(claim: ClaimID(2), .ended(.cancelled))
            fixture.history.recordCompletion(of: number, .done(.outcome(reported)), at: fixture.now)
            XCTAssertEqual(violated(fixture.history, fixture), (isUndone ? [] : [.linearizability]))
            // The claim holds until the cancellation arrives.
            fixture.get(2, "a")
            assertEmpty(LinearizabilityChecker().check(fixture.history).violations)
        }
    }

    func testLoggedRequestReportedWithoutEffectIsFound() {
        var fixture = held()
        XCTAssertEqual(violated(fixture.lastCall(is: .notDone), fixture), [.requestsTakeEffectOnce])
        XCTAssertEqual(violated(fixture.lastCall(is: .unknown), fixture), [])
        fixture.release(1, ClaimID(2))
        XCTAssertEqual(violated(fixture.lastCall(is: .notDone), fixture), [.requestsTakeEffectOnce])
    }

    func testManagedAcquireIsWithoutEffectOnlyOnceItsClaimHasExpired() {
        forEachCase([nil, EndReason.expired, .released]) { end in
            var fixture = held()
            let (header, acquire) = (fixture.makeHeader(2), Acquire(name: "b", holder: "c2", ttl: .seconds(1)))
            let number = fixture.begin(2, .acquire(acquire, isManaged: true), header.request)
            fixture.commit(Command(header, .acquire(acquire)))
            if end == .released { fixture.release(2, ClaimID(fixture.log.lastIndex.rawValue), "b") }
            fixture.wait(end == .expired ? 2_000 : 500)
            fixture.pulse()
            fixture.wait(1)
            fixture.history.recordCompletion(of: number, .notDone, at: fixture.now)
            fixture.wait(2_000)
            fixture.pulse()
            XCTAssertEqual(violated(fixture.history, fixture), (end == .expired ? [] : [.requestsTakeEffectOnce]))
        }
    }

    func testCompletedRequestWithoutEntryIsFound() {
        var fixture = held()
        let acquire = Acquire(name: "b", holder: "c1", ttl: .seconds(1))
        let number = fixture.begin(1, .acquire(acquire, isManaged: false), fixture.makeHeader(1).request)
        let outcome = Outcome.acquired(
            claim: ClaimID(3), .holding(token: FencingToken(3), validFor: .milliseconds(1_000)))
        fixture.history.recordCompletion(of: number, .done(.outcome(outcome)), at: fixture.now)
        XCTAssertEqual(violated(fixture.history, fixture), [.requestsTakeEffectOnce])
    }

    func testEffectBeforeItsRequestIsFound() {
        var fixture = HistoryFixture()
        fixture.pulse()
        let header = fixture.makeHeader(1)
        let acquire = Acquire(name: "a", holder: "c1", ttl: .seconds(1))
        let (outcome, _) = fixture.commit(Command(header, .acquire(acquire)))
        fixture.wait(1)
        let number = fixture.begin(1, .acquire(acquire, isManaged: false), header.request)
        fixture.history.recordCompletion(of: number, outcome.map { .done(.outcome($0)) } ?? .unknown, at: fixture.now)
        XCTAssertEqual(Set(violated(fixture.history, fixture)), [.requestsTakeEffectOnce, .linearizability])
    }

    func testNotificationWithoutRenewalIsFound() {
        var fixture = held()
        fixture.renew(1, [Renewal(claimID: ClaimID(2), name: "a")])
        func violatedProperties(_ change: LeaseNotification.Event) -> [Property] {
            var history = fixture.history
            history.record(
                LeaseNotification(client: 1, receivedAt: fixture.now, name: "a", token: FencingToken(2), event: change))
            return violated(history, fixture)
        }
        XCTAssertEqual(violatedProperties(.held(until: fixture.now + 5)), [])
        XCTAssertEqual(violatedProperties(.ended(.expired)), [.endedClaimsStayEnded])
        XCTAssertEqual(violatedProperties(.unknown), [.endedClaimsStayEnded])

        // A refused update reveals the end too, but only the true one.
        fixture.release(1, ClaimID(2))
        XCTAssertEqual(violatedProperties(.ended(.released)), [.endedClaimsStayEnded])
        let update = Update(claim: ClaimReference(id: ClaimID(2), name: "a"), value: [])
        _ = fixture.commit(Command(fixture.makeHeader(1), .update(update)))
        XCTAssertEqual(violatedProperties(.ended(.released)), [])
        XCTAssertEqual(violatedProperties(.ended(.expired)), [.endedClaimsStayEnded])
    }

    func testDifferentNodeStateIsFound() {
        var fixture = held()
        fixture.acquire(2, "b")
        var page = fixture.machine.list(prefix: "", limit: 1_000)
        page.leases[1].holders[0].ttl = .seconds(9)
        let result = LogReplayChecker.check(
            fixture.history, fixture.log, nodeLeases: [LogReplayChecker.NodeLeases(label: "node 3", page: page)])
        XCTAssertEqual(result.violations.map(\.property), [.linearizability])
        XCTAssertEqual(result.violations.first?.process, "node 3")
    }

    func testMissingEntryIsReported() {
        var fixture = held()
        var holed = CommittedLog()
        for entry in fixture.log.entries.compactMap(\.self) where entry.header.index != LogIndex(2) {
            let payload = fixture.log.payload(of: entry)
            unsafe holed.record(
                entry.header, payload: payload.span.bytes, at: fixture.log.appliedAt(entry.header.index) ?? 0)
        }
        fixture.get(2, "a")
        fixture.pulse()
        let header = EntryHeader(
            index: LogIndex(3), term: Term(1), logTime: fixture.logTime, wallTime: .zero, kind: .empty, payloadCount: 0)
        unsafe holed.record(header, payload: [UInt8]().span.bytes, at: fixture.now)
        let result = LogReplayChecker.check(fixture.history, holed)
        XCTAssertEqual(result.firstMissingEntry, LogIndex(2))
        XCTAssertEqual(result.violations, [])
    }
}
