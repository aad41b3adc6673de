import LeaseModel
import LeaseholdBase
import LeaseholdClientCore

/// Settings, quotas and status requests of a client that acts as an operator.
extension SimulatedClient {
    /// Requests the changes of settings in the plan that are due.
    func changeSettings(_ world: World, _ now: MonotonicTime) {
        let own = world.plan.changes.filter { $0.client == number - 1 }
        while settingsChangesMade < own.count, UInt64(max(0, own[settingsChangesMade].at)) * 1_000_000 <= world.now {
            let changes = own[settingsChangesMade].command
            settingsChangesMade += 1
            submitRecorded(.changeSettings(changes), .settingsChange, world) { core throws(SubmissionError) in
                try core.submit(.settings(changes), timeout: .seconds(5), now: now)
            }
        }
    }

    /// Requests the status of a random node, or of any.
    func requestStatus(_ world: World, _ now: MonotonicTime) {
        let node = random.integer(in: 0...world.plan.nodes)
        let address = node == 0 ? nil : "node\(node):7401"
        let purpose = Purpose.status(
            of: node == 0 || !world.checks.hasFixedMembership ? nil : NodeID(UInt64(node)),
            before: world.checks.lastObservations)
        submit("status of \(address ?? "any node")", purpose) { core throws(SubmissionError) in
            try core.getStatus(of: address, timeout: .seconds(2), now: now)
        }
    }

    func requestSettings(_ world: World, _ now: MonotonicTime) {
        submit("settings", .settings(invokedAt: world.now)) { core throws(SubmissionError) in
            try core.getSettings(timeout: .seconds(2), now: now)
        }
    }

    /// Restores the default settings, and removes all quotas. Retries until it succeeds.
    ///
    /// The settings come first, because only their change may exceed a low limit of stored requests.
    func restoreSettings(_ world: World) {
        let now = steadyNow(world)
        let keys = SettingKey.allCases.filter { key in
            world.plan.changes.contains { $0.settings.contains { $0.key == key.rawValue } }
        }
        let quotas = (workload.contention?.quotas ?? 0) > 0 ? ContentionPlan.quotaPrefixes : []
        let request: RequestHandle?
        if !keys.isEmpty, !hasDefaultSettings {
            let changes = keys.map { SettingChange($0, Settings.initial[$0]) }
            request = submitRecorded(.changeSettings(changes), .settingsRestore, world) {
                core throws(SubmissionError) in
                try core.submit(.settings(changes), timeout: .seconds(10), now: now)
            }
        } else if removedQuotaCount < quotas.count {
            let quota = Quota(prefix: quotas[removedQuotaCount], maxClaims: nil)
            request = submit("remove the quota of \(quota.prefix)", .settingsRestore) { core throws(SubmissionError) in
                try core.submit(.quota(quota), timeout: .seconds(10), now: now)
            }
        } else {
            hasRestoredSettings = true
            return
        }
        // The core refuses a request if too many are in flight.
        if request == nil { retryRestoreSettings(world) } else { world.scheduleTurn(self) }
    }

    func handleRestoreResult(_ result: RequestResult, _ world: World) {
        switch result {
        case .done(.outcome(.settingsChanged)): hasDefaultSettings = true
        case .done(.outcome(.quotaChanged)): removedQuotaCount += 1
        default: break
        }
        // Not in the same turn: the core may be unable to send another request now.
        retryRestoreSettings(world)
    }

    private func retryRestoreSettings(_ world: World) {
        let expectedStartCount = startCount
        world.schedule(after: .milliseconds(200)) { [unowned self, unowned world] in
            if isUp, self.startCount == expectedStartCount { restoreSettings(world) }
        }
    }
}
