#if PLANTED_BUGS
import Simulator

/// How to search for a planted bug. Each bug's entry in `Simulation/Planted` has the values.
struct Trial: Sendable {
    /// The expected properties. One of them must find the bug.
    let properties: [Property]
    /// The profiles, used in turn.
    let profiles: [Profile]
    /// Maximum number of seeds in a round.
    let seeds: Int
    /// A description of the bug.
    let summary: String
}
#endif
