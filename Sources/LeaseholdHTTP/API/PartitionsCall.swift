internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdWire

/// Reads a partition group or the assignment of one worker, at once or after a change.
struct PartitionsCall: HTTPCall {
    private var request: AssignmentRequest
    private let wait: Nanoseconds
    var channel: CallChannel

    init(_ request: AssignmentRequest, wait: Nanoseconds, _ channel: CallChannel) {
        (self.request, self.wait, self.channel) = (request, min(wait, HTTPLimits.renewalWait), channel)
        if wait == .zero { self.request.knownVersion = 0 }
    }

    mutating func handle(_ event: CallEvent, _ core: inout ClientCore, now: MonotonicTime) throws(HTTPError) -> CallStep
    {
        switch event {
        case .begin: break
        // The gateway is stopping, which ends the wait.
        case .result(.notDone(.abandoned)) where request.knownVersion != 0: request.knownVersion = 0
        case .result(let result):
            guard case .assignment(let response) = try channel.answer(result) else { throw .unexpectedAnswer }
            if let json = json(response) { return .respond(HTTPResponse(json)) }
            guard request.knownVersion != 0 else { throw .unexpectedAnswer }
            // The wait has ended without a change. Every response has the same keys.
            request.knownVersion = 0
        case .watch, .timer, .leaderLost: return .wait
        }
        let (request, wait) = (request, wait)
        try channel.submit(&core) { (core, timeout) throws(SubmissionError) in
            try core.getAssignment(request, wait: wait, timeout: timeout, now: now)
        }
        return .wait
    }

    private func json(_ response: AssignmentResponse) -> JSON? {
        guard case .worker(let assignment) = response.content else {
            return GroupReport(name: request.group, response)?.json
        }
        return .object([
            ("name", .string(request.group)), ("assigned", .array(assignment.partitions.map { .number($0) })),
            ("workers_version", .decimalString(assignment.workersVersion)),
            ("roll_call", .decimalString(assignment.rollCall.rawValue)),
            ("version", .decimalString(response.version)), ("index", .number(response.metadata.index.rawValue)),
        ])
    }
}
