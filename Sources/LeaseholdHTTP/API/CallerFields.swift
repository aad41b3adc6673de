internal import LeaseModel
package import LeaseholdBase
package import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdWire

/// The fields of a header with which a caller makes its retries safe, explains a release, or states a job's next run.
package struct CallerFields: Sendable {
    /// From `Idempotency-Key`, or from `Leasehold-Request` and its companions.
    package var requestID: CallerRequestID?
    /// The only cluster that may perform the request.
    package var cluster: ClusterID?
    /// Why the work under a released claim has failed. It is a field, because older nodes refuse an unknown parameter.
    package var failureReason = ""
    /// The time until the next run of a job. It is a field for the same reason.
    package var nextRunIn: Nanoseconds?

    /// Creates the fields of a request that has none.
    package init() {}

    /// Reads the fields. Requests that change nothing have no ID.
    init(_ request: HTTPRequest) throws(HTTPError) {
        if let text = request.value(of: "leasehold-cluster") {
            let digits = Array(text.utf8)
            guard digits.count == 32, let high = Self.hexadecimal(digits[..<16]),
                let low = Self.hexadecimal(digits[16...])
            else { throw .usage("Leasehold-Cluster takes the 32 digits from an earlier response") }
            cluster = ClusterID(high: high, low: low)
        }
        guard !request.method.isSafe else { return }
        failureReason = request.value(of: "leasehold-failure-reason") ?? ""
        if let text = request.value(of: "leasehold-next-run") {
            nextRunIn = parseDuration(text)
            guard nextRunIn != nil else { throw .usage("Leasehold-Next-Run takes a duration such as 90s or 72h") }
        }
        requestID = try numberedID(in: request)
        guard let key = request.value(of: "idempotency-key") else { return }
        guard requestID == nil else { throw .usage("give either Idempotency-Key or Leasehold-Request") }
        guard (1...255).contains(key.utf8.count) else { throw .usage("Idempotency-Key needs 1 to 255 bytes") }
        requestID = Self.requestID(ofKey: key)
    }

    /// The request ID for an `Idempotency-Key`.
    package static func requestID(ofKey key: String) -> CallerRequestID {
        // All nodes and all versions must agree on this hash. The cluster separates instances by identity. The shift
        // and the low bit avoid zero and the highest numbers, which are reserved.
        CallerRequestID(key: unsafe ClientInstance(SeededHash(seed: 0)(Array(key.utf8).span.bytes) >> 1 | 1))
    }

    private func numberedID(in request: HTTPRequest) throws(HTTPError) -> CallerRequestID? {
        let id = request.value(of: "leasehold-request")
        let (lowest, seen) = (
            request.value(of: "leasehold-lowest-unanswered"), request.value(of: "leasehold-log-time")
        )
        if id == nil, lowest == nil, seen == nil { return nil }
        guard let id, let lowest, let seen, cluster != nil else {
            throw .usage(
                "a request ID needs Leasehold-Request, Leasehold-Lowest-Unanswered, Leasehold-Cluster and "
                    + "Leasehold-Log-Time")
        }
        guard !id.utf8.contains(UInt8(ascii: "+")), let id = parseRequestID(id), id.instance.rawValue >> 63 == 0,
            id.sequence < .keyed
        else {
            throw .usage(
                "Leasehold-Request takes an instance below 2^63 in 16 hexadecimal digits, and a number from 1 to "
                    + "2^62 - 1, such as 00000000000000ff-1")
        }
        guard let lowest = Self.decimal(lowest).map({ RequestSequence($0) }), lowest <= id.sequence,
            id.sequence - lowest < Limits.sequenceWindow
        else {
            throw .usage(
                "Leasehold-Lowest-Unanswered takes a number up to that of the request, and less than "
                    + "\(Limits.sequenceWindow) below it")
        }
        guard let seen = Self.decimal(seen) else {
            throw .usage("Leasehold-Log-Time takes the number from an earlier response")
        }
        return CallerRequestID(id, lowestUnanswered: lowest, newestSeen: LogTime(seen))
    }

    private static func decimal(_ text: String) -> UInt64? {
        text.utf8.first.map { (0x30...0x39).contains($0) } == true ? UInt64(text) : nil
    }

    private static func hexadecimal(_ digits: ArraySlice<UInt8>) -> UInt64? {
        digits.reduce(0) { value, digit in
            value.flatMap { value in hexadecimalDigit(digit).map { value << 4 | UInt64($0) } }
        }
    }
}

extension HTTPResponse {
    /// Adds what a caller needs for its next request ID, once a client has reached its cluster.
    /// - Parameter core: It is not changed. A driver would copy it for a borrow.
    mutating func addClusterFields(of core: inout ClientCore) {
        guard core.hasReachedCluster else { return }
        fields.reserveCapacity(fields.count + 3)
        fields.append(("Leasehold-Cluster", core.clusterID.description))
        fields.append(("Leasehold-Log-Time", String(core.newestLogTime.rawValue)))
    }
}

extension ClientCore {
    /// The value of the key `predecessor`.
    var predecessorJSON: JSON { predecessorID == .uninitialized ? .null : .string(predecessorID.description) }
}

/// Performs a call only if this server belongs to the cluster that the caller has named.
///
/// Another cluster remembers none of the caller's requests, and may use its claim IDs for other claims.
struct ClusterCheckedCall: HTTPCall {
    private let cluster: ClusterID
    private var call: any HTTPCall
    private var isChecked = false

    var channel: CallChannel {
        get { call.channel }
        set { call.channel = newValue }
    }

    init(_ call: any HTTPCall, cluster: ClusterID) { (self.call, self.cluster) = (call, cluster) }

    mutating func handle(_ event: CallEvent, _ core: inout ClientCore, now: MonotonicTime) throws(HTTPError) -> CallStep
    {
        if isChecked { return try call.handle(event, &core, now: now) }
        switch event {
        case .begin where !matches(core):
            // The client may not have reached a node yet, or its cluster may have been replaced.
            try channel.submit(&core) { (core, timeout) throws(SubmissionError) in
                try core.getStatus(timeout: timeout, now: now)
            }
        case .begin,
            .result(.done) where matches(core):
            isChecked = true
            return try call.handle(.begin, &core, now: now)
        case .result(let result): throw failure(result, core)
        case .leaderLost: throw HTTPError(.unreachable(core.unreachableReason))
        case .watch, .timer: break
        }
        return .wait
    }

    private func matches(_ core: borrowing ClientCore) -> Bool {
        core.clusterID == cluster && cluster != .uninitialized
    }

    private func failure(_ result: RequestResult, _ core: borrowing ClientCore) -> HTTPError {
        let answer: RequestAnswer
        do throws(HTTPError) { answer = try channel.answer(result) } catch { return error }
        guard core.clusterID != .uninitialized else {
            return HTTPError(.notReady, "nothing was done: this server belongs to no cluster yet")
        }
        let hasLeader = if case .status(let status) = answer { status.leader != nil } else { false }
        return HTTPError(
            ErrorReport(
                .wrongCluster,
                "nothing was done: this server belongs to cluster \(core.clusterID), not to \(cluster); check the address",
                details: [("has_leader", .bool(hasLeader)), ("predecessor", core.predecessorJSON)]))
    }

    func undo(_ core: inout ClientCore, now: MonotonicTime) { call.undo(&core, now: now) }
}
