import LeaseModel
import LeaseholdBase

@testable import Simulator

/// Nodes that violate property 33, and some that do not.
enum CredentialScenarios {
    private static let credential = CredentialID(5)

    /// Entry 5 creates a credential, and entry 9 revokes it after 9 ms.
    private static func ledger(isRevoked: Bool) -> CredentialLedger {
        var ledger = CredentialLedger()
        let secret = [UInt8](repeating: 7, count: CredentialHash.byteCount)
        guard let hash = unsafe CredentialHash(secret.span.bytes) else { return ledger }
        ledger.record(
            .create(hash, identity: "client/a", note: ""), .credential(.created(credential)), at: LogIndex(5),
            now: 5_000_000)
        if isRevoked {
            ledger.record(.revoke(credential), .credential(.revoked(at: LogIndex(9))), at: LogIndex(9), now: 9_000_000)
        }
        return ledger
    }

    /// A leader accepts a command through a credential, or through an unknown one.
    private static func accept(at time: UInt64, isKnown: Bool = true, _ findings: inout Findings) {
        var header = ClaimFixture.makeHeader(1)
        let instance = CredentialClient.instance(for: isKnown ? credential : nil)
        header.request = RequestID(instance: instance, sequence: RequestSequence(1))
        ledger(isRevoked: true).checkCommand(of: header, ClaimFixture.entry(10, time), &findings)
    }

    /// A node refuses a credential. Entry 20 was committed when the credential arrived.
    private static func refuse(
        _ id: CredentialID?, isRevoked: Bool = true, applied: UInt64, _ findings: inout Findings
    ) {
        ledger(isRevoked: isRevoked).checkRefusal(
            of: id, by: "node 1", applied: LogIndex(applied), committed: LogIndex(20), &findings)
    }

    static let scenarios = [
        CheckScenario(nil, "commands before a revocation, and refusals by nodes that know enough") {
            accept(at: 9, &$0)
            refuse(credential, applied: 9, &$0)
            refuse(nil, applied: 20, &$0)
        },
        CheckScenario(.credentialsAreCurrent, "a command after the revocation") { accept(at: 10, &$0) },
        CheckScenario(.credentialsAreCurrent, "a command through an unknown credential") {
            accept(at: 1, isKnown: false, &$0)
        },
        CheckScenario(.credentialsAreCurrent, "a valid credential is refused") {
            refuse(credential, isRevoked: false, applied: 20, &$0)
        },
        CheckScenario(.credentialsAreCurrent, "a node that lags behind refuses an unknown credential") {
            refuse(nil, applied: 19, &$0)
        },
    ]
}
