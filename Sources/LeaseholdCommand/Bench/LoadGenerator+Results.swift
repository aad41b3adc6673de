internal import CommandLineToolkit
internal import LeaseModel
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem
internal import LeaseholdWire

/// Handling of results.
extension LoadGenerator {
    /// The worker's request is complete.
    mutating func handleResult(_ lane: Int, _ result: RequestResult, at now: MonotonicTime) {
        workers[lane].request = nil
        inFlight -= 1
        switch result {
        case .done(let answer): answered(lane, answer, at: now)
        case .notDone(let reason):
            notDone(lane, CommandError(reason), at: now)
        case .unknown:
            inFlight += 1
            recordUnknownOutcome(lane)
            startNextOperation(lane, at: now)
        }
    }

    private mutating func answered(_ lane: Int, _ answer: RequestAnswer, at now: MonotonicTime) {
        switch (workers[lane].step, answer) {
        case (.connecting, .lease): startNextOperation(lane, at: now)
        case (.preparing, .acquired(let acquired)), (.acquiring, .acquired(let acquired)):
            self.acquired(lane, acquired, at: now)
        case (.renewing, .renewed(let range)): renewed(lane, range, at: now)
        case (.releasing, .outcome(.released(_, let reason))): released(lane, reason, at: now)
        case (.reading, .lease):
            statistics.recordSuccess(1, startedAt: workers[lane].startedAt, at: now)
            startNextOperation(lane, at: now)
        default: notDone(lane, ClientSession.unexpectedAnswerError(answer), at: now)
        }
    }

    private mutating func acquired(_ lane: Int, _ acquired: AcquiredClaim, at now: MonotonicTime) {
        guard case .holding = acquired.status else {
            if case .ended(let reason, _) = acquired.status { return notDone(lane, .ended(reason), at: now) }
            return notDone(lane, CommandError(.internal, "the acquire was answered by \(acquired.status)"), at: now)
        }
        let name = workers[lane].name
        if workers[lane].step == .preparing || plan.workload == .cycle {
            workers[lane].add(LoadWorker.HeldClaim(name: name, claim: acquired.claim))
        }
        if workers[lane].step == .preparing { return startNextOperation(lane, at: now) }
        if plan.workload == .cycle, phase == .running || phase == .draining { return startRelease(lane, at: now) }
        statistics.recordSuccess(1, startedAt: workers[lane].startedAt, at: now)
        startNextOperation(lane, at: now)
    }

    private mutating func renewed(_ lane: Int, _ range: Range<Int>, at now: MonotonicTime) {
        let core = workers[lane].core
        guard range.count == workers[lane].heldClaims.count else {
            return notDone(lane, CommandError(.internal, "a renewal's answer has another length"), at: now)
        }
        var held = 0
        var firstEnd: ClaimStatus?
        for index in range {
            let status = loop.cores[core].context.renewedClaims[index].status
            guard case .holding = status else {
                firstEnd = firstEnd ?? status
                continue
            }
            held += 1
        }
        if held > 0 { statistics.recordSuccess(held, startedAt: workers[lane].startedAt, at: now) }
        if let firstEnd {
            // Lost leases are acquired again under other names.
            if case .ended(let reason, _) = firstEnd {
                statistics.recordFailure(range.count - held, CommandError.ended(reason))
            } else {
                statistics.recordFailure(range.count - held, CommandError(LeaseError.claimUnknown))
            }
            workers[lane].removeAllClaims()
        }
        startNextOperation(lane, at: now)
    }

    private mutating func released(_ lane: Int, _ reason: EndReason, at now: MonotonicTime) {
        workers[lane].removeAllClaims()
        if reason == .released {
            statistics.recordSuccess(1, startedAt: workers[lane].startedAt, at: now)
        } else {
            statistics.recordFailure(1, CommandError.ended(reason))
        }
        startNextOperation(lane, at: now)
    }

    /// The operation failed, or no node was reached.
    private mutating func notDone(_ lane: Int, _ failure: CommandError, at now: MonotonicTime) {
        if !failure.isToleratedUnderLoad { fatal = fatal ?? failure }
        let step = workers[lane].step
        if step == .connecting || step == .preparing {
            fatal = fatal ?? failure
            return
        }
        statistics.recordFailure(step == .renewing ? workers[lane].heldClaims.count : 1, failure)
        if step == .acquiring || step == .releasing { useFreshName(lane) }
        startNextOperation(lane, at: now)
    }

    /// The outcome of the worker's request is unknown.
    mutating func recordUnknownOutcome(_ lane: Int) {
        inFlight -= 1
        workers[lane].request = nil
        switch workers[lane].step {
        case .idle, .connecting: return
        case .preparing: return workers[lane].removeAllClaims()
        case .acquiring, .releasing, .reading: statistics.recordUnknownOutcome(1)
        case .renewing: return statistics.recordUnknownOutcome(workers[lane].heldClaims.count)
        }
        if plan.workload != .read { useFreshName(lane) }
    }
}

extension CommandError {
    /// Whether the load continues after this error.
    fileprivate var isToleratedUnderLoad: Bool {
        switch code {
        case .held, .unreachable, .notReady, .overloaded, .diskLow, .lost, .claimUnknown, .requestExpired,
            .outcomeUnknown:
            true
        default: false
        }
    }
}
