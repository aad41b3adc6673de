import LeaseModel
import LeaseholdBase
import LeaseholdWire
import Simulator
import XCTest

/// A history written by hand. Times are small numbers, each client has the label `cN`, and the default lease is `a`.
struct HistoryScenario: CustomStringConvertible, Sendable {
    var description: String
    var history = History()
    private var sequence: UInt64 = 0

    /// Creates a history with a title.
    init(_ title: String, trusted: Bool = true, _ tell: (inout HistoryScenario) -> Void) {
        description = title
        history.hasReliableClocks = trusted
        tell(&self)
    }

    private mutating func add(
        _ client: Int, _ input: Simulator.Operation.Input, _ from: UInt64, _ to: UInt64,
        _ result: Simulator.Operation.Result,
        validUntil: [UInt64] = []
    ) {
        sequence += 1
        history.append(
            Operation(
                client: client,
                requestID: RequestID(instance: ClientInstance(UInt64(client)), sequence: RequestSequence(sequence)),
                invokedAt: from, completedAt: to, input: input, result: result, validUntil: validUntil))
    }

    private func asks(_ client: Int, _ name: String, _ value: [UInt8], _ isManaged: Bool = false)
        -> Simulator.Operation.Input
    {
        .acquire(Acquire(name: name, holder: "c\(client)", ttl: Nanoseconds(100), value: value), isManaged: isManaged)
    }

    /// The request ID of the latest call.
    var latest: RequestID { history.operations.last?.requestID ?? RequestID(instance: .init(0), sequence: .init(0)) }

    /// An acquire that succeeded. The client relies on the lease until `until`.
    mutating func grant(
        _ client: Int, _ token: UInt64, _ from: UInt64, _ to: UInt64, until: UInt64? = nil, value: [UInt8] = [],
        name: String = "a", kept: Bool = false
    ) {
        let status = ClaimStatus.holding(token: FencingToken(token), validFor: Nanoseconds(100))
        add(
            client, asks(client, name, value, kept), from, to,
            .done(.outcome(.acquired(claim: ClaimID(token), status))),
            validUntil: [until ?? from + 100])
    }

    /// An acquire whose claim had ended when it was answered.
    mutating func grantAndEnd(
        _ client: Int, _ token: UInt64, _ from: UInt64, _ to: UInt64, _ reason: EndReason = .expired
    ) {
        let outcome = Outcome.acquired(claim: ClaimID(token), .ended(reason))
        add(client, asks(client, "a", []), from, to, .done(.outcome(outcome)), validUntil: [0])
    }

    /// An acquire whose claim was being revoked when it was answered.
    mutating func grantAndRevoke(_ client: Int, _ token: UInt64, _ from: UInt64, _ to: UInt64) {
        let status = ClaimStatus.ending(.revoked, validFor: Nanoseconds(50))
        let outcome = Outcome.acquired(claim: ClaimID(token), status)
        add(client, asks(client, "a", []), from, to, .done(.outcome(outcome)), validUntil: [0])
    }

    /// An acquire that found the lease held.
    mutating func held(_ client: Int, by token: UInt64, of holder: Int, _ from: UInt64, _ to: UInt64) {
        let held = LeaseError.CurrentHolder(
            name: "a", holder: "c\(holder)", token: FencingToken(token), remaining: Nanoseconds(50))
        add(client, asks(client, "a", []), from, to, .done(.outcome(.refused(.held(held)))))
    }

    /// An acquire without an answer, or without an effect.
    mutating func acquire(
        _ client: Int, _ from: UInt64, _ to: UInt64 = .max, _ result: Simulator.Operation.Result = .unanswered
    ) {
        add(client, asks(client, "a", []), from, to, result)
    }

    /// A release.
    mutating func release(
        _ client: Int, _ token: UInt64, _ from: UInt64, _ to: UInt64 = .max, _ reason: EndReason? = .released,
        open: Bool = false, name: String = "a"
    ) {
        let claim = ClaimReference(id: ClaimID(token), name: name)
        let outcome: Outcome = reason.map { .released(claim: claim.id, $0) } ?? .refused(.claimUnknown)
        add(client, .release(claim), from, to, open ? .unknown : .done(.outcome(outcome)))
    }

    /// A transfer with unknown result. The client core releases the lease then.
    mutating func passOn(_ client: Int, _ token: UInt64, _ from: UInt64, _ to: UInt64) {
        let claim = ClaimReference(id: ClaimID(token), name: "a")
        add(client, .transfer(LeaseTransfer(claim: claim, successor: ClaimID(99))), from, to, .unknown)
    }

    /// An administrator ends a claim at once.
    mutating func revoke(_ client: Int, _ token: UInt64, _ from: UInt64, _ to: UInt64) {
        let claim = ClaimReference(id: ClaimID(token), name: "a")
        add(
            client, .forceEnd(ForcedEnd(claim: claim, mode: .now, by: "c\(client)", note: "")), from, to,
            .done(.outcome(.endForced(claim: claim.id, .ended(.revoked)))))
    }

    /// A renewal of one claim.
    mutating func renew(_ client: Int, _ token: UInt64, _ from: UInt64, _ to: UInt64, _ status: ClaimStatus? = nil) {
        let holding = ClaimStatus.holding(token: FencingToken(token), validFor: Nanoseconds(100))
        let status = status ?? holding
        let validUntil = if case .holding = status { from + 100 } else { 0 as UInt64 }
        add(
            client, .renew([Renewal(claimID: ClaimID(token), name: "a")]), from, to, .done(.renewed([status])),
            validUntil: [validUntil])
    }

    /// An update of the value.
    mutating func update(
        _ client: Int, _ token: UInt64, _ value: UInt8, _ from: UInt64, _ to: UInt64 = .max, open: Bool = false
    ) {
        let update = Update(claim: ClaimReference(id: ClaimID(token), name: "a"), value: [value])
        let done = Simulator.Operation.Result.done(.outcome(.updated(claim: ClaimID(token))))
        add(client, .update(update), from, to, open ? .unknown : done)
    }

    /// A cancellation of an acquire.
    mutating func cancel(
        _ client: Int, _ target: RequestID, _ from: UInt64, _ to: UInt64, _ found: Cancellation? = nil,
        otherwise: Simulator.Operation.Result = .unknown
    ) {
        let result = found.map { Simulator.Operation.Result.done(.outcome(.cancelled($0))) } ?? otherwise
        add(client, .cancel(Cancel(target: target, name: "a")), from, to, result)
    }

    static func view(_ name: String, _ token: UInt64, of holder: Int, _ value: [UInt8] = []) -> LeaseView {
        let holders =
            token == 0
            ? []
            : [
                LeaseView.Holder(
                    claimID: ClaimID(token), token: FencingToken(token), label: "c\(holder)", value: value,
                    ttl: Nanoseconds(100), remaining: Nanoseconds(40))
            ]
        return LeaseView(name: name, capacity: 1, holders: holders, waiterCount: 0)
    }

    /// A read that found a holder, or nobody if the token is zero.
    mutating func read(
        _ client: Int, _ token: UInt64, of holder: Int = 0, _ from: UInt64, _ to: UInt64, value: [UInt8] = [],
        stale: Bool = false, name: String = "a"
    ) {
        let answer = LeaseResponse(
            metadata: ReadMetadata(index: LogIndex(to)), lease: Self.view(name, token, of: holder, value))
        add(client, .get(name: name, isStale: stale), from, to, .done(.lease(answer)))
    }

    /// A list of all leases that returned these.
    mutating func list(_ client: Int, _ leases: [LeaseView], more: Bool = false, _ from: UInt64, _ to: UInt64) {
        let page = LeaseViewPage(leases: leases, hasMore: more, index: LogIndex(to))
        let answer = LeasePageResponse(metadata: ReadMetadata(index: LogIndex(to)), page: page)
        add(client, .list(prefix: "", after: "", limit: 10, isStale: false), from, to, .done(.page(answer)))
    }

    /// A notification that the lease is held longer.
    mutating func keeps(_ client: Int, _ token: UInt64, _ at: UInt64, until: UInt64) {
        history.record(
            LeaseNotification(
                client: client, receivedAt: at, name: "a", token: FencingToken(token), event: .held(until: until)))
    }
}
