import LeaseModel
import LeaseholdBase
import TestSupport
import XCTest

@testable import LeaseStateMachine

/// Writes that overtake each other while an older request of their client is still open.
final class LateWriteTests: XCTestCase {
    private var log = TestLog()

    override func setUp() {
        log.acquire("a", 9)
        log.acquire("b", 9)
    }

    @discardableResult
    private func send(
        _ operation: Command.Operation, as number: UInt64, client: UInt64 = 1, lowest: UInt64 = 1
    ) -> Outcome? {
        let request = RequestID(instance: ClientInstance(client), sequence: RequestSequence(number))
        let header = RequestHeader(request: request, lowestUnanswered: RequestSequence(lowest), newestSeen: .zero)
        return log.apply(Command(header, operation))
    }

    private func update(_ claim: UInt64) -> Command.Operation {
        .update(Update(claim: ClaimReference(id: ClaimID(claim)), value: [UInt8(log.index)]))
    }

    private func save(_ content: [UInt8]?, version: UInt64? = nil) -> Command.Operation {
        .writeRecord(RecordWrite(name: "a", content: content, version: version, claim: .keep(ClaimID(1))))
    }

    func testLateUpdateHasNoEffect() {
        send(update(1), as: 5)
        XCTAssertEqual(log.events, ["updated a 1"])
        // The second one also removes the outcome of the first.
        for number in [2, 4] as [UInt64] {
            let outcome = send(update(1), as: number, lowest: number - 1)
            XCTAssertEqual(outcome, .updated(claim: ClaimID(1)))
            assertEmpty(log.events)
        }
        send(update(1), as: 6, lowest: 6)
        XCTAssertEqual(log.events, ["updated a 1"])
        assertEmpty(log.violations)
        log.pulse(after: .seconds(3_600))
        XCTAssertEqual(log.machine.requestStore.newestWrites.count, 0)
    }

    func testOtherClaimsClientsAndTheRecordAreIndependent() {
        send(update(1), as: 5)
        send(update(2), as: 4)
        XCTAssertEqual(log.events, ["updated b 2"])
        send(update(1), as: 3, client: 2)
        XCTAssertEqual(log.events, ["updated a 1"])
        send(save([1]), as: 2)
        XCTAssertEqual(log.events, ["record created a"])
    }

    func testLateSaveIsRefusedEvenIfItsVersionMatchesAgain() {
        send(save([2]), as: 4)
        let withoutVersion = send(save([1]), as: 3)
        XCTAssertEqual(withoutVersion, .refused(.versionMismatch(current: 3)))
        send(save(nil), as: 5)
        let afterDeletion = send(save([1], version: 0), as: 2)
        XCTAssertEqual(afterDeletion, .refused(.versionMismatch(current: 0)))
        assertEmpty(log.violations)
    }
}
