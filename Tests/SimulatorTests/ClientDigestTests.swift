import LeaseholdBase
import LeaseholdClientCore
import XCTest

@testable import Simulator

final class ClientDigestTests: XCTestCase {
    func testEachValidityAndEachLossReasonHasItsOwnDigest() {
        let end = MonotonicTime(1_000)
        let states: [LeaseState] = [
            .held(until: end), .held(until: end + Nanoseconds(1)), .atRisk(until: end), .ending(.expired, until: end),
            .lost(.expired), .lost(.expiredLocally), .lost(.processPaused(.seconds(1))),
            .lost(.processPaused(.seconds(2))),
        ]
        let digests = states.map { state in
            var digest = ClientDigest()
            digest.add(state)
            return digest.value
        }
        XCTAssertEqual(Set(digests).count, states.count)
    }
}
