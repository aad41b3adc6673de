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
        let index = try submit(.assignment, asking: .assignment, of: .anyNode, timeout: timeout, now: now) {
            request.encode(into: &$0)
        }
        requests[index].longPoll = LongPoll(beganAt: now, endsAt: now + wait)
        return requests.handle(index)
    }

    /// Handles a node's answer. While the read waits, its attempt stays unresolved, because a notice may follow.
    mutating func handleAssignment(_ response: AssignmentResponse, of request: RequestIndex, isNewest: Bool) {
        guard let poll = requests[request].longPoll else { return assertionFailure("an assignment is a long poll") }
        switch response.content {
        case .notice: if requests[request].phase == .awaitingNotice { requests.makeReady(request) }
        case .unchanged where context.now < poll.endsAt:
            guard isNewest else { return }
            // A node that has redirected the read may have caught up by the next attempt, and a forwarded read gets no notice.
            requests[request].forgetRedirects()
            let askAgainAt = Swift.min(poll.endsAt, nextFollowTime)
            requests.awaitNotice(request, until: askAgainAt, deadline: askAgainAt + requests[request].lifecycle.timeout)
        case .unchanged, .worker, .group: complete(request, with: .done(.assignment(response)))
        }
    }
}
