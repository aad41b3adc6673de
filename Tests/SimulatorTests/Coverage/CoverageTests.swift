import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdJournal
import LeaseholdReplica
import Raft
import Simulator
import Testing

struct CoverageTests {
    private func isNumberedWithoutGaps<Mark: CoverageMark>(_ type: Mark.Type) -> Bool {
        Mark.allCases.map(\.rawValue) == Array(0..<UInt8(Mark.allCases.count)) && Mark.allCases.count <= 128
    }

    @Test func everyModuleHasAtMost128Marks() {
        #expect(isNumberedWithoutGaps(RaftMark.self))
        #expect(isNumberedWithoutGaps(StateMachineMark.self))
        #expect(isNumberedWithoutGaps(JournalMark.self))
        #expect(isNumberedWithoutGaps(ReplicaMark.self))
        #expect(isNumberedWithoutGaps(ClientMark.self))
    }

    @Test func markNamesAreUnique() {
        let names = Coverage.allMarks.markNames
        #expect(Set(names).count == names.count && names.count > 60)
        #expect(names.contains("raft.conflictTruncated") && Coverage().markNames == [])
    }

    @Test func exceptionsAreFewAndExist() {
        let names = Coverage.allMarks.markNames
        let exceptions = CoverageException.all
        for exception in exceptions { #expect(names.contains(exception.mark) && !exception.reason.isEmpty) }
        #expect(Set(exceptions.map(\.mark)).count == exceptions.count && exceptions.count * 4 < names.count)
    }

    @Test func marksSurviveRestarts() {
        let plan = Plan(profile: .quiet, seed: 1, faultDuration: 5_000)
        let world = World(plan)
        world.startAll()
        world.run(for: .seconds(3), until: { world.nodes.contains { $0.replica?.isLeader == true } })
        guard let leader = world.nodes.first(where: { $0.replica?.isLeader == true }) else {
            Issue.record("no leader")
            return
        }
        #expect(!world.coverage.markNames.contains("raft.electionHastenedByDisconnect"))
        world.crash(leader, losingPower: false)
        world.run(for: .seconds(2))
        let before = world.coverage
        #expect(before.markNames.contains("raft.electionHastenedByDisconnect"))
        for node in world.nodes { world.crash(node, losingPower: true) }
        #expect(world.coverage == before)
        for node in world.nodes { world.start(node) }
        world.run(for: .seconds(2))
        #expect(world.coverage.markNames.contains("journal.lastSegmentRewritten"))
        world.discardEvents()
    }

    @Test func marksAreNotPartOfTheState() throws {
        let stamp = EntryStamp(index: LogIndex(1), logTime: LogTime(5), wallTime: .zero)
        var (one, other) = (StateMachine(hashSeed: 1), StateMachine(hashSeed: 2))
        var output = ApplyOutput()
        one.applyEmpty(at: stamp, into: &output)
        let asked = RequestHeader(
            request: RequestID(instance: ClientInstance(1), sequence: RequestSequence(1)),
            lowestUnanswered: RequestSequence(1), newestSeen: .zero)
        let cancel = Cancel(
            target: RequestID(instance: ClientInstance(2), sequence: RequestSequence(1)), name: "name")
        var bytes: [UInt8] = []
        Command(asked, .cancel(cancel)).encode(into: &bytes)
        var ahead = one
        try ahead.apply(
            bytes.span.bytes, at: EntryStamp(index: LogIndex(2), logTime: LogTime(6), wallTime: .zero), into: &output)
        #expect(ahead.marks.contains(.cancelRecorded) && one.marks.isEmpty)
        other.applyEmpty(at: stamp, into: &output)
        #expect(one.digest == other.digest && one.digest != ahead.digest)
    }

    @Test func missingMarkFailsOnlyLargeFleets() throws {
        let whole = CoverageVerdict(.allMarks)
        #expect(whole.missed == [] && whole.missing(after: 100_000) == [])
        var coverage = Coverage.allMarks
        let truncated = try #require(RaftMark.allCases.first { $0 == .conflictTruncated })
        coverage.raft &= ~(1 << UInt64(truncated.rawValue))
        let lacking = CoverageVerdict(coverage)
        #expect(lacking.missed == ["raft.conflictTruncated"] && lacking.expectedCount == whole.expectedCount)
        #expect(lacking.summary.contains("not reached: raft.conflictTruncated"))
        let due = CoverageVerdict.minSeeds
        #expect(lacking.missing(after: due) == ["raft.conflictTruncated"] && lacking.missing(after: due - 1) == [])
        let rare = try #require(CoverageException.all.first { $0.minSeeds != nil })
        #expect(CoverageVerdict(Coverage()).missing(after: 100_000).contains(rare.mark))
        #expect(!CoverageVerdict(Coverage()).missing(after: due).contains(rare.mark))
        let spared = try #require(CoverageException.all.first { $0.minSeeds == nil })
        #expect(!CoverageVerdict(Coverage()).missed.contains(spared.mark) && whole.unexpected.contains(spared.mark))
    }
}
