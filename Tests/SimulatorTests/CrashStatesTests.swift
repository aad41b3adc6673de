import DiskSimulator
import Simulator
import Testing

/// Every state that a crash can leave of a small journal. `simulate crash-states` covers larger ones.
struct CrashStatesTests {
    @Test func interruptedEnumerationSaysSo() {
        let report = CrashStates.run(.small, isOver: { true })
        #expect(report.wasInterrupted && report.writePoints == 0 && report.violations == [])
    }

    #if DEBUG
    private static let isOptimized = false
    #else
    private static let isOptimized = true
    #endif

    /// The command `simulate crash-states` does the same for larger journals.
    @Test(.enabled(if: isOptimized, "takes 20 seconds in an unoptimised build")) func smallJournalSurvivesEveryCrash() {
        let report = CrashStates.run(.small)
        #expect(report.violations == [])
        #expect(report.limitedWritePoints == 0 && report.writePoints > 5 && report.maxInterruptions >= 3)
        #expect(report.states > 5_000 && report.distinct > 300, "\(report)")
    }

    @Test(arguments: [DiskCall.sync, .syncDirectory]) func lyingDiskIsDetected(call: DiskCall) {
        var disk = SimulatedDisk()
        disk.script.ignoredCall = call
        let report = CrashStates.run(.small, on: disk)
        #expect(!report.violations.isEmpty)
    }

    @Test func workloadNamesAreUnique() {
        let names = CrashWorkload.all.map(\.name)
        #expect(Set(names).count == names.count && names.count >= 10)
    }
}
