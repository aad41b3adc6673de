internal import LeaseholdBase

/// A failed attempt to reach the leader. It explains why a lease was not renewed.
package struct AttemptFailure: Hashable, Sendable, CustomStringConvertible {
    /// A later case explains more: if two of three nodes are down, the answer of the third one is the cause.
    package enum Cause: Hashable, Comparable, Sendable {
        case unreachable
        /// A node answers, but it has refused the attempt or was too slow.
        case unconfirmed
        case noLeader

        /// A stable code for scripts, logs and metrics.
        package var code: String {
            switch self {
            case .unreachable: "unreachable"
            case .unconfirmed: "unconfirmed"
            case .noLeader: "no_leader"
            }
        }
    }

    /// The error of a request that has timed out on an open connection.
    static var timeoutError: String { "no answer in time" }

    package let cause: Cause
    package let address: String
    package let error: String

    package var description: String {
        let summary =
            switch cause {
            case .unreachable: "no node answered"
            case .unconfirmed: "the cluster was reachable, but confirmed nothing"
            case .noLeader: "the cluster had no leader"
            }
        return "\(summary) (last attempt at \(printable(address)): \(printable(error)))"
    }
}

extension ClientCore {
    /// Updates ``lastFailure``. The answer of a node counts until that node becomes unreachable too.
    mutating func recordFailure(_ cause: AttemptFailure.Cause, at endpoint: Int, _ error: String) {
        let address = connections.endpoints[endpoint].address
        if let last = lastFailure, cause < last.cause, cause != .unreachable || address != last.address { return }
        lastFailure = AttemptFailure(cause: cause, address: address, error: error)
    }

    /// Updates ``lastFailure`` after a node has said whether it knows a leader.
    mutating func recordLeaderKnown(_ isKnown: Bool, at endpoint: Int) {
        guard isKnown else { return recordFailure(.noLeader, at: endpoint, "the node knows no leader") }
        guard let last = lastFailure, last.cause != .unconfirmed else { return }
        guard last.address == connections.endpoints[endpoint].address else { return }
        lastFailure = nil
        // A leader that commits nothing still answers pings.
        if last.error == AttemptFailure.timeoutError { recordFailure(.unconfirmed, at: endpoint, last.error) }
    }
}
