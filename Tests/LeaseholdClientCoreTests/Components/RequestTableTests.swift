import LeaseModel
import LeaseholdBase
import LeaseholdWire
import TestSupport
import XCTest

@testable import LeaseholdClientCore

final class RequestTableTests: XCTestCase {
    private let now = MonotonicTime(1_000_000_000)

    private let sender = RequestMessage.Sender(
        instance: ClientInstance(1), nonce: nil, identity: "", newestLogTime: .zero, now: .zero)

    private func table(_ adjust: (inout ClientConfiguration) -> Void = { _ in }) -> RequestTable {
        var configuration = ClientConfiguration(endpoints: [])
        adjust(&configuration)
        return RequestTable(configuration, now: now)
    }

    private func acquire(wait: Wait = .none) -> Acquire {
        Acquire(name: "jobs/a", holder: "h", ttl: .seconds(15), wait: wait)
    }

    func testHandleIsInvalidAfterCompletion() throws {
        var table = table()
        let first = try table.submit(.read, .get, timeout: nil, now: now)
        let handle = table.handle(first)
        XCTAssertEqual(table.index(of: handle), first)
        table.remove(first)
        let second = try table.submit(.read, .get, timeout: nil, now: now)
        XCTAssertEqual(second, first)
        XCTAssertNil(table.index(of: handle))
        XCTAssertNil(table.brokenInvariant)
    }

    func testPostponedRequestEndsAtItsDeadline() throws {
        var table = table()
        let index = try table.submit(.read, .get, timeout: .seconds(1), now: now)
        table.backOff(index, until: now + .seconds(60))
        XCTAssertEqual(table[index].lifecycle.phaseEndsAt, now + .seconds(1))
        XCTAssertLessThanOrEqual(table.nextDeadline, now + .seconds(1))
    }

    func testQueuedAcquiresDoNotUseTheRequestLimit() throws {
        var table = table { $0.maxConcurrentRequests = 1 }
        for number in UInt32(0)..<10 {
            let index = try table.submit(acquire(wait: .forever), isManaged: true, timeout: nil, now: now)
            table.encode(index, from: sender)
            table.enqueue(index, claim: LeaseHandle(slot: number, generation: 1), position: 1)
        }
        XCTAssertEqual(table.queuedCount, 10)
        XCTAssertEqual(table.callerRequestCount, 0)
        XCTAssertNil(table.brokenInvariant)
        _ = try table.submit(.read, .get, timeout: nil, now: now)
        assertThrows(SubmissionError.tooManyRequests) {
            try table.submit(.read, .get, timeout: nil, now: now)
        }
    }

    /// The cluster can only find the acquire while its number counts as unanswered.
    func testCancelledAcquireStaysUnansweredUntilItsCancelCompletes() throws {
        var table = table()
        let acquire = acquire()
        let index = try table.submit(acquire, isManaged: true, timeout: nil, now: now)
        table.encode(index, from: sender)
        let target = try XCTUnwrap(table[index].message.id)
        table.replace(index, by: Cancel(target: target, name: acquire.name), timeout: .seconds(30), now: now)
        table.encode(index, from: sender)
        XCTAssertEqual(try lowestUnanswered(table[index].message.body), target.sequence)
        table.remove(index)
        let next = try table.submit(.command, timeout: nil, now: now)
        table[next].message.setCommand(.release(ClaimReference(id: ClaimID(1), name: "jobs/a")))
        table.encode(next, from: sender)
        XCTAssertEqual(try lowestUnanswered(table[next].message.body), RequestSequence(3))
        XCTAssertNil(table.brokenInvariant)
    }

    private func lowestUnanswered(_ body: [UInt8]) throws -> RequestSequence? {
        try Command(decoding: body.span.bytes).header.lowestUnanswered
    }

    func testFailedRenewalIsRemovedUnlessAnAnswerMayArrive() {
        var table = table()
        let unsent = table.addRenewal(now: now)
        table.awaitLateAnswer(unsent, at: now)
        XCTAssertEqual(table.count, 0)
        XCTAssertNil(table.brokenInvariant)
        let sent = table.addRenewal(now: now)
        let route = Route(endpoint: EndpointIndex(0), connection: ConnectionID(1), isForwarded: false)
        table.recordAttempt(Attempt(correlation: 1, sentAt: now, route: route), of: sent)
        table.awaitLateAnswer(sent, at: now)
        XCTAssertEqual(table[sent].phase, .awaitingLateAnswer)
        XCTAssertEqual(table.count, 1)
        XCTAssertNil(table.brokenInvariant)
    }
}
