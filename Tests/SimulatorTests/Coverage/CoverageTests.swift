import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdJournal
import LeaseholdReplica
import Raft
import Simulator
import TestSupport
import XCTest

final class CoverageTests: XCTestCase {
    private func isNumberedWithoutGaps<Mark: CoverageMark>(_ type: Mark.Type) -> Bool {
        Mark.allCases.map(\.rawValue) == Array(0..<UInt8(Mark.allCases.count)) && Mark.allCases.count <= 128
    }

    func testEveryModuleHasAtMost128Marks() {
        XCTAssertTrue(isNumberedWithoutGaps(RaftMark.self))
        XCTAssertTrue(isNumberedWithoutGaps(StateMachineMark.self))
        XCTAssertTrue(isNumberedWithoutGaps(JournalMark.self))
        XCTAssertTrue(isNumberedWithoutGaps(ReplicaMark.self))
        XCTAssertTrue(isNumberedWithoutGaps(ClientMark.self))
    }

    func testMarkNamesAreUnique() {
        let names = Coverage.allMarks.markNames
        XCTAssertEqual(Set(names).count, names.count)
        XCTAssertGreaterThan(names.count, 60)
        assertContains(names, "raft.conflictTruncated")
        XCTAssertEqual(Coverage().markNames, [])
    }

    func testExceptionsAreFewAndExist() {
        let names = Coverage.allMarks.markNames
        let exceptions = CoverageException.all
        for exception in exceptions {
            assertContains(names, exception.mark)
            XCTAssertFalse(exception.reason.isEmpty)
        }
        XCTAssertEqual(Set(exceptions.map(\.mark)).count, exceptions.count)
        XCTAssertLessThan(exceptions.count * 4, names.count)
    }

    func testMarksSurviveRestarts() {
        let plan = Plan(profile: .quiet, seed: 1, faultDuration: 5_000)
        let world = World(plan)
        world.startAll()
        world.run(for: .seconds(3), until: { world.nodes.contains { $0.replica?.isLeader == true } })
        guard let leader = world.nodes.first(where: { $0.replica?.isLeader == true }) else {
            XCTFail("no leader")
            return
        }
        assertNotContains(world.coverage.markNames, "raft.electionHastenedByDisconnect")
        world.crash(leader, losingPower: false)
        world.run(for: .seconds(2))
        let before = world.coverage
        assertContains(before.markNames, "raft.electionHastenedByDisconnect")
        for node in world.nodes { world.crash(node, losingPower: true) }
        XCTAssertEqual(world.coverage, before)
        for node in world.nodes { world.start(node) }
        world.run(for: .seconds(2))
        assertContains(world.coverage.markNames, "journal.lastSegmentRewritten")
        world.discardEvents()
    }

    func testMarksAreNotPartOfTheState() throws {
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
        assertContains(ahead.marks, .cancelRecorded)
        XCTAssertTrue(one.marks.isEmpty)
        other.applyEmpty(at: stamp, into: &output)
        XCTAssertEqual(one.digest, other.digest)
        XCTAssertNotEqual(one.digest, ahead.digest)
    }

    func testMissingMarkFailsOnlyLargeFleets() throws {
        let whole = CoverageVerdict(.allMarks)
        XCTAssertEqual(whole.missed, [])
        XCTAssertEqual(whole.missing(after: 100_000), [])
        var coverage = Coverage.allMarks
        let truncated = try XCTUnwrap(RaftMark.allCases.first { $0 == .conflictTruncated })
        coverage.raft &= ~(1 << UInt64(truncated.rawValue))
        let lacking = CoverageVerdict(coverage)
        XCTAssertEqual(lacking.missed, ["raft.conflictTruncated"])
        XCTAssertEqual(lacking.expectedCount, whole.expectedCount)
        assertContains(lacking.summary, "not reached: raft.conflictTruncated")
        let due = CoverageVerdict.minSeeds
        XCTAssertEqual(lacking.missing(after: due), ["raft.conflictTruncated"])
        XCTAssertEqual(lacking.missing(after: due - 1), [])
        let rare = try XCTUnwrap(CoverageException.all.first { $0.minSeeds != nil })
        assertContains(CoverageVerdict(Coverage()).missing(after: 100_000), rare.mark)
        assertNotContains(CoverageVerdict(Coverage()).missing(after: due), rare.mark)
        let spared = try XCTUnwrap(CoverageException.all.first { $0.minSeeds == nil })
        assertNotContains(CoverageVerdict(Coverage()).missed, spared.mark)
        assertContains(whole.unexpected, spared.mark)
    }
}
