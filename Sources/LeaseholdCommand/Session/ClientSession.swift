package import CommandLineToolkit
internal import LeaseModel
internal import Leasehold
package import LeaseholdBase
package import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdSystem
internal import LeaseholdWire

/// The client of one command: sends requests, waits for their results, and turns failures into command errors.
///
/// ```swift
/// var session = try ClientSession(arguments)
/// let answer = try session.ask { core, now in try core.get(name: name, now: now) }
/// ```
package struct ClientSession: ~Copyable {
    var loop: ClientLoop
    let coreIndex: Int
    let endpoints: [Endpoint]
    private let timeout: Nanoseconds
    /// When the command's timeout ends.
    private var deadline: MonotonicTime
    /// The command that shows the effect of a request with an unknown outcome.
    var verificationCommand = "leasehold get"
    /// The ID of the last request, once it was sent.
    package private(set) var lastRequestID: RequestID?
    /// Whether the cluster has queued the claim of any acquire in ``submitAndWait(isCancelled:_:)``.
    private(set) var wasQueued = false
    /// Whether the command line has `--wait`.
    private var hasWaitFlag = false

    /// Larger than any cluster.
    private static var connectionsMax: Int { 64 }
    /// How often a waiting request checks whether the command should stop.
    private static var pollInterval: Nanoseconds { .milliseconds(200) }
    /// How long the command waits until an acquire with an unknown outcome is cancelled.
    private static var cancellationTimeout: Nanoseconds { .seconds(1) }

    /// Creates a client of the cluster that the arguments name.
    /// - Parameter waits: Whether the command outlasts an outage. Then only a mistake in its settings is an error here.
    /// - Parameter stopMargin: See ``ClientConfiguration/stopMargin``.
    package init(_ arguments: Arguments, waits: Bool = false, stopMargin: Nanoseconds = .zero) throws(CommandError) {
        let (endpoints, areDefault) = (try arguments.endpoints(), arguments.hasDefaultEndpoints)
        let timeout = try arguments.timeout()
        var finding = ProbeState.Finding.nothing
        do throws(CommandError) {
            finding = try ClusterProbe.requireSingleCluster(at: endpoints, areDefault: areDefault, within: timeout)
        } catch {
            guard waits, error.errorClass == .unavailable, error.code != .wrongCluster else { throw error }
        }
        try self.init(endpoints, timeout, areDefault: areDefault, stopMargin: stopMargin, after: finding)
        if case .certain(let chosen) = finding { loop.cores[coreIndex].skipSurvey(choosing: chosen) }
        hasWaitFlag = arguments.text("wait") != nil
    }

    /// Creates a client of the cluster at these endpoints.
    init(
        _ endpoints: [Endpoint], _ timeout: Nanoseconds, areDefault: Bool = false, stopMargin: Nanoseconds = .zero,
        after finding: ProbeState.Finding = .nothing
    )
        throws(CommandError)
    {
        do throws(SystemError) { try self.init(dialing: endpoints, timeout, areDefault, stopMargin, finding) } catch {
            throw CommandError(error)
        }
    }

    private init(
        dialing endpoints: [Endpoint], _ timeout: Nanoseconds, _ areDefault: Bool, _ stopMargin: Nanoseconds,
        _ finding: ProbeState.Finding
    )
        throws(SystemError)
    {
        let certificates: DialCertificates? = try .required()
        let first: String? = if case .restored(let address) = finding { Endpoint(address)?.description } else { nil }
        var configuration = ClientConfiguration.command(
            endpoints: endpoints.map(\.description), areDefault: areDefault, usesTLS: certificates != nil,
            stopMargin: stopMargin, firstEndpoint: first, hasSeenSeveralClusters: finding == .ambiguous)
        configuration.requestTimeout = timeout
        let core = ClientCore(
            configuration: configuration, instance: ClientInstance(try SystemRandom.next()),
            seed: try SystemRandom.next(), now: SystemClocks.monotonic)
        loop = try ClientLoop(
            maxConnections: Self.connectionsMax, certificates: certificates, credential: try .required())
        coreIndex = loop.add(core)
        self.endpoints = endpoints
        self.timeout = timeout
        deadline = SystemClocks.monotonic + timeout
    }

    /// Sends a request and waits for its answer until the command's timeout ends.
    package mutating func perform(
        _ submit: (inout ClientCore, MonotonicTime) throws(SubmissionError) -> RequestHandle
    ) throws(CommandError) -> RequestAnswer {
        switch try submitAndWait(submit) {
        case .done(let answer): return answer
        case .notDone(let reason): throw CommandError(reason)
        case .unknown: throw CommandError.unknownOutcome(shownBy: verificationCommand)
        }
    }

    /// Sends a request and waits for its result, which may be unknown. The request is cancelled when `isCancelled`
    /// returns true.
    package mutating func submitAndWait(
        isCancelled: () throws(CommandError) -> Bool = { () throws(CommandError) -> Bool in false },
        _ submit: (inout ClientCore, MonotonicTime) throws(SubmissionError) -> RequestHandle
    ) throws(CommandError) -> RequestResult {
        let request: RequestHandle
        do throws(SubmissionError) { request = try submit(&loop.cores[coreIndex], SystemClocks.monotonic) } catch {
            throw CommandError(error)
        }
        loop.scheduleTurn(of: coreIndex)
        var waiting = StatusLine()
        var report = WaitReport(of: request)
        defer {
            waiting.clear()
            report.finish(&self)
        }
        while true {
            do throws(SystemError) {
                try loop.runTurn(until: min(SystemClocks.monotonic + Self.pollInterval, waiting.nextUpdate))
            } catch { throw CommandError(error) }
            report.update(&waiting, &self)
            if let id = loop.cores[coreIndex].requestID(of: request) { lastRequestID = id }
            if loop.cores[coreIndex].queuedClaim(of: request) != nil { wasQueued = true }

            for event in loop.coreEvents {
                if case .completed(request, let result) = event.effect { return result }
            }
            if try isCancelled() {
                loop.cores[coreIndex].abandon(request, now: SystemClocks.monotonic)
                loop.scheduleTurn(of: coreIndex)
            }
        }
    }

    /// Runs the client until a time or a signal.
    mutating func pause(until end: MonotonicTime, _ signals: TerminationSignals) throws(CommandError) {
        while SystemClocks.monotonic < end, try !signals.poll() {
            do throws(SystemError) {
                try loop.runTurn(until: min(end, SystemClocks.monotonic + Self.pollInterval))
            } catch {
                throw CommandError(error)
            }
        }
    }

    /// The result of a request, if it has completed in the last turn.
    func result(of request: RequestHandle) -> RequestResult? {
        for event in loop.coreEvents {
            if case .completed(request, let result) = event.effect { return result }
        }
        return nil
    }

    /// Releases claims at the same time, and returns the result for each. An empty reason reports no failure.
    mutating func release(_ claims: [(claim: ClaimReference, failureReason: String)], timeout: Nanoseconds)
        -> [RequestResult]
    {
        let now = SystemClocks.monotonic
        var requests = claims.map {
            try? loop.cores[coreIndex].release($0.claim, failureReason: $0.failureReason, timeout: timeout, now: now)
        }
        var results = claims.map { _ in RequestResult.unknown }
        loop.scheduleTurn(of: coreIndex)
        while requests.contains(where: { $0 != nil }), (try? loop.runTurn(until: .never)) != nil {
            for index in requests.indices {
                guard let request = requests[index], let result = result(of: request) else { continue }
                (requests[index], results[index]) = (nil, result)
            }
        }
        return results
    }

    /// What a waiting request is waiting for: its position in the queue, or the cause of the delay.
    package func waitStatus(of request: RequestHandle) -> String {
        let core = loop.cores[coreIndex]
        if let position = core.queuePosition(of: request), let claim = core.queuedClaim(of: request) {
            return "waiting in the queue at position \(position), claim \(claim)"
        }
        let refusal = (core.lastRefusal(of: request) ?? core.outage)?.message ?? ""
        return refusal.isEmpty ? "waiting for the leader" : "waiting: \(refusal)"
    }

    /// Restarts the command's timeout. For commands that send requests without a total time limit.
    package mutating func resetDeadline() { deadline = SystemClocks.monotonic + timeout }

    /// The time left until the command's timeout ends.
    package var remaining: Nanoseconds { max(deadline - SystemClocks.monotonic, .zero) }

    /// The cluster that the client uses.
    var clusterID: ClusterID { loop.cores[coreIndex].clusterID }

    /// The claims in the answer to a renewal. They are valid until the next request.
    package func renewedClaims(in range: Range<Int>) -> [RenewedClaim] {
        Array(loop.cores[coreIndex].renewedClaims[range])
    }

    /// The error for a refusal, or for an answer of the wrong type.
    package static func unexpectedAnswerError(_ answer: RequestAnswer) -> CommandError {
        if case .outcome(let outcome) = answer, case .refused(let error) = outcome { return CommandError(error) }
        return CommandError(ErrorReport.unexpectedAnswer)
    }

    /// The error for an answer to an acquire that is no grant. It does not advise `--wait` if that flag was given.
    func acquireError(_ answer: RequestAnswer) -> CommandError {
        guard hasWaitFlag, case .outcome(.refused(let error)) = answer else {
            return Self.unexpectedAnswerError(answer)
        }
        return CommandError(ErrorReport(error, ifHeld: "the wait has ended"))
    }

    /// Waits a moment until the client has cancelled acquires with an unknown outcome. Returns false if some are left.
    package mutating func waitForCancellations() -> Bool {
        let end = SystemClocks.monotonic + Self.cancellationTimeout
        while loop.cores[coreIndex].requestsInFlight > 0, SystemClocks.monotonic < end {
            guard (try? loop.runTurn(until: end)) != nil else { return false }
        }
        return loop.cores[coreIndex].requestsInFlight == 0
    }
}
