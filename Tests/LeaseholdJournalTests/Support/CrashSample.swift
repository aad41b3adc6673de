import DiskSimulator

extension [SimulatedDisk] {
    /// The states of a crash that a test checks: all of them in an optimised build, and one in seven in others, which are
    /// much slower. The first one depends on the number, so that different crashes have different samples.
    func sampled(from number: Int) -> [SimulatedDisk] {
        #if DEBUG
        stride(from: number % 7, to: count, by: 7).map { self[$0] }
        #else
        self
        #endif
    }
}
