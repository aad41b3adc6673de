import LeaseholdBase
import LeaseholdReplica
import XCTest

@testable import LeaseholdServer

final class RefusalLogTests: XCTestCase {
    func testRefusalsWithinASecondAreCountedInTheNextLine() {
        var log = RefusalLog()
        let messages = [0, 1, 999, 1_000, 2_000].map {
            log.line(for: "refused", now: MonotonicTime(1) + .milliseconds($0))?.message
        }
        XCTAssertEqual(messages, ["refused", nil, nil, "refused (2 earlier refusals were not logged)", "refused"])
    }

    func testOneHostDoesNotHideAnother() {
        var refused = RefusedClients()
        for port in 1...2_000 { refused.add(RefusedClient(address: "10.0.0.0:\(port)", reason: "flood")) }
        for host in 1...99 { refused.add(RefusedClient(address: "10.0.0.\(host):1", reason: "wrong credential")) }
        XCTAssertEqual(refused.callers.map(\.count), [2_000] + Array(repeating: 1, count: 63) + [36])
        XCTAssertEqual(refused.callers.last?.address, "others")
    }
}
