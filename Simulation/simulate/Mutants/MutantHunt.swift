#if PLANTED_BUGS
import LeaseholdBase
import Simulator

/// The search for one planted bug in one round. It runs one seed after another until one fails or the limit is reached.
struct MutantSearch: Sendable {
    /// The result of a search.
    enum Ending: Sendable {
        /// One of the bug's expected properties was violated. Contains that property and the message.
        case found(Property, String)
        /// No seed violated an expected property.
        case spent
    }

    /// A seed that failed in an unexpected way: another property, a trap or a timeout. It does not count as found.
    struct Stray: Sendable {
        var seed: UInt64
        var profile: Profile
        /// The violated property, or nil for other failures.
        var property: Property?
        var what: String
    }

    /// The bug.
    let bug: PlantedBug
    /// The first seed.
    let from: UInt64
    /// Maximum number of seeds.
    let budget: Int
    /// Number of started seeds.
    var taken = 0
    /// Whether a seed is running.
    var isUnderWay = false
    /// The result, or nil while the search continues.
    var ending: Ending?
    /// All unexpected failures.
    var strays: [Stray] = []
    /// A failure that is not confirmed. The same seed must pass without the bug.
    var suspicion: (property: Property?, what: String)?
    /// Seeds that fail without the bug.
    var controlFailures: [String] = []

    /// The last started seed and its profile.
    var last: (seed: UInt64, profile: Profile) {
        let offset = max(0, taken - 1)
        let profiles = bug.trial.profiles
        return (from + UInt64(offset), profiles[offset % profiles.count])
    }

    /// The expected property that found the bug.
    var finder: Property? {
        if case .found(let property, _) = ending { return property }
        return nil
    }

    /// Handles the result of the same seed without the bug. The bug counts as found only if the seed passes without it.
    mutating func handleControl(failure: String?) {
        guard let (property, what) = suspicion.take() else { return }
        if let failure {
            let plan = bug.hasScript ? " with the plan of \(bug.rawValue)" : ""
            controlFailures.append("\(last.profile) \(last.seed)\(plan): \(failure)")
        } else if let property, bug.trial.properties.contains(property) {
            ending = .found(property, what)
        } else {
            strays.append(Stray(seed: last.seed, profile: last.profile, property: property, what: what))
        }
    }

    /// The result in one line.
    var line: String {
        let what =
            switch ending {
            case .found(_, let what): what
            case .spent:
                "no unexpected failures" + (strays.last.map { "; seed \($0.seed) \($0.profile): \($0.what)" } ?? "")
            case nil: "interrupted"
            }
        return
            "\(bug.rawValue) \(finder == nil ? "NOT FOUND" : "found") after \(formatCount(taken, "seed")) "
            + "(\(last.profile) \(last.seed)): "
            + what
    }
}

/// Searches for planted bugs in several rounds. Each search runs one seed at a time, and searches run in parallel.
struct MutantHunt {
    /// Distance between the first seeds of two rounds.
    static let stride: UInt64 = 1_000_000

    private var searches: [MutantSearch] = []
    private var first = 0

    /// Creates a hunt.
    init(_ bugs: [PlantedBug], rounds: Int, from: UInt64, most: Int) {
        // Finish one round for all bugs first, so that an interrupted hunt has covered every bug.
        for round in 0..<rounds {
            searches += bugs.map { bug in
                MutantSearch(
                    bug: bug, from: from + UInt64(round) * Self.stride, budget: min(most, bug.trial.seeds))
            }
        }
    }

    /// The finished searches.
    var results: [MutantSearch] { searches.filter { $0.ending != nil } }
    /// The seeds that have failed without a bug.
    var controlFailures: [String] { searches.flatMap(\.controlFailures) }
    /// Whether all searches have finished.
    var isComplete: Bool { searches.allSatisfy { $0.ending != nil } }

    /// Runs all searches.
    mutating func run(_ supervisor: Supervisor) throws {
        var hunt = self
        var done = 0
        try supervisor.run(
            next: { hunt.next() },
            done: { job, ending, _ in
                guard let line = hunt.take(job, ending) else { return }
                done += 1
                Terminal.printError("\(done) of \(hunt.searches.count): \(line)")
            })
        self = hunt
    }

    private mutating func next() -> Job? {
        while first < searches.count, searches[first].ending != nil { first += 1 }
        for index in searches.indices.dropFirst(first)
        where searches[index].ending == nil && !searches[index].isUnderWay {
            let isControl = searches[index].suspicion != nil
            if !isControl { searches[index].taken += 1 }
            searches[index].isUnderWay = true
            let (seed, profile) = searches[index].last
            var job = Job(number: index, seed: seed, profile: profile)
            job.plan = searches[index].bug.script(job.resolvedPlan)
            job.bug = isControl ? nil : searches[index].bug.rawValue
            return job
        }
        return nil
    }

    /// Handles the result of a seed. Returns a line if the search has finished.
    private mutating func take(_ job: Job, _ ending: JobResult) -> String? {
        let index = job.number
        searches[index].isUnderWay = false
        var failure = Self.failure(of: ending)
        if let property = failure?.property, searches[index].bug.unpromisedProperties.contains(property) {
            failure = nil
        }
        if searches[index].suspicion != nil {
            searches[index].handleControl(failure: failure?.what)
        } else {
            searches[index].suspicion = failure
        }
        let search = searches[index]
        if search.ending == nil, search.suspicion == nil, search.taken >= search.budget {
            searches[index].ending = .spent
        }
        return searches[index].ending == nil ? nil : searches[index].line
    }

    /// The violated property of a seed, or another failure.
    private static func failure(of ending: JobResult) -> (property: Property?, what: String)? {
        switch ending {
        case .crashed(let status, let errorLines):
            let errorText = errorLines.first(where: CrashOutput.isTrapMessage) ?? errorLines.last ?? ""
            return (nil, "crash, \(status): \(errorText)")
        case .timedOut: return (nil, "timeout")
        case .answered(let result):
            switch result.outcome {
            case .passed, .empty, .determinism, .crash, .timeout, .interrupted: return nil
            case .safety, .liveness, .linearizability:
                // All failures to recover count as a violation of liveness after healing.
                return (result.property ?? .livenessAfterHealing, result.headline)
            }
        }
    }
}
#endif
