internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// Reports the peer address of the leader. Without a leader the address is empty, as in Consul.
struct ConsulLeaderCall: HTTPCall {
    var channel: CallChannel

    mutating func handle(_ event: CallEvent, _ core: inout ClientCore, now: MonotonicTime) throws(HTTPError) -> CallStep
    {
        switch event {
        case .begin:
            try channel.submit(&core) { (core, timeout) throws(SubmissionError) in
                try core.getStatus(timeout: min(timeout, HTTPLimits.leaderlessWait), now: now)
            }
        case .result(.done(.status(let status))):
            let leader = status.members.first { $0.node == status.leader }
            return .respond(HTTPResponse(.string(leader?.peerAddress ?? "")))
        case .result: return .respond(HTTPResponse(.string("")))
        case .watch, .timer, .leaderLost: break
        }
        return .wait
    }
}
