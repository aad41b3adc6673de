import LeaseModel
import LeaseholdBase
import LeaseholdWire
import TestSupport
import XCTest

/// Which requests clients, followers and the leader serve beyond their limits.
final class UrgencyTests: XCTestCase {
    func testReadsWithWhichForeignClientsRenewAreUrgent() {
        let cases: [(name: String, isUrgent: Bool)] = [
            ("k8s/default/a", true), ("consul/a", true), ("consul-session/1", true), ("jobs/a", false),
        ]
        forEachCase(cases) { name, isUrgent in
            var (get, record, prefix) = ([UInt8](), [UInt8](), [UInt8]())
            GetRequest.encode(name: name, stale: false, into: &get)
            RecordsRequest(name: name).encode(into: &record)
            RecordsRequest(prefix: name).encode(into: &prefix)
            let found = [
                RequestOperation.get.isUrgent(get.span.bytes), RequestOperation.records.isUrgent(record.span.bytes),
                RequestOperation.records.isUrgent(prefix.span.bytes),
            ]
            XCTAssertEqual(found, [isUrgent, isUrgent, false])
        }
    }

    func testWritesThatRenewOrReleaseAreUrgent() {
        let cases: [(action: RecordWrite.ClaimAction, isUrgent: Bool)] = [
            (RecordWrite.ClaimAction.renew(ClaimID(4), ttl: .seconds(5)), true), (.release(ClaimID(4)), true),
            (.acquire(holder: "h", ttl: .seconds(5)), false), (.none, false),
        ]
        forEachCase(cases) { action, isUrgent in
            let request = RequestID(instance: ClientInstance(1), sequence: RequestSequence(1))
            let header = RequestHeader(request: request, lowestUnanswered: request.sequence, newestSeen: .zero)
            var bytes: [UInt8] = []
            Command(header, .writeRecord(RecordWrite(name: "k8s/a/b", content: [], version: 4, claim: action)))
                .encode(into: &bytes)
            let found = RequestOperation.command.isUrgent(bytes.span.bytes)
            XCTAssertEqual(found, isUrgent)
        }
    }

    /// A client asks the value, a follower the bytes and the leader the view.
    func testClientsFollowersAndTheLeaderAgreeOnPriority() {
        let cases: [(operation: Command.Operation, isUrgent: Bool)] = [
            (Command.Operation.release(ClaimReference(id: ClaimID(4))), true), (.renew([]), true),
            (.endQuarantine, false),
            (.transfer(LeaseTransfer(claim: ClaimReference(id: ClaimID(4)), successor: ClaimID(5))), true),
            (.writeRecord(RecordWrite(name: "a", content: [], claim: .complete(ClaimID(4)))), true),
            (.writeRecord(RecordWrite(name: "a", content: [], claim: .keep(ClaimID(4)))), false),
            (.changeRights(.block("client/a")), true),
            (.acquire(Acquire(name: "a", holder: "h", ttl: .seconds(1))), false),
        ]
        forEachCase(cases) { operation, isUrgent in
            let request = RequestID(instance: ClientInstance(1), sequence: RequestSequence(1))
            var bytes: [UInt8] = []
            Command(RequestHeader(request: request, lowestUnanswered: request.sequence, newestSeen: .zero), operation)
                .encode(into: &bytes)
            let answers = [
                operation.traits.priority == .urgent, RequestOperation.command.isUrgent(bytes.span.bytes),
                try CommandView(bytes.span.bytes).traits.priority == .urgent,
            ]
            XCTAssertEqual(answers, [isUrgent, isUrgent, isUrgent])
        }
    }
}
