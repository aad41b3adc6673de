import LeaseModel
import LeaseholdBase

@testable import Simulator

/// Nodes that violate property 33, and some that do not.
enum BearerTokenScenarios {
    private static let token = BearerTokenID(5)

    /// Entry 5 creates a token, and entry 9 revokes it after 9 ms.
    private static func ledger(isRevoked: Bool) -> BearerTokenLedger {
        var ledger = BearerTokenLedger()
        let secret = [UInt8](repeating: 7, count: BearerTokenHash.byteCount)
        guard let hash = unsafe BearerTokenHash(secret.span.bytes) else { return ledger }
        ledger.record(
            .create(hash, principal: "client/a", note: ""), .bearerToken(.created(token)), at: LogIndex(5),
            now: 5_000_000)
        if isRevoked {
            ledger.record(.revoke(token), .bearerToken(.revoked(at: LogIndex(9))), at: LogIndex(9), now: 9_000_000)
        }
        return ledger
    }

    /// A leader accepts a command through a token, or through an unknown one.
    private static func accept(at time: UInt64, isKnown: Bool = true, _ findings: inout Findings) {
        var header = ClaimFixture.makeHeader(1)
        let instance = BearerTokenClient.instance(for: isKnown ? token : nil)
        header.request = RequestID(instance: instance, sequence: RequestSequence(1))
        ledger(isRevoked: true).checkCommand(of: header, ClaimFixture.entry(10, time), &findings)
    }

    /// A node refuses a token. Entry 20 was committed when the token arrived.
    private static func refuse(
        _ id: BearerTokenID?, isRevoked: Bool = true, applied: UInt64, _ findings: inout Findings
    ) {
        ledger(isRevoked: isRevoked).checkRefusal(
            of: id, by: "node 1", applied: LogIndex(applied), committed: LogIndex(20), &findings)
    }

    static let scenarios = [
        CheckScenario(nil, "commands before a revocation, and refusals by nodes that know enough") {
            accept(at: 9, &$0)
            refuse(token, applied: 9, &$0)
            refuse(nil, applied: 20, &$0)
        },
        CheckScenario(33, "a command after the revocation") { accept(at: 10, &$0) },
        CheckScenario(33, "a command through an unknown token") { accept(at: 1, isKnown: false, &$0) },
        CheckScenario(33, "a valid token is refused") { refuse(token, isRevoked: false, applied: 20, &$0) },
        CheckScenario(33, "a node that lags behind refuses an unknown token") { refuse(nil, applied: 19, &$0) },
    ]
}
