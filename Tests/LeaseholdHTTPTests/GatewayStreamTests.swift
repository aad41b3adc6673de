import LeaseholdBase
import LeaseholdClientCore
import LeaseholdHTTP
import LeaseholdWire
import Testing

struct GatewayStreamTests {
    @Test(arguments: [true, false]) func streamStaysOpenOnlyWhileALeaderAnswers(isAnswered: Bool) {
        let gateway = GatewayHarness()
        gateway.introduce("client/watcher")
        let watcher = gateway.connect("client/watcher", sending: GatewayHarness.request("GET /leasehold/v1/watch"))
        for second in 0..<6 {
            gateway.turn()
            #expect(gateway.connections[watcher].isOpen == (isAnswered || second < 3))
            // Any answer to the probe proves that a leader exists.
            if isAnswered { gateway.answerChecks(.accepted) }
            gateway.now = gateway.now + .seconds(1)
        }
    }
}
