import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import Testing

struct CopiedProcessTests {
    @Test func acquireThatMeetsACopyOfItsProcessContinuesAsANewInstance() throws {
        var harness = ClientHarness(endpoints: ["n1:7401"])
        _ = try harness.acquire()
        #expect(harness.core.needsNonce)
        harness.core.setNonce(77)
        _ = harness.lead()
        let first = try #require(harness.takeRequests().last)
        harness.answer(first, .refused(.requestReused))
        harness.run(.milliseconds(200))
        _ = harness.lead()
        let second = try #require(harness.takeRequests().last)
        guard case .acquire(let acquire)? = second.command else { return #expect(second.command?.kind == .acquire) }
        #expect(acquire.nonce == 77 && harness.results.isEmpty)
        #expect(second.header?.request.instance != first.header?.request.instance)
    }
}
