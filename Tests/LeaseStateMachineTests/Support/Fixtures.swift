import LeaseModel
import LeaseholdBase

/// Sample values in which every field is set.
enum Fixtures {
    static let header = RequestHeader(
        request: RequestID.of(0x0102_0304_0506_0708, 9), lowestUnanswered: RequestSequence(5),
        newestSeen: LogTime(77), identity: "who")

    static let commands: [Command] =
        [
            Command(
                header,
                .acquire(
                    Acquire(
                        name: "jobs/é", holder: "host:1", ttl: .seconds(15), value: [1, 2, 255], capacity: 3,
                        wait: .upTo(.seconds(2)), lockDelay: .seconds(4)))),
            Command(header, .acquire(Acquire(name: "n", holder: "h", ttl: .milliseconds(500)))),
            Command(header, .acquire(Acquire(name: "n", holder: "h", ttl: .seconds(1), wait: .forever))),
            Command(
                header,
                .acquire(
                    Acquire(
                        name: "n", holder: "h", ttl: .seconds(1), value: [7],
                        budget: BudgetRule(of: "é", .minAvailable(.percentage(75)), member: ClaimID(9))))),
            Command(
                header,
                .acquire(
                    Acquire(
                        name: "n", holder: "h", ttl: .seconds(1),
                        budget: BudgetRule(of: "s", .maxUnavailable(.count(.max)))))),
            .renew([]),
            .renew([
                Renewal(claimID: ClaimID(1)), Renewal(claimID: ClaimID(.max), name: "n", identity: "p"),
                Renewal(claimID: ClaimID(3), name: "longer name"),
            ]),
            .renew((1...40).map { Renewal(claimID: ClaimID($0)) }),
            Command(header, .release(ClaimReference(id: ClaimID(4), name: "n"))),
            Command(header, .release(ClaimReference(id: ClaimID(4)))),
            Command(header, .cancel(Cancel(target: RequestID.of(1, 2), name: "n"))),
            Command(header, .update(Update(claim: ClaimReference(id: ClaimID(4), name: "n"), value: [9, 8, 7]))),
            Command(header, .settings(SettingKey.allCases.map { SettingChange($0, 12) })),
            Command(
                header,
                .forceEnd(
                    ForcedEnd(
                        claim: ClaimReference(id: ClaimID(4), name: "n"), mode: .afterGrace(.seconds(3)), by: "é",
                        note: "why"))),
            Command(header, .forceEnd(ForcedEnd(claim: ClaimReference(id: ClaimID(4)), mode: .now, by: "a"))),
            Command(
                header,
                .transfer(LeaseTransfer(claim: ClaimReference(id: ClaimID(4), name: "n"), successor: ClaimID(7)))),
            Command(header, .quota(Quota(prefix: "jobs/", maxClaims: 9))),
            Command(header, .quota(Quota(prefix: "jobs/", maxClaims: nil))),
            Command(header, .pause(PauseRequest(prefix: "jobs/", duration: .seconds(2), by: "é", note: "why"))),
            Command(header, .pause(PauseRequest(prefix: "j", by: "a"))), Command(header, .resume(prefix: "jobs/")),
            Command(header, .forgetJob(name: "jobs/a")), Command(header, .holdQuarantine(restarts: true)),
            Command(
                header,
                .acquire(
                    Acquire(
                        name: "n", holder: "h", ttl: .seconds(1), wait: .forever,
                        job: JobRequest("é", period: .seconds(3_600), maxAttempts: 3, isForced: true)))),
            Command(header, .complete(ClaimReference(id: ClaimID(4), name: "n"))), Command(header, .endQuarantine),
            Command(header, .changeRights(.setRules([], replacing: 7))),
            Command(
                header,
                .changeRights(
                    .setRules(
                        [
                            RightsRule(identity: "client/*", right: .hold, prefix: "jobs/"),
                            RightsRule(identity: "*", right: .read, prefix: ""),
                        ], replacing: 0))),
            Command(header, .changeRights(.block("client/a"))), Command(header, .changeRights(.unblock("client/a"))),
            Command(header, .changeCredentials(.revoke(CredentialID(7)))),
        ] + recordWrites.map { Command(header, .writeRecord($0)) }

    private static let recordWrites = [
        RecordWrite(name: "n", content: [1, 2], version: 0, ttl: .seconds(2), flags: .max),
        RecordWrite(name: "n", content: nil, claim: .keep(ClaimID(4))),
        RecordWrite(name: "n", content: [], claim: .complete(ClaimID(4))),
        RecordWrite(name: "k8s/n/a", content: [3], version: 0, claim: .acquire(holder: "é", ttl: .seconds(3))),
        RecordWrite(name: "k8s/n/a", content: [3], version: 4, claim: .renew(ClaimID(4), ttl: .seconds(3))),
        RecordWrite(name: "k8s/n/a", content: [3], version: 5, claim: .vacate),
        RecordWrite(name: "consul/a", content: [3], claim: .release(ClaimID(4))),
        RecordWrite(
            name: "consul/a", content: [],
            claim: .lock(
                session: ClaimReference(id: ClaimID(4), name: "consul-session/s"), lockDelay: .seconds(1),
                deletesWithSession: true)),
    ]

    static let completion = Completion(
        of: "2026-Q4", claimID: ClaimID(4), token: FencingToken(5), holder: "é", startedAt: WallTime(6),
        endedAt: WallTime(7))

    static let errors: [LeaseError] = [
        .nameInvalid, .holderInvalid, .valueTooLong,
        .ttlOutOfRange(minimum: .milliseconds(500), maximum: .seconds(86_400)), .capacityMismatch, .notSupported,
        .held(LeaseError.CurrentHolder(name: "n", holder: "é", token: FencingToken(3), remaining: .seconds(2))),
        .claimUnknown, .ended(.expired), .requestExpired, .requestReused, .overloaded,
        .quarantined(remaining: .seconds(7)), .malformed, .settingInvalid,
        .budgetExceeded(service: "é", available: 3, expected: 7), .budgetInvalid,
        .recordTooLong, .versionMismatch(current: 7), .versionRequired, .recordQuotaExceeded(prefix: "é"),
        .nameReserved, .transferBlocked, .stateFull(.jobs),
        .paused(Pause(prefix: "é", by: "a", note: "b", pausedAt: WallTime(1), remaining: nil)),
        .alreadyDone(completion), .attemptsExhausted(FailedAttempts("é", count: 3)),
        .denied(identity: "client/é", .manage, name: "n"),
        .denied(identity: "client/é", .read, name: "", readable: ["a/", "é"]),
    ]

    static let statuses: [ClaimStatus] =
        [
            .waiting(position: 7), .holding(token: FencingToken(8), validFor: .seconds(3)),
            .ending(.revoked, validFor: .seconds(1)), .unknown,
            .ending(.revoked, validFor: .seconds(1), note: EndNote(by: "é", note: "")),
            .ended(.revoked, note: EndNote(by: "a", note: "b")),
            .ended(.transferred, note: EndNote(successor: ClaimID(9))), .ended(.released, note: .succeeded),
            .ended(.cancelled, note: .alreadyDone(completion)),
            .ended(.cancelled, note: .attemptsExhausted(FailedAttempts("é", count: 3))),
        ] + EndReason.allCases.map { .ended($0) }

    static let outcomes: [Outcome] =
        statuses.map { .acquired(claim: ClaimID(5), $0) } + errors.map { .refused($0) }
        + EndReason.allCases.map { .released(claim: ClaimID(6), $0) } + [
            .renewed, .cancelled(.ended(claim: ClaimID(7))), .cancelled(.remembered),
            .cancelled(.hadEnded(claim: ClaimID(8), .expired)), .cancelled(.nothing), .updated(claim: ClaimID(9)),
            .settingsChanged, .quarantineEnded(remaining: .seconds(3)),
            .rightsChanged(version: 4), .rightsUnchanged(version: 5), .credential(.created(CredentialID(6))),
            .credential(.revoked(at: LogIndex(7))), .credential(.unknown), .credential(.limitReached),
        ]

    static let page = LeaseViewPage(
        leases: [
            LeaseView(name: "empty", capacity: 1, holders: [], waiterCount: 0),
            LeaseView(
                name: "é", capacity: 2,
                holders: [
                    LeaseView.Holder(
                        claimID: ClaimID(1), token: FencingToken(2), label: "h", value: [1], ttl: .seconds(3),
                        remaining: .seconds(2)),
                    LeaseView.Holder(
                        claimID: ClaimID(4), token: FencingToken(4), label: "i", value: [], ttl: .seconds(3),
                        remaining: .seconds(1), capacity: Limits.shared),
                ], waiterCount: 3),
        ], hasMore: true, index: LogIndex(99))
}

extension RequestID {
    static func of(_ client: UInt64, _ sequence: UInt64) -> RequestID {
        RequestID(instance: ClientInstance(client), sequence: RequestSequence(sequence))
    }
}
