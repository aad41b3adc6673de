package import Simulator

/// Creates and runs plans.
package enum Simulation {
    /// Creates the plan of a seed, optionally with a given duration of the fault phase.
    package static func plan(profile: Profile, seed: UInt64, faultDuration: Int? = nil) -> Plan {
        Plan(profile: profile, seed: seed, faultDuration: faultDuration)
    }

    /// Runs a plan.
    package static func run(_ plan: Plan, recorder: TraceRecorder? = nil) -> Report {
        Run(plan).run(recorder: recorder)
    }
}
