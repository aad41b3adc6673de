import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import Testing

struct RequestTests {
    @Test func acquireConnectsAndHoldsTheLease() throws {
        var harness = ClientHarness()
        let handle = try harness.acquire()
        #expect(harness.dials.count == 1 && harness.requests.isEmpty)
        let connection = harness.lead()
        guard case .hello(let hello) = harness.frames.first?.frame else {
            Issue.record("no hello")
            return
        }
        #expect(hello.instance == ClientInstance(0xC1) && hello.cluster == .uninitialized)
        let requestSent = harness.takeRequests().first
        let request = try #require(requestSent)
        #expect(request.connection == connection && request.remaining == .seconds(10))
        guard let header = request.header, case .acquire(let acquire) = request.command else {
            Issue.record("no acquire")
            return
        }
        #expect(header.request == RequestID(instance: ClientInstance(0xC1), sequence: RequestSequence(1)))
        #expect(header.lowestUnanswered == RequestSequence(1) && header.newestSeen == LogTime(5_000))
        #expect(acquire.name == "jobs/a" && acquire.ttl == .seconds(15))
        let sent = harness.now
        harness.now = harness.now + .milliseconds(40)
        harness.answer(
            request, .acquired(claim: ClaimID(7), .holding(token: FencingToken(7), validFor: .seconds(15))))
        let acquired = try #require(harness.results.first)
        #expect(acquired.request == handle)
        guard case .done(.acquired(let claim)) = acquired.result, let lease = claim.lease else {
            Issue.record("not acquired: \(acquired.result)")
            return
        }
        #expect(claim.heldUntil == ValidityRule().deadline(sentAt: sent, validFor: .seconds(15)))
        #expect(harness.core.isHeld(lease, at: harness.now))
    }

    /// A driver may perform effects during a turn. Bytes that were added to an effect after that would never be sent.
    @Test func performedSendsAreNotExtended() throws {
        var harness = ClientHarness()
        _ = try harness.acquire()
        _ = harness.lead()
        _ = try harness.core.get(name: "jobs/a", now: harness.now)
        harness.core.endTurn(now: harness.now)
        let performed = harness.core.effects.map { "\($0)" }
        _ = try harness.core.get(name: "jobs/b", now: harness.now)
        harness.core.endTurn(now: harness.now)

        let effects = harness.core.effects.map { "\($0)" }
        #expect(!performed.isEmpty && Array(effects.prefix(performed.count)) == performed)
        #expect(effects.count == performed.count + 1)
    }

    @Test func staleDialIsReplacedWhenANewRequestArrives() throws {
        var harness = ClientHarness(endpoints: ["n1:7401"])
        _ = try harness.acquire(timeout: .milliseconds(10))
        harness.run(.seconds(60))
        #expect(harness.results.count == 1 && harness.dials.count == 1)

        _ = try harness.acquire()
        #expect(harness.dials.count == 2)
    }

    @Test func trap24_everyAttemptHasTheSameBytesAndANewCorrelationID() throws {
        var harness = ClientHarness()
        _ = try harness.acquire()
        let connection = harness.lead()
        let firstSent = harness.takeRequests().first
        let first = try #require(firstSent)
        harness.core.closed(connection, now: harness.now)
        harness.run(.milliseconds(30))
        // The client tries the other nodes, and one of them leads now.
        let address = try #require(harness.dials.last?.address)
        let accepted = harness.accept(address)
        let next = try #require(accepted)
        let node = UInt64((ClientHarness.addresses.firstIndex(of: address) ?? 0) + 1)
        harness.welcome(next, node: node, leader: node, term: 2, logTime: LogTime(77_777))
        harness.run(.milliseconds(30))
        let secondSent = harness.takeRequests().first
        let second = try #require(secondSent)
        #expect(second.body == first.body)
        #expect(second.correlation > first.correlation)
    }

    @Test func trap24_anyAttemptsAnswerCompletesTheRequest() throws {
        var harness = ClientHarness()
        _ = try harness.acquire(ttl: .seconds(60))
        _ = harness.lead()
        let firstSent = harness.takeRequests().first
        let first = try #require(firstSent)
        // The first attempt times out, although the leader answers pings.
        harness.run(.seconds(1))
        let pingSent = harness.takePings().last
        let ping = try #require(pingSent)
        harness.pong(ping, leader: node(of: harness))
        harness.run(.milliseconds(50))
        let secondSent = harness.takeRequests().first
        let second = try #require(secondSent)
        #expect(second.body == first.body && second.correlation != first.correlation)
        let outcome = Outcome.acquired(claim: ClaimID(7), .holding(token: FencingToken(7), validFor: .seconds(60)))
        harness.answer(first, outcome)
        guard case .done(.acquired(let claim)) = harness.results.first?.result else {
            Issue.record("not acquired")
            return
        }
        // The validity counts from the attempt that was answered, not from the newest one.
        #expect(
            claim.sentAt == first.sentAt
                && claim.heldUntil == ValidityRule().deadline(sentAt: first.sentAt, validFor: .seconds(60)))
        harness.answer(second, outcome)
        #expect(harness.results.count == 1 && harness.core.counts.lateAnswers == 1)
    }

    private func node(of harness: ClientHarness) -> UInt64 {
        UInt64((ClientHarness.addresses.firstIndex(of: harness.dials[0].address) ?? 0) + 1)
    }

    @Test func answerWithAnUnknownCorrelationIDIsIgnored() throws {
        var harness = ClientHarness()
        _ = try harness.acquire()
        _ = harness.lead()
        let requestSent = harness.takeRequests().first
        var request = try #require(requestSent)
        let outcome = Outcome.acquired(claim: ClaimID(7), .holding(token: FencingToken(7), validFor: .seconds(60)))
        let real = request.correlation
        for wrong in [
            real + 1, real + (1 << 16), CorrelationID(0), CorrelationID(.max), CorrelationID(real.rawValue & 0xFFFF),
        ] {
            request.correlation = wrong
            harness.answer(request, outcome)
        }
        #expect(harness.results.isEmpty)
        request.correlation = real
        harness.answer(request, outcome)
        #expect(harness.results.count == 1)
    }

    @Test func trap25_requestThatWasOnlyRefusedIsNotDone() throws {
        var harness = ClientHarness()
        _ = try harness.acquire(timeout: .milliseconds(300))
        _ = harness.lead()
        while harness.results.isEmpty {
            for request in harness.takeRequests() { harness.refuse(request, Refusal(.overloaded)) }
            harness.run(.milliseconds(20))
        }
        #expect(harness.results.map(\.result) == [.notDone(.refused(Refusal(.overloaded)))])
        #expect(harness.core.requestsInFlight == 0)
    }

    /// An empty budget allows one retry a second. Without jitter, each could meet the same periodic obstacle.
    @Test func trap57_retriesWithAnEmptyBudgetAreJittered() throws {
        var harness = ClientHarness(endpoints: ["n1:7401"]) { $0.retryBurst = 1 }
        _ = try harness.acquire(timeout: .seconds(30))
        _ = harness.lead()
        var times: [MonotonicTime] = []
        for _ in 0..<20 {
            for request in harness.takeRequests() {
                times.append(request.sentAt)
                harness.refuse(request, Refusal(.overloaded))
            }
            harness.run(.seconds(1))
        }
        let pauses = zip(times.dropFirst(5), times.dropFirst(6)).map { $1 - $0 }
        let (shortest, longest) = try (#require(pauses.min()), #require(pauses.max()))
        #expect(pauses.count > 5 && shortest >= .milliseconds(900))
        #expect(longest - shortest >= .milliseconds(100), "pauses of \(pauses)")
    }

    @Test func trap25_refusalDoesNotResolveEarlierAttempts() throws {
        for (refusal, declines) in [(Refusal(.notSupported), false), (Refusal(.overloaded), true)] {
            var harness = ClientHarness()
            _ = try harness.acquire(timeout: .seconds(3))
            let connection = harness.lead()
            _ = harness.takeRequests()
            harness.core.closed(connection, now: harness.now)
            harness.run(.milliseconds(50))
            _ = harness.lead()
            harness.run(.milliseconds(50))
            let secondSent = harness.takeRequests().first
            let second = try #require(secondSent)
            if declines {
                harness.answer(second, .refused(.requestExpired))
            } else {
                harness.refuse(second, refusal)
            }
            #expect(harness.results.map(\.result) == [.unknown])
        }
    }

    @Test func trap25_unansweredCommandIsUnknownAndUnansweredReadIsNotDone() throws {
        var harness = ClientHarness()
        let release = try harness.core.release(
            ClaimReference(id: ClaimID(5)), timeout: .milliseconds(500), now: harness.now)
        let read = try harness.core.get(name: "jobs/a", timeout: .milliseconds(500), now: harness.now)
        _ = harness.lead()
        #expect(harness.requests.count == 2)
        harness.run(.seconds(1))
        for (request, result) in harness.results {
            #expect(request == release ? result == .unknown : result.unreachableCode == .unreachable)
        }
        #expect(Set(harness.results.map(\.request)) == [release, read])
    }

    @Test func requestThatWasNeverSentIsNotDone() throws {
        var harness = ClientHarness()
        _ = try harness.acquire(timeout: .seconds(2))
        harness.run(.seconds(3))
        #expect(harness.results.map(\.result.unreachableCode) == [.unreachable])
        #expect(harness.requests.isEmpty)
        #expect(harness.core.deadline == .never)
    }

    @Test func unknownAnswerIsRetriedAndStaysUnknown() throws {
        var harness = ClientHarness()
        _ = try harness.acquire(timeout: .milliseconds(800))
        _ = harness.lead()
        let firstSent = harness.takeRequests().first
        let first = try #require(firstSent)
        var bytes: [UInt8] = []
        let none: [UInt8] = []
        harness.makeHeader(first, .unknown).encodeFrame(body: none.span.bytes, into: &bytes)
        harness.receive(first.connection, bytes)
        harness.run(.milliseconds(50))
        let secondSent = harness.takeRequests().first
        let second = try #require(secondSent)
        #expect(second.body == first.body)
        harness.refuse(second, Refusal(.notReady, retryAfter: .seconds(5)))
        harness.run(.seconds(1))
        #expect(harness.results.map(\.result) == [.unknown])
    }

    @Test func refusedRequestHonorsRetryAfter() throws {
        var harness = ClientHarness()
        _ = try harness.acquire()
        _ = harness.lead()
        let firstSent = harness.takeRequests().first
        let first = try #require(firstSent)
        harness.refuse(first, Refusal(.overloaded, retryAfter: .milliseconds(400)))
        harness.run(.milliseconds(399))
        #expect(harness.requests.isEmpty)
        harness.run(.milliseconds(30))
        #expect(harness.requests.count == 1)
    }

    @Test func trap66_timedOutAcquireIsCancelled() throws {
        var harness = ClientHarness()
        let handle = try harness.acquire(timeout: .milliseconds(300))
        _ = harness.lead()
        let acquireSent = harness.takeRequests().first
        let acquire = try #require(acquireSent)
        harness.run(.milliseconds(300))
        #expect(harness.results.map(\.result) == [.unknown])
        #expect(harness.results.first?.request == handle)
        let cancelSent = harness.takeRequests().first
        let cancel = try #require(cancelSent)
        guard let header = cancel.header, case .cancel(let cancelled) = cancel.command else {
            Issue.record("no cancel")
            return
        }
        #expect(cancelled.target == RequestID(instance: ClientInstance(0xC1), sequence: RequestSequence(1)))
        #expect(cancelled.name == "jobs/a")
        // The acquire stays unanswered until the cancel is answered, so that the cluster still finds it.
        #expect(header.request.sequence == RequestSequence(2) && header.lowestUnanswered == RequestSequence(1))
        // The late grant is not used.
        harness.answer(acquire, .acquired(claim: ClaimID(7), .holding(token: FencingToken(7), validFor: .seconds(15))))
        #expect(harness.results.count == 1 && harness.core.managedLeaseCount == 0)
        harness.answer(cancel, .cancelled(.ended(claim: ClaimID(7))))
        #expect(harness.core.requestsInFlight == 0 && harness.results.count == 1)
        _ = try harness.acquire()
        let nextSent = harness.takeRequests().first
        let next = try #require(nextSent)
        guard let nextHeader = next.header, case .acquire = next.command else {
            Issue.record("no acquire")
            return
        }
        #expect(nextHeader.lowestUnanswered == RequestSequence(3))
    }

    @Test func trap66_cancelIsRetriedUntilAnswered() throws {
        var harness = ClientHarness()
        _ = try harness.acquire(timeout: .milliseconds(300))
        _ = harness.lead()
        _ = harness.takeRequests()
        harness.run(.milliseconds(300))
        var cancels = harness.takeRequests()
        harness.runAnsweringPings(.seconds(5))
        cancels += harness.takeRequests()
        #expect(cancels.count >= 3)
        #expect(Set(cancels.map(\.body)).count == 1)
        harness.run(.seconds(60))
        #expect(harness.core.requestsInFlight == 0 && harness.core.deadline == .never)
    }

    /// The first attempts were lost, and the cluster no longer remembers such old requests.
    @Test func trap66_cancelSurvivesALongOutage() throws {
        var harness = ClientHarness()
        _ = try harness.acquire(ttl: .seconds(3_600), timeout: .milliseconds(300))
        let connection = harness.lead()
        harness.run(.milliseconds(400))
        harness.core.closed(connection, now: harness.now)
        harness.run(.seconds(700))
        harness.requests.removeAll()
        harness.dials.removeAll()
        for _ in 0..<100 where harness.dials.isEmpty { harness.run(until: harness.core.deadline) }
        _ = harness.lead()
        harness.runAnsweringPings(.seconds(1))
        let old = try #require(harness.takeRequests().last)
        harness.answer(old, .refused(.requestExpired))
        let retry = try #require(harness.takeRequests().last)
        guard let before = old.header, case .cancel(let cancelled) = old.command, let after = retry.header,
            case .cancel(let other) = retry.command
        else {
            Issue.record("no cancels")
            return
        }
        #expect(cancelled == other && after.request != before.request && after.newestSeen > before.newestSeen)
        #expect(after.lowestUnanswered <= cancelled.target.sequence)
        harness.answer(retry, .cancelled(.ended(claim: ClaimID(7))))
        #expect(harness.core.requestsInFlight == 0)
    }

    @Test func trap66_grantThatIsAlreadyEndingIsReleased() throws {
        var harness = ClientHarness()
        _ = try harness.acquire()
        _ = harness.lead()
        let acquire = try #require(harness.takeRequests().first)
        harness.answer(acquire, .acquired(claim: ClaimID(7), .ending(.revoked, validFor: .seconds(3_600))))
        #expect(harness.results.count == 1 && harness.core.managedLeaseCount == 0)
        guard case .release(let claim) = harness.takeRequests().first?.command else {
            Issue.record("no release")
            return
        }
        #expect(claim == ClaimReference(id: ClaimID(7), name: "jobs/a"))
    }

    @Test func requestAbandonedBeforeItWasSentIsNotDone() throws {
        var harness = ClientHarness()
        let handle = try harness.acquire()
        harness.core.abandon(handle, now: harness.now)
        harness.core.abandon(handle, now: harness.now)
        harness.turn()
        #expect(harness.results.map(\.result) == [.notDone(.abandoned)])
        _ = harness.lead()
        #expect(harness.requests.isEmpty)
    }

    @Test func abandonedAcquireIsUnknownAndCancelledAtOnce() throws {
        var harness = ClientHarness()
        let handle = try harness.acquire()
        _ = harness.lead()
        _ = harness.takeRequests()
        harness.core.abandon(handle, now: harness.now)
        harness.turn()
        #expect(harness.results.map(\.result) == [.unknown])
        guard case .cancel = harness.takeRequests().first?.command else {
            Issue.record("no cancel")
            return
        }
    }

    @Test func refusalByTheStateMachineIsDone() throws {
        var harness = ClientHarness()
        _ = try harness.acquire()
        _ = harness.lead()
        let requestSent = harness.takeRequests().first
        let request = try #require(requestSent)
        let held = LeaseError.held(
            LeaseError.CurrentHolder(name: "jobs/a", holder: "other", token: FencingToken(3), remaining: .seconds(4)))
        harness.answer(request, .refused(held))
        #expect(harness.results.map(\.result) == [.done(.outcome(.refused(held)))])
    }

    @Test func declinedRequestIsNotDone() throws {
        var harness = ClientHarness()
        _ = try harness.acquire()
        _ = harness.lead()
        let requestSent = harness.takeRequests().first
        let request = try #require(requestSent)
        var bytes: [UInt8] = []
        harness.makeHeader(request, .invalidRequest).encodeFrame(invalidRequest: .nameInvalid, into: &bytes)
        harness.receive(request.connection, bytes)
        #expect(harness.results.map(\.result) == [.notDone(.declined(.nameInvalid))])
    }

    /// The cluster refused the request because it remembers too many of this client. With the old number it would do so
    /// forever.
    @Test func retryCarriesTheCurrentLowestUnansweredNumber() throws {
        var harness = ClientHarness()
        _ = try harness.acquire("a", keep: false)
        _ = harness.lead()
        _ = try harness.acquire("b", keep: false)
        let requests = harness.takeRequests()
        #expect(requests.count == 2)
        harness.refuse(requests[1], Refusal(.overloaded, retryAfter: .milliseconds(50)))
        harness.answer(
            requests[0], .acquired(claim: ClaimID(7), .holding(token: FencingToken(7), validFor: .seconds(15))))
        harness.run(.milliseconds(500))
        let again = harness.takeRequests().first
        guard let header = try #require(again).header, case .acquire(let acquire) = try #require(again).command else {
            Issue.record("no acquire")
            return
        }
        #expect(acquire.name == "b" && header.request.sequence == RequestSequence(2))
        #expect(header.lowestUnanswered == RequestSequence(2))
    }

    @Test func lowestUnansweredNumberPassesOnlyAnsweredRequests() throws {
        var harness = ClientHarness()
        _ = try harness.acquire("a", keep: false)
        _ = harness.lead()
        for name in ["b", "c", "d"] { _ = try harness.acquire(name, keep: false) }
        let requests = harness.takeRequests()
        #expect(requests.count == 4)
        let granted = Outcome.acquired(claim: ClaimID(7), .holding(token: FencingToken(7), validFor: .seconds(15)))
        func mark() throws -> RequestSequence {
            _ = try harness.acquire("x", keep: false)
            guard let sent = harness.takeRequests().first, let header = sent.header, case .acquire = sent.command else {
                return RequestSequence(0)
            }
            return header.lowestUnanswered
        }
        for position in [2, 1] { harness.answer(requests[position], granted) }
        let before = try mark()
        #expect(before == RequestSequence(1))
        harness.answer(requests[0], granted)
        let after = try mark()
        #expect(after == RequestSequence(4))
    }

    @Test func pipelinedRequestsMayBeAnsweredInAnyOrder() throws {
        var harness = ClientHarness()
        var handles: [RequestHandle] = []
        for number in 0..<64 {
            handles.append(try harness.core.get(name: "jobs/\(number)", now: harness.now))
        }
        _ = harness.lead()
        var requests = harness.takeRequests()
        #expect(requests.count == 64 && Set(requests.map(\.correlation)).count == 64)
        var random = RandomSource(seed: 5)
        while !requests.isEmpty {
            let request = requests.remove(at: random.integer(in: 0...requests.count - 1))
            let get = try GetRequest(decoding: request.body.span.bytes)
            let name = get.name.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
            var body: [UInt8] = []
            ReadMetadata(index: LogIndex(3)).encode(into: &body)
            LeaseView(name: name, capacity: 1, holders: [], waiterCount: 0).encode(into: &body)
            var bytes: [UInt8] = []
            harness.makeHeader(request, .lease).encodeFrame(body: body.span.bytes, into: &bytes)
            harness.receive(request.connection, bytes)
        }
        #expect(harness.results.count == 64)
        for (handle, result) in harness.results {
            guard case .done(.lease(let answer)) = result, let position = handles.firstIndex(of: handle) else {
                Issue.record("no lease")
                return
            }
            #expect(answer.lease.name == "jobs/\(position)")
        }
    }

    @Test func framesOfOneTurnAreSentTogether() throws {
        var harness = ClientHarness()
        _ = try harness.core.get(name: "jobs/a", now: harness.now)
        _ = harness.lead()
        for number in 0..<64 { _ = try harness.core.get(name: "jobs/\(number)", now: harness.now) }
        harness.core.endTurn(now: harness.now)
        var sends = 0
        for effect in harness.core.effects {
            if case .send = effect { sends += 1 }
        }
        #expect(sends == 1)
    }

    @Test func limitsAreCheckedBeforeAnythingIsSent() throws {
        var harness = ClientHarness { configuration in
            configuration.maxConcurrentRequests = 3
            configuration.maxLeases = 2
        }
        _ = try harness.acquire("a")
        _ = try harness.acquire("b")
        #expect(throws: SubmissionError.tooManyLeases) { _ = try harness.acquire("c") }
        _ = try harness.acquire("c", keep: false)
        #expect(throws: SubmissionError.tooManyRequests) { _ = try harness.acquire("d", keep: false) }
        #expect(throws: SubmissionError.invalid(.nameInvalid)) { _ = try harness.acquire("") }
        #expect(throws: SubmissionError.invalid(.nameInvalid)) {
            _ = try harness.acquire(String(repeating: "x", count: 256))
        }
        #expect(throws: SubmissionError.invalid(.valueTooLong)) {
            _ = try harness.core.submit(
                .update(Update(claim: ClaimReference(id: ClaimID(1)), value: [UInt8](repeating: 0, count: 4_097))),
                now: harness.now)
        }
        let many = (0..<1_001).map { Renewal(claimID: ClaimID(UInt64($0))) }
        #expect(throws: SubmissionError.invalid(.malformed)) { _ = try harness.core.renew(many, now: harness.now) }
    }

    @Test func explicitRenewalReturnsTheStatusOfEveryClaim() throws {
        var harness = ClientHarness()
        let items = [Renewal(claimID: ClaimID(4), name: "a"), Renewal(claimID: ClaimID(5))]
        _ = try harness.core.renew(items, now: harness.now)
        _ = harness.lead()
        let requestSent = harness.takeRequests().first
        let request = try #require(requestSent)
        #expect(request.command == .renew(items))
        harness.answer(
            request, .renewed,
            statuses: [.holding(token: FencingToken(4), validFor: .seconds(9)), .ended(.expired)])
        #expect(
            harness.renewed == [
                [
                    RenewedClaim(
                        status: .holding(token: FencingToken(4), validFor: .seconds(9)),
                        heldUntil: ValidityRule().deadline(sentAt: request.sentAt, validFor: .seconds(9))),
                    RenewedClaim(status: .ended(.expired), heldUntil: request.sentAt),
                ]
            ])
    }

    /// A client that is connected as `client/worker`.
    private static func connectedWorker(_ prepare: (inout ClientHarness) throws -> Void) throws -> ClientHarness {
        var harness = ClientHarness()
        try prepare(&harness)
        harness.turn()
        let address = try #require(harness.dials.last?.address)
        let accepted = harness.accept(address)
        let connection = try #require(accepted)
        let node = UInt64((ClientHarness.addresses.firstIndex(of: address) ?? 0) + 1)
        harness.leader = node
        harness.welcome(connection, node: node, leader: node, identity: "client/worker")
        return harness
    }

    /// Nodes refuse renewals for any other identity than that of the connection.
    @Test func renewalsNameTheIdentityThatTheNodeHasVerified() throws {
        var harness = try Self.connectedWorker {
            _ = try $0.core.renew([Renewal(claimID: ClaimID(5), identity: "admin/x")], now: $0.now)
        }
        let renewal = Command.Operation.renew([Renewal(claimID: ClaimID(5), identity: "client/worker")])
        #expect(harness.takeRequests().map(\.command) == [renewal])
    }

    @Test func commandsNameTheIdentityThatTheNodeHasVerified() throws {
        var harness = try Self.connectedWorker { _ = try $0.core.get(name: "jobs/a", now: $0.now) }
        _ = harness.takeRequests()
        let lease = try harness.holding(10, "jobs/a")
        #expect(lease != nil)
        _ = try harness.acquire("jobs/b")
        guard let sent = harness.takeRequests().first, let header = sent.header, case .acquire = sent.command else {
            Issue.record("no acquire was sent")
            return
        }
        #expect(header.identity == "client/worker")
        harness.runAnsweringPings(.seconds(6))
        let renewals = harness.takeRequests().compactMap(\.command).filter { $0.kind == .renew }
        let item = Renewal(claimID: ClaimID(10), name: "jobs/a", identity: "client/worker")
        #expect(renewals.contains(.renew([item])))
    }

    @Test func unreachableNodeFailsItsStatusRequestAtOnce() throws {
        var harness = ClientHarness()
        _ = try harness.core.getStatus(of: "n9:7409", now: harness.now)
        harness.turn()
        let dial = try #require(harness.dials.first { $0.address == "n9:7409" })
        harness.core.dialFailed(dial.id, now: harness.now)
        harness.turn()
        #expect(harness.results.map(\.result.unreachableCode) == [.unreachable])
    }

    @Test func statusIsRequestedFromTheGivenNode() throws {
        var harness = ClientHarness()
        _ = try harness.core.getStatus(of: ClientHarness.addresses[2], now: harness.now)
        harness.turn()
        let accepted = harness.accept(ClientHarness.addresses[2])
        let connection = try #require(accepted)
        harness.welcome(connection, node: 3, leader: 1)
        let requestSent = harness.takeRequests().first
        let request = try #require(requestSent)
        #expect(request.connection == connection && request.operation == .status)
    }

    @Test func shutDownCompletesAllRequests() throws {
        var harness = ClientHarness()
        _ = try harness.acquire("a")
        let connection = harness.lead()
        _ = harness.takeRequests()
        let sent = try harness.acquire("b")
        harness.core.shutDown(now: harness.now)
        #expect(throws: SubmissionError.shutDown) { _ = try harness.core.get(name: "c", now: harness.now) }
        harness.turn()
        #expect(harness.results.count == 2 && harness.closed == [connection])
        #expect(harness.results.contains { $0.request == sent && $0.result == .unknown })
        #expect(harness.core.deadline == .never && harness.core.requestsInFlight == 0)
    }
}
