import LeaseholdBase

/// `consul lock -monitor-retry=0`, with the default lock-delay.
///
/// It has no deadline. It holds the lock until a blocking read of its key fails, or names another session.
final class ConsulLock: HTTPProgram {
    private let address: String
    private var session = ""
    /// Whether an operator has destroyed the session.
    private var isDestroyed = false

    private static let key = "/v1/kv/lock"
    private static let lockDelay = Nanoseconds.seconds(15)

    /// How long the key of a session that is not renewed stays blocked.
    private var lifetime: Nanoseconds { ttl * 2 + Self.lockDelay }

    init(_ number: Int, address: String, beside host: SimulatedProcess, in scene: HTTPScene) {
        self.address = address
        // Without a watch, a read notices a change after a quarter of the TTL.
        let promptness = Nanoseconds.seconds(scene.plan.watches == nil ? 2 : 6)
        super.init("consul lock \(number + 1)", lease: "lock", promptness: promptness, beside: host, in: scene)
    }

    override func run() { createSession(withCheck: plan.triesUnsafeRequests) }

    private func request(_ line: String, _ body: String = "", then completion: @escaping (HTTPMessage?) -> Void) {
        send(line, body, to: address, timeout: nil, then: completion)
    }

    /// With a health check, the session has a long TTL and no renewals: the agent ends it when the process dies.
    private func createSession(withCheck hasCheck: Bool) {
        let checked = #"{"TTL": "1h", "Checks": ["serfHealth", "service:worker"]}"#
        let body = hasCheck ? checked : #"{"TTL": "\#(plan.ttl)s"}"#
        request("PUT /v1/session/create", body) { [unowned self] response in
            guard let id = response?.json["ID"]?.stringValue else {
                return after(.milliseconds(200)) { [unowned self] in createSession(withCheck: false) }
            }
            (session, isDestroyed) = (id, false)
            if !hasCheck { renewSession(after: ttl / 2) }
            waitForKey(after: "0")
        }
    }

    private func renewSession(after delay: Nanoseconds) {
        after(delay) { [unowned self] in
            request("PUT /v1/session/renew/\(session)") { [unowned self] response in
                if response?.status != 404 { renewSession(after: response?.status == 200 ? ttl / 2 : .seconds(1)) }
            }
        }
    }

    /// Reads the key. The completion gets its session, which is empty if it has none, and the next index.
    private func read(after index: String, then completion: @escaping ((session: String, index: String)?) -> Void) {
        request("GET \(Self.key)?consistent&index=\(index)&wait=60s") { response in
            guard let response, let index = response.field("X-Consul-Index") else { return completion(nil) }
            completion((response.json.firstElement?["Session"]?.stringValue ?? "", index))
        }
    }

    private func waitForKey(after index: String) {
        let retry = { [unowned self] in after(.seconds(1)) { [unowned self] in waitForKey(after: "0") } }
        read(after: index) { [unowned self] key in
            guard let key else { return retry() }
            guard ["", session].contains(key.session) else { return waitForKey(after: key.index) }
            request("PUT \(Self.key)?acquire=\(session)") { [unowned self] response in
                guard response?.status == 200 else { return crash(blockingFor: lifetime) }
                if response?.text.hasPrefix("true") == true { work() } else { retry() }
            }
        }
    }

    private func work() {
        hold(until: .never)
        monitor(after: "0")
        after(randomWorkTime()) { [unowned self] in
            switch random.below(5) {
            case 0: crash(blockingFor: lifetime)
            case 1:
                isDestroyed = true
                request("PUT /v1/session/destroy/\(session)") { [unowned self] _ in block(for: Self.lockDelay) }
            default: unlock()
            }
        }
    }

    private func monitor(after index: String) {
        read(after: index) { [unowned self] key in
            if let key, key.session == session { return monitor(after: key.index) }
            if !isDestroyed { lose(key == nil ? "its read has failed" : "its session has ended") }
            crash(blockingFor: key == nil ? lifetime : Self.lockDelay)
        }
    }

    private func unlock() {
        stopWork()
        request("PUT \(Self.key)?release=\(session)") { [unowned self] response in
            crash(blockingFor: response?.status == 200 ? .zero : lifetime)
        }
    }
}

/// A node of Patroni. It needs its key for twice the TTL of the plan, asks for half of that, and has no lock-delay.
///
/// A primary works for its whole TTL after each renewal. A replica waits for a change of the key in between.
final class PatroniNode: HTTPProgram {
    private let address: String
    private var session: String?
    /// When the primary demotes itself. Nil for a replica.
    private var demotesAt: MonotonicTime?
    private var resignsAt = MonotonicTime.never
    /// The blocking reads in a row that have returned early without a change.
    private var earlyReturns = 0

    private static let key = "/v1/kv/service/leader"

    /// `ttl`, `loop_wait` and `retry_timeout` have the proportions of the defaults: 30 s, 10 s and 10 s.
    private var ownTTL: Nanoseconds { ttl * 2 }
    private var loopWait: Nanoseconds { ownTTL / 3 }

    init(_ number: Int, address: String, beside host: SimulatedProcess, in scene: HTTPScene) {
        self.address = address
        let promptness = Nanoseconds.seconds(scene.plan.watches == nil ? 2 : 6)
        super.init("Patroni \(number + 1)", lease: "service/leader", promptness: promptness, beside: host, in: scene)
    }

    override func run() {
        (session, demotesAt, earlyReturns) = (nil, nil, 0)
        runCycle()
    }

    private func request(
        _ line: String, _ body: String = "", wait: Nanoseconds = .zero, then completion: @escaping (HTTPMessage) -> Void
    ) {
        send(line, body, to: address, timeout: wait + loopWait) { [unowned self] response in
            if let response, response.status != 429, response.status < 500 { return completion(response) }
            after(.milliseconds(200)) { [unowned self] in runCycle() }
        }
    }

    private func runCycle() {
        guard let session else {
            let body = #"{"TTL": "\#(plan.ttl)s", "LockDelay": "1ms", "Behavior": "delete"}"#
            return request("PUT /v1/session/create", body) { [unowned self] response in
                session = response.json["ID"]?.stringValue
                runCycle()
            }
        }
        let renewedAt = now
        request("PUT /v1/session/renew/\(session)") { [unowned self] response in
            guard response.status == 200 else {
                if demotesAt != nil { lose("its session has ended") }
                return run()
            }
            request("GET \(Self.key)") { [unowned self] in follow($0.json.firstElement, session, renewedAt: renewedAt) }
        }
    }

    private func follow(_ key: JSON?, _ session: String, renewedAt: MonotonicTime) {
        guard let key, let index = key["ModifyIndex"]?.integerValue else {
            return request("PUT \(Self.key)?acquire=\(session)") { [unowned self] _ in runCycle() }
        }
        guard key["Session"]?.stringValue != session else { return lead(renewedAt: renewedAt, keyIndex: "\(index)") }
        let (sentAt, wait) = (now, loopWait)
        request("GET \(Self.key)?index=\(index)&wait=\(wait.milliseconds)ms", wait: wait) { [unowned self] response in
            let isUnchanged = response.json.firstElement?["ModifyIndex"]?.integerValue == index
            earlyReturns = isUnchanged && now - sentAt < wait / 2 ? earlyReturns + 1 : 0
            if earlyReturns > 3, isCalm(since: world.now) {
                world.violate(
                    .gatewaysRespondWhenTheyShould, by: label, "gets \(earlyReturns) blocking reads back early",
                    "its key is unchanged")
            }
            runCycle()
        }
    }

    private func lead(renewedAt: MonotonicTime, keyIndex: String) {
        if demotesAt == nil { resignsAt = now + randomWorkTime() * 2 }
        cancelAll()
        // The margin is that of Patroni's watchdog, in proportion. It also covers the drift of clocks.
        let until = renewedAt + ownTTL - ownTTL / 6
        demotesAt = until
        hold(until: until)
        after(until - now) { [unowned self] in
            lose("it could not renew its session")
            crash(blockingFor: ownTTL)
        }
        after(loopWait) { [unowned self] in
            guard now >= resignsAt else { return runCycle() }
            guard random.chance(1, in: 2) else {
                stopWork()
                // Without the condition, a request that arrives late would delete the key of a successor.
                let line = "DELETE \(Self.key)?cas=\(keyIndex)"
                return send(line, to: address, timeout: loopWait) { [unowned self] response in
                    crash(blockingFor: response?.text.hasPrefix("true") == true ? .zero : ownTTL)
                }
            }
            // It loses only the lease store, and works until its deadline.
            cancelAll()
            block(for: ownTTL)
            after(until - now) { [unowned self] in crash(blockingFor: .zero) }
        }
    }
}
