package import LeaseModel
package import LeaseholdBase
import LeaseholdWire
import Raft

/// Checks a history against the committed log.
///
/// It applies every entry to a simple ``ReferenceModel`` and compares each answer with the model at the entry that
/// produced it. Reads carry a log index, a grant's token is an index, and other requests are found by their request ID,
/// so one pass is enough.
///
/// It covers properties 15 (renewals and releases affect only their claim), 17 (grants, errors and real-time order), 18
/// (reads are current, and stale reads match the model at their index) and 20 (each request takes effect once, or not
/// at all if it reported no effect).
package struct LogReplayChecker {
    /// All leases of a node's state machine.
    package struct NodeLeases: Sendable {
        /// The node's label.
        package var label: String
        /// The leases, and the log index of the state.
        package var page: LeaseViewPage
        /// The weight of the state with its history, if it was sampled.
        package var weight: Int?

        /// Creates a sample.
        package init(label: String, page: LeaseViewPage, weight: Int? = nil) {
            self.label = label
            self.page = page
            self.weight = weight
        }
    }

    /// A read of the replicated settings.
    package struct SettingsRead: Sendable {
        /// The client's number, starting at 1.
        package var client: Int
        /// Start in true time.
        package var invokedAt: UInt64
        /// End in true time.
        package var completedAt: UInt64
        /// The settings.
        package var settings: Settings

        /// Creates a read.
        package init(client: Int, invokedAt: UInt64, completedAt: UInt64, settings: Settings) {
            self.client = client
            self.invokedAt = invokedAt
            self.completedAt = completedAt
            self.settings = settings
        }
    }

    /// The result of the check.
    package struct Result: Sendable {
        /// Contradictions between the history and the log.
        package var violations: [Violation] = []
        /// Number of answers that were compared with the model.
        package var comparedCount = 0
        /// The first entry that is missing in the log. Later answers are not checked.
        package var firstMissingEntry: LogIndex?
    }

    /// One attempt of a request in the log.
    struct Attempt {
        var index: LogIndex
        var appliedAt: UInt64
        var command: Command
        var outcome: Outcome
        var isFirst: Bool
    }

    /// The renewal of one claim in the log.
    struct LoggedRenewal {
        var index: LogIndex
        var appliedAt: UInt64
        var name: String
        var status: ClaimStatus
    }

    let history: History
    let log: CommittedLog
    var attempts: [RequestID: [Attempt]] = [:]
    var renewals: [ClaimID: [LoggedRenewal]] = [:]
    /// The refusals of updates and saves, by the claim under which they were sent.
    var refusedWrites: [ClaimID: [(appliedAt: UInt64, error: LeaseError)]] = [:]
    /// The grants, which clients may learn from a notice. Never iterated.
    var grants: [ClaimID: (token: FencingToken, appliedAt: UInt64)] = [:]
    /// For claims whose grant came with a record: the record after each entry that granted or renewed the claim.
    var recordsOfHolders: [ClaimID: [(appliedAt: UInt64, record: StoredRecord?)]] = [:]
    /// The claims that the log has created, each with its end if it has one. Never iterated.
    var claimEnds: [ClaimID: (index: LogIndex, reason: EndReason)?] = [:]
    var result = Result()
    /// Each version of the settings and the entry that created it.
    private var settingsHistory: [(from: LogIndex, settings: Settings)] = [(.zero, .initial)]
    /// Operations with duplicated packets. Streams never duplicate packets, so a refused attempt may arrive again here
    /// after its client has received the refusal.
    let indeterminate: Set<Int>
    /// Each version of the rules and blocks, and the entry that created it.
    var rightsHistory: [(from: LogIndex, rights: RightsModel)] = [(.zero, RightsModel())]
    /// Whether some clients have no rights before the first rule.
    private(set) var needsRules = false

    private init(_ history: History, _ log: CommittedLog, indeterminate: Set<Int>) {
        self.indeterminate = indeterminate
        self.history = history
        self.log = log
    }

    /// Checks a history, and compares sampled node states with the model.
    ///
    /// - Parameter indeterminate: Numbers of operations that were refused although one of their packets was duplicated.
    package static func check(
        _ history: History, _ log: CommittedLog, nodeLeases: [NodeLeases] = [], settings: [SettingsRead] = [],
        queries: [LeaseQuery] = [], rights: [RightsObservation] = [], indeterminate: Set<Int> = []
    ) -> Result {
        check(
            history, log, nodeLeases: nodeLeases, settings: settings, queries: queries, rights: rights, records: [],
            indeterminate: indeterminate)
    }

    /// Also checks what clients have learned about records.
    static func check(
        _ history: History, _ log: CommittedLog, nodeLeases: [NodeLeases], settings: [SettingsRead],
        queries: [LeaseQuery], rights: [RightsObservation], records: [RecordObservation], indeterminate: Set<Int>,
        needsRules: Bool = false
    ) -> Result {
        var checker = LogReplayChecker(history, log, indeterminate: indeterminate)
        checker.needsRules = needsRules
        for case .granted(let claim, _) in records.map(\.fact) { checker.recordsOfHolders[claim] = [] }
        checker.replay(nodeLeases, queries, records.filter { $0.readIndex != nil })
        for observation in records { checker.checkRecordAnswer(observation) }
        for number in history.operations.indices { checker.checkOperation(number) }
        for notification in history.notifications { checker.checkNotification(notification) }
        for read in settings { checker.checkSettings(read) }
        for observation in rights { checker.checkRights(observation) }
        return checker.result
    }

    mutating func reportViolation(_ property: Property, _ number: Int, _ against: String) {
        let operation = history.operations[number]
        result.violations.append(
            Violation(
                property, detectedAt: operation.completedAt, event: 0, by: "client \(operation.client)",
                fact: "call \(number): \(operation)", conflictingFact: against))
    }

    // MARK: Replay

    private mutating func replay(_ states: [NodeLeases], _ queries: [LeaseQuery], _ recordReads: [RecordObservation]) {
        var recordReads = recordReads.sorted { $0.readIndex ?? .zero < $1.readIndex ?? .zero }[...]
        var model = ReferenceModel()
        var reads = self.answeredReads()
        var states = states.sorted { ($0.page.index, $0.label) < ($1.page.index, $1.label) }[...]
        var queries = queries.sorted {
            ($0.index, $0.completedAt, $0.client) < ($1.index, $1.completedAt, $1.client)
        }[...]
        checkReads(&reads, &states, model)
        checkQueries(&queries, model)
        for (position, entry) in log.entries.enumerated() {
            guard let entry else {
                result.firstMissingEntry = log.baseIndex + UInt64(position + 1)
                return
            }
            let payload = log.payload(of: entry)
            let applied = model.apply(entry.header, payload)
            recordOutcome(applied, payload, entry, model)
            recordGrants(applied, model)
            recordClaimEnds(applied, at: model.index)
            checkRecordReads(&recordReads, model)
            if model.settings != settingsHistory[settingsHistory.count - 1].settings {
                settingsHistory.append((model.index, model.settings))
            }
            if model.rights != rightsHistory[rightsHistory.count - 1].rights {
                rightsHistory.append((model.index, model.rights))
            }
            checkReads(&reads, &states, model)
            checkQueries(&queries, model)
        }
        for read in reads { reportViolation(.readsAreCurrent, read.number, "the log ends at \(log.lastIndex)") }
        for query in queries { reportViolation(query, "the log ends at \(log.lastIndex)") }
    }

    private mutating func recordGrants(_ result: ReferenceModel.Result, _ model: ReferenceModel) {
        for event in result.events where event.kind == .granted {
            let time = log.appliedAt(model.index) ?? 0
            grants[event.claim] = (event.token, time)
            recordsOfHolders[event.claim]?.append((time, model.record(heldBy: event.claim)))
        }
    }

    /// Records the outcome of an entry for the operation that it belongs to.
    private mutating func recordOutcome(
        _ result: ReferenceModel.Result, _ payload: [UInt8], _ entry: CommittedLog.Entry, _ model: ReferenceModel
    ) {
        guard let outcome = result.outcome, let command = unsafe try? Command(decoding: payload.span.bytes) else {
            return
        }
        // Its commands use the request IDs of others. They have no effect on the recorded calls.
        if command.header.identity == Intruder.identity { return }
        if !recordsOfHolders.isEmpty { recordRecordsOfHolders(command, outcome, model) }
        let index = entry.header.index
        let time = log.appliedAt(index) ?? 0
        if case .refused(let error) = outcome, let claim = Self.writingClaim(of: command.operation) {
            refusedWrites[claim, default: []].append((time, error))
        }
        switch command.operation {
        case .renew(let items):
            for (item, status) in zip(items, result.statuses) where item.identity != Intruder.identity {
                renewals[item.claimID, default: []].append(
                    LoggedRenewal(index: index, appliedAt: time, name: item.name, status: status))
            }
        default:
            attempts[command.header.request, default: []].append(
                Attempt(
                    index: index, appliedAt: time, command: command, outcome: outcome, isFirst: result.isFirstExecution)
            )
        }
    }

    private static func writingClaim(of operation: Command.Operation) -> ClaimID? {
        if case .update(let update) = operation { return update.claim.id }
        if case .writeRecord(let write) = operation, case .keep(let claim) = write.claim { return claim }
        return nil
    }

    /// Settings that were read must have been valid between the start and the end of the read.
    private mutating func checkSettings(_ read: SettingsRead) {
        guard result.firstMissingEntry == nil else { return }
        result.comparedCount += 1
        let (first, last) = (log.committedIndex(at: read.invokedAt), log.committedIndex(at: read.completedAt))
        let isTrue = settingsHistory.indices.contains { position in
            let end = position + 1 < settingsHistory.count ? settingsHistory[position + 1].from.previous : log.lastIndex
            return settingsHistory[position].settings == read.settings && settingsHistory[position].from <= last
                && end >= first
        }
        guard !isTrue else { return }
        result.violations.append(
            Violation(
                .readsAreCurrent, detectedAt: read.completedAt, event: 0, by: "client \(read.client)",
                fact: "read the settings \(read.settings)",
                conflictingFact: "no entry from \(first) to \(last) had these settings"))
    }

    // MARK: Reads

    private struct Read {
        var index: LogIndex
        var number: Int
    }

    /// All answered reads in order of their log index.
    private func answeredReads() -> ArraySlice<Read> {
        var reads: [Read] = []
        for (number, operation) in history.operations.enumerated() {
            switch operation.result {
            case .done(.lease(let answer)): reads.append(Read(index: answer.metadata.index, number: number))
            case .done(.page(let answer)): reads.append(Read(index: answer.metadata.index, number: number))
            default: break
            }
        }
        return reads.sorted { ($0.index, $0.number) < ($1.index, $1.number) }[...]
    }

    /// Compares the reads at the model's current index.
    private mutating func checkReads(
        _ reads: inout ArraySlice<Read>, _ states: inout ArraySlice<NodeLeases>, _ model: ReferenceModel
    ) {
        while let read = reads.first, read.index <= model.index {
            reads.removeFirst()
            result.comparedCount += 1
            let operation = history.operations[read.number]
            switch (operation.input, operation.result) {
            case (.get(let name, _), .done(.lease(let answer))):
                let lease = model.lease(name)
                if answer.pauses != model.pauses(covering: name) {
                    reportViolation(
                        .readsAreCurrent, read.number, "the pauses there are \(model.pauses(covering: name))")
                }
                if answer.lease != lease {
                    reportViolation(
                        .readsAreCurrent, read.number, "the state there is \(Operation.Output.describe(lease))")
                }
            case (.list(let prefix, let after, let limit, _), .done(.page(let answer))):
                let page = model.page(prefix: prefix, after: after, limit: limit)
                if answer.page != page {
                    let expected = Operation.Output.page(LeasePageResponse(metadata: answer.metadata, page: page))
                    reportViolation(.readsAreCurrent, read.number, "the state there is \(expected)")
                }
            default: reportViolation(.readsAreCurrent, read.number, "the answer does not match the request")
            }
        }
        while let state = states.first, state.page.index <= model.index {
            states.removeFirst()
            result.comparedCount += 1
            if let weight = state.weight, case let expected = model.stateBytes() + model.historyBytes,
                weight != expected
            {
                result.violations.append(
                    Violation(
                        .linearizability, detectedAt: log.appliedAt(state.page.index) ?? 0, event: 0, by: state.label,
                        fact: "counts \(weight) bytes of state", conflictingFact: "its items weigh \(expected)"))
            }
            let page = model.page(prefix: "", after: "", limit: Limits.leasesPerPage)
            guard page != state.page else { continue }
            let metadata = ReadMetadata(index: state.page.index)
            let (seen, expected) = (
                LeasePageResponse(metadata: metadata, page: state.page),
                LeasePageResponse(metadata: metadata, page: page)
            )
            result.violations.append(
                Violation(
                    .linearizability, detectedAt: log.appliedAt(state.page.index) ?? 0, event: 0, by: state.label,
                    fact: "has leases \(Operation.Output.page(seen))",
                    conflictingFact: "\(Operation.Output.page(expected))"))
        }
    }
}
