import LeaseholdBase

/// What a body has thrown. It has no room for the error's message, which can contain secrets.
package struct WorkError: Hashable, Sendable {
    package let typeName: String
    /// Whether the error only says that the work was cancelled, or has lost a lease.
    package let reportsInterruption: Bool

    package init(typeName: String, reportsInterruption: Bool) {
        self.typeName = typeName
        self.reportsInterruption = reportsInterruption
    }
}

/// The reason with which a lease is released after its work.
extension TenureValidity {
    /// Sets ``failureReason`` after the work has returned. Work that returns without an error or a stop needs no call.
    ///
    /// Work that obeys a stop has not failed. A job is the exception, because its occurrence is still not done.
    /// - Parameter wasStopped: Whether the work was asked to stop, under this lease or another one that it holds.
    package mutating func recordEndOfWork(error: WorkError?, wasStopped: Bool, isJob: Bool) {
        if isHung || overdue?.reason == .hung {
            failureReason = "the work has hung"
        } else if let error, !(wasStopped && error.reportsInterruption) {
            failureReason = error.typeName
        } else if wasStopped, isJob {
            failureReason = "stopped: \(causeOfStop)"
        }
    }

    private var causeOfStop: String {
        if case .revoked = pendingEndReason ?? endReason { return "the lease was revoked" }
        if stopRequest?.isByClose == true { return "the client was closed" }
        if resignation != nil { return "the work gave up the lease" }
        // A loss also requests a stop, so only a lease that is still held was stopped by its caller.
        let isLost = endReason != nil || wasSeenExpired
        return isLost ? "the lease was lost" : "the call was cancelled"
    }
}
