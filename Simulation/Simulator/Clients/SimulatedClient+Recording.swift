import LeaseModel
import LeaseholdBase
import LeaseholdClientCore

/// Records what a client observes in the history of the run.
extension SimulatedClient {
    /// Sends a request and records it in the history.
    @discardableResult
    func submitRecorded(
        _ input: Operation.Input, _ purpose: Purpose, _ world: World,
        _ makeRequest: (inout ClientCore) throws(SubmissionError) -> RequestHandle?
    ) -> RequestHandle? {
        // A request that the core refuses immediately is not part of the history.
        guard let handle = try? core?.perform(makeRequest) else { return nil }
        let number = world.history.recordInvocation(input, by: number, at: world.now)
        callsInFlight.append(Call(handle: handle, purpose: purpose, historyIndex: number, description: "\(input)"))
        return handle
    }

    /// Sends a request that is not part of the history.
    @discardableResult
    func submit(
        _ summary: String, _ purpose: Purpose,
        _ makeRequest: (inout ClientCore) throws(SubmissionError) -> RequestHandle?
    ) -> RequestHandle? {
        guard let handle = try? core?.perform(makeRequest) else { return nil }
        callsInFlight.append(Call(handle: handle, purpose: purpose, historyIndex: nil, description: summary))
        return handle
    }

    /// Request IDs are assigned when a request is first sent.
    func recordRequestIDs(_ world: World) {
        for index in callsInFlight.indices {
            let handle = callsInFlight[index].handle
            if case .records(.write(let name, _), let invokedAt) = callsInFlight[index].purpose,
                let request = core?.mutate({ $0.requestID(of: handle) })
            {
                callsInFlight[index].purpose = .records(.write(name: name, request), invokedAt: invokedAt)
            }
            guard let number = callsInFlight[index].historyIndex,
                let request = core?.mutate({ $0.requestID(of: handle) })
            else { continue }
            world.history.setRequestID(of: number, request)
        }
    }

    func recordResult(_ result: RequestResult, of call: Call, _ world: World) {
        // The core may use an older clock reading. For everyone else the lease has expired by now.
        let now = steadyNow(world)
        var holdings: [UInt64] = []
        let written: Operation.Result
        switch result {
        case .unknown: written = .unknown
        case .notDone: written = .notDone
        case .done(.acquired(let acquired)):
            holdings = [validityEnd(acquired.heldUntil, world, now)]
            written = .done(.outcome(.acquired(claim: acquired.claim, acquired.status)))
        case .done(.renewed(let range)):
            let renewals = core?.renewedClaims[range] ?? []
            holdings = renewals.map { validityEnd($0.heldUntil, world, now) }
            written = .done(.renewed(renewals.map(\.status)))
        case .done(.outcome(let outcome)): written = .done(.outcome(outcome.ofEntry))
        case .done(.lease(let answer)): written = .done(.lease(answer))
        case .done(.page(let answer)): written = .done(.page(answer))
        case .done(.token), .done(.history), .done(.queue), .done(.status), .done(.settings), .done(.rights),
            .done(.credentials), .done(.identityStatus), .done(.readIndex), .done(.claimChanged),
            .done(.leadershipTransferred),
            .done(.members),
            .done(.snapshot), .done(.records), .done(.jobs), .done(.assignment):
            return
        }
        guard let number = call.historyIndex else { return }
        world.history.recordCompletion(of: number, written, validUntil: holdings, at: world.now)
    }

    /// Records a change of a lease that the cluster reported.
    func recordNotification(_ state: LeaseState, of tenure: SimulatedTenure, _ world: World, _ now: MonotonicTime) {
        let event: LeaseNotification.Event
        switch state {
        case .held(let until): event = .held(until: validityEnd(until, world, now))
        case .ending(.revoked, let until, _): event = .ending(.revoked, until: validityEnd(until, world, now))
        case .lost(.expired): event = .ended(.expired)
        case .lost(.claimUnknown): event = .unknown
        default: return
        }
        world.history.record(
            LeaseNotification(
                client: number, receivedAt: world.now, name: tenure.name, token: tenure.token,
                claim: tenure.details.claim,
                event: event))
    }

    private func validityEnd(_ until: MonotonicTime, _ world: World, _ now: MonotonicTime) -> UInt64 {
        until > now ? trueTime(of: until, world) : 0
    }
}

extension ClientCore {
    fileprivate mutating func perform(
        _ makeRequest: (inout ClientCore) throws(SubmissionError) -> RequestHandle?
    ) throws(SubmissionError) -> RequestHandle? {
        try makeRequest(&self)
    }
}

extension Outcome {
    /// The outcome of the log entry, without the note that a node adds to its response.
    var ofEntry: Outcome { if case .refused(.ended(let reason, _)) = self { .refused(.ended(reason)) } else { self } }
}
