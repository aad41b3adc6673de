import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import TestSupport
import XCTest

/// Raises of the level of commands, as the state machine applies them.
final class LevelTests: XCTestCase {
    /// A state machine of a version that supports commands up to `level`.
    private func log(knowing level: UInt64) -> TestLog {
        var log = TestLog(settings: .initial)
        log.machine.knownLevel = level
        return log
    }

    private func raise(to level: UInt64, in log: inout TestLog) -> Outcome? {
        let command = Command(log.header(), .settings([SettingChange(.level, level)]))
        return log.apply(command)
    }

    func testLevelIsRaisedOnceAndNeverLowered() {
        var (one, other) = (log(knowing: 2), log(knowing: 7))
        let before = one.machine.digest
        XCTAssertEqual(raise(to: 2, in: &one), .settingsChanged)
        XCTAssertEqual(raise(to: 2, in: &other), .settingsChanged)
        XCTAssertEqual(one.machine.settings.level, 2)
        XCTAssertEqual(one.machine.digest, other.machine.digest)
        XCTAssertNotEqual(one.machine.digest, before)
        // Two administrators may raise the level. The second command has no effect, and the level never drops.
        XCTAssertEqual(raise(to: 2, in: &one), .settingsChanged)
        XCTAssertEqual(raise(to: 3, in: &other), .settingsChanged)
        XCTAssertEqual(raise(to: 2, in: &other), .refused(.settingInvalid))
        XCTAssertEqual(one.machine.settings.level, 2)
        XCTAssertEqual(other.machine.settings.level, 3)
        XCTAssertEqual(one.violations, [])
        XCTAssertEqual(other.violations, [])
    }

    func testUnsupportedLevelStopsTheNode() throws {
        var machine = StateMachine()
        var output = ApplyOutput()
        let (known, next) = (Settings.knownLevel, Settings.knownLevel + 1)
        var log = TestLog()
        let bytes = Command(log.header(), .settings([SettingChange(.level, next)])).bytes
        let stamp = EntryStamp(index: LogIndex(1), logTime: .zero, wallTime: .zero)
        let error = assertThrows(UnsupportedCommandError.self) {
            try machine.apply(bytes.span.bytes, at: stamp, into: &output)
        }
        XCTAssertEqual(error, UnsupportedCommandError(level: next, known: known))
        let words = try XCTUnwrap(error?.description)
        assertContains(words, "level of commands to \(next)")
        assertContains(words, "levels up to \(known)")
        assertContains(words, "start a newer version")
    }

    func testSnapshotInAnOlderFormatIsRefused() {
        var snapshot = SnapshotBytes(StateMachine().snapshotBytes())
        snapshot.chunks[0].format = 1
        let error = assertThrows(SnapshotError.self) { try StateMachine(snapshot: snapshot.bytes) }
        XCTAssertEqual(error?.description.contains("it was written before the first release"), true)
    }

    func testSnapshotOfAnUnsupportedLevelIsRefused() throws {
        var log = log(knowing: 3)
        _ = log.acquire("jobs/a")
        XCTAssertEqual(raise(to: 3, in: &log), .settingsChanged)
        let bytes = log.machine.snapshotBytes()
        var loader = SnapshotLoader(hashSeed: 1, knownLevel: 3)
        try loader.load(bytes.span.bytes)
        let loaded = try loader.finish()
        XCTAssertEqual(loaded.settings.level, 3)
        XCTAssertEqual(loaded.digest, log.machine.digest)
        XCTAssertEqual(loaded.knownLevel, 3)
        for known in [1, 2] as [UInt64] {
            var older = SnapshotLoader(hashSeed: 1, knownLevel: known)
            let error = assertThrows(SnapshotError.self) { try older.load(bytes.span.bytes) }
            guard case .unsupported("settings", _, let reason) = error else {
                XCTFail("\(String(describing: error))")
                continue
            }
            assertContains(reason, "to 3")
            assertContains(reason, "levels up to \(known)")
            XCTAssertEqual(error?.code, "not_supported")
        }
    }
}
