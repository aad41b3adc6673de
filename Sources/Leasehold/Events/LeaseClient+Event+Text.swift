internal import LeaseholdBase

extension LeaseClient.Event: CustomStringConvertible {
    /// A stable name for logs and metrics, such as `lease_lost`.
    public var name: String {
        switch self {
        case .acquired: "lease_acquired"
        case .registered: "member_registered"
        case .acquireFailed: "acquire_failed"
        case .renewed: "lease_renewed"
        case .atRisk: "lease_at_risk"
        case .ending: "lease_ending"
        case .dropped: "lease_dropped"
        case .leftAtClose: "lease_left_at_close"
        case .waitingForOwnLease: "waiting_for_own_lease"
        case .lost(let loss): loss.reason == .released ? "lease_released" : "lease_lost"
        case .bodyFailed: "body_failed"
        case .bodyOverdue: "body_overdue"
        case .bodyStillRunning: "body_still_running"
        case .releaseFailed: "release_failed"
        case .successDelayed: "success_delayed"
        case .successNotRecorded: "success_not_recorded"
        case .requestCompleted: "request_completed"
        case .connected: "connected"
        case .disconnected: "disconnected"
        case .connectFailed: "connect_failed"
        case .identityExpires: "identity_expires"
        case .fileUnusable: "file_unusable"
        case .clusterChanged: "cluster_changed"
        case .eventsDropped: "events_dropped"
        }
    }

    /// How important the event is.
    public var level: Level {
        switch self {
        case .renewed, .requestCompleted: .trace
        case .connected, .disconnected, .connectFailed: .debug
        case .acquired, .registered: .info
        case .lost(let loss):
            switch loss.reason {
            case .released, .transferred: .info
            default: .error
            }
        case .ending: .notice
        case .acquireFailed, .atRisk, .dropped, .waitingForOwnLease, .releaseFailed, .clusterChanged, .eventsDropped,
            .identityExpires, .fileUnusable, .bodyFailed, .bodyOverdue, .successDelayed, .successNotRecorded,
            .leftAtClose:
            .warning
        case .bodyStillRunning: .error
        }
    }

    /// A sentence for people, on one line. Controls in names are escaped.
    public var description: String { printable(sentence) }

    private var sentence: String {
        switch self {
        case .acquired(let name, let token): "acquired lease '\(name)' with token \(token)"
        case .registered(let name, let claim, _, _): "registered under '\(name)' as claim \(claim)"
        case .acquireFailed(let name, let error, let delay):
            "could not acquire lease '\(name)', trying again in \(formatRemaining(Nanoseconds(delay))): \(error)"
        case .renewed(let name, _, let remaining): "renewed lease '\(name)' for \(remaining)"
        case .atRisk(let name, _, let remaining):
            "could not renew lease '\(name)', which is held for another \(remaining); trying again"
        case .ending(let name, _, let reason, let remaining): "lease '\(name)' ends in \(remaining): \(reason)"
        case .dropped(let name, _, _):
            "lease '\(name)' was dropped without a release, and is renewed until the client closes: use withLease"
        case .leftAtClose(let name, _, let remaining):
            "the client has closed, so lease '\(name)' is no longer renewed, and expires in "
                + "\(formatRemaining(Nanoseconds(remaining))): call release when its work has ended"
        case .waitingForOwnLease(let name, let token):
            "waiting for lease '\(name)', which this client holds with token \(token): release it first"
        case .lost(let loss):
            loss.reason == .released
                ? "released lease '\(loss.name)' with token \(loss.token)" : loss.description
        case .bodyFailed(let name, _, let error, let delay?):
            "the work under lease '\(name)' failed, and begins again in \(delay): \(error)"
        case .bodyFailed(let name, _, let error, nil):
            "the work under lease '\(name)' failed while it was stopping: \(error)"
        case .bodyOverdue(let name, _, let time):
            "the work under lease '\(name)' is overdue: it has not returned \(formatRemaining(Nanoseconds(time))) after "
                + "it was asked to stop; the lease is renewed until it returns, unless a progressTimeout ends first"
        case .bodyStillRunning(let loss): "the work under a lost lease still runs: \(loss)"
        case .releaseFailed(let name, _, let error):
            "could not release lease '\(name)', so that others may have to wait until it expires: \(error)"
        case .successDelayed(let name, _):
            "job '\(name)' has succeeded, but the cluster has not recorded that yet; still trying"
        case .successNotRecorded(let name, _, let error):
            "job '\(name)' has succeeded, but this could not be recorded, so another machine may run it again: \(error)"
        case .requestCompleted(let request, let time, nil): "\(request.rawValue) completed in \(time)"
        case .requestCompleted(let request, let time, let error?): "\(request.rawValue) failed after \(time): \(error)"
        case .connected(let address): "connected to \(address)"
        case .disconnected(let address): "disconnected from \(address)"
        case .connectFailed(let address): "could not connect to \(address)"
        case .clusterChanged(let old, let new): "cluster \(old) was replaced by \(new)"
        case .identityExpires(let warning), .fileUnusable(let warning): warning
        case .eventsDropped(let count): "\(count) events were dropped, because their handler is too slow"
        }
    }

    /// The details of the event, for structured logs. Durations are in milliseconds.
    public var metadata: [String: String] {
        switch self {
        case .acquired(let name, let token), .waitingForOwnLease(let name, let token),
            .successDelayed(let name, let token):
            Self.lease(name, token)
        case .registered(let name, let claim, let token, let remaining):
            Self.lease(name, token, ["claim": "\(claim)", "remaining_ms": remaining.wholeMilliseconds])
        case .acquireFailed(let name, let error, let delay):
            ["lease": name, "code": error.code, "retry_after_ms": delay.wholeMilliseconds]
        case .renewed(let name, let token, let remaining), .atRisk(let name, let token, let remaining),
            .dropped(let name, let token, let remaining), .leftAtClose(let name, let token, let remaining):
            Self.lease(name, token, ["remaining_ms": remaining.wholeMilliseconds])
        case .ending(let name, let token, let reason, let remaining):
            Self.lease(name, token, ["reason": reason.code, "remaining_ms": remaining.wholeMilliseconds])
        case .lost(let loss), .bodyStillRunning(let loss):
            Self.lease(loss.name, loss.token, ["reason": loss.reason.code])
        case .bodyOverdue(let name, let token, let time):
            Self.lease(name, token, ["since_stop_ms": time.wholeMilliseconds])
        case .bodyFailed(let name, let token, let error, let delay):
            Self.lease(
                name, token, ["error": error, "retry_after_ms": delay?.wholeMilliseconds].compactMapValues { $0 })
        case .releaseFailed(let name, let token, let error), .successNotRecorded(let name, let token, let error):
            Self.lease(name, token, ["code": error.code])
        case .requestCompleted(let request, let time, let error):
            [
                "request": request.rawValue, "code": error?.code ?? "ok",
                "duration_ms": "\(Double(time.components.seconds) * 1e3 + Double(time.components.attoseconds) / 1e15)",
            ]
        case .connected(let address), .disconnected(let address), .connectFailed(let address): ["address": address]
        case .clusterChanged(let old, let new): ["from": old, "to": new]
        case .identityExpires(let warning), .fileUnusable(let warning): ["warning": warning]
        case .eventsDropped(let count): ["count": "\(count)"]
        }
    }

    private static func lease(
        _ name: String, _ token: Lease.Token, _ details: [String: String] = [:]
    ) -> [String: String] { details.merging(["lease": name, "token": token.description]) { first, _ in first } }

    /// The labels of the event in metrics. Unlike ``metadata``, they have few different values.
    public var dimensions: [(String, String)] {
        var dimensions = [("event", name)]
        switch self {
        case .requestCompleted(let request, _, let error):
            dimensions += [("request", request.rawValue), ("code", error?.code ?? "ok")]
        case .lost(let loss): dimensions.append(("reason", loss.reason.code))
        case .acquireFailed(_, let error, _), .releaseFailed(_, _, let error), .successNotRecorded(_, _, let error):
            dimensions.append(("code", error.code))
        default: break
        }
        return dimensions
    }

    /// How long a request took; nil for other events.
    public var duration: Duration? {
        if case .requestCompleted(_, let time, _) = self { return time }
        return nil
    }
}

extension TenureEndReason {
    /// A stable code for logs and metrics.
    public var code: String {
        switch self {
        case .expiredLocally: "expired_locally"
        case .processPaused: "process_paused"
        case .hung: "hung"
        case .dropped: "dropped"
        case .released: "released"
        case .expired: "expired"
        case .cancelled: "cancelled"
        case .revoked: "revoked"
        case .transferred: "transferred"
        case .restored: "restored"
        case .claimUnknown: "claim_unknown"
        case .unauthorized: "unauthorized"
        case .stopped: "stopped"
        }
    }
}

extension Duration {
    /// The duration in milliseconds, without fractions.
    fileprivate var wholeMilliseconds: String {
        "\(components.seconds * 1_000 + components.attoseconds / 1_000_000_000_000_000)"
    }
}
