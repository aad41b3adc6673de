import LeaseholdBase

/// A script that waits with `curl`: a blocking acquire with a timeout of a minute, with or without a key.
///
/// It never renews. It works for as long as the response allows, or releases the lease earlier. It is promised no
/// progress, because a paused node holds its request.
final class BlockingScript: HTTPProgram {
    private let addresses: [String]
    private var server: Int
    private var key: UInt64?

    private static let name = "script"

    init(
        _ number: Int, addresses: [String], beside host: SimulatedProcess,
        in scene: HTTPScene
    ) {
        (self.addresses, server) = (addresses, number % addresses.count)
        super.init("script \(number + 1)", lease: Self.name, promptness: nil, beside: host, in: scene)
    }

    override func run() {
        key = random.chance(1, in: 2) ? random.next() : nil
        after(random.duration(in: .zero...(.milliseconds(200)))) { [unowned self] in acquire() }
    }

    private func acquire() {
        let sentAt = now
        send(
            "POST /leasehold/v1/acquire", #"{"name": "\#(Self.name)", "ttl": "\#(plan.ttl)s", "wait": "forever"}"#,
            fields: key.map { ["Idempotency-Key: \($0)"] } ?? [], to: addresses[server], timeout: .seconds(60)
        ) { [unowned self] response in
            guard let response, response.status < 500 else {
                server = (server + 1) % addresses.count
                return after(.milliseconds(100)) { [unowned self] in acquire() }
            }
            let json = response.json
            guard let claim = json["claim"]?.stringValue, let valid = json["valid_ms_from_request"]?.integerValue
            else { return after(.seconds(1)) { [unowned self] in run() } }
            work(under: claim, until: sentAt + .milliseconds(valid))
        }
    }

    private func work(under claim: String, until: MonotonicTime) {
        hold(until: until)
        let releases = random.chance(1, in: 3)
        after(releases ? random.duration(in: .zero...ttl) : until - now) { [unowned self] in
            stopWork()
            guard releases else { return run() }
            send(
                "POST /leasehold/v1/release", #"{"name": "\#(Self.name)", "claim": "\#(claim)"}"#,
                to: addresses[server], timeout: ttl
            ) { [unowned self] _ in run() }
        }
    }
}

/// A script that polls with a new key each time, until the table of keys is full. It must learn that at once (property
/// 40).
final class PollingScript: HTTPProgram {
    private let address: String

    init(address: String, beside host: SimulatedProcess, in scene: HTTPScene) {
        self.address = address
        super.init("the polling script", lease: "polled", promptness: nil, beside: host, in: scene)
    }

    override func run() {
        let sentAt = world.now
        send(
            "POST /leasehold/v1/acquire", #"{"name": "polled", "ttl": "5s"}"#,
            fields: ["Idempotency-Key: \(random.next())"], to: address, timeout: .seconds(1)
        ) { [unowned self] response in
            if response == nil, isCalm(since: sentAt) {
                world.violate(
                    .gatewaysRespondWhenTheyShould, by: label, "gets no response within a second", "nothing has failed")
            }
            after(.milliseconds(400)) { [unowned self] in run() }
        }
    }
}

/// A script that follows events and ignores them. Its watch shares the gateway's connection with those of other callers.
final class WatchingScript: HTTPProcess {
    private let address: String

    init(address: String, beside host: SimulatedProcess, in world: World) {
        self.address = address
        super.init("a watching script", beside: host, in: world)
    }

    override func run() { send("GET /leasehold/v1/watch?prefix=script", to: address, timeout: nil) { _ in } }
}
