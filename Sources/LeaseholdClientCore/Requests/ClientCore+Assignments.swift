import LeaseModel
package import LeaseholdBase
package import LeaseholdWire

/// Reads of partition groups.
extension ClientCore {
    /// Reads the assignment of a partition group from any node whose state is at most one second old.
    ///
    /// If the request has the current version, the read waits for another one. At the end of the wait, it completes
    /// with ``AssignmentResponse/Content/unchanged``.
    /// - Parameter timeout: How long no node may answer, before and during the wait.
    package mutating func getAssignment(
        _ request: AssignmentRequest, wait: Nanoseconds = .zero, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        guard (1...GroupLeaseName.maxGroupBytes).contains(request.group.utf8.count) else {
            throw .invalid(.nameInvalid)
        }
        let index = try submit(.assignment, .assignment, timeout: timeout, now: now)
        requests[index].allowsStale = true
        (requests[index].responseTimeout, requests[index].waitEndsAt) = (requests[index].deadline - now, now + wait)
        request.encode(into: &requests[index].body)
        return requests.handle(index)
    }

    /// Handles a node's answer. While the read waits, its attempt stays unresolved, because a notice may follow.
    mutating func handleAssignment(_ response: AssignmentResponse, of index: Int, isNewest: Bool) {
        switch response.content {
        case .notice: if requests[index].phase == .awaitingNotice { requests.makeReady(index) }
        case .unchanged where context.now < requests[index].waitEndsAt:
            guard isNewest else { return }
            let askAgainAt = Swift.min(requests[index].waitEndsAt, nextFollowTime)
            (requests[index].deadline, requests[index].failures) = (askAgainAt + requests[index].responseTimeout, 0)
            // A node that has redirected the read may have caught up by then, and a forwarded read gets no notice.
            (requests[index].allowsStale, requests[index].redirects) = (true, 0)
            requests.awaitNotice(index, until: askAgainAt)
        case .unchanged, .worker, .group: complete(index, with: .done(.assignment(response)))
        }
    }
}
