import LeaseholdBase

/// A library for the JSON API, which knows all nodes.
///
/// It numbers its requests, waits without blocking, and sends each attempt to another node after a failure. Under its
/// lease it counts in the record.
final class LibraryClient: HTTPProgram {
    private let addresses: [String]
    private var server: Int
    private var instance: UInt64 = 0
    private var sequence: UInt64 = 0
    private var cluster = ""
    private var logTime: UInt64 = 0
    /// Whether the server has not refused a write without a version yet.
    private var omitsVersion = false
    private var heldUntil = MonotonicTime.zero

    private static let name = "library"

    init(_ number: Int, addresses: [String], beside host: SimulatedProcess, in scene: HTTPScene) {
        (self.addresses, server) = (addresses, number)
        // An acquire is not urgent, so a node that has to forward it may refuse it.
        let promptness: Nanoseconds? = scene.plan.forwardedRequests == 0 ? nil : .milliseconds(700)
        super.init("library \(number + 1)", lease: Self.name, promptness: promptness, beside: host, in: scene)
    }

    override func run() {
        (instance, sequence, omitsVersion) = (random.next() >> 1 | 1, 0, plan.triesUnsafeRequests)
        attempt("GET cluster") { [unowned self] response, _ in
            guard let id = response?.field("Leasehold-Cluster") else { return run() }
            cluster = id
            acquire()
        }
    }

    // MARK: Requests

    /// Sends one attempt. The completion gets nil if the attempt has decided nothing, and the time of sending.
    private func attempt(
        _ line: String, _ body: String = "", fields: [String] = [], wait: Nanoseconds = .zero,
        then completion: @escaping (HTTPMessage?, MonotonicTime) -> Void
    ) {
        let (sentAt, used, parts) = (now, server, line.split(separator: " "))
        send(
            "\(parts[0]) /leasehold/v1/\(parts[1])", body, fields: fields, to: addresses[used % addresses.count],
            timeout: wait + ttl / 4
        ) { [unowned self] response in
            logTime = max(logTime, response?.field("Leasehold-Log-Time").flatMap { UInt64($0) } ?? 0)
            if let response, response.field("Leasehold-API") != nil, response.status != 429, response.status < 500 {
                return completion(response, sentAt)
            }
            server = max(server, used + 1)
            after(.milliseconds(20)) { completion(nil, sentAt) }
        }
    }

    /// The fields of the next request ID.
    private func nextID(lowestUnanswered: UInt64? = nil) -> [String] {
        sequence += 1
        return [
            "Leasehold-Request: \(hexadecimal(instance))-\(sequence)", "Leasehold-Cluster: \(cluster)",
            "Leasehold-Lowest-Unanswered: \(lowestUnanswered ?? sequence)", "Leasehold-Log-Time: \(logTime)",
        ]
    }

    /// Repeats a command until it is answered.
    private func command(
        _ line: String, _ body: String, id: [String], then completion: @escaping (HTTPMessage, MonotonicTime) -> Void
    ) {
        attempt(line, body, fields: id) { [unowned self] response, sentAt in
            guard let response else { return command(line, body, id: id, then: completion) }
            completion(response, sentAt)
        }
    }

    /// Whether the cluster has refused a request ID as too old. The command then needs a new one.
    private static func isExpired(_ response: HTTPMessage) -> Bool {
        response.json["error"]?.stringValue == "request_expired"
    }

    private func reference(_ claim: String, _ more: String = "") -> String {
        #"{"name": "\#(Self.name)", "claim": "\#(claim)"\#(more)}"#
    }

    // MARK: Waiting

    private func acquire() {
        let body = #"{"name": "\#(Self.name)", "ttl": "\#(plan.ttl)s", "wait": "forever", "block": false}"#
        let (id, target) = (nextID(), sequence)
        command("POST acquire", body, id: id) { [unowned self] response, sentAt in
            // An earlier attempt may have been executed.
            if Self.isExpired(response) { return cancel(target) }
            guard response.status == 202, random.chance(1, in: 4) else { return handleClaim(response, sentAt: sentAt) }
            // The response is lost. The repeated acquire extends nothing, so the first poll must renew.
            block(for: ttl / 4)
            after(ttl / 4) { [unowned self] in
                command("POST acquire", body, id: id) { [unowned self] response, sentAt in
                    Self.isExpired(response) ? cancel(target) : handleClaim(response, sentAt: sentAt)
                }
            }
        }
        guard random.chance(1, in: 4) else { return }
        // The caller gives up, at any moment of the request or of the wait.
        let longest = random.chance(1, in: 2) ? Nanoseconds.milliseconds(2) : ttl * 2
        after(random.duration(in: .zero...longest)) { [unowned self] in
            // The server renews once more at the grant, because a proxy hides that the caller has gone.
            if random.chance(1, in: 2) { return crash(blockingFor: ttl + ttl / 3) }
            cancel(target)
        }
    }

    /// Withdraws the acquire with a sequence number, and begins the next one.
    private func cancel(_ target: UInt64) {
        stopWork()
        let body = #"{"name": "\#(Self.name)", "request": "\#(hexadecimal(instance))-\#(target)"}"#
        command("POST cancel", body, id: nextID(lowestUnanswered: target)) { [unowned self] response, _ in
            Self.isExpired(response) ? cancel(target) : acquire()
        }
    }

    /// Continues after the response to an acquire, or to the renewal of a waiting claim.
    private func handleClaim(_ response: HTTPMessage, sentAt: MonotonicTime) {
        let json = response.json
        guard response.status < 300, let claim = json["claim"]?.stringValue else { return acquire() }
        guard response.status == 200 else { return wait(for: claim) }
        guard extend(by: json, sentAt: sentAt) else { return wait(for: claim) }
        cancelAll()
        // Some holders never renew, and rely on the validity of their grant until its end.
        if random.chance(1, in: 6) { return after(heldUntil - now) { [unowned self] in crash(blockingFor: ttl) } }
        watchDeadline()
        after(ttl / 3 - (now - sentAt)) { [unowned self] in renew(claim) }
        after(random.duration(in: .zero...(.seconds(1)))) { [unowned self] in count(under: claim) }
        after(randomWorkTime()) { [unowned self] in
            // A renewal may still be on its way.
            if random.chance(1, in: 6) { return crash(blockingFor: ttl) }
            stopWork()
            release(claim)
        }
    }

    private func release(_ claim: String) {
        command("POST release", reference(claim), id: nextID()) { [unowned self] response, _ in
            Self.isExpired(response) ? release(claim) : acquire()
        }
    }

    private func wait(for claim: String) {
        let body = reference(claim, #", "wait": "20s""#)
        attempt("POST renew", body, fields: ["Leasehold-Cluster: \(cluster)"], wait: ttl / 3) {
            [unowned self] response, sentAt in
            guard let response else { return wait(for: claim) }
            handleClaim(response, sentAt: sentAt)
        }
    }

    // MARK: Holding

    /// Relies on the validity in a response. Returns false if it has already passed.
    private func extend(by lease: JSON, sentAt: MonotonicTime) -> Bool {
        let until = sentAt + .milliseconds(lease["valid_ms_from_request"]?.integerValue ?? 0)
        guard until > now else { return false }
        heldUntil = until
        hold(until: until)
        return true
    }

    private func watchDeadline() {
        guard now >= heldUntil else { return after(heldUntil - now) { [unowned self] in watchDeadline() } }
        lose("no renewal was confirmed in time")
        acquire()
    }

    private func renew(_ claim: String) {
        attempt("POST renew", reference(claim)) { [unowned self] response, sentAt in
            guard let response else { return renew(claim) }
            guard response.status == 200 else {
                if now < heldUntil {
                    world.violate(.noEarlyExpiration, by: label, "gets \(response.text)", "its lease is still valid")
                }
                return
            }
            guard now < heldUntil, extend(by: response.json, sentAt: sentAt) else { return }
            after(ttl / 3 - (now - sentAt)) { [unowned self] in renew(claim) }
        }
    }

    /// Reads the record, which no late write may have set back (property 35), and continues to count.
    private func count(under claim: String) {
        let saved = savedValue
        attempt("GET record?name=\(Self.name)") { [unowned self] response, _ in
            guard let response, response.status == 200 || response.status == 404 else {
                return after(.seconds(1)) { [unowned self] in count(under: claim) }
            }
            let value = Int(response.text) ?? 0
            if value < saved {
                world.violate(
                    .recordsAreFencedAndVersioned, by: label, "reads \(value)", "a write of \(saved) was acknowledged")
            }
            save(value + 1, replacing: response.field("ETag"), under: claim)
        }
    }

    /// Works for a while, then writes a number.
    private func save(_ value: Int, replacing version: String?, under claim: String) {
        after(random.duration(in: .milliseconds(100)...(.milliseconds(1_500)))) { [unowned self] in
            let condition = version.map { "If-Match: \($0)" } ?? "If-None-Match: *"
            let fields = ["Leasehold-Claim: \(claim)"] + (omitsVersion ? [] : [condition])
            attempt("PUT record?name=\(Self.name)", "\(value)", fields: fields) { [unowned self] response, _ in
                if response?.status == 428 { omitsVersion = false }
                guard let response, response.status == 200 else { return count(under: claim) }
                savedValue = value
                guard random.chance(1, in: 2) else {
                    return after(.milliseconds(700)) { [unowned self] in count(under: claim) }
                }
                save(value + 1, replacing: response.field("ETag"), under: claim)
            }
        }
    }
}
