import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import Testing

/// Raises of the level of commands, as the state machine applies them.
struct LevelTests {
    /// A state machine of a version that supports commands up to `level`.
    private func log(knowing level: UInt64) -> TestLog {
        var log = TestLog()
        log.machine.knownLevel = level
        return log
    }

    private func raise(to level: UInt64, in log: inout TestLog) -> Outcome? {
        let command = Command(log.header(), .settings([SettingChange(.level, level)]))
        return log.apply(command)
    }

    @Test func levelIsRaisedOnceAndNeverLowered() {
        var (one, other) = (log(knowing: 2), log(knowing: 7))
        let before = one.machine.digest
        #expect(raise(to: 2, in: &one) == .settingsChanged)
        #expect(raise(to: 2, in: &other) == .settingsChanged)
        #expect(one.machine.settings.level == 2 && one.machine.digest == other.machine.digest)
        #expect(one.machine.digest != before)
        // Two administrators may raise the level. The second command has no effect, and the level never drops.
        #expect(raise(to: 2, in: &one) == .settingsChanged)
        #expect(raise(to: 3, in: &other) == .settingsChanged)
        #expect(raise(to: 2, in: &other) == .refused(.settingInvalid))
        #expect(one.machine.settings.level == 2 && other.machine.settings.level == 3)
        #expect(one.violations == [] && other.violations == [])
    }

    @Test func unsupportedLevelStopsTheNode() throws {
        var machine = StateMachine()
        var output = ApplyOutput()
        let (known, next) = (Settings.knownLevel, Settings.knownLevel + 1)
        var log = TestLog()
        let bytes = Command(log.header(), .settings([SettingChange(.level, next)])).bytes
        let stamp = EntryStamp(index: LogIndex(1), logTime: .zero, wallTime: .zero)
        let error = #expect(throws: UnsupportedCommandError.self) {
            try machine.apply(bytes.span.bytes, at: stamp, into: &output)
        }
        #expect(error == UnsupportedCommandError(level: next, known: known))
        let words = try #require(error?.description)
        #expect(words.contains("level of commands to \(next)") && words.contains("levels up to \(known)"))
        #expect(words.contains("start a newer version"))
    }

    @Test func snapshotInAnOlderFormatIsRefused() {
        var snapshot = SnapshotBytes(StateMachine().snapshotBytes())
        snapshot.chunks[0].format = 1
        let error = #expect(throws: SnapshotError.self) { try StateMachine(snapshot: snapshot.bytes) }
        #expect(error?.description.contains("it was written before the first release") == true)
    }

    @Test func snapshotOfAnUnsupportedLevelIsRefused() throws {
        var log = log(knowing: 3)
        _ = log.acquire("jobs/a")
        #expect(raise(to: 3, in: &log) == .settingsChanged)
        let bytes = log.machine.snapshotBytes()
        var loader = SnapshotLoader(hashSeed: 1, knownLevel: 3)
        try loader.load(bytes.span.bytes)
        let loaded = try loader.finish()
        #expect(loaded.settings.level == 3 && loaded.digest == log.machine.digest && loaded.knownLevel == 3)
        for known in [1, 2] as [UInt64] {
            var older = SnapshotLoader(hashSeed: 1, knownLevel: known)
            let error = #expect(throws: SnapshotError.self) { try older.load(bytes.span.bytes) }
            guard case .unsupported("settings", _, let reason) = error else {
                Issue.record("\(String(describing: error))")
                continue
            }
            #expect(reason.contains("to 3") && reason.contains("levels up to \(known)"))
            #expect(error?.code == "not_supported")
        }
    }
}
