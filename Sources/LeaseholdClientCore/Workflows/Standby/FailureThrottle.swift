package import LeaseholdBase

/// Limits how often a client that keeps retrying logs its failures.
///
/// The first failure is always logged. A later failure is logged if ten seconds have passed since the last logged one,
/// or a minute if both have the same error code.
package struct FailureThrottle: Sendable {
    private var last: (code: ErrorCode, time: MonotonicTime)?

    package init() {}

    package mutating func allow(_ code: ErrorCode, now: MonotonicTime) -> Bool {
        if let last, now - last.time < .seconds(last.code == code ? 60 : 10) { return false }
        last = (code, now)
        return true
    }
}
