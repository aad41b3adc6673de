import LeaseholdBase
import LeaseholdClientCore
import LeaseholdReplica
import Raft

/// The last recorded state of a process, so that only changes are recorded.
struct TracedState {
    var startCount = 0
    var role: RaftRole?
    var term = Term.zero
    var commit = LogIndex.zero
    var holdings: [SimulatedClient.HeldLeaseName] = []
    var requests: [SimulatedClient.TracedRequest] = []
}

/// Faults that a phase or a process adds by itself. They are not in the plan, but the timeline must show them.
extension World {
    /// Above the number of any fault in a plan.
    private static let firstAddedFault: UInt64 = 2_000_000

    /// Marks a fault that is over at once, or whose duration the lane of its process shows.
    func markFault(of process: SimulatedProcess, _ text: @autoclosure () -> String) {
        record(.faultBegan, process.processIndex, value: Self.firstAddedFault) { "\(process.label) \(text())" }
        record(.faultEnded, process.processIndex, value: Self.firstAddedFault)
    }

    /// Marks a fault that lasts until ``markRepair(of:)``.
    func markLastingFault(of process: SimulatedProcess, _ text: @autoclosure () -> String) {
        record(.faultBegan, process.processIndex, value: lastingFaultNumber(process)) { "\(process.label) \(text())" }
    }

    /// Marks the end of all lasting faults of a process.
    func markRepair(of process: SimulatedProcess) {
        record(.faultEnded, process.processIndex, value: lastingFaultNumber(process))
    }

    private func lastingFaultNumber(_ process: SimulatedProcess) -> UInt64 {
        Self.firstAddedFault + 1 + UInt64(process.processIndex)
    }
}

extension World {
    /// Records changes of a process since its last turn.
    func recordState(of process: SimulatedProcess) {
        guard let recorder, process.isUp else { return }
        var state = recorder.state(of: process.processIndex)
        if state.startCount != process.startCount { state = TracedState(startCount: process.startCount) }
        if let node = process as? SimulatedNode { recordChanges(of: node, &state) }
        if let client = process as? SimulatedClient { recordChanges(of: client, &state) }
        recorder.setState(state, of: process.processIndex)
    }

    private func recordChanges(of node: SimulatedNode, _ state: inout TracedState) {
        guard let raft = node.running?.replica.raft else { return }
        let (role, term, commit) = (raft.currentRole, raft.term, raft.commitIndex)
        if state.role != role || state.term != term {
            record(.role, node.processIndex, value: term.rawValue) { "\(role)" }
            (state.role, state.term) = (role, term)
        }
        if commit > state.commit {
            record(.committed, node.processIndex, value: commit.rawValue)
            state.commit = commit
        }
    }

    private func recordChanges(of client: SimulatedClient, _ state: inout TracedState) {
        let (holds, requests) = (client.holdings, client.tracedRequests)
        for old in state.holdings where !holds.contains(where: { $0.name == old.name && $0.token == old.token }) {
            record(.endsHold, client.processIndex, value: old.token.rawValue) { old.name }
        }
        for holding in holds {
            let old = state.holdings.first { $0.name == holding.name && $0.token == holding.token }
            if old == nil { record(.holds, client.processIndex, value: holding.token.rawValue) { holding.name } }
            if old?.validUntil != holding.validUntil {
                let until = client.clock.trueTime(of: holding.validUntil, after: now)
                record(.extendsHold, client.processIndex, value: until) { holding.name }
            }
        }
        for request in requests where !state.requests.contains(where: { $0.handle == request.handle }) {
            record(.client, client.processIndex) { "requests \(request.description)" }
        }
        (state.holdings, state.requests) = (holds, requests)
    }
}
