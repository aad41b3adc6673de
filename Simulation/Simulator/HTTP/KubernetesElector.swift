import LeaseholdBase

/// The leader election of client-go, with the proportions of its usual 15 s, 10 s and 2 s.
///
/// A leader counts from the reply. When no renewal has succeeded for the retry period and the renew deadline, it tries
/// to release for up to another renew deadline, and only then stops, as with `ReleaseOnCancel`.
final class KubernetesElector: HTTPProgram {
    /// What the elector has last read or written.
    private struct Observed {
        var version = ""
        var holder = ""
        var duration = Nanoseconds.zero
        var at = MonotonicTime.zero
    }

    private let address: String
    private var observed = Observed()
    private var writeCount = 0

    private static let collection = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
    private static let path = collection + "/elected"

    private var identity: String { "elector-\(processIndex)-\(startCount)" }
    private var renewDeadline: Nanoseconds { ttl * 2 / 3 }
    private var retryPeriod: Nanoseconds { ttl * 2 / 15 }
    /// How long a claim lasts that is not released.
    private var lifetime: Nanoseconds { ttl * 8 / 5 }

    init(_ number: Int, address: String, beside host: SimulatedProcess, in scene: HTTPScene) {
        self.address = address
        // It polls every retry period, with up to 120 % of jitter. A patch needs its connection, which a timeout ends.
        let period = Nanoseconds.seconds(Int64(scene.plan.ttl)) * 2 / 15 * 23 / 10
        let promptness = scene.plan.electors == .patching ? nil : period + .milliseconds(500)
        super.init("elector \(number + 1)", lease: "elected", promptness: promptness, beside: host, in: scene)
    }

    override func run() {
        observed = Observed()
        campaign()
    }

    // MARK: Requests

    private func request(
        _ line: String, _ body: String = "", type: String = "json", then completion: @escaping (HTTPMessage?) -> Void
    ) {
        send(line, body, fields: ["Content-Type: application/\(type)"], to: address, timeout: renewDeadline / 2) {
            [unowned self] response in
            if let response, response.status < 300 { observe(response.json) }
            completion(response)
        }
    }

    private func observe(_ lease: JSON) {
        guard let version = lease["metadata"]?["resourceVersion"]?.stringValue, version != observed.version else {
            return
        }
        observed = Observed(
            version: version, holder: lease["spec"]?["holderIdentity"]?.stringValue ?? "",
            duration: .seconds(lease["spec"]?["leaseDurationSeconds"]?.integerValue ?? 0), at: now)
    }

    /// A time that no other write has.
    private func nextRenewTime() -> String {
        writeCount += 1
        return #""renewTime": "2026-01-01T00:00:\#(10 + processIndex % 50).\#(100_000 + writeCount)Z""#
    }

    private func object(holder: String, seconds: Int, version: String) -> String {
        #"{"metadata": {"name": "elected", "resourceVersion": "\#(version)"}, "spec": {"holderIdentity": "\#(holder)", "#
            + #""leaseDurationSeconds": \#(seconds), \#(nextRenewTime())}}"#
    }

    private func write(creating: Bool = false, then completion: @escaping (Bool) -> Void) {
        let body = object(holder: identity, seconds: plan.ttl, version: creating ? "" : observed.version)
        request(creating ? "POST \(Self.collection)" : "PUT \(Self.path)", body) { [unowned self] response in
            // A write without a response may have created a claim, which the elector then finds and renews.
            if response?.status ?? 500 >= 500 { block(for: retryPeriod * 3) }
            completion(response?.status ?? 500 < 300)
        }
    }

    private func patch(then completion: @escaping (Bool) -> Void) {
        request("PATCH \(Self.path)", #"{"spec": {\#(nextRenewTime())}}"#, type: "merge-patch+json") {
            completion($0?.status == 200)
        }
    }

    /// Reads the Lease, and writes it unless another holder's duration has not passed since it last changed.
    private func readAndWrite(then completion: @escaping (Bool) -> Void) {
        request("GET \(Self.path)") { [unowned self] response in
            if response?.status == 404 { return write(creating: true, then: completion) }
            let isTaken = !["", identity].contains(observed.holder) && now < observed.at + observed.duration
            guard response?.status == 200, !isTaken else { return completion(false) }
            write(then: completion)
        }
    }

    // MARK: The election

    private func campaign() {
        readAndWrite { [unowned self] isLeader in
            guard !isLeader else { return lead(until: now + randomWorkTime()) }
            after(retryPeriod + random.duration(in: .zero...(retryPeriod * 12 / 10))) { [unowned self] in campaign() }
        }
    }

    /// Continues after a successful write.
    private func lead(until end: MonotonicTime) {
        cancelAll()
        hold(until: now + retryPeriod + renewDeadline * 2)
        after(retryPeriod) { [unowned self] in now < end ? renew(until: end) : resign() }
        after(retryPeriod + renewDeadline) { [unowned self] in
            let stopsAt = now + renewDeadline
            lose("the renew deadline has passed")
            if plan.electors == .clientGo { hold(until: stopsAt) }
            release(isLate: true)
        }
    }

    private func renew(until end: MonotonicTime) {
        let finish = { [unowned self] (isRenewed: Bool) in
            if isRenewed { return lead(until: end) }
            after(retryPeriod) { [unowned self] in renew(until: end) }
        }
        guard plan.electors != .patching else { return patch(then: finish) }
        write { [unowned self] isRenewed in isRenewed ? finish(true) : readAndWrite(then: finish) }
    }

    /// Ends the tenure: in order, by a crash, or by a hang after which the elector does not know that it was deposed.
    private func resign() {
        stopWork()
        // A successor also waits for the duration from when it has seen the last renewal.
        let takeover = lifetime + retryPeriod * 22 / 10
        switch random.below(4) {
        case 0: crash(blockingFor: takeover)
        case 1:
            let hang = random.duration(in: (ttl * 3 / 2)...(ttl * 5 / 2))
            block(for: max(takeover, hang))
            after(hang) { [unowned self] in
                guard plan.electors == .patching else { return release(isLate: true) }
                patch { [unowned self] isRenewed in isRenewed ? lead(until: now + ttl) : campaign() }
            }
        default: release(isLate: false)
        }
    }

    /// Fetches the Lease and clears it, whatever holder it names.
    /// - Parameter isLate: Whether the renew deadline has passed.
    private func release(isLate: Bool) {
        let (wasOwn, startedAt) = (observed.version, world.now)
        request("GET \(Self.path)") { [unowned self] response in
            // Otherwise the claim keeps the lease until its deadline, and its holder may take it back.
            let isImmediate = !plan.hasProxies && observed.version == wasOwn && !isLate
            let finish = { [unowned self] (response: HTTPMessage?) in
                if !isImmediate || response?.status != 200 || !isCalm(since: startedAt) {
                    block(for: lifetime + retryPeriod * 22 / 10)
                }
                // The next process has another identity.
                crash(blockingFor: .zero)
            }
            guard response?.status == 200 else { return finish(nil) }
            guard plan.electors != .deleting else { return request("DELETE \(Self.path)", then: finish) }
            request("PUT \(Self.path)", object(holder: "", seconds: 1, version: observed.version), then: finish)
        }
    }
}
