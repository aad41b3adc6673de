import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import XCTest

/// Request IDs belong to an identity. A client may guess those of others.
final class RequestOwnerTests: XCTestCase {
    /// A header for request `sequence` of client instance 7.
    private func header(_ identity: String, _ sequence: UInt64, _ log: TestLog) -> RequestHeader {
        RequestHeader(
            request: RequestID(instance: ClientInstance(7), sequence: RequestSequence(sequence)),
            lowestUnanswered: RequestSequence(1), newestSeen: log.machine.logTime, identity: identity)
    }

    private func acquire(_ name: String, _ header: RequestHeader) -> Command {
        Command(header, .acquire(Acquire(name: name, holder: "h", ttl: .seconds(10))))
    }

    func testIdentitiesShareNoRequestIDs() {
        var log = TestLog()
        let commands = ["client/a", "client/b", ""].map { acquire("jobs" + $0, header($0, 1, log)) }
        for (index, command) in commands.enumerated() { XCTAssertEqual(log.apply(command), granted(UInt64(index) + 1)) }
        // Each retry finds its own request.
        for (index, command) in commands.enumerated() { XCTAssertEqual(log.apply(command), granted(UInt64(index) + 1)) }
        XCTAssertEqual(log.machine.instanceCount, 3)
        XCTAssertEqual(log.violations, [])
    }

    func testCancelDoesNotFindRequestOfAnotherIdentity() {
        var log = TestLog()
        let target = RequestID(instance: ClientInstance(7), sequence: RequestSequence(2))
        XCTAssertEqual(log.apply(acquire("jobs/a", header("client/a", 2, log))), granted(1))
        for name in ["", "jobs/a"] {
            var foreign = log.header(9)
            foreign.identity = "client/b"
            XCTAssertEqual(
                log.apply(Command(foreign, .cancel(Cancel(target: target, name: name)))), .cancelled(.remembered))
            // Nor does it block a later one.
            let next = RequestID(instance: ClientInstance(7), sequence: RequestSequence(3))
            _ = log.apply(Command(foreign, .cancel(Cancel(target: next, name: name))))
        }
        XCTAssertEqual(log.machine.claimCount, 1)
        guard case .acquired(_, .holding)? = log.apply(acquire("jobs/b", header("client/a", 3, log))) else {
            XCTFail("another identity has blocked the request")
            return
        }
        XCTAssertEqual(
            log.apply(Command(header("client/a", 4, log), .cancel(Cancel(target: target, name: "jobs/a")))),
            .cancelled(.ended(claim: ClaimID(1))))
        XCTAssertEqual(log.violations, [])
    }

    func testSnapshotContainsTheOwnersOfRequests() throws {
        var log = TestLog()
        let command = acquire("jobs/a", header("client/ü", 1, log))
        XCTAssertEqual(log.apply(command), granted(1))
        _ = log.apply(acquire("jobs/b", header("", 1, log)))
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        XCTAssertEqual(log.apply(bytes: command.bytes), granted(1))
        XCTAssertEqual(log.apply(acquire("jobs/c", header("client/b", 1, log))), granted(4))
        XCTAssertEqual(log.machine.instanceCount, 3)
        XCTAssertEqual(log.violations, [])
    }
}
