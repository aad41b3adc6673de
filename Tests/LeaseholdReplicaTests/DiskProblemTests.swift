import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import Testing

struct DiskProblemTests {
    @Test func hangIsReportedWhileItLastsAndOnceForAllThreads() {
        var detector = HangDetector()
        let ids = [detector.begin(.data, at: "/data"), detector.begin(.data, at: "/data")]
        let logged = (1...120).flatMap { tick in detector.tick().map { "\(tick) \($0.event)" } }
        #expect(logged == ["5 disk_hung", "60 disk_hung", "120 disk_hung"])
        #expect(detector.problems.map(\.code) == [.diskHung])
        for id in ids { detector.end(id) }
        let lines = detector.tick() + detector.tick()
        #expect(lines.map(\.event) == ["problem_ended"] && detector.problems.isEmpty)
    }

    @Test func busyDiskDoesNotCountAsHung() {
        var detector = HangDetector()
        for _ in 1...10 {
            let id = detector.begin(.audit, at: "/log")
            let lines = (1...4).flatMap { _ in detector.tick() }
            #expect(lines.isEmpty)
            detector.end(id)
        }
    }

    @Test func onlyAnIdleDiskIsProbed() {
        var history = SyncHistory()
        let probes = (Int64(0)...45).filter { second in
            let now = MonotonicTime.zero + .seconds(second)
            if (15...25).contains(second) { _ = history.record(.milliseconds(1), now: now) }
            return history.takeProbe(now: now)
        }
        #expect(probes == [10, 35, 45])
    }

    @Test func onlyRepeatedAndRecentSlowSyncsAreAProblem() {
        var history = SyncHistory()
        for _ in 1...3 {
            #expect(history.problem(at: .zero) == nil)
            _ = history.record(.milliseconds(300), now: .zero)
        }
        #expect(history.problem(at: .zero)?.code == .diskSlow)
        #expect(history.problem(at: MonotonicTime.zero + .seconds(60)) == nil)
        for _ in 1...6 { _ = history.record(.milliseconds(1), now: .zero) }
        #expect(history.problem(at: .zero) == nil)
    }
}
