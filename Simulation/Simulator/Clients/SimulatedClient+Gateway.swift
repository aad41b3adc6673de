import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdHTTP

/// An HTTP request for a lease, with an `Idempotency-Key`.
struct KeyedAcquire {
    var key: String
    var acquire: Acquire
    /// The true time after which the caller no longer repeats the request.
    var repeatedUntil: UInt64
}

/// The client as an HTTP gateway, with the production code of the JSON interface.
///
/// A caller sends the same acquire to several gateways, one after the other or at once. It relies on every response
/// that it reads. So no gateway may end a claim that another one has granted (property 11).
extension SimulatedClient {
    private static let keyedName = "keyed"

    /// Begins a new acquire, or repeats the latest one. Sometimes an operator revokes the lease instead.
    func serveKeyedAcquire(_ world: World, _ now: MonotonicTime) {
        if random.chance(1, in: 6) { return revokeKeyedLease(world, now) }
        let latest = world.keyedAcquire.flatMap { world.now < $0.repeatedUntil && random.chance(2, in: 3) ? $0 : nil }
        let request = latest ?? makeKeyedAcquire(world)
        world.keyedAcquire = request
        let context = CallContext(receivedAt: now, timeout: randomTimeout())
        var fields = CallerFields()
        fields.requestID = CallerFields.requestID(ofKey: request.key)
        continueCall(APIRequest.acquire(request.acquire).makeCall(fields, context), .begin, world)
    }

    /// Passes the result of a request to the call that made it.
    func handleKeyedResult(_ result: RequestResult, of request: RequestHandle, _ call: any HTTPCall, _ world: World) {
        var call = call
        call.channel.complete(request)
        continueCall(call, .result(result), world)
    }

    /// The holder may rely on the lease until its deadline, even if another gateway learns of the revocation.
    private func revokeKeyedLease(_ world: World, _ now: MonotonicTime) {
        let claims = world.checks.claims.activeClaims
        guard let holder = claims.first(where: { $0.name == Self.keyedName && !$0.tracked.isWaiting }) else { return }
        let end = ForcedEnd(
            claim: ClaimReference(id: holder.tracked.claim, name: Self.keyedName),
            mode: .afterGrace(random.duration(in: workload.ttl)), by: label)
        submit("revoke \(Self.keyedName)", .other) { core throws(SubmissionError) in
            try core.submit(.forceEnd(end), now: now)
        }
    }

    private func makeKeyedAcquire(_ world: World) -> KeyedAcquire {
        let key = "\(number)-\(startCount)-\(operationCount)"
        let acquire = Acquire(
            name: Self.keyedName, holder: "caller \(key)", ttl: random.duration(in: workload.ttl),
            wait: random.chance(1, in: 2) ? .none : .upTo(random.duration(in: workload.ttl)))
        return KeyedAcquire(key: key, acquire: acquire, repeatedUntil: world.now + 5_000_000_000)
    }

    private func continueCall(_ call: any HTTPCall, _ event: CallEvent, _ world: World) {
        var call = call
        let now = turn.now
        let step = core?.mutate { try? call.handle(event, &$0, now: now) } ?? nil
        if let request = call.channel.pending.first {
            callsInFlight.append(
                Call(handle: request, purpose: .keyedAcquire(call), description: "acquire with a key"))
            // The answer may have come at the end of a turn.
            world.scheduleTurn(self)
        }
        guard case .respond(let response) = step else { return }
        // Some callers have disconnected meanwhile.
        if random.chance(1, in: 4) {
            core?.mutate { call.undo(&$0, now: now) }
        } else {
            recordGrant(in: response, sentAt: call.channel.context.receivedAt, world)
        }
    }

    /// Reads a response as a caller does, and records for how long the caller relies on the lease.
    private func recordGrant(in response: HTTPResponse, sentAt: MonotonicTime, _ world: World) {
        guard let grant = try? JSON(parsing: response.body[...]),
            let token = grant["token"]?.stringValue.flatMap({ UInt64($0) }),
            case .integer(let milliseconds) = grant["valid_ms_from_request"]
        else {
            return world.violate(
                .moduleInvariants, by: label, "grants a lease over HTTP", "the response has no token or validity")
        }
        let validUntil = sentAt + .milliseconds(Int64(milliseconds))
        guard validUntil > steadyNow(world) else { return }
        world.exclusion.recordExtension(
            Self.keyedName, FencingToken(token), of: processIndex, "the caller of \(label)",
            until: trueTime(of: validUntil, world), &world.findings)
    }
}
