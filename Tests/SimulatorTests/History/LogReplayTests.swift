import LeaseStateMachine
import LeaseholdBase
import LeaseholdWire
import Raft
import Simulator
import Testing

/// The checker that uses the log.
struct LogReplayTests {
    private func violated(_ history: History, _ rig: HistoryFixture) -> [Int] {
        LogReplayChecker.check(history, rig.log).violations.map(\.property)
    }

    private func held() -> HistoryFixture {
        var rig = HistoryFixture()
        rig.pulse()
        rig.acquire(1, "a", value: [7])
        return rig
    }

    /// Settings must have been valid between request and response.
    @Test func settingsReadsMatchTheirTime() {
        var rig = HistoryFixture()
        rig.pulse()
        var changed = Settings.initial
        changed.endedClaims = 7
        rig.wait(10)
        let head = rig.head(1)
        let changes = [SettingChange(.endedClaims, 7)]
        rig.call(1, .changeSettings(changes), .settings(head, changes), head.request)
        let after = rig.now
        func judged(_ asked: UInt64, _ completedAt: UInt64, _ settings: Settings) -> [Int] {
            let read = LogReplayChecker.SettingsRead(
                client: 1, invokedAt: asked, completedAt: completedAt, settings: settings)
            return LogReplayChecker.check(rig.history, rig.log, settings: [read]).violations.map(\.property)
        }
        #expect(judged(0, 1, .initial) == [] && judged(0, after, .initial) == [])
        #expect(judged(0, after, changed) == [] && judged(after, after, changed) == [])
        #expect(judged(0, 1, changed) == [18])
        #expect(judged(after, after, .initial) == [18])
    }

    /// What clients learn about rights must have been true between request and response.
    @Test func observedRightsMatchTheRules() {
        let rig = held()
        func judged(_ fact: LogReplayChecker.RightsObservation.Fact) -> [Int] {
            let observation = LogReplayChecker.RightsObservation(
                client: 1, invokedAt: 0, completedAt: rig.now, fact: fact)
            return LogReplayChecker.check(rig.history, rig.log, rights: [observation]).violations.map(\.property)
        }
        #expect(judged(.allowed(principal: "client/a", .hold, name: "a")) == [])
        #expect(judged(.denied(principal: "client/a", .hold, name: "a")) == [17])
        #expect(judged(.denied(principal: "client/a", .manage, name: "a")) == [])
        #expect(judged(.changed(.block("client/a"), version: 0)) == [17])
    }

    /// Answers about tokens, past tenures and queues must match their entry, which must not be older than the request.
    @Test func queriesMatchTheirTime() {
        var rig = held()
        rig.wait(10)
        let before = rig.now
        rig.release(1, ClaimID(2))
        rig.wait(10)
        func judged(_ asked: UInt64, _ index: UInt64, _ answer: LeaseQuery.Answer) -> [Int] {
            let inquiry = LeaseQuery(
                client: 2, invokedAt: asked, completedAt: rig.now, name: "a", index: LogIndex(index), answer: answer)
            return LogReplayChecker.check(rig.history, rig.log, queries: [inquiry]).violations.map(\.property)
        }
        let token = FencingToken(2)
        let holds = LeaseQuery.Answer.tokenStatus(.current(validFor: .seconds(1)), of: token)
        let isOver = LeaseQuery.Answer.tokenStatus(.notCurrent(newest: nil), of: token)
        #expect(judged(before, 2, holds) == [] && judged(before, 3, isOver) == [])
        #expect(judged(before, 3, holds) == [18] && judged(before, 2, isOver) == [18])
        #expect(judged(rig.now, 2, holds) == [18], "a deposed leader says so")
        #expect(judged(rig.now, 3, .queue([])) == [] && judged(rig.now, 3, .history([])) == [18])
        #expect(judged(rig.now, 4, isOver) == [18], "there is no such entry")
    }

    /// The client core must send what its client requested.
    @Test func changedRequestIsFound() {
        for (isChanged, isWaiting) in [(false, false), (true, false), (false, true)] {
            var rig = HistoryFixture()
            rig.pulse()
            let head = rig.head(1)
            let wait: Wait = isWaiting ? .upTo(.seconds(3)) : .none
            let asked = Acquire(
                name: "a", holder: "x", ttl: .seconds(1), wait: wait, lockDelay: .seconds(isChanged ? 5 : 0))
            // A waiting client may repeat its acquire with the remaining wait time.
            let sent = Acquire(name: "a", holder: "x", ttl: .seconds(1), wait: isWaiting ? .upTo(.seconds(2)) : .none)
            rig.call(1, .acquire(asked, isManaged: false), .acquire(head, sent), head.request)
            #expect(violated(rig.history, rig) == (isChanged ? [20] : []))
        }
    }

    /// An acquire may return an earlier claim that a renewal has found valid.
    @Test func resumedClaimNeedsNoEntry() {
        for isTrue in [true, false] {
            var rig = held()
            rig.wait(10)
            let acquire = Acquire(name: "a", holder: "c1", ttl: .seconds(1))
            let number = rig.begin(1, .acquire(acquire, isManaged: true))
            rig.history.setResumedClaim(of: number, ClaimID(2))
            let (_, statuses) = rig.commit(.renew([Renewal(claimID: ClaimID(2), name: "a")]))
            let status = isTrue ? statuses[0] : .holding(token: FencingToken(3), validFor: .seconds(1))
            rig.wait(1)
            rig.history.recordCompletion(
                of: number, .done(.outcome(.acquired(claim: ClaimID(2), status))), validUntil: [0], at: rig.now)
            #expect(violated(rig.history, rig) == (isTrue ? [] : [20]))
        }
    }

    /// The model and the state machine agree on random commands and retries.
    /// An unoptimised build is ten times slower.
    #if DEBUG
    private static let steps = 150
    #else
    private static let steps = 600
    #endif

    @Test(arguments: 1...12 as ClosedRange<UInt64>) func modelMatchesStateMachine(seed: UInt64) {
        var random = RandomSource(seed: seed)
        var rig = HistoryFixture()
        rig.pulse()
        var heads: [(RequestHeader, Command, Operation.Input)] = []
        for _ in 0..<Self.steps {
            let client = Int(random.below(4)) + 1
            let name = ["a", "b", "bc", "c"][Int(random.below(4))]
            let last = rig.log.lastIndex.rawValue
            let claim = ClaimID(last - min(last, random.below(30)))
            switch random.below(12) {
            case 0, 1, 2:
                rig.acquire(client, name, ttl: Int64(500 + random.below(3_000)), value: [UInt8(random.below(9))])
            case 3: rig.release(client, claim, random.chance(1, in: 3) ? "" : name)
            case 4:
                rig.renew(
                    client, (0..<3).map { Renewal(claimID: ClaimID(claim.rawValue + $0), name: $0 == 0 ? name : "") })
            case 5:
                let head = rig.head(client)
                let update = Update(
                    claim: ClaimReference(id: claim, name: random.chance(1, in: 2) ? name : ""), value: [1, 2])
                rig.call(client, .update(update), .update(head, update), head.request)
            case 6:
                let head = rig.head(client)
                let target = RequestID(
                    instance: ClientInstance(100 + 1 + random.below(4)),
                    sequence: RequestSequence(1 + random.below(head.request.sequence.rawValue + 3)))
                let cancel = Cancel(target: target, name: name)
                rig.call(client, .cancel(cancel), .cancel(head, cancel), head.request)
            case 7: rig.get(client, name, stale: random.chance(1, in: 2))
            case 8:
                rig.list(
                    client, ["", "b", "bc", "x"][Int(random.below(4))], after: random.chance(1, in: 2) ? "" : "b",
                    limit: Int(random.below(4)))
            case 9:
                // The command is remembered and repeated later.
                let head = rig.head(client, settles: false)
                let acquire = Acquire(name: name, holder: "c\(client)", ttl: .seconds(1))
                heads.append((head, .acquire(head, acquire), .acquire(acquire, isManaged: false)))
                rig.call(client, .acquire(acquire, isManaged: false), .acquire(head, acquire), head.request)
            case 10:
                guard let (_, command, _) = heads.popLast() else { break }
                rig.commit(command)
            default: rig.wait(Int64(random.below(random.chance(1, in: 40) ? 700_000 : 900)))
            }
            if random.chance(1, in: 8) { rig.pulse() }
        }
        let state = LogReplayChecker.NodeLeases(label: "node 1", page: rig.machine.list(prefix: "", limit: 1_000))
        let judgement = LogReplayChecker.check(rig.history, rig.log, nodeLeases: [state])
        #expect(judgement.violations == [])
        #expect(judgement.comparedCount > Self.steps / 2 && judgement.firstMissingEntry == nil)
    }

    @Test func wrongTokenIsFound() {
        let rig = held()
        let other = Outcome.acquired(
            claim: ClaimID(2), .holding(token: FencingToken(9), validFor: .milliseconds(1_000)))
        #expect(violated(rig.history, rig) == [])
        #expect(violated(rig.lastCall(says: .outcome(other)), rig) == [17])
    }

    @Test func tooLongValidityIsFound() {
        let rig = held()
        let other = Outcome.acquired(
            claim: ClaimID(2), .holding(token: FencingToken(2), validFor: .milliseconds(1_001)))
        #expect(violated(rig.lastCall(says: .outcome(other)), rig) == [17])
    }

    @Test func wrongHolderInErrorIsFound() {
        var rig = held()
        rig.acquire(2, "a")
        guard case .outcome(.refused(.held(var held))) = rig.lastAnswer else {
            Issue.record("it was held")
            return
        }
        #expect(violated(rig.history, rig) == [])
        held.token = FencingToken(1)
        #expect(violated(rig.lastCall(says: .outcome(.refused(.held(held)))), rig) == [17])
    }

    @Test func wrongReleaseReasonIsFound() {
        var rig = held()
        rig.release(1, ClaimID(2))
        #expect(violated(rig.history, rig) == [])
        #expect(violated(rig.lastCall(says: .outcome(.released(claim: ClaimID(2), .expired))), rig) == [15])
        #expect(violated(rig.lastCall(says: .outcome(.refused(.claimUnknown))), rig) == [15])
    }

    /// A blocked waiter ends in the same entry, and displaces the record of the revoked claim.
    @Test func revocationReportsItsReasonEvenIfTheClaimIsForgotten() {
        var rig = held()
        func header(_ client: Int, _ principal: String) -> RequestHeader {
            var header = rig.head(client)
            header.principal = principal
            return header
        }
        rig.commit(Settings.raiseLevel(to: Settings.knownLevel, newestSeen: rig.logTime))
        rig.commit(.settings(header(1, ""), [SettingChange(.endedClaims, 1)]))
        rig.wait(1)
        rig.pulse()
        rig.commit(.acquire(header(2, "client/b"), Acquire(name: "a", holder: "b", ttl: .seconds(1), wait: .forever)))
        rig.commit(.changeRights(header(3, "admin/ana"), .block("client/b")))
        let revocation = ForcedEnd(claim: ClaimReference(id: ClaimID(2), name: "a"), mode: .revokedNow, by: "ana")
        let request = header(3, "admin/ana")
        rig.call(3, .forceEnd(revocation), .forceEnd(request, revocation), request.request)
        #expect(rig.machine.status(of: ClaimID(2)) == .unknown)
        #expect(violated(rig.history, rig) == [])
    }

    @Test func renewalOfEndedClaimIsFound() {
        var rig = held()
        rig.wait(2_000)
        rig.renew(1, [Renewal(claimID: ClaimID(2), name: "a")])
        #expect(rig.lastAnswer == .renewed([.ended(.expired)]))
        #expect(violated(rig.history, rig) == [])
        let holds = ClaimStatus.holding(token: FencingToken(2), validFor: .milliseconds(1_000))
        #expect(violated(rig.lastCall(says: .renewed([holds])), rig) == [15])
        #expect(violated(rig.lastCall(says: .renewed([])), rig) == [15])
    }

    @Test func renewalWithoutEntryIsFound() {
        var rig = held()
        let items = [Renewal(claimID: ClaimID(2), name: "a")]
        rig.renew(1, items)
        guard let answer = rig.lastAnswer else { return }
        rig.wait(10)
        let number = rig.begin(1, .renew(items))
        rig.history.recordCompletion(of: number, .done(answer), at: rig.now)
        #expect(violated(rig.history, rig) == [15])
    }

    @Test func wrongReadIsFound() {
        var rig = held()
        for isStale in [false, true] {
            rig.get(2, "a", stale: isStale)
            #expect(violated(rig.history, rig) == [])
            guard case .lease(var answer) = rig.lastAnswer else { return }
            answer.lease.holders[0].value = [8]
            #expect(violated(rig.lastCall(says: .lease(answer)), rig) == [18])
            answer.lease.holders = []
            #expect(violated(rig.lastCall(says: .lease(answer)), rig) == [18])
            answer.metadata.index = LogIndex(99)
            #expect(violated(rig.lastCall(says: .lease(answer)), rig) == [18])
        }
        rig.list(2, "")
        #expect(violated(rig.history, rig) == [])
        guard case .page(var page) = rig.lastAnswer else { return }
        page.page.leases = []
        #expect(violated(rig.lastCall(says: .page(page)), rig) == [18])
    }

    @Test func onlyStaleReadMayReturnOldState() {
        var rig = HistoryFixture()
        rig.pulse()
        let free = LeaseResponse(metadata: ReadMetadata(index: LogIndex(1)), lease: rig.machine.lease(named: "a"))
        rig.acquire(1, "a")
        rig.get(2, "a")
        #expect(violated(rig.lastCall(says: .lease(free)), rig) == [18])
        rig.get(2, "a", stale: true)
        rig.history = rig.lastCall(says: .lease(free))
        #expect(violated(rig.history, rig) == [])
    }

    @Test func readFromTheFutureIsFound() {
        var rig = held()
        let number = rig.begin(2, .get(name: "b", isStale: true))
        let completedAt = rig.now
        rig.wait(1)
        rig.acquire(1, "b")
        let metadata = ReadMetadata(index: rig.machine.appliedIndex)
        rig.history.recordCompletion(
            of: number, .done(.lease(LeaseResponse(metadata: metadata, lease: rig.machine.lease(named: "b")))),
            at: completedAt)
        #expect(violated(rig.history, rig) == [18])
    }

    /// The client core does not report a grant that is being cancelled. Its own answer instead does not come from the
    /// cluster.
    @Test(arguments: [false, true]) func onlyCancelledGrantMayBeReportedAsEnded(isUndone: Bool) {
        var rig = HistoryFixture()
        rig.pulse()
        let head = rig.head(1)
        let acquire = Acquire(name: "a", holder: "c1", ttl: .seconds(1))
        let number = rig.begin(1, .acquire(acquire, isManaged: false), head.request)
        if isUndone {
            let cancel = Cancel(target: head.request, name: "a")
            _ = rig.begin(1, .cancel(cancel), rig.head(1, settles: false).request)
        }
        rig.commit(.acquire(head, acquire))
        rig.wait(1)
        let reported = Outcome.acquired(claim: ClaimID(2), .ended(.cancelled))
        rig.history.recordCompletion(of: number, .done(.outcome(reported)), at: rig.now)
        #expect(violated(rig.history, rig) == (isUndone ? [] : [17]))
        // The claim holds until the cancellation arrives.
        rig.get(2, "a")
        #expect(LinearizabilityChecker().check(rig.history).violations.isEmpty)
    }

    @Test func loggedRequestReportedWithoutEffectIsFound() {
        var rig = held()
        #expect(violated(rig.lastCall(is: .notDone), rig) == [20])
        #expect(violated(rig.lastCall(is: .unknown), rig) == [])
        rig.release(1, ClaimID(2))
        #expect(violated(rig.lastCall(is: .notDone), rig) == [20])
    }

    @Test func completedRequestWithoutEntryIsFound() {
        var rig = held()
        let acquire = Acquire(name: "b", holder: "c1", ttl: .seconds(1))
        let number = rig.begin(1, .acquire(acquire, isManaged: false), rig.head(1).request)
        let outcome = Outcome.acquired(
            claim: ClaimID(3), .holding(token: FencingToken(3), validFor: .milliseconds(1_000)))
        rig.history.recordCompletion(of: number, .done(.outcome(outcome)), at: rig.now)
        #expect(violated(rig.history, rig) == [20])
    }

    @Test func effectBeforeItsRequestIsFound() {
        var rig = HistoryFixture()
        rig.pulse()
        let head = rig.head(1)
        let acquire = Acquire(name: "a", holder: "c1", ttl: .seconds(1))
        let (outcome, _) = rig.commit(.acquire(head, acquire))
        rig.wait(1)
        let number = rig.begin(1, .acquire(acquire, isManaged: false), head.request)
        rig.history.recordCompletion(of: number, outcome.map { .done(.outcome($0)) } ?? .unknown, at: rig.now)
        #expect(Set(violated(rig.history, rig)) == [20, 17])
    }

    @Test func notificationWithoutRenewalIsFound() {
        var rig = held()
        rig.renew(1, [Renewal(claimID: ClaimID(2), name: "a")])
        func violatedProperties(_ change: LeaseNotification.Event) -> [Int] {
            var history = rig.history
            history.record(
                LeaseNotification(client: 1, receivedAt: rig.now, name: "a", token: FencingToken(2), event: change))
            return violated(history, rig)
        }
        #expect(violatedProperties(.held(until: rig.now + 5)) == [])
        #expect(violatedProperties(.ended(.expired)) == [15])
        #expect(violatedProperties(.unknown) == [15])
    }

    @Test func differentNodeStateIsFound() {
        var rig = held()
        rig.acquire(2, "b")
        var page = rig.machine.list(prefix: "", limit: 1_000)
        page.leases[1].holders[0].ttl = .seconds(9)
        let judgement = LogReplayChecker.check(
            rig.history, rig.log, nodeLeases: [LogReplayChecker.NodeLeases(label: "node 3", page: page)])
        #expect(judgement.violations.map(\.property) == [17])
        #expect(judgement.violations.first?.process == "node 3")
    }

    @Test func missingEntryIsReported() {
        var rig = held()
        var holed = CommittedLog()
        for entry in rig.log.entries.compactMap(\.self) where entry.header.index != LogIndex(2) {
            let payload = rig.log.payload(of: entry)
            unsafe holed.record(
                entry.header, payload: payload.span.bytes, at: rig.log.appliedAt(entry.header.index) ?? 0)
        }
        rig.get(2, "a")
        rig.pulse()
        let header = EntryHeader(
            index: LogIndex(3), term: Term(1), logTime: rig.logTime, wallTime: .zero, kind: .empty, payloadCount: 0)
        unsafe holed.record(header, payload: [UInt8]().span.bytes, at: rig.now)
        let judgement = LogReplayChecker.check(rig.history, holed)
        #expect(judgement.firstMissingEntry == LogIndex(2) && judgement.violations == [])
    }
}
