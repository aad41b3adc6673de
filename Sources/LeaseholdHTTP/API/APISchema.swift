internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdReports
internal import LeaseholdWire

/// The named schemas of the OpenAPI description. `test_openapi.py` compares them with real responses.
enum APISchema: String, CaseIterable {
    case leaseName, claimID, token, decimal, clusterID, capacity, validity
    case endReason, failureReason, leaseEventKind, problemCode, errorCode, errorClass
    case claimReference, renewalResult, watchLine
    case grant, renewal, waitingClaim, renewalBatch
    case releaseResult, transferResult, cancelResult, updateResult, revokeResult, tokenStatus
    case holder, lockDelay, waiter, lease, listedLease, leasePage, member, memberPage, tenure, history
    case pause, revocation, workResult, runningJob
    case record, recordPage, recordVersion, leaseEvent, recordEvent
    case completion, jobSuccess, jobFailure, job, jobPage, forgetResult
    case worker, partition, partitionGroup, assignment
    case cluster, clusterStatus, automation, node, problem, error

    var name: String { Self.typeName(rawValue) }

    /// Capitalizes a name that begins with a lowercase ASCII letter.
    static func typeName(_ name: String) -> String {
        var bytes = Array(name.utf8)
        bytes[0] -= UInt8(ascii: "a") - UInt8(ascii: "A")
        return String(decoding: bytes, as: UTF8.self)
    }

    var definition: JSONSchema {
        switch self {
        case .leaseName:
            .matching(#"^[^\x00-\x1F\x7F-\x9F]+$"#).adding("minLength", .number(1)).adding(
                "maxLength", .number(Limits.nameBytes))
        case .claimID: .matching("^c[1-9][0-9]{0,19}$").described("Identifies a claim, to renew or release it")
        case .token: .matching("^[1-9][0-9]{0,19}$").described("A fencing token. Compare it as a number of 64 bits")
        case .decimal: .matching("^[0-9]{1,20}$").described("A number of 64 bits")
        case .clusterID: .matching("^[0-9a-f]{32}$")
        case .capacity: .anyOf([.integer(in: 1...Int(Limits.shared) - 1), .extensibleEnum(["shared", "unlimited"])])
        case .validity: .integer.described("Milliseconds. Add them to the time at which you sent the request")

        case .endReason: .extensibleEnum(Self.endReasons)
        case .failureReason: .extensibleEnum(["failed"] + EndReason.allCases.filter { $0 != .released }.map(\.code))
        case .leaseEventKind: .extensibleEnum(["queued", "granted", "updated", "resync_required"] + Self.endReasons)
        case .problemCode: .extensibleEnum(ProblemCode.allCases.map(\.rawValue))
        case .errorCode: Self.errorCodes
        case .errorClass: .extensibleEnum(ErrorClass.allCases.map(\.name))

        case .claimReference: .object(["name": .one(.leaseName), "claim": .one(.claimID)]).withoutOtherKeys
        case .renewalResult: .anyOf([.one(.renewal), .one(.waitingClaim), .one(.error)])
        case .watchLine: .anyOf([.one(.leaseEvent), .one(.recordEvent), .one(.error)])

        case .grant: .object(Self.heldKeys, ["holder": .string, "record": .nullable(.record)])
        case .renewal: .object(Self.heldKeys, optional: ["record": .nullable(.record)])
        case .waitingClaim: .object(["name": .one(.leaseName), "claim": .one(.claimID), "position": .integer])
        case .renewalBatch: .object(["claims": .list(.renewalResult)])
        case .releaseResult:
            .object([
                "name": .one(.leaseName), "claim": .one(.claimID), "released": .boolean,
                "reason": .nullable(.endReason),
            ])
        case .transferResult: .object(["name": .one(.leaseName), "claim": .one(.claimID), "token": .one(.token)])
        case .cancelResult: .object(["name": .one(.leaseName), "cancelled": .boolean])
        case .updateResult: .object(["name": .one(.leaseName), "claim": .one(.claimID)])
        case .revokeResult:
            .object(["name": .one(.leaseName), "claim": .one(.claimID), "ended": .boolean, "remaining_ms": .integer])
        case .tokenStatus:
            .object([
                "name": .one(.leaseName), "token": .one(.token), "current": .boolean,
                "valid_ms_from_request": .one(.validity), "capacity": .one(.capacity),
                "newest": .one(.token), "index": .integer,
            ])

        case .lockDelay:
            .object(["claim": .one(.claimID), "token": .one(.token), "holder": .string, "remaining_ms": .integer])
        case .holder:
            .object(
                Self.holderKeys, ["capacity": .one(.capacity)], Self.detailKeys, optional: ["value_base64": .string])
        case .revocation: .object(["by": .string, "note": .string.orNull])
        case .pause:
            .object([
                "prefix": .one(.leaseName), "by": .string, "note": .string.orNull, "paused_at_ms": .integer,
                "remaining_ms": .integer.orNull,
            ])
        case .workResult: .extensibleEnum(WorkResult.allCases.map(\.rawValue))
        case .waiter:
            .object([
                "claim": .one(.claimID), "holder": .string, "capacity": .one(.capacity), "remaining_ms": .integer,
                "waited_ms": .integer.orNull,
            ])
        case .lease:
            .object(
                Self.leaseKeys, ["last_success": .nullable(.completion), "next": .nullable(.claimID)],
                optional: ["staleness_ms": .integer, "queue": .list(.waiter)])
        case .listedLease: .object(Self.leaseKeys, optional: ["staleness_ms": .integer])
        case .leasePage: .object(["leases": .list(.listedLease), "next": .nullable(.leaseName)])
        case .member: .object(Self.holderKeys, optional: ["staleness_ms": .integer, "value_base64": .string])
        case .memberPage: .object(["members": .list(.member), "next": .nullable(.claimID)])
        case .tenure:
            .object(
                Self.endKeys,
                [
                    "token": .one(.token), "claim": .one(.claimID), "holder": .string, "identity": .string.orNull,
                    "granted_at_ms": .integer, "ended_at_ms": .integer, "duration_ms": .integer,
                    "renewed_at_ms": .integer.orNull, "without_leader_ms": .integer, "reason": .one(.endReason),
                    "occurrence": .string.orNull, "result": .nullable(.workResult), "failure_reason": .string.orNull,
                ])
        case .history: .object(["tenures": .list(.tenure)])

        case .record:
            .object(
                [
                    "name": .one(.leaseName), "version": .one(.decimal), "created_version": .one(.decimal),
                    "bytes": .integer, "ttl_ms": .integer.orNull, "content": .string.orNull,
                ], optional: ["content_base64": .string])
        case .recordPage: .object(["records": .list(.record), "next": .nullable(.leaseName)])
        case .recordVersion: .object(["name": .one(.leaseName), "version": .one(.decimal)])
        case .leaseEvent:
            .object(
                Self.endKeys,
                [
                    "position": .string, "event": .one(.leaseEventKind), "name": .nullable(.leaseName),
                    "claim": .nullable(.claimID), "token": .nullable(.token), "holder": .string.orNull,
                    "value": .string.orNull, "time_ms": .integer.orNull,
                ], optional: ["value_base64": .string])
        case .recordEvent:
            .object([
                "position": .string, "event": .extensibleEnum(["record_created", "record_written", "record_deleted"]),
                "name": .one(.leaseName), "record": .one(.record), "time_ms": .integer,
            ])

        case .completion: .object(Self.runKeys)
        case .jobSuccess: .object(Self.runKeys, Self.endedRunKeys)
        case .jobFailure:
            .object(
                Self.runKeys, Self.endedRunKeys, ["reason": .one(.failureReason), "failure_reason": .string.orNull])
        case .runningJob:
            .object(
                ["holder": .string, "token": .one(.token), "claim": .one(.claimID), "forced": .boolean], Self.detailKeys
            )
        case .job:
            .object([
                "name": .one(.leaseName), "period_ms": .integer.orNull, "overdue": .boolean, "failing": .boolean,
                "missed": .boolean, "next_run_at_ms": .integer.orNull,
                "done": .string.inArray, "last_success": .nullable(.jobSuccess), "last_failure": .nullable(.jobFailure),
                "unrepaired": .string.inArray, "running": .nullable(.runningJob), "pauses": .list(.pause),
            ])
        case .jobPage: .object(["jobs": .list(.job), "next": .nullable(.leaseName)])
        case .forgetResult: .object(["name": .one(.leaseName)])

        case .worker:
            .object([
                "worker": .one(.decimal), "holder": .string, "registered": .boolean,
                "state": .extensibleEnum(["active", "waiting", "silent", "leaving"]), "owned_count": .integer,
                "declined_count": .integer,
            ])
        case .partition:
            .object([
                "partition": .integer, "state": .extensibleEnum(["owned", "moving", "unowned", "failing"]),
                "owner": .nullable(.decimal), "token": .nullable(.token), "target": .nullable(.decimal),
                "declines": .integer,
            ])
        case .partitionGroup:
            .object([
                "name": .one(.leaseName), "workers": .list(.worker), "partitions": .list(.partition),
                "version": .one(.decimal), "index": .integer,
            ])
        case .assignment:
            .object([
                "name": .one(.leaseName), "assigned": .integer.inArray, "workers_version": .one(.decimal),
                "roll_call": .one(.decimal), "version": .one(.decimal), "index": .integer,
            ])

        case .cluster:
            .object([
                "cluster": .one(.clusterID), "log_time": .one(.decimal), "has_leader": .boolean,
                "predecessor": .nullable(.clusterID), "outage": .string.orNull,
            ])
        case .clusterStatus:
            .object([
                "cluster": .one(.clusterID), "quorum": .boolean, "leader": .integer.orNull, "voters": .integer,
                "failures_tolerated": .integer.orNull, "declared": .integer.orNull,
                "automation": .nullable(.automation), "level_available": .integer.orNull, "nodes": .list(.node),
                "quarantine_ms": .integer, "pauses": .list(.pause), "problems": .list(.problem),
            ])
        case .automation:
            .object(["state": .extensibleEnum(["idle", "working", "waiting", "paused"]), "message": .string])
        case .node:
            .object([
                "id": .integer,
                "role": .extensibleEnum(["leader", "follower", "candidate", "learner", "unreachable", "unknown"]),
                "term": .integer.orNull, "leader": .integer.orNull, "last": .integer.orNull, "commit": .integer.orNull,
                "applied": .integer.orNull, "pid": .integer.orNull, "client_address": .string, "peer_address": .string,
                "digest": .string.orNull, "clock": .extensibleEnum(["normal", "fast", "slow", "unknown"]).orNull,
                "version": .string.orNull, "build_commit": .string.orNull, "level": .integer.orNull,
                "level_known": .integer.orNull, "staleness_ms": .integer.orNull, "heartbeat_ms": .integer.orNull,
                "election_timeout_ms": .integer.orNull,
                "protection": .extensibleEnum(["tls", "migration", "local", "unprotected"]).orNull,
                "certificate_days": .integer.orNull, "certificate_expires_soon": .boolean,
                "certificate_invalid": .string.orNull, "plaintext_connections": .integer.orNull,
                "disk": .extensibleEnum(["normal", "low"]).orNull,
            ])
        case .problem:
            .object(["code": .one(.problemCode), "node": .integer.orNull, "cause": .string, "next_step": .string])
        case .error:
            .object(
                ["error": .one(.errorCode), "class": .one(.errorClass), "message": .string],
                optional: [
                    "name": .one(.leaseName), "holder": .string.orNull, "token": .nullable(.decimal),
                    "by": .string.orNull, "note": .string.orNull, "prefix": .one(.leaseName), "paused_at_ms": .integer,
                    "remaining_ms": .integer.orNull, "reason": .one(.endReason), "version": .one(.decimal),
                    "partition_count": .integer, "occurrence": .string, "attempts": .integer, "largest": .string,
                    "claim": .matching("^c[0-9]{1,20}$"),
                    "granted_at_ms": .integer, "ended_at_ms": .integer, "newest": .nullable(.token),
                    "has_leader": .boolean, "predecessor": .nullable(.clusterID),
                ])
        }
    }

    private static let heldKeys: JSONSchema.Keys = [
        "name": .one(.leaseName), "claim": .one(.claimID), "token": .one(.token), "ttl_ms": .integer,
        "valid_ms_from_request": .one(.validity),
    ]
    private static let holderKeys: JSONSchema.Keys = [
        "claim": .one(.claimID), "token": .one(.token), "holder": .string, "value": .string.orNull,
        "remaining_ms": .integer,
    ]
    private static let leaseKeys: JSONSchema.Keys = [
        "name": .one(.leaseName), "capacity": .one(.capacity), "holders": .list(.holder),
        "lock_delays": .list(.lockDelay), "waiter_count": .integer, "record_version": .nullable(.decimal),
        "pauses": .list(.pause), "index": .integer,
    ]
    private static let detailKeys: JSONSchema.Keys = [
        "identity": .string.orNull, "occurrence": .string.orNull, "granted_at_ms": .integer.orNull,
        "duration_ms": .integer.orNull, "revocation": .nullable(.revocation),
    ]
    private static let endedRunKeys: JSONSchema.Keys = [
        "forced": .boolean, "by": .string.orNull, "note": .string.orNull,
    ]
    private static let runKeys: JSONSchema.Keys = [
        "occurrence": .string, "holder": .string, "token": .one(.token), "claim": .one(.claimID),
        "granted_at_ms": .integer, "ended_at_ms": .integer,
    ]
    private static let endKeys: JSONSchema.Keys = [
        "by": .string.orNull, "note": .string.orNull, "successor": .nullable(.claimID), "succeeded": .boolean,
    ]

    private static var endReasons: [String] { EndReason.allCases.map(\.code) }

    private static var errorCodes: JSONSchema {
        let codes = ErrorCode.allCases.compactMap { code in code.traits.httpStatus.map { (code: code, status: $0) } }
        let rows = codes.map { "| \($0.code.rawValue) | \($0.code.errorClass.name) | \($0.status) |\n" }
        return .extensibleEnum(codes.map(\.code.rawValue)).described(
            "| Code | Class | Status |\n|---|---|---|\n" + rows.joined())
    }
}
