import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdWire
import Raft
import Simulator

/// Creates a log and a matching history. The real state machine applies and answers each command immediately.
struct HistoryFixture {
    var history = History()
    var log = CommittedLog()
    var machine = StateMachine()
    var now: UInt64 = 0
    var logTime = LogTime(1_000)
    private var output = ApplyOutput()
    private var sequences: [UInt64] = [0, 0, 0, 0, 0]
    private var marks: [UInt64] = [1, 1, 1, 1, 1]

    /// Advances both the true time and the log time.
    mutating func wait(_ milliseconds: Int64) {
        now += UInt64(milliseconds) * 1_000_000
        logTime = logTime + .milliseconds(milliseconds)
    }

    /// Appends an entry without a command.
    mutating func pulse() {
        let header = header(0, .empty)
        unsafe log.record(header, payload: [UInt8]().span.bytes, at: now)
        machine.applyEmpty(at: stamp(header), into: &output)
    }

    private func header(_ count: Int, _ kind: EntryKind) -> EntryHeader {
        EntryHeader(
            index: log.lastIndex.next, term: Term(1), logTime: logTime, wallTime: .zero, kind: kind, payloadCount: count
        )
    }

    private func stamp(_ header: EntryHeader) -> EntryStamp {
        EntryStamp(index: header.index, logTime: header.logTime, wallTime: .zero)
    }

    /// The header of a client's new request. `settles` acknowledges earlier requests.
    mutating func makeHeader(_ client: Int, settles: Bool = true) -> RequestHeader {
        sequences[client] += 1
        if settles { marks[client] = sequences[client] }
        let id = RequestID(
            instance: ClientInstance(UInt64(client) + 100), sequence: RequestSequence(sequences[client]))
        return RequestHeader(
            request: id, lowestUnanswered: RequestSequence(marks[client]), newestSeen: machine.logTime)
    }

    /// Commits a command and returns its outcome.
    @discardableResult
    mutating func commit(_ command: Command) -> (outcome: Outcome?, statuses: [ClaimStatus]) {
        var payload: [UInt8] = []
        command.encode(into: &payload)
        let header = header(payload.count, .command)
        unsafe log.record(header, payload: payload.span.bytes, at: now)
        do throws(UnsupportedCommandError) {
            try unsafe machine.apply(payload.span.bytes, at: stamp(header), into: &output)
        } catch {
            return (nil, [])
        }
        return (output.outcome, output.statuses)
    }

    /// A call whose command is committed after 0.5 ms and answered after 1 ms.
    mutating func call(_ client: Int, _ input: Operation.Input, _ command: Command, _ request: RequestID?) {
        let number = begin(client, input, request)
        let (outcome, statuses) = commit(command)
        now += 500_000
        guard let outcome else { return }
        let answer: Operation.Output = outcome == .renewed ? .renewed(statuses) : .outcome(outcome)
        history.recordCompletion(of: number, .done(answer), at: now)
    }

    /// Starts a call.
    mutating func begin(_ client: Int, _ input: Operation.Input, _ request: RequestID? = nil) -> Int {
        let number = history.recordInvocation(input, by: client, at: now)
        if let request { history.setRequestID(of: number, request) }
        now += 500_000
        return number
    }

    mutating func acquire(_ client: Int, _ name: String, ttl: Int64 = 1_000, value: [UInt8] = []) {
        let header = makeHeader(client)
        let acquire = Acquire(name: name, holder: "c\(client)", ttl: .milliseconds(ttl), value: value)
        call(client, .acquire(acquire, isManaged: false), Command(header, .acquire(acquire)), header.request)
    }

    mutating func release(_ client: Int, _ claim: ClaimID, _ name: String = "a") {
        let (header, reference) = (makeHeader(client), ClaimReference(id: claim, name: name))
        call(client, .release(reference), Command(header, .release(reference)), header.request)
    }

    mutating func renew(_ client: Int, _ items: [Renewal]) { call(client, .renew(items), .renew(items), nil) }

    mutating func get(_ client: Int, _ name: String, stale: Bool = false) {
        let number = begin(client, .get(name: name, isStale: stale))
        let lease = machine.lease(named: name)
        let metadata = ReadMetadata(index: machine.appliedIndex)
        now += 500_000
        history.recordCompletion(of: number, .done(.lease(LeaseResponse(metadata: metadata, lease: lease))), at: now)
    }

    mutating func list(_ client: Int, _ prefix: String, after: String = "", limit: Int = 10) {
        let number = begin(client, .list(prefix: prefix, after: after, limit: limit, isStale: false))
        let page = machine.list(prefix: prefix, after: after, limit: limit)
        now += 500_000
        let answer = LeasePageResponse(metadata: ReadMetadata(index: machine.appliedIndex), page: page)
        history.recordCompletion(of: number, .done(.page(answer)), at: now)
    }

    /// The history with another answer to the last call.
    func lastCall(says answer: Operation.Output) -> History {
        var changed = history
        let last = history.operations.count - 1
        changed.recordCompletion(of: last, .done(answer), at: history.operations[last].completedAt)
        return changed
    }

    /// The history with another result of the last call.
    func lastCall(is result: Operation.Result) -> History {
        var changed = history
        let last = history.operations.count - 1
        changed.recordCompletion(of: last, result, at: history.operations[last].completedAt)
        return changed
    }

    /// The answer to the last call.
    var lastAnswer: Operation.Output? {
        if case .done(let answer) = history.operations.last?.result { return answer }
        return nil
    }
}
