import LeaseholdBase
import LeaseholdJournal
import Testing

struct DiskPlacementTests {
    private func effect(_ operation: DiskEffect.Operation) -> DiskEffect {
        DiskEffect(number: DiskEffectNumber(1), operation: operation)
    }

    @Test func slowSyncsMoveToTheSyncThread() {
        var placement = DiskPlacement(electionTimeout: .milliseconds(500))
        let sync = effect(.sync(FileID(1)))
        placement.recordSyncDuration(.milliseconds(25))
        #expect(placement.assignThread(to: sync) == .loop)
        placement.recordSyncDuration(.milliseconds(26))
        #expect(placement.assignThread(to: sync) == .syncThread)
        for _ in 1..<DiskPlacement.fastSyncsBeforeInline { placement.recordSyncDuration(.milliseconds(1)) }
        #expect(placement.assignThread(to: sync) == .syncThread)
        placement.recordSyncDuration(.milliseconds(1))
        #expect(placement.assignThread(to: sync) == .loop)
    }

    @Test func preallocatedSegmentsAreSyncedOnTheBackgroundThread() {
        var placement = DiskPlacement(electionTimeout: .milliseconds(500))
        #expect(placement.assignThread(to: effect(.create(FileID(7), name: "spare.tmp"))) == .loop)
        #expect(placement.assignThread(to: effect(.sync(FileID(7)))) == .backgroundThread)
        #expect(placement.assignThread(to: effect(.syncDirectory("journal"))) == .backgroundThread)
        _ = placement.assignThread(to: effect(.rename(FileID(7), from: "spare.tmp", to: "1.seg")))
        #expect(placement.assignThread(to: effect(.sync(FileID(7)))) == .loop)
    }
}
