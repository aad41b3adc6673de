import LeaseholdBase
import LeaseholdSystem
import Testing

struct ProcessTests {
    func shell(_ script: String) -> ChildProcess.Options { ChildProcess.Options(arguments: ["sh", "-c", script]) }

    @Test func exitStatusOfAChildIsReported() throws {
        let child = try ChildProcess.spawn(executable: "/bin/sh", shell("exit 7"))
        #expect(try child.wait() == .exited(7))
        let error = #expect(throws: SystemError.self) { _ = try child.poll() }
        #expect(error?.code == .noChildProcess)
    }

    @Test func childWithItsOwnGroupCanBeSignalled() throws {
        var options = shell("kill -STOP $$")
        options.hasOwnGroup = true
        let child = try ChildProcess.spawn(executable: "/bin/sh", options)
        #expect(try child.poll() == nil)
        try child.send(.kill)
        #expect(try child.wait() == .killed(signal: 9))
    }

    @Test func childGetsItsEnvironmentAndDirectory() throws {
        let directory = try TemporaryDirectory()
        let output = try File("\(directory.path)/output", .append)
        try output.write(Array("before ".utf8).span.bytes, at: 0)
        var options = shell("echo \"$A-$HOME-$(pwd -P)\"")
        options.environment = ["A=1 2", "PATH=/bin:/usr/bin"]
        options.directory = "/usr"
        options.output = output.number
        #expect(try ChildProcess.spawn(executable: "/bin/sh", options).wait() == .exited(0))
        let text = String(decoding: try FileSystem.readAll("\(directory.path)/output"), as: UTF8.self)
        #expect(text == "before 1 2--/usr\n")
        #expect(try FileSystem.linkTarget(of: "/proc/self/exe") == CurrentProcess.executablePath())
    }

    @Test func missingProgramFailsToStart() {
        let error = #expect(throws: SystemError.self) {
            _ = try ChildProcess.spawn(executable: "/nonexistent", .init(arguments: ["x"]))
        }
        #expect(error == SystemError(call: .spawn, code: .notFound))
    }

    @Test(.enabled(if: Descendants.canBeSupervised))
    func childDiesWithTheThreadThatStartedIt() throws {
        let started = Monitor<ChildProcess?>(nil)
        let thread = try SystemThread(name: "parent") {
            var options = ChildProcess.Options(arguments: ["sleep", "1000"])
            options.diesWithParent = true
            let child = try? ChildProcess.spawn(executable: "/bin/sleep", options)
            started.withLockAndNotify { $0 = child }
        }
        thread.join()
        let child = try #require(started.withLock { $0 })
        #expect(try child.wait() == .killed(signal: 9))
    }

    @Test func signalsAreQueued() throws {
        let seen = Monitor<[Signal?]>([])
        // A signal that a thread raises is delivered to that thread and does not disturb other tests.
        let thread = try SystemThread(name: "signals") {
            guard let queue = try? SignalQueue([.hangUp, .terminate]) else { return }
            let before = try? queue.next()
            raise(.hangUp)
            let after = try? queue.next()
            seen.withLockAndNotify { $0 = [before, after] }
        }
        thread.join()
        #expect(seen.withLock { $0 } == [nil, .hangUp])
    }

    @Test func currentProcessIsDescribed() throws {
        #expect(try CurrentProcess.executablePath().hasPrefix("/"))
        #expect(CurrentProcess.environment("PATH") != nil)
        #expect(CurrentProcess.environment("LEASEHOLD_IS_NOT_SET") == nil)
        #expect(!CurrentProcess.hostName.isEmpty)
        #expect(try #require(CurrentProcess.residentBytes()) > 1 << 20)
        #expect(CurrentProcess.raiseDescriptorLimit() > 0)
    }

    @Test func clocksAdvanceAndRandomNumbersDiffer() throws {
        let first = SystemClocks.now
        let second = SystemClocks.now
        #expect(first.monotonic <= second.monotonic)
        #expect(first.wall.rawValue > 1_600_000_000_000_000_000)
        #expect(try SystemRandom.next() != SystemRandom.next())
    }
}
