package import LeaseholdBase

/// Decides which failures of a client that keeps trying are logged: the first one, another code at most every ten
/// seconds, and a lasting one every minute.
package struct FailureThrottle: Sendable {
    private var last: (code: ErrorCode, time: MonotonicTime)?

    package init() {}

    package mutating func allow(_ code: ErrorCode, now: MonotonicTime) -> Bool {
        if let last, now - last.time < .seconds(last.code == code ? 60 : 10) { return false }
        last = (code, now)
        return true
    }
}
