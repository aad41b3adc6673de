import CommandLineToolkit
import XCTest
import simulate

final class CrashOutputTests: XCTestCase {
    func testBacktraceContainsTheTrapLocation() {
        let text = """
            seed 4 profile swarm
            Raft/Raft.swift:7: Fatal error: a bound was passed

            *** Program crashed: Illegal instruction at 0x00007f67a44f9361 ***

            Thread 0 "simulate" crashed:

            0               0x00007f67a44f9361 _assertionFailure(_:_:file:line:flags:) + 225 in libswiftCore.so
            1 [ra] [inlined] 0x000055cf0c3b722d Raft.step(_:now:into:) in simulate at /a/Sources/Raft/Raft.swift:41:67
            2 [ra]           0x000055cf0c3b5802 closure #1 in run + 381 in simulate at /a/RunCommand.swift:22:20
            Backtrace took 0.43s
            """
        XCTAssertEqual(
            CrashOutput.summarize(text),
            [
                "Raft/Raft.swift:7: Fatal error: a bound was passed",
                "*** Program crashed: Illegal instruction at 0x00007f67a44f9361 ***",
                "Raft.swift:41:67 Raft.step(_:now:into:)", "RunCommand.swift:22:20 closure #1 in run + 381",
            ])
    }

    func testFailedAssertionIsReported() {
        let text = """
            LeaseholdClientCore/RequestTable.swift:9: Assertion failed: only a ready request is sent
            1 [ra] 0x000055cf0c3b722d send() + 12 in simulate at /a/RequestTable.swift:9:9
            """
        XCTAssertEqual(
            CrashOutput.summarize(text).first,
            "LeaseholdClientCore/RequestTable.swift:9: Assertion failed: only a ready request is sent")
    }

    func testMessageIsKeptBeforeFramesOfAnotherFormat() {
        let message = "A.swift:9: Assertion failed: only a ready request is sent"
        let frames = (0..<20).map { "\($0)   simulate   0x00005600a274b29f <unavailable> + 13894303" }
        let text = (["seed 1 profile swarm", message] + frames).joined(separator: "\n")
        XCTAssertEqual(CrashOutput.summarize(text), [message] + frames.prefix(9))
    }

    func testLastLinesAreKeptWithoutBacktrace() {
        let lines = (1...50).map { "line \($0)" }
        XCTAssertEqual(CrashOutput.summarize(lines.joined(separator: "\n")), Array(lines.suffix(10)))
        XCTAssertEqual(CrashOutput.summarize(""), [])
    }
}
