import LeaseModel
import LeaseStateMachine
import LeaseholdBase

/// Compares the work of an entry with what a leader estimates for it (property 41).
///
/// Create it before the entry is applied.
struct WorkCheck {
    private let estimate: Int
    private let storedCount: Int
    private let waiterCount: Int

    /// Estimates the work of an entry.
    /// - Parameter payload: The command, or no bytes.
    init(before machine: borrowing StateMachine, _ payload: RawSpan, at time: LogTime) {
        let time = max(time, machine.logTime)
        var estimate =
            Work.entry + payload.byteCount * Work.byte + machine.estimatedDueWork(at: time, limit: 1 << 40).total
        if let command = try? CommandView(payload) {
            let none = PendingGrowth()
            estimate += machine.estimatedWork(of: command, at: time, pending: none)
            estimate += machine.estimatedWork(ofAcknowledgementIn: command, after: nil, pending: none)
        }
        self.estimate = estimate
        storedCount = machine.requestCount + machine.instanceCount
        waiterCount = machine.waiterCount
    }

    /// Returns the estimate with the work that earlier entries have paid for, if the entry has exceeded it.
    func exceededBound(after machine: borrowing StateMachine, _ output: borrowing ApplyOutput) -> Int? {
        // Each of these happens once to what an earlier entry has created: an inactive client is forgotten, and a waiter
        // is granted or refused, or a claim loses its right. That may change a service with a budget in every claim.
        var paid = max(0, storedCount + 2 - machine.requestCount - machine.instanceCount) * 4 * Work.visit
        let granted = output.events.count { $0.kind == .granted && $0.token.rawValue != $0.claimID.rawValue }
        let refused = max(machine.waitersRefusedByLastEntry, output.events.count { $0.kind == .ended(.revoked) })
        paid += (granted + refused) * (2 * Work.claimChange + machine.claimCount * 12 * Work.visit)
        // Limits for each entry bound the queue positions that its renewals count, and the claims that they examine.
        let examined = output.statuses.count * (waiterCount + machine.claimCount + 16)
        let bound = estimate + paid + examined * Work.visit
        let limit = min(bound, Work.maxRepeatable + paid + output.events.count * 4 * Work.claimChange)
        return machine.workOfLastEntry > limit ? limit : nil
    }
}
