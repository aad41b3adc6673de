import LeaseholdBase
import XCTest

@testable import LeaseholdReplica

final class ForwardedRequestsTests: XCTestCase {
    private let client = Requester(
        connection: ConnectionID(slot: 1, generation: 1), correlation: CorrelationID(1))
    private let route = ForwardedRequests.Route(
        leader: NodeID(2), connection: ConnectionID(slot: 9, generation: 1))

    private func request(expiresAt: UInt64 = 1_000, outlivesLeadership: Bool = false) -> ForwardedRequests.Request {
        ForwardedRequests.Request(
            requester: client, route: route, expiresAt: MonotonicTime(expiresAt), ticket: .free,
            outlivesLeadership: outlivesLeadership)
    }

    func testResponseFindsItsRequestOnce() {
        var requests = ForwardedRequests()
        let (first, second) = (requests.add(request()), requests.add(request()))
        XCTAssertNotEqual(first, second)
        XCTAssertEqual(requests.count, 2)
        let other = ConnectionID(slot: 8, generation: 1)
        let found = [other, route.connection, route.connection].map { requests.remove(first, answeredOn: $0) != nil }
        XCTAssertEqual(found, [false, true, false])
        let third = requests.add(request())
        XCTAssertNotEqual(third, first, "numbers are not reused, although slots are")
        XCTAssertEqual(requests.violations(), [])
    }

    func testRequestsOfALostLeaderAreRemoved() {
        var requests = ForwardedRequests()
        _ = requests.add(request())
        _ = requests.add(request(outlivesLeadership: true))
        let lost = [
            requests.removeLost(route: route, now: .zero) { _ in true },
            requests.removeLost(route: nil, now: .zero) { _ in true },
            requests.removeLost(route: nil, now: MonotonicTime(1_000)) { _ in true },
        ]
        XCTAssertEqual(lost.map(\.count), [0, 1, 1])
        XCTAssertEqual(requests.count, 0)
        XCTAssertEqual(requests.deadline, .never)
        XCTAssertEqual(requests.violations(), [])
    }
}

extension Admission.Ticket {
    /// A ticket that uses no units.
    static var free: Admission.Ticket {
        Admission.Ticket(owner: FairShare.Owner(number: 0), units: 0, resource: .reads)
    }
}
