import LeaseholdBase
import LeaseholdSystem
import TestSupport
import XCTest

final class ProcessTests: XCTestCase {
    func shell(_ script: String) -> ChildProcess.Options { ChildProcess.Options(arguments: ["sh", "-c", script]) }

    func testExitStatusOfAChildIsReported() throws {
        let child = try ChildProcess.spawn(executable: "/bin/sh", shell("exit 7"))
        XCTAssertEqual(try child.wait(), .exited(7))
        let error = assertThrows(SystemError.self) { _ = try child.poll() }
        XCTAssertEqual(error?.code, .noChildProcess)
    }

    func testChildWithItsOwnGroupCanBeSignalled() throws {
        var options = shell("kill -STOP $$")
        options.hasOwnGroup = true
        let child = try ChildProcess.spawn(executable: "/bin/sh", options)
        XCTAssertNil(try child.poll())
        try child.send(.kill)
        XCTAssertEqual(try child.wait(), .killed(signal: 9))
    }

    func testChildGetsItsEnvironmentAndDirectory() throws {
        let directory = try TemporaryDirectory()
        let output = try File("\(directory.path)/output", .append)
        try output.write(Array("before ".utf8).span.bytes, at: 0)
        var options = shell("echo \"$A-$HOME-$(pwd -P)\"")
        options.environment = ["A=1 2", "PATH=/bin:/usr/bin"]
        options.directory = "/usr"
        options.output = output.number
        XCTAssertEqual(try ChildProcess.spawn(executable: "/bin/sh", options).wait(), .exited(0))
        let text = String(decoding: try FileSystem.readAll("\(directory.path)/output"), as: UTF8.self)
        XCTAssertEqual(text, "before 1 2--/usr\n")
        XCTAssertEqual(try FileSystem.linkTarget(of: "/proc/self/exe"), try CurrentProcess.executablePath())
    }

    func testMissingProgramFailsToStart() {
        let error = assertThrows(SystemError.self) {
            _ = try ChildProcess.spawn(executable: "/nonexistent", .init(arguments: ["x"]))
        }
        XCTAssertEqual(error?.call, .spawn)
        XCTAssertEqual(error?.code, .notFound)
        XCTAssertNotNil(error?.path)
    }

    func testChildDiesWithTheThreadThatStartedIt() throws {
        try XCTSkipUnless(Descendants.canBeSupervised, "the portable backend cannot track descendants")
        let started = Monitor<ChildProcess?>(nil)
        let thread = try SystemThread(name: "parent") {
            var options = ChildProcess.Options(arguments: ["sleep", "1000"])
            options.diesWithParent = true
            let child = try? ChildProcess.spawn(executable: "/bin/sleep", options)
            started.withLockAndNotify { $0 = child }
        }
        thread.join()
        let child = try XCTUnwrap(started.withLock { $0 })
        XCTAssertEqual(try child.wait(), .killed(signal: 9))
    }

    func testSignalsAreQueued() throws {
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
        XCTAssertEqual(seen.withLock { $0 }, [nil, .hangUp])
    }

    func testCurrentProcessIsDescribed() throws {
        assertHasPrefix(try CurrentProcess.executablePath(), "/")
        XCTAssertNotNil(CurrentProcess.environment("PATH"))
        XCTAssertNil(CurrentProcess.environment("LEASEHOLD_IS_NOT_SET"))
        XCTAssertFalse(CurrentProcess.hostName.isEmpty)
        XCTAssertGreaterThan(try XCTUnwrap(CurrentProcess.residentBytes()), 1 << 20)
        XCTAssertGreaterThan(CurrentProcess.raiseDescriptorLimit(), 0)
    }

    func testClocksAdvanceAndRandomNumbersDiffer() throws {
        let first = SystemClocks.now
        let second = SystemClocks.now
        XCTAssertLessThanOrEqual(first.monotonic, second.monotonic)
        XCTAssertGreaterThan(first.wall.rawValue, 1_600_000_000_000_000_000)
        XCTAssertNotEqual(try SystemRandom.next(), try SystemRandom.next())
    }
}
