package import Simulator

/// A job for a child process, sent as one line of JSON.
package struct Job: Codable, Sendable {
    /// Unique number of the job.
    package var number: Int
    /// The seed, used if there is no plan.
    package var seed: UInt64
    /// The profile, used if there is no plan.
    package var profile: Profile
    /// Duration of the fault phase in milliseconds, or nil for a random one.
    package var faultDuration: Int?
    /// The plan, or nil to create it from the seed.
    package var plan: Plan?
    /// Whether a failed run is repeated with a recorder to show its last events.
    package var wantsReport = false
    /// Whether the report includes the plan.
    package var isVerbose = false
    /// The command that repeats the run, if it came from a file.
    package var replayCommand: String?
    /// File for the hash after each event, or nil.
    package var hashes: String?
    /// File for the number of the current event, or nil.
    package var eventFile: String?
    /// Where the run ends early because it would trap, or nil.
    package var abort: Run.Abort?
    /// Number of a child process that must not get this job, because it ran the same one before.
    package var excludedChild: Int?

    #if PLANTED_BUGS
    /// The planted bug.
    package var bug: String?
    #endif
    /// Creates a job for a seed.
    package init(number: Int = 0, seed: UInt64, profile: Profile, faultDuration: Int? = nil) {
        self.number = number
        self.seed = seed
        self.profile = profile
        self.faultDuration = faultDuration
    }

    /// Creates a job for a plan.
    package init(number: Int = 0, plan: Plan) {
        self.init(number: number, seed: plan.seed, profile: plan.profile)
        self.plan = plan
    }

    /// The plan to run.
    package var resolvedPlan: Plan {
        plan ?? Simulation.plan(profile: profile, seed: seed, faultDuration: faultDuration)
    }

    /// The job in messages.
    package var title: String {
        plan?.scenario == nil ? "seed \(seed) profile \(profile.rawValue)" : "seed \(seed) of the scenario"
    }

    /// The command that repeats the run.
    package var command: String {
        if let replayCommand { return replayCommand + plantedBugArguments }
        let time = faultDuration.map { " --time \($0 % 1_000 == 0 ? "\($0 / 1_000)s" : "\($0)ms")" } ?? ""
        return "simulate run \(seed)" + (profile == .swarm ? "" : " --profile \(profile.rawValue)") + time
            + plantedBugArguments
    }
}

/// The result of a job, returned as one line of JSON.
package struct SeedResult: Codable, Sendable {
    /// Number of the job.
    package var number: Int
    /// How it ended.
    package var outcome: Outcome
    /// The violated property, or nil. JSON contains its number.
    package var property: Property?
    /// True time of the violation in nanoseconds.
    package var violatedAt: UInt64?
    /// The first violation in one line, or an empty string.
    package var headline = ""
    /// How much happened.
    package var statistics = RunStatistics()
    /// The reached coverage marks.
    package var coverage = Coverage()
    /// What happened in a scenario. Nil in any other run.
    package var story: ScenarioStory?
    /// Hash of all events.
    package var hash: UInt64 = 0
    /// The report as text, if requested.
    package var report: [String] = []
    /// Real time of the run in microseconds.
    package var micros = 0
    /// CPU time of the run in microseconds.
    package var cpuMicros = 0
    /// The plan of a failed run, unless the job contained it.
    package var plan: Plan?

    /// Creates a result without details.
    package init(number: Int, outcome: Outcome) {
        self.number = number
        self.outcome = outcome
    }
}
