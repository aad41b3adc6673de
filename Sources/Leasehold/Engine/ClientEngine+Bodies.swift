internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// Bodies that are asked to stop, and bodies that do not return.
extension ClientEngine {
    /// Begins an orderly stop. A body that has not begun will not begin.
    mutating func stopWork(under tenure: SharedTenure, _ now: MonotonicTime) {
        if let work = tenure.stop() { thread.callbackQueue.run(work.cancel) }
        tenures.updateWorkDeadline(of: tenure, &loop.cores[0], now: now)
    }

    mutating func handleOverruns() {
        guard tenures.nextWorkDeadline != .never else { return }
        let now = thread.now
        for (tenure, overrun) in tenures.takeOverruns(&loop.cores[0], now: now) {
            switch overrun {
            case .interrupted:
                thread.environment?.recordInterruption()
                if let work = tenure.handleInterruption() { thread.callbackQueue.run(work.cancel) }
            case .overdue: handleOverdueBody(of: tenure, now)
            case .stillOverdue: warnOfOverdueBody(of: tenure, now)
            case .hung: endLostTenure(tenure, .hung, now)
            case .revocationGraceEnded:
                thread.environment?.recordInterruption()
                if let work = tenure.work { thread.callbackQueue.run(work.cancelTask) }
            case .addedTimeEnded: signalRevocation(of: tenure, now)
            }
            // This may be the last body that a stopping client has waited for.
            if overrun == .overdue || overrun == .hung { stopDeadline = stopDeadline.map { min($0, now) } }
        }
    }

    /// Signals a loss to a body that has become overdue. Its lease is still renewed.
    mutating func handleOverdueBody(of tenure: SharedTenure, _ now: MonotonicTime) {
        guard let work = tenure.handleInterruption(), let reason = tenure.endReasonForWork else { return }
        cancelBody(work, of: tenure, tenure.lostError(reason), now)
        warnOfOverdueBody(of: tenure, now)
    }

    private func warnOfOverdueBody(of tenure: SharedTenure, _ now: MonotonicTime) {
        let stop = tenure.withValidity { validity, _ in validity.stopRequestedAt } ?? now
        thread.callbackQueue.warn(.bodyOverdue(name: tenure.name, token: tenure.token, sinceStop: Duration(now - stop)))
    }

    /// Cancels the body of a lost lease, and starts the delay of its loss policy.
    mutating func cancelBody(
        _ work: SharedTenure.Work, of tenure: SharedTenure, _ loss: LeaseLostError, _ now: MonotonicTime
    ) {
        work.onLoss.handleLoss(loss, thread.callbackQueue)
        thread.callbackQueue.run(work.cancel)
        let deadline = now + Nanoseconds(work.onLoss.delay)
        cancelledBodies.append(CancelledBody(tenure: tenure, loss: loss, onLoss: work.onLoss, deadline: deadline))
    }

    /// Applies the loss policy of each body whose delay has ended.
    mutating func applyLossPolicies() {
        guard !cancelledBodies.isEmpty else { return }
        let now = thread.now
        let callbackQueue = thread.callbackQueue
        cancelledBodies.removeAll { body in
            guard body.tenure.isWorking else { return true }
            guard now >= body.deadline else { return false }
            // Overdue work has warnings of its own while its lease is renewed.
            if !body.tenure.isOpen { callbackQueue.warn(.bodyStillRunning(body.loss)) }
            body.onLoss.act(on: body.loss, callbackQueue)
            return true
        }
    }

    /// Waits for the rest of all delays of loss policies after the client has ended.
    mutating func waitForCancelledBodies() {
        while !cancelledBodies.isEmpty {
            applyLossPolicies()
            // The thread polls, because a body that returns does not wake it.
            if !cancelledBodies.isEmpty { SystemClocks.sleep(.milliseconds(20)) }
        }
    }
}
