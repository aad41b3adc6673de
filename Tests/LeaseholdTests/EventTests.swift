import Foundation
import LeaseholdSystem
import LeaseholdWire
import Testing

@testable import Leasehold

/// The names, levels and texts of events.
struct EventTests {
    private static let token = Lease.Token(rawValue: 7)
    private static let loss = LeaseLostError(name: "jobs/a", token: token, reason: .expired)
    private static let release = LeaseLostError(name: "jobs/a", token: token, reason: .released)

    static let all: [LeaseClient.Event] = [
        .acquired(name: "jobs/a", token: token),
        .acquireFailed(name: "jobs/a", .notDone(.unreachable("no answer")), retryAfter: .milliseconds(1_500)),
        .renewed(name: "jobs/a", token: token, remaining: .seconds(15)),
        .atRisk(name: "jobs/a", token: token, remaining: .seconds(9)),
        .ending(name: "jobs/a", token: token, .revoked(by: "ann", note: "upgrade"), remaining: .seconds(9)),
        .dropped(name: "jobs/a", token: token, remaining: .seconds(9)), .lost(loss), .lost(release),
        .leftAtClose(name: "jobs/a", token: token, remaining: .seconds(9)),
        .bodyFailed(name: "jobs/a", token: token, error: "SQLite error 5", retryAfter: .seconds(1)),
        .bodyOverdue(name: "jobs/a", token: token, sinceStop: .seconds(10)),
        .bodyStillRunning(loss), .releaseFailed(name: "jobs/a", token: token, .unknown(.timedOut)),
        .requestCompleted(.get, .microseconds(1_250), nil), .connected(address: "n1:7401"),
        .disconnected(address: "n1:7401"), .connectFailed(address: "n1:7401"), .clusterChanged(from: "1", to: "2"),
        .identityExpires("the certificate expires"), .fileUnusable("tls.key is empty"), .eventsDropped(3),
        .waitingForOwnLease(name: "jobs/a", token: token), .successDelayed(name: "jobs/a", token: token),
        .successNotRecorded(name: "jobs/a", token: token, .unknown(.timedOut)),
        .registered(name: "services/a", claimID: Lease.ClaimID(rawValue: 7), token: token, remaining: .seconds(9)),
    ]

    /// The table of the documentation lists each name with its level.
    @Test func documentationListsEveryEvent() throws {
        let page = try String(
            contentsOf: DocumentationTests.root.appending(path: "Sources/Leasehold/Leasehold.docc/ClientEvents.md"),
            encoding: .utf8)
        let rows = page.components(separatedBy: "\n").filter { $0.hasPrefix("| `") }
        for event in Self.all {
            let row = rows.first { $0.contains("`\(event.name)`") && $0.contains("| \(event.level.rawValue) |") }
            #expect(row != nil, "\(event.name), level \(event.level)")
        }
        #expect(Set(Self.all.map(\.name)).count == Self.all.count)
    }

    @Test func metadataAndTextsAreComplete() {
        for event in Self.all { #expect(!event.metadata.isEmpty && event.description.count > 10) }
        let failed = Self.all[1]
        #expect(failed.metadata == ["lease": "jobs/a", "code": "unreachable", "retry_after_ms": "1500"])
        let request = LeaseClient.Event.requestCompleted(.acquire, .microseconds(1_250), .notDone(.denied("x")))
        #expect(request.metadata == ["request": "acquire", "code": "denied", "duration_ms": "1.25"])
        #expect(request.dimensions.map(\.1) == ["request_completed", "acquire", "denied"])
        #expect(request.duration == .microseconds(1_250))
        #expect(LeaseClient.Event.lost(Self.loss).metadata["reason"] == "expired")
        let held = LeaseholdError.refused(.held(by: "host:1", token: Self.token, remaining: .seconds(9)))
        #expect(held.description.contains("held by host:1 under token 7, and its current deadline is in 9s"))
    }

}
