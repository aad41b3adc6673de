import DiskSimulator
import TestSupport

extension [SimulatedDisk] {
    /// The states of a crash that a test checks: all of them in an optimised build, and a sample in a debug build.
    /// The first one depends on the number, so that different crashes have different samples.
    func sampled(from number: Int) -> [SimulatedDisk] {
        let step = searchSize(debug: 23, optimized: 1)
        return stride(from: number % step, to: count, by: step).map { self[$0] }
    }
}
