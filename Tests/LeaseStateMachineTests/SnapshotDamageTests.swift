import LeaseModel
import LeaseholdBase
import XCTest

@testable import LeaseStateMachine

/// Damage in memory that the running digest cannot see.
final class SnapshotDamageTests: XCTestCase {
    private func digestError(after damage: (inout StateMachine) -> Void) -> UInt128 {
        var (machine, bytes) = (TestLog.varied.machine, [UInt8]())
        let digest = machine.digest
        damage(&machine)
        XCTAssertEqual(machine.digest, digest)
        machine.beginSnapshot()
        _ = machine.writeSnapshot(atMost: .max, into: &bytes)
        return machine.snapshotDigestError
    }

    func testSnapshotFindsAFlippedBitInAnUntouchedItem() {
        XCTAssertEqual(digestError { _ in }, 0)
        let damages: [(inout StateMachine) -> Void] = [
            { machine in
                guard let slot = machine.claimStore.claim(ClaimID(2)) else { return }
                machine.claimStore.claims[slot].token = FencingToken(3)
            },
            { machine in
                guard let slot = machine.claimStore.claim(ClaimID(2)) else { return }
                machine.claimStore.claims[slot].deadline = LogTime(
                    machine.claimStore.claims[slot].deadline.rawValue ^ 1)
            },
            { $0.endedClaimStore.endedClaims[$0.endedClaimStore.first].nameTag ^= 1 },
            { $0.requestStore.instances[$0.requestStore.leastRecent].lastContact = LogTime(1) },
        ]
        for damage in damages { XCTAssertNotEqual(digestError(after: damage), 0) }
    }

    func testChangesDuringASnapshotAreNoDamage() {
        var (log, bytes) = (TestLog.varied, [UInt8]())
        log.machine.beginSnapshot(chunkBytes: 64)
        var claim: UInt64 = 14
        while !log.machine.writeSnapshot(atMost: 64, into: &bytes) {
            log.renew(claim)
            log.release(claim - min(claim, 3), 2)
            log.acquire("jobs/0-\(log.index)", 3)
            log.pulse(after: .milliseconds(400))
            claim -= min(claim, 1)
        }
        XCTAssertEqual(log.machine.snapshotDigestError, 0)
    }
}
