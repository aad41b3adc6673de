import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

final class CopiedProcessTests: XCTestCase {
    func testAcquireThatMeetsACopyOfItsProcessContinuesAsANewInstance() throws {
        var harness = ClientHarness(endpoints: ["n1:7401"])
        _ = try harness.acquire()
        XCTAssertTrue(harness.core.needsNonce)
        harness.core.setNonce(77)
        _ = harness.lead()
        let first = try XCTUnwrap(harness.takeRequests().last)
        harness.answer(first, .refused(.requestReused))
        harness.run(.milliseconds(200))
        _ = harness.lead()
        let second = try XCTUnwrap(harness.takeRequests().last)
        guard case .acquire(let acquire)? = second.command else {
            return XCTAssertEqual(second.command?.kind, .acquire)
        }
        XCTAssertEqual(acquire.nonce, 77)
        assertEmpty(harness.results)
        XCTAssertNotEqual(second.header?.request.instance, first.header?.request.instance)
    }
}
