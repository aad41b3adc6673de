import LeaseholdBase

/// A short script for a journal whose crash states are enumerated.
package struct CrashWorkload: Sendable {
    enum Step: Sendable {
        /// Hands a request to the journal without submitting it.
        case append(CrashRequest)
        /// Submits all requests and performs all effects.
        case flush
        /// Submits all requests, but performs only this many effects.
        case flushPart(Int)
        /// Lets time pass, so that sync markers are written and failed calls are retried.
        case advanceTime
        /// A clean shutdown.
        case stop
        /// Kills the process and recovers.
        case reopen
        /// Loses power and continues with the image of this number.
        case powerLoss(image: Int)
        /// Fills the disk, or frees space again.
        case full(Bool)
    }

    /// Name on the command line.
    package let name: String
    /// One line for `--list`.
    package let summary: String
    var segmentBytes = 1024
    var fillStepBytes = 1024
    /// True if effects on other files than the current segment are delayed as long as possible.
    var delaysOtherFiles = false
    /// True if crashes during the creation of the directory are enumerated too.
    let includesCreation: Bool
    let steps: [Step]

    init(
        _ name: String, _ about: String, segmentBytes: Int = 1024, delaysOthers: Bool = false,
        includesCreation: Bool = false, _ steps: [Step]
    ) {
        self.name = name
        self.summary = about
        self.segmentBytes = segmentBytes
        self.delaysOtherFiles = delaysOthers
        self.includesCreation = includesCreation
        self.steps = steps
    }

    private static func each(_ requests: [CrashRequest]) -> [Step] {
        requests.flatMap { [Step.append($0), .flush] }
    }

    /// A small workload for tests, which run in debug builds.
    package static let small = CrashWorkload(
        "small", "a vote, an entry and a clean shutdown",
        each([.vote(1, for: 1), .entries(1, of: 40, term: 1)]) + [.stop])

    /// All workloads.
    package static let all: [CrashWorkload] = [
        CrashWorkload(
            "bootstrap", "creation of a directory and of the first entry", includesCreation: true,
            [
                .append(
                    CrashRequest(hardState: (.init(1), .init(1)), entries: [(.init(1), 120)])), .flush, .advanceTime,
                .reopen,
                .append(.vote(2, for: 3)), .flush, .stop, .reopen,
            ]),
        CrashWorkload(
            "votes", "terms and votes, separately and together",
            each([.vote(1, for: 1), .vote(2, for: nil), .vote(3, for: 2)]) + [
                .append(.vote(4, for: nil)), .append(.vote(4, for: 3)), .append(.vote(6, for: 1)), .flush, .reopen,
                .append(.vote(7, for: 2)), .flush, .advanceTime, .stop, .reopen,
            ]),
        CrashWorkload(
            "entries", "batches with one or more entries, and requests that share a batch", segmentBytes: 4096,
            each([
                .vote(1, for: 1), .entries(1, of: 3, term: 1), .entries(4, of: 30, term: 1),
                .entries(1, of: 700, term: 1),
            ]) + [
                .append(.entries(2, of: 20, term: 1)), .append(.entries(1, of: 40, term: 1)),
                .append(.vote(2, for: 2)), .append(.entries(2, of: 60, term: 2)), .flush, .advanceTime,
            ] + each([.entries(1, of: 9, term: 2), .entries(2, of: 300, term: 2)]) + [.reopen, .stop, .reopen]),
        CrashWorkload(
            "roll-over", "small segments with spare segments",
            each(
                [.vote(1, for: 1)] + (0..<9).map { .entries(1 + $0 % 3, of: 40 + 25 * ($0 % 4), term: 1) }) + [
                    .advanceTime, .reopen, .append(.entries(3, of: 90, term: 1)), .flush,
                ]),
        CrashWorkload(
            "roll-over-late", "the same, with delayed operations on spare segments",
            delaysOthers: true,
            each(
                [.vote(1, for: 1)] + (0..<8).map { .entries(1 + $0 % 3, of: 40 + 25 * ($0 % 4), term: 1) })),
        CrashWorkload(
            "large", "a batch larger than a segment, between others",
            each([
                .entries(1, of: 20, term: 1), .entries(2, of: 1400, term: 1), .entries(1, of: 20, term: 1),
                .entries(3, of: 500, term: 1),
            ]) + [.reopen]),
        CrashWorkload(
            "large-first", "batches larger than a segment that was never used",
            each([.entries(2, of: 800, term: 1), .entries(1, of: 20, term: 1)]) + [
                // Loses power after the next segment has been renamed and before the batch is written.
                .append(.entries(1, of: 900, term: 1)), .flushPart(8), .powerLoss(image: 0),
            ] + each([.entries(3, of: 900, term: 1), .entries(1, of: 20, term: 1)]) + [.reopen]),
        CrashWorkload(
            "seals", "the last batch, clean shutdowns, and later batches",
            each([.entries(1, of: 20, term: 1)]) + [.advanceTime] + each([.entries(1, of: 25, term: 1)]) + [
                .advanceTime, .stop, .reopen, .stop, .reopen, .append(.entries(1, of: 30, term: 1)), .flush, .stop,
                .reopen,
                .append(.entries(2, of: 30, term: 1)), .flushPart(2), .powerLoss(image: 9), .advanceTime, .stop,
                .reopen,
            ]),
        CrashWorkload(
            "truncation", "conflicts, truncation, and segments that start with the same index",
            each([
                .entries(5, of: 30, term: 1), .conflict(after: 3, 3, of: 20, term: 2), .cut(after: 4),
                .entries(1, of: 50, term: 2), .conflict(after: 0, 2, of: 60, term: 3), .cut(after: 0),
                .entries(4, of: 90, term: 3), .conflict(after: 1, 4, of: 80, term: 4), .cut(after: 1),
                .entries(3, of: 100, term: 4),
            ]) + [.reopen] + each([.conflict(after: 0, 3, of: 100, term: 5), .entries(2, of: 100, term: 5)])),
        CrashWorkload(
            "recovery", "repeated power losses and kills, with torn batches",
            each([.vote(1, for: 1), .entries(2, of: 60, term: 1)]) + [
                .append(.entries(3, of: 100, term: 1)), .flushPart(1), .powerLoss(image: 40), .flush,
                .append(.entries(1, of: 30, term: 1)), .flushPart(1), .reopen, .append(.vote(2, for: 2)), .flushPart(2),
                .powerLoss(image: 7), .append(.conflict(after: 1, 2, of: 150, term: 3)), .flush,
                .append(.entries(3, of: 120, term: 3)), .flushPart(3), .powerLoss(image: 21), .advanceTime, .reopen,
                .reopen,
                .append(.entries(1, of: 15, term: 3)), .flush, .stop, .powerLoss(image: 0),
            ]),
        CrashWorkload(
            "full-disk", "no space for a spare segment, and space again", segmentBytes: 2048,
            each([.vote(1, for: 1), .entries(2, of: 250, term: 1)]) + [.full(true)]
                + each([.entries(1, of: 300, term: 1)]) + [
                    .append(.entries(3, of: 400, term: 1)), .flush, .advanceTime, .full(false), .advanceTime,
                    .advanceTime, .flush,
                ] + each([.entries(1, of: 100, term: 1)]) + [.reopen]),
    ]
}
