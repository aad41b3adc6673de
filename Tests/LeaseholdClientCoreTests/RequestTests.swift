import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

final class RequestTests: XCTestCase {
    func testAcquireConnectsAndHoldsTheLease() throws {
        var harness = ClientHarness()
        let handle = try harness.acquire()
        XCTAssertEqual(harness.dials.count, 1)
        assertEmpty(harness.requests)
        let connection = harness.lead()
        guard case .hello(let hello) = harness.frames.first?.frame else {
            XCTFail("no hello")
            return
        }
        XCTAssertEqual(hello.instance, ClientInstance(0xC1))
        XCTAssertEqual(hello.cluster, .uninitialized)
        let requestSent = harness.takeRequests().first
        let request = try XCTUnwrap(requestSent)
        XCTAssertEqual(request.connection, connection)
        XCTAssertEqual(request.remaining, .seconds(10))
        guard let header = request.header, case .acquire(let acquire) = request.command else {
            XCTFail("no acquire")
            return
        }
        XCTAssertEqual(header.request, RequestID(instance: ClientInstance(0xC1), sequence: RequestSequence(1)))
        XCTAssertEqual(header.lowestUnanswered, RequestSequence(1))
        XCTAssertEqual(header.newestSeen, LogTime(5_000))
        XCTAssertEqual(acquire.name, "jobs/a")
        XCTAssertEqual(acquire.ttl, .seconds(15))
        let sent = harness.now
        harness.now = harness.now + .milliseconds(40)
        harness.answer(
            request, .acquired(claim: ClaimID(7), .holding(token: FencingToken(7), validFor: .seconds(15))))
        let acquired = try XCTUnwrap(harness.results.first)
        XCTAssertEqual(acquired.request, handle)
        guard case .done(.acquired(let claim)) = acquired.result, let lease = claim.lease else {
            XCTFail("not acquired: \(acquired.result)")
            return
        }
        XCTAssertEqual(claim.heldUntil, ValidityRule().deadline(sentAt: sent, validFor: .seconds(15)))
        XCTAssertTrue(harness.core.isHeld(lease, at: harness.now))
    }

    /// A driver may perform effects during a turn. Bytes that were added to an effect after that would never be sent.
    func testPerformedSendsAreNotExtended() throws {
        var harness = ClientHarness()
        _ = try harness.acquire()
        _ = harness.lead()
        _ = try harness.core.get(name: "jobs/a", now: harness.now)
        harness.core.endTurn(now: harness.now)
        let performed = harness.core.effects.map { "\($0)" }
        _ = try harness.core.get(name: "jobs/b", now: harness.now)
        harness.core.endTurn(now: harness.now)

        let effects = harness.core.effects.map { "\($0)" }
        XCTAssertFalse(performed.isEmpty)
        XCTAssertEqual(Array(effects.prefix(performed.count)), performed)
        XCTAssertEqual(effects.count, performed.count + 1)
    }

    func testStaleDialIsReplacedWhenANewRequestArrives() throws {
        var harness = ClientHarness(endpoints: ["n1:7401"])
        _ = try harness.acquire(timeout: .milliseconds(10))
        harness.run(.seconds(60))
        XCTAssertEqual(harness.results.count, 1)
        XCTAssertEqual(harness.dials.count, 1)

        _ = try harness.acquire()
        XCTAssertEqual(harness.dials.count, 2)
    }

    func testTrap24_everyAttemptHasTheSameBytesAndANewCorrelationID() throws {
        var harness = ClientHarness()
        _ = try harness.acquire()
        let connection = harness.lead()
        let firstSent = harness.takeRequests().first
        let first = try XCTUnwrap(firstSent)
        harness.core.closed(connection, now: harness.now)
        harness.run(.milliseconds(30))
        // The client tries the other nodes, and one of them leads now.
        let address = try XCTUnwrap(harness.dials.last?.address)
        let accepted = harness.accept(address)
        let next = try XCTUnwrap(accepted)
        let node = UInt64((ClientHarness.addresses.firstIndex(of: address) ?? 0) + 1)
        harness.welcome(next, node: node, leader: node, term: 2, logTime: LogTime(77_777))
        harness.run(.milliseconds(30))
        let secondSent = harness.takeRequests().first
        let second = try XCTUnwrap(secondSent)
        XCTAssertEqual(second.body, first.body)
        XCTAssertGreaterThan(second.correlation, first.correlation)
    }

    func testTrap24_anyAttemptsAnswerCompletesTheRequest() throws {
        var harness = ClientHarness()
        _ = try harness.acquire(ttl: .seconds(60))
        _ = harness.lead()
        let firstSent = harness.takeRequests().first
        let first = try XCTUnwrap(firstSent)
        // The first attempt times out, although the leader answers pings.
        harness.run(.seconds(1))
        let pingSent = harness.takePings().last
        let ping = try XCTUnwrap(pingSent)
        harness.pong(ping, leader: node(of: harness))
        harness.run(.milliseconds(50))
        let secondSent = harness.takeRequests().first
        let second = try XCTUnwrap(secondSent)
        XCTAssertEqual(second.body, first.body)
        XCTAssertNotEqual(second.correlation, first.correlation)
        let outcome = Outcome.acquired(claim: ClaimID(7), .holding(token: FencingToken(7), validFor: .seconds(60)))
        harness.answer(first, outcome)
        guard case .done(.acquired(let claim)) = harness.results.first?.result else {
            XCTFail("not acquired")
            return
        }
        // The validity counts from the attempt that was answered, not from the newest one.
        XCTAssertEqual(claim.sentAt, first.sentAt)
        XCTAssertEqual(claim.heldUntil, ValidityRule().deadline(sentAt: first.sentAt, validFor: .seconds(60)))
        harness.answer(second, outcome)
        XCTAssertEqual(harness.results.count, 1)
        XCTAssertEqual(harness.core.counts.lateAnswers, 1)
    }

    private func node(of harness: ClientHarness) -> UInt64 {
        UInt64((ClientHarness.addresses.firstIndex(of: harness.dials[0].address) ?? 0) + 1)
    }

    func testAnswerWithAnUnknownCorrelationIDIsIgnored() throws {
        var harness = ClientHarness()
        _ = try harness.acquire()
        _ = harness.lead()
        let requestSent = harness.takeRequests().first
        var request = try XCTUnwrap(requestSent)
        let outcome = Outcome.acquired(claim: ClaimID(7), .holding(token: FencingToken(7), validFor: .seconds(60)))
        let real = request.correlation
        for wrong in [
            real + 1, real + (1 << 16), CorrelationID(0), CorrelationID(.max), CorrelationID(real.rawValue & 0xFFFF),
        ] {
            request.correlation = wrong
            harness.answer(request, outcome)
        }
        assertEmpty(harness.results)
        request.correlation = real
        harness.answer(request, outcome)
        XCTAssertEqual(harness.results.count, 1)
    }

    func testTrap25_requestThatWasOnlyRefusedIsNotDone() throws {
        var harness = ClientHarness()
        _ = try harness.acquire(timeout: .milliseconds(300))
        _ = harness.lead()
        while harness.results.isEmpty {
            for request in harness.takeRequests() { harness.refuse(request, Refusal(.overloaded)) }
            harness.run(.milliseconds(20))
        }
        XCTAssertEqual(harness.results.map(\.result), [.notDone(.refused(Refusal(.overloaded)))])
        XCTAssertEqual(harness.core.requestsInFlight, 0)
    }

    /// An empty budget allows one retry a second. Without jitter, each could meet the same periodic obstacle.
    func testTrap57_retriesWithAnEmptyBudgetAreJittered() throws {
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
        let (shortest, longest) = try (XCTUnwrap(pauses.min()), XCTUnwrap(pauses.max()))
        XCTAssertGreaterThan(pauses.count, 5)
        XCTAssertGreaterThanOrEqual(shortest, .milliseconds(900))
        XCTAssertGreaterThanOrEqual(longest - shortest, .milliseconds(100), "pauses of \(pauses)")
    }

    func testTrap25_refusalDoesNotResolveEarlierAttempts() throws {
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
            let second = try XCTUnwrap(secondSent)
            if declines {
                harness.answer(second, .refused(.requestExpired))
            } else {
                harness.refuse(second, refusal)
            }
            XCTAssertEqual(harness.results.map(\.result), [.unknown])
        }
    }

    func testTrap25_unansweredCommandIsUnknownAndUnansweredReadIsNotDone() throws {
        var harness = ClientHarness()
        let release = try harness.core.release(
            ClaimReference(id: ClaimID(5)), timeout: .milliseconds(500), now: harness.now)
        let read = try harness.core.get(name: "jobs/a", timeout: .milliseconds(500), now: harness.now)
        _ = harness.lead()
        XCTAssertEqual(harness.requests.count, 2)
        harness.run(.seconds(1))
        for (request, result) in harness.results {
            XCTAssertTrue(request == release ? result == .unknown : result.unreachableCode == .unreachable)
        }
        XCTAssertEqual(Set(harness.results.map(\.request)), [release, read])
    }

    func testRequestThatWasNeverSentIsNotDone() throws {
        var harness = ClientHarness()
        _ = try harness.acquire(timeout: .seconds(2))
        harness.run(.seconds(3))
        XCTAssertEqual(harness.results.map(\.result.unreachableCode), [.unreachable])
        assertEmpty(harness.requests)
        XCTAssertEqual(harness.core.deadline, .never)
    }

    func testUnknownAnswerIsRetriedAndStaysUnknown() throws {
        var harness = ClientHarness()
        _ = try harness.acquire(timeout: .milliseconds(800))
        _ = harness.lead()
        let firstSent = harness.takeRequests().first
        let first = try XCTUnwrap(firstSent)
        var bytes: [UInt8] = []
        let none: [UInt8] = []
        harness.makeHeader(first, .unknown).encodeFrame(body: none.span.bytes, into: &bytes)
        harness.receive(first.connection, bytes)
        harness.run(.milliseconds(50))
        let secondSent = harness.takeRequests().first
        let second = try XCTUnwrap(secondSent)
        XCTAssertEqual(second.body, first.body)
        harness.refuse(second, Refusal(.notReady, retryAfter: .seconds(5)))
        harness.run(.seconds(1))
        XCTAssertEqual(harness.results.map(\.result), [.unknown])
    }

    func testRefusedRequestHonorsRetryAfter() throws {
        var harness = ClientHarness()
        _ = try harness.acquire()
        _ = harness.lead()
        let firstSent = harness.takeRequests().first
        let first = try XCTUnwrap(firstSent)
        harness.refuse(first, Refusal(.overloaded, retryAfter: .milliseconds(400)))
        harness.run(.milliseconds(399))
        assertEmpty(harness.requests)
        harness.run(.milliseconds(30))
        XCTAssertEqual(harness.requests.count, 1)
    }

    func testTrap66_timedOutAcquireIsCancelled() throws {
        var harness = ClientHarness()
        let handle = try harness.acquire(timeout: .milliseconds(300))
        _ = harness.lead()
        let acquireSent = harness.takeRequests().first
        let acquire = try XCTUnwrap(acquireSent)
        harness.run(.milliseconds(300))
        XCTAssertEqual(harness.results.map(\.result), [.unknown])
        XCTAssertEqual(harness.results.first?.request, handle)
        let cancelSent = harness.takeRequests().first
        let cancel = try XCTUnwrap(cancelSent)
        guard let header = cancel.header, case .cancel(let cancelled) = cancel.command else {
            XCTFail("no cancel")
            return
        }
        XCTAssertEqual(cancelled.target, RequestID(instance: ClientInstance(0xC1), sequence: RequestSequence(1)))
        XCTAssertEqual(cancelled.name, "jobs/a")
        // The acquire stays unanswered until the cancel is answered, so that the cluster still finds it.
        XCTAssertEqual(header.request.sequence, RequestSequence(2))
        XCTAssertEqual(header.lowestUnanswered, RequestSequence(1))
        // The late grant is not used.
        harness.answer(acquire, .acquired(claim: ClaimID(7), .holding(token: FencingToken(7), validFor: .seconds(15))))
        XCTAssertEqual(harness.results.count, 1)
        XCTAssertEqual(harness.core.managedLeaseCount, 0)
        harness.answer(cancel, .cancelled(.ended(claim: ClaimID(7))))
        XCTAssertEqual(harness.core.requestsInFlight, 0)
        XCTAssertEqual(harness.results.count, 1)
        _ = try harness.acquire()
        let nextSent = harness.takeRequests().first
        let next = try XCTUnwrap(nextSent)
        guard let nextHeader = next.header, case .acquire = next.command else {
            XCTFail("no acquire")
            return
        }
        XCTAssertEqual(nextHeader.lowestUnanswered, RequestSequence(3))
    }

    func testTrap66_cancelIsRetriedUntilAnswered() throws {
        var harness = ClientHarness()
        _ = try harness.acquire(timeout: .milliseconds(300))
        _ = harness.lead()
        _ = harness.takeRequests()
        harness.run(.milliseconds(300))
        var cancels = harness.takeRequests()
        harness.runAnsweringPings(.seconds(5))
        cancels += harness.takeRequests()
        XCTAssertGreaterThanOrEqual(cancels.count, 3)
        XCTAssertEqual(Set(cancels.map(\.body)).count, 1)
        harness.run(.seconds(60))
        XCTAssertEqual(harness.core.requestsInFlight, 0)
        XCTAssertEqual(harness.core.deadline, .never)
    }

    /// The first attempts were lost, and the cluster no longer remembers such old requests.
    func testTrap66_cancelSurvivesALongOutage() throws {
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
        let old = try XCTUnwrap(harness.takeRequests().last)
        harness.answer(old, .refused(.requestExpired))
        let retry = try XCTUnwrap(harness.takeRequests().last)
        guard let before = old.header, case .cancel(let cancelled) = old.command, let after = retry.header,
            case .cancel(let other) = retry.command
        else {
            XCTFail("no cancels")
            return
        }
        XCTAssertEqual(cancelled, other)
        XCTAssertNotEqual(after.request, before.request)
        XCTAssertGreaterThan(after.newestSeen, before.newestSeen)
        XCTAssertLessThanOrEqual(after.lowestUnanswered, cancelled.target.sequence)
        harness.answer(retry, .cancelled(.ended(claim: ClaimID(7))))
        XCTAssertEqual(harness.core.requestsInFlight, 0)
    }

    func testTrap66_grantThatIsAlreadyEndingIsReleased() throws {
        var harness = ClientHarness()
        _ = try harness.acquire()
        _ = harness.lead()
        let acquire = try XCTUnwrap(harness.takeRequests().first)
        harness.answer(acquire, .acquired(claim: ClaimID(7), .ending(.revoked, validFor: .seconds(3_600))))
        XCTAssertEqual(harness.results.count, 1)
        XCTAssertEqual(harness.core.managedLeaseCount, 0)
        guard case .release(let claim) = harness.takeRequests().first?.command else {
            XCTFail("no release")
            return
        }
        XCTAssertEqual(claim, ClaimReference(id: ClaimID(7), name: "jobs/a"))
    }

    func testRequestAbandonedBeforeItWasSentIsNotDone() throws {
        var harness = ClientHarness()
        let handle = try harness.acquire()
        harness.core.abandon(handle, now: harness.now)
        harness.core.abandon(handle, now: harness.now)
        harness.turn()
        XCTAssertEqual(harness.results.map(\.result), [.notDone(.abandoned)])
        _ = harness.lead()
        assertEmpty(harness.requests)
    }

    func testAbandonedAcquireIsUnknownAndCancelledAtOnce() throws {
        var harness = ClientHarness()
        let handle = try harness.acquire()
        _ = harness.lead()
        _ = harness.takeRequests()
        harness.core.abandon(handle, now: harness.now)
        harness.turn()
        XCTAssertEqual(harness.results.map(\.result), [.unknown])
        guard case .cancel = harness.takeRequests().first?.command else {
            XCTFail("no cancel")
            return
        }
    }

    func testRefusalByTheStateMachineIsDone() throws {
        var harness = ClientHarness()
        _ = try harness.acquire()
        _ = harness.lead()
        let requestSent = harness.takeRequests().first
        let request = try XCTUnwrap(requestSent)
        let held = LeaseError.held(
            LeaseError.CurrentHolder(name: "jobs/a", holder: "other", token: FencingToken(3), remaining: .seconds(4)))
        harness.answer(request, .refused(held))
        XCTAssertEqual(harness.results.map(\.result), [.done(.outcome(.refused(held)))])
    }

    func testDeclinedRequestIsNotDone() throws {
        var harness = ClientHarness()
        _ = try harness.acquire()
        _ = harness.lead()
        let requestSent = harness.takeRequests().first
        let request = try XCTUnwrap(requestSent)
        var bytes: [UInt8] = []
        harness.makeHeader(request, .invalidRequest).encodeFrame(invalidRequest: .nameInvalid, into: &bytes)
        harness.receive(request.connection, bytes)
        XCTAssertEqual(harness.results.map(\.result), [.notDone(.declined(.nameInvalid))])
    }

    /// The cluster refused the request because it remembers too many of this client. With the old number it would do so
    /// forever.
    func testRetryCarriesTheCurrentLowestUnansweredNumber() throws {
        var harness = ClientHarness()
        _ = try harness.acquire("a", keep: false)
        _ = harness.lead()
        _ = try harness.acquire("b", keep: false)
        let requests = harness.takeRequests()
        XCTAssertEqual(requests.count, 2)
        harness.refuse(requests[1], Refusal(.overloaded, retryAfter: .milliseconds(50)))
        harness.answer(
            requests[0], .acquired(claim: ClaimID(7), .holding(token: FencingToken(7), validFor: .seconds(15))))
        harness.run(.milliseconds(500))
        let again = harness.takeRequests().first
        guard let header = try XCTUnwrap(again).header, case .acquire(let acquire) = try XCTUnwrap(again).command else {
            XCTFail("no acquire")
            return
        }
        XCTAssertEqual(acquire.name, "b")
        XCTAssertEqual(header.request.sequence, RequestSequence(2))
        XCTAssertEqual(header.lowestUnanswered, RequestSequence(2))
    }

    func testLowestUnansweredNumberPassesOnlyAnsweredRequests() throws {
        var harness = ClientHarness()
        _ = try harness.acquire("a", keep: false)
        _ = harness.lead()
        for name in ["b", "c", "d"] { _ = try harness.acquire(name, keep: false) }
        let requests = harness.takeRequests()
        XCTAssertEqual(requests.count, 4)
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
        XCTAssertEqual(before, RequestSequence(1))
        harness.answer(requests[0], granted)
        let after = try mark()
        XCTAssertEqual(after, RequestSequence(4))
    }

    func testPipelinedRequestsMayBeAnsweredInAnyOrder() throws {
        var harness = ClientHarness()
        var handles: [RequestHandle] = []
        for number in 0..<64 {
            handles.append(try harness.core.get(name: "jobs/\(number)", now: harness.now))
        }
        _ = harness.lead()
        var requests = harness.takeRequests()
        XCTAssertEqual(requests.count, 64)
        XCTAssertEqual(Set(requests.map(\.correlation)).count, 64)
        var random = RandomSource(seed: 5)
        while !requests.isEmpty {
            let request = requests.remove(at: random.integer(in: 0...requests.count - 1))
            let get = try GetRequest(decoding: request.body.span.bytes)
            let name = get.name.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
            var bytes: [UInt8] = []
            let start = harness.makeHeader(request, .lease).begin(in: &bytes)
            ReadMetadata(index: LogIndex(3)).encode(into: &bytes)
            LeaseView(name: name, capacity: 1, holders: [], waiterCount: 0).encode(into: &bytes)
            var details: [UInt8] = []
            [Pause]().encode(into: &details)
            ResponseHeader.finish(at: start, details: details, in: &bytes)
            harness.receive(request.connection, bytes)
        }
        XCTAssertEqual(harness.results.count, 64)
        for (handle, result) in harness.results {
            guard case .done(.lease(let answer)) = result, let position = handles.firstIndex(of: handle) else {
                XCTFail("no lease")
                return
            }
            XCTAssertEqual(answer.lease.name, "jobs/\(position)")
        }
    }

    func testFramesOfOneTurnAreSentTogether() throws {
        var harness = ClientHarness()
        _ = try harness.core.get(name: "jobs/a", now: harness.now)
        _ = harness.lead()
        for number in 0..<64 { _ = try harness.core.get(name: "jobs/\(number)", now: harness.now) }
        harness.core.endTurn(now: harness.now)
        var sends = 0
        for effect in harness.core.effects {
            if case .send = effect { sends += 1 }
        }
        XCTAssertEqual(sends, 1)
    }

    func testLimitsAreCheckedBeforeAnythingIsSent() throws {
        var harness = ClientHarness { configuration in
            configuration.maxConcurrentRequests = 3
            configuration.maxLeases = 2
        }
        _ = try harness.acquire("a")
        _ = try harness.acquire("b")
        assertThrows(SubmissionError.tooManyLeases) { _ = try harness.acquire("c") }
        _ = try harness.acquire("c", keep: false)
        assertThrows(SubmissionError.tooManyRequests) { _ = try harness.acquire("d", keep: false) }
        assertThrows(SubmissionError.invalid(.nameInvalid)) { _ = try harness.acquire("") }
        assertThrows(SubmissionError.invalid(.nameInvalid)) {
            _ = try harness.acquire(String(repeating: "x", count: 256))
        }
        assertThrows(SubmissionError.invalid(.valueTooLong)) {
            _ = try harness.core.submit(
                .update(Update(claim: ClaimReference(id: ClaimID(1)), value: [UInt8](repeating: 0, count: 4_097))),
                now: harness.now)
        }
        let many = (0..<1_001).map { Renewal(claimID: ClaimID(UInt64($0))) }
        assertThrows(SubmissionError.invalid(.malformed)) { _ = try harness.core.renew(many, now: harness.now) }
    }

    func testExplicitRenewalReturnsTheStatusOfEveryClaim() throws {
        var harness = ClientHarness()
        let items = [Renewal(claimID: ClaimID(4), name: "a"), Renewal(claimID: ClaimID(5))]
        _ = try harness.core.renew(items, now: harness.now)
        _ = harness.lead()
        let requestSent = harness.takeRequests().first
        let request = try XCTUnwrap(requestSent)
        XCTAssertEqual(request.command, .renew(items))
        harness.answer(
            request, .renewed,
            statuses: [.holding(token: FencingToken(4), validFor: .seconds(9)), .ended(.expired)])
        XCTAssertEqual(
            harness.renewed,
            [
                [
                    RenewedClaim(
                        status: .holding(token: FencingToken(4), validFor: .seconds(9)),
                        heldUntil: ValidityRule().deadline(sentAt: request.sentAt, validFor: .seconds(9))),
                    RenewedClaim(status: .ended(.expired), heldUntil: request.sentAt),
                ]
            ])
    }

    func testUnreachableNodeFailsItsStatusRequestAtOnce() throws {
        var harness = ClientHarness()
        _ = try harness.core.getStatus(of: "n9:7409", now: harness.now)
        harness.turn()
        let dial = try XCTUnwrap(harness.dials.first { $0.address == "n9:7409" })
        harness.core.dialFailed(dial.id, now: harness.now)
        harness.turn()
        XCTAssertEqual(harness.results.map(\.result.unreachableCode), [.unreachable])
    }

    func testStatusIsRequestedFromTheGivenNode() throws {
        var harness = ClientHarness()
        _ = try harness.core.getStatus(of: ClientHarness.addresses[2], now: harness.now)
        harness.turn()
        let accepted = harness.accept(ClientHarness.addresses[2])
        let connection = try XCTUnwrap(accepted)
        harness.welcome(connection, node: 3, leader: 1)
        let requestSent = harness.takeRequests().first
        let request = try XCTUnwrap(requestSent)
        XCTAssertEqual(request.connection, connection)
        XCTAssertEqual(request.operation, .status)
    }

    func testShutDownCompletesAllRequests() throws {
        var harness = ClientHarness()
        _ = try harness.acquire("a")
        let connection = harness.lead()
        _ = harness.takeRequests()
        let sent = try harness.acquire("b")
        harness.core.shutDown(now: harness.now)
        assertThrows(SubmissionError.shutDown) { _ = try harness.core.get(name: "c", now: harness.now) }
        harness.turn()
        XCTAssertEqual(harness.results.count, 2)
        XCTAssertEqual(harness.closed, [connection])
        assertAny(harness.results) { $0.request == sent && $0.result == .unknown }
        XCTAssertEqual(harness.core.deadline, .never)
        XCTAssertEqual(harness.core.requestsInFlight, 0)
    }
}
