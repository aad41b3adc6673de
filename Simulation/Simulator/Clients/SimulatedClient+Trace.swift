import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire

/// What a trace shows of a client.
extension SimulatedClient {
    struct TracedRequest {
        var handle: RequestHandle
        var description: String
    }

    var tracedRequests: [TracedRequest] {
        callsInFlight.map { TracedRequest(handle: $0.handle, description: $0.description) }
    }

    static func describe(_ result: RequestResult) -> String {
        switch result {
        case .unknown: "unknown result"
        case .notDone(.declined(let error)): "no effect: \(error.code)"
        case .notDone(.refused(let refusal)): "no effect: \(refusal.code)"
        case .notDone: "no effect"
        case .done(.acquired(let acquired)): Operation.Output.describe(acquired.status)
        case .done(.outcome(let outcome)): Operation.Output.describe(outcome)
        case .done(.lease(let answer)): Operation.Output.describe(answer.lease) + ", at index \(answer.metadata.index)"
        case .done: "done"
        }
    }
}
