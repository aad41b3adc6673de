package import LeaseModel
package import LeaseholdBase

/// Why a release did not confirm that the claim has ended.
package enum ReleaseFailure: Hashable, Sendable {
    /// The release could not be submitted.
    case notSubmitted(SubmissionError)
    /// The release was not done.
    case notDone(NotDone)
    /// The cluster refused the release.
    case refused(LeaseError)
    /// The release may have taken effect, or may still do so.
    case unknown
    /// The node sent an answer that does not belong to a release. The outcome is unknown.
    case unexpectedAnswer
    /// The client ended before it had room for the release.
    case neverSent

    /// Interprets the result of a release. Nil if the claim has ended.
    package init?(_ result: RequestResult) {
        switch result {
        case .notDone(let reason): self = .notDone(reason)
        case .unknown: self = .unknown
        case .done(.outcome(.released)), .done(.outcome(.refused(.ended))): return nil
        case .done(.outcome(.refused(let error))): self = .refused(error)
        case .done: self = .unexpectedAnswer
        }
    }
}

extension TenureRegistry {
    package struct SentRelease {
        /// The core's request.
        package let request: RequestHandle
        /// The tenure that is released.
        package let tenure: Tenure
    }

    /// A failed release that no caller waits for.
    package struct FailedRelease {
        /// The tenure that was released.
        package let tenure: Tenure
        package let failure: ReleaseFailure
        /// Whether a caller waited for the release, and was then cancelled.
        package let wasAwaited: Bool
    }

    /// Releases a tenure for a caller that waits for the answer. Call ``TenureValidity/finish(_:isReleased:)`` first.
    /// - Parameter timeout: A release that records a success may take longer: see ``FinalWrite``.
    package mutating func release(
        _ tenure: Tenure, timeout: Nanoseconds?, _ core: inout ClientCore, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        try send(tenure, timeout: timeout, waiting: .caller, &core, now: now)
    }

    /// Records that the caller of a release was cancelled. The release continues.
    package mutating func abandonWait(for request: RequestHandle) {
        guard let slot = slot(of: request) else { return }
        releases[slot]?.waiting = .callerGone
    }

    /// Releases a tenure without a waiting caller. Call ``TenureValidity/finish(_:isReleased:)`` first.
    ///
    /// While the client drains or stops, a release that exceeds the limit on requests is queued: the client may hold
    /// more leases than it can release at once.
    /// - Returns: The release, if it was submitted now.
    @discardableResult
    package mutating func releaseUnawaited(
        _ tenure: Tenure, _ core: inout ClientCore, now: MonotonicTime
    ) -> SentRelease? {
        do throws(SubmissionError) {
            let timeout = isStopping ? max(core.configuration.requestTimeout, CleanupTimer.releaseTimeout) : nil
            let request = try send(tenure, timeout: timeout, waiting: .nobody, &core, now: now)
            return SentRelease(request: request, tenure: tenure)
        } catch {
            if error == .tooManyRequests, isDraining || isStopping {
                queuedReleases.append(tenure)
            } else {
                recordFailure(of: tenure, .notSubmitted(error))
            }
            return nil
        }
    }

    /// Releases a lease that this client counts as lost, because the cluster may still count it as held.
    ///
    /// Nobody waits for the answer, and a failure is not reported: the lease expires in any case.
    package mutating func releaseLost(_ tenure: Tenure, _ core: inout ClientCore, now: MonotonicTime) {
        do throws(SubmissionError) {
            lateReleases.append(try Self.submitRelease(of: tenure, timeout: nil, &core, now: now))
        } catch { core.limitRenewal(of: tenure.lease, until: now, now: now) }
    }

    /// Whether the release of a tenure is queued or sent, and not answered yet.
    /// - Complexity: O(requests)
    package func isReleasing(_ tenure: Tenure) -> Bool {
        releases.contains { release in release?.tenure.lease == tenure.lease }
            || queuedReleases.contains { queued in queued.lease == tenure.lease }
    }

    private mutating func send(
        _ tenure: Tenure, timeout: Nanoseconds?, waiting: Waiting, _ core: inout ClientCore, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        let request: RequestHandle
        do throws(SubmissionError) {
            request = try Self.submitRelease(of: tenure, timeout: timeout, &core, now: now)
        } catch {
            // The release could not be submitted. Stop renewing the unused lease, so that it expires and other clients
            // get it soon.
            core.limitRenewal(of: tenure.lease, until: now, now: now)
            throw error
        }
        let slot = Int(request.slot)
        while releases.count <= slot { releases.append(nil) }
        releases[slot] = Release(request: request, tenure: tenure, waiting: waiting)
        return request
    }

    private static func submitRelease(
        of tenure: Tenure, timeout: Nanoseconds?, _ core: inout ClientCore, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        let (hasSucceeded, failureReason, heldUntil) = tenure.withValidity { validity, _ in
            (validity.recordsSuccess, validity.failureReason, validity.heldUntil)
        }
        var timeout = timeout ?? core.configuration.requestTimeout
        if hasSucceeded { timeout = FinalWrite.timeout(atLeast: timeout, heldUntil: heldUntil, now: now) }
        let request = try core.release(
            tenure.lease, hasSucceeded: hasSucceeded, failureReason: failureReason, timeout: timeout, now: now)
        if let request { return request }
        // The core has lost the lease, but the cluster may still count the claim as held, so release the claim by its
        // ID. Do that only in the cluster that granted it. Another cluster would not know the claim, or would use its
        // ID for a different claim.
        guard core.clusterID == tenure.details.clusterID || tenure.details.clusterID == .uninitialized else {
            throw .invalid(.ended(.restored))
        }
        let claim = ClaimReference(id: tenure.details.claim, name: tenure.details.name)
        return try core.release(
            claim, hasSucceeded: hasSucceeded, failureReason: failureReason, timeout: timeout, now: now)
    }

    private func slot(of request: RequestHandle) -> Int? {
        let slot = Int(request.slot)
        guard slot < releases.count, releases[slot]?.request == request else { return nil }
        return slot
    }

    /// Handles the completion of a request. Requests that release no tenure are ignored.
    package mutating func handleCompletion(of request: RequestHandle, _ result: RequestResult) {
        if let index = lateReleases.firstIndex(of: request) { lateReleases.remove(at: index) }
        guard let slot = slot(of: request), let release = releases[slot] else { return }
        releases[slot] = nil
        if let failure = ReleaseFailure(result) { recordFailure(of: release, failure) }
    }

    mutating func recordFailure(of release: Release, _ failure: ReleaseFailure) {
        switch release.waiting {
        case .nobody: recordFailure(of: release.tenure, failure)
        case .caller: break
        case .callerGone: recordFailure(of: release.tenure, failure, wasAwaited: true)
        }
    }

    mutating func recordFailure(of tenure: Tenure, _ failure: ReleaseFailure, wasAwaited: Bool = false) {
        failures.append(FailedRelease(tenure: tenure, failure: failure, wasAwaited: wasAwaited))
    }

    /// Returns the failed releases since the last call.
    package mutating func takeFailures() -> [FailedRelease] {
        guard !failures.isEmpty else { return [] }
        defer { failures = [] }
        return failures
    }
}

extension TenureRegistry.FailedRelease: Sendable where Tenure: Sendable {}
extension TenureRegistry.SentRelease: Sendable where Tenure: Sendable {}
