package import Simulator

/// How a seed ended, including crashes and timeouts of its process.
package enum Outcome: String, Codable, CaseIterable, Sendable {
    case passed, safety, liveness, linearizability, determinism, crash, timeout, empty
    /// Ctrl-C was pressed before the end.
    case interrupted

    /// Converts the verdict of a run.
    package init(_ verdict: Verdict) {
        switch verdict {
        case .passed: self = .passed
        case .safety: self = .safety
        case .liveness: self = .liveness
        case .linearizability: self = .linearizability
        }
    }

    /// The exit status.
    package var exitCode: Int32 {
        switch self {
        case .passed: 0
        case .safety: 10
        case .liveness: 11
        case .linearizability: 12
        case .determinism: 13
        case .crash: 14
        case .timeout: 15
        case .empty: 16
        case .interrupted: 130
        }
    }

    /// The exit status of invalid input.
    package static let usageExitCode: Int32 = 1

    /// A fleet ends with the outcome of the highest severity.
    package var severity: Int {
        switch self {
        case .passed: 0
        case .interrupted: 1
        case .empty: 2
        case .timeout: 3
        case .liveness: 4
        case .determinism: 5
        case .crash: 6
        case .linearizability: 7
        case .safety: 8
        }
    }
}
