import LeaseholdBase
import LeaseholdClientCore
import LeaseholdCommand
import LeaseholdSystem
import TestSupport
import XCTest

/// The guardian as a real process with real commands, without a cluster. No test depends on time. Each test waits for
/// its guardian, because an unreaped child would hide the exits of other children from the testing library.
final class GuardianTests: XCTestCase {
    override func setUpWithError() throws {
        try XCTSkipUnless(Descendants.canBeSupervised, "the portable backend cannot track descendants")
    }

    /// A guardian and the files that its command has written.
    final class Started {
        let channel: MessageChannel
        let process: ChildProcess
        let directory: String

        /// Runs a script under a lease that is held for an hour.
        /// - Parameter maxWait: As in the plan: `forever`, or nanoseconds.
        init(_ script: String, maxWait: String = "forever") throws {
            directory = "/tmp/leasehold-guardian-\(try SystemRandom.next())"
            try FileSystem.makeDirectory(directory)
            let ends = try MessageChannel.pair()
            let end = SystemClocks.monotonic + .seconds(3600)
            // The program is built into the same directory as the tests.
            let folder = try CurrentProcess.executablePath().split(separator: "/").dropLast().joined(separator: "/")
            let words = [
                "\(ProcessGroup.current.id)", "\(end)", "\(end)", "3600000000000", "term", maxWait, "LEASE_TOKEN=7 8",
                "--", "sh", "-c", script,
            ]
            let plan = try File.anonymous()
            defer { extendLifetime(plan) }
            let bytes: [UInt8] = words.flatMap { Array($0.utf8) + [0] }
            try plan.write(bytes.span.bytes, at: 0)
            let descriptors = [ends.far.number, plan.number]
            var options = ChildProcess.Options(arguments: ["leasehold", "guard"] + descriptors.map { "\($0)" })
            options.directory = directory
            options.inheritedDescriptors = descriptors
            options.hasOwnGroup = true
            process = try ChildProcess.spawn(executable: "/\(folder)/leasehold", options)
            channel = ends.takeNearEnd()
        }

        deinit { try? FileSystem.removeTree(directory) }

        /// Waits for the next message.
        func next() -> GuardianMessage? {
            while true {
                switch channel.receive() {
                case .message(let bytes): return GuardianMessage(bytes)
                case .closed: return nil
                case .wouldBlock: SystemClocks.sleep(.milliseconds(2))
                }
            }
        }

        /// Waits for the end of the command, and returns the message that follows when all its processes have ended.
        func end() -> GuardianMessage? {
            XCTAssertEqual(next(), .commandEnded(inForeground: false))
            return next()
        }

        /// Lets the guardian exit, and waits for that.
        func dismiss() throws {
            channel.send(RunnerMessage.dismiss.bytes)
            XCTAssertEqual(try process.wait(), .exited(0))
        }

        /// Waits for the message that the command has started.
        func started() throws {
            guard case .started? = next() else { throw SystemError(call: .spawn, code: .notFound) }
        }

        /// Waits for a file of the script and returns its line.
        func word(_ name: String) throws -> String {
            while true {
                if let bytes = try? FileSystem.readAll("\(directory)/\(name)"), bytes.last == UInt8(ascii: "\n") {
                    return String(decoding: bytes.dropLast(), as: UTF8.self)
                }
                SystemClocks.sleep(.milliseconds(2))
            }
        }

        /// Whether the process is running whose ID the script has written.
        func isAlive(_ name: String) throws -> Bool {
            let id = try Int32(word(name))
            return ProcessTable.current().entries.contains { $0.id == id }
        }
    }

    func testExitStatusAndEnvironmentArePassedOn() throws {
        let guardian = try Started("echo \"$LEASE_TOKEN\" > token; exit 3")
        try guardian.started()
        XCTAssertEqual(guardian.end(), .ended(.exited(3), .finished))
        XCTAssertEqual(try guardian.word("token"), "7 8")
        try guardian.dismiss()
    }

    func testTrap56_stubbornAndDetachedProcessesAreKilledWhenTheLeaseEnds() throws {
        let guardian = try Started(
            """
            trap '' TERM HUP
            (setsid sh -c 'trap "" TERM; echo $$ > far; while :; do sleep 1; done' &)
            echo $$ > near; while :; do sleep 1; done
            """)
        XCTAssertTrue(try guardian.isAlive("far"))
        XCTAssertTrue(try guardian.isAlive("near"))
        guardian.channel.send(RunnerMessage.leaseEnds(by: .zero).bytes)
        try guardian.started()
        XCTAssertEqual(guardian.end(), .ended(.killed(signal: 9), .lease))
        XCTAssertFalse(try guardian.isAlive("far"))
        XCTAssertFalse(try guardian.isAlive("near"))
        try guardian.dismiss()
    }

    func testTrap56_everythingIsKilledWhenTheRunnerIsGone() throws {
        var guardian: Started? = try Started(
            "(setsid sh -c 'echo $$ > far; exec sleep 1000' &) ; echo $$ > near; kill -STOP $$; sleep 1000")
        let ids = try ["far", "near"].map { try Int32(XCTUnwrap(guardian).word($0)) }
        let process = try XCTUnwrap(guardian).process
        // This closes the channel.
        guardian = nil
        XCTAssertEqual(try process.wait(), .exited(0))
        assertNone(ProcessTable.current().entries) { ids.contains($0.id) }
    }

    func testTrap60_commandsEndOnlyWithAllTheirProcesses() throws {
        let guardian = try Started(
            """
            (while kill -0 $$ 2>/dev/null; do sleep 0.01; done; sleep 0.01; echo yes > finished) &
            echo $! > far; exit 5
            """)
        try guardian.started()
        XCTAssertEqual(guardian.end(), .ended(.exited(5), .finished))
        XCTAssertEqual(try FileSystem.readAll("\(guardian.directory)/finished"), Array("yes\n".utf8))
        XCTAssertFalse(try guardian.isAlive("far"))
        try guardian.dismiss()
    }

    func testWaitForRemainingProcessesEndsAtItsLimit() throws {
        let guardian = try Started("tail -f /dev/null & echo $! > far", maxWait: "1000000")
        try guardian.started()
        XCTAssertEqual(guardian.end(), .awaitsProcesses(true))
        XCTAssertEqual(guardian.next(), .cutShort(.limit))
        XCTAssertFalse(try guardian.isAlive("far"))
        try guardian.dismiss()
    }

    /// The guardian process takes longer to start than a message needs to arrive.
    func testEarlySignalsReachTheCommand() throws {
        let guardian = try Started("sleep 1000")
        guardian.channel.send(RunnerMessage.signal(number: Signal.terminate.number).bytes)
        try guardian.started()
        XCTAssertEqual(guardian.end(), .ended(.killed(signal: 15), .finished))
        try guardian.dismiss()
    }

    func testSignalsAreForwardedToTheCommand() throws {
        let guardian = try Started("trap 'exit 9' USR1; echo ready > ready; while :; do sleep 0.01; done")
        _ = try guardian.word("ready")
        guardian.channel.send(RunnerMessage.signal(number: Signal.user1.number).bytes)
        try guardian.started()
        XCTAssertEqual(guardian.end(), .ended(.exited(9), .finished))
        try guardian.dismiss()
    }
}
