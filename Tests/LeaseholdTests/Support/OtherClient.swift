import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdSystem

@testable import Leasehold

extension LeaseLostError {
    /// The expected loss of a lease.
    static func of(_ lease: Lease, _ reason: TenureEndReason) -> LeaseLostError {
        LeaseLostError(name: lease.name, token: lease.token, reason: reason)
    }
}

/// Another client, which names a lease by its claim ID.
enum OtherClient {
    /// Releases a lease. Returns whether that ended it.
    static func release(_ lease: Lease) async throws -> Bool {
        let claim = ClaimReference(id: ClaimID(lease.claimID.rawValue), name: lease.name)
        let endpoint = try SharedNode.endpoint
        return try await onOwnThread { Result { try release(claim, at: endpoint) } }.get()
    }

    private static func release(_ claim: ClaimReference, at endpoint: String) throws -> Bool {
        var loop = try ClientLoop(maxConnections: 4)
        _ = loop.add(
            ClientCore(
                configuration: ClientConfiguration(endpoints: [endpoint]),
                instance: ClientInstance(try SystemRandom.next()), seed: 1, now: SystemClocks.monotonic))
        _ = try loop.cores[0].release(claim, now: SystemClocks.monotonic)
        loop.scheduleTurn(of: 0)
        while true {
            try loop.runTurn(until: .never)
            for event in loop.coreEvents {
                if case .completed(_, let result) = event.effect {
                    return result == .done(.outcome(.released(claim: claim.id, .released)))
                }
            }
        }
    }
}
