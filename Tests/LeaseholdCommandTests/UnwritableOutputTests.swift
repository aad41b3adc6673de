import CommandLineToolkit
import LeaseholdBase
import LeaseholdCommand
import LeaseholdReports
import LeaseholdSystem
import TestSupport
import XCTest

#if canImport(Glibc)
import Glibc
#else
import Darwin
#endif

/// Results that cannot be written.
final class UnwritableOutputTests: XCTestCase {
    private static let tenure = HeldLeaseReport(
        name: "jobs/a", claim: ClaimID(7), token: FencingToken(8), holder: "h", ttl: .seconds(9), validFor: .seconds(8))

    func testLostResultsAreErrors() throws {
        let full = try File("/dev/full", .write)
        let output = Output(format: .json, to: StandardStream(descriptor: full.number))
        let failure = assertThrows(CommandError.self) { try output.write(.null) { "" } }
        XCTAssertEqual(failure?.code, .ioError)
        XCTAssertEqual(failure?.code.exitStatus, 74)
        XCTAssertEqual(failure?.message, "the result cannot be written to standard output: No space left on device")
        withExtendedLifetime(full) {}
    }

    /// Without the claim ID the lease cannot be released.
    func testErrorsContainTheNewClaim() throws {
        let full = try File("/dev/full", .write)
        let output = Output(format: .table, to: StandardStream(descriptor: full.number))
        let tenure = Self.tenure
        let failure = assertThrows(CommandError.self) {
            try output.write(tenure.json, done: tenure.summary, details: tenure.errorDetails) { tenure.table }
        }
        XCTAssertEqual(
            failure?.message.hasPrefix("jobs/a is held under claim c7 and token 8, but the result cannot be"), true)
        XCTAssertEqual(failure?.json.text.hasSuffix(#", "name": "jobs/a", "claim": "c7", "token": "8"}"#), true)
        withExtendedLifetime(full) {}
    }

    func testClosedPipesAreNoErrors() throws {
        SignalQueue.ignoreBrokenPipes()
        var ends: [Int32] = [0, 0]
        XCTAssertEqual(pipe(&ends), 0)
        close(ends[0])
        let output = Output(format: .table, to: StandardStream(descriptor: ends[1]))
        try output.write("as much as the reader wants\n")
        // This result reports a change, and is lost.
        let failure = assertThrows(CommandError.self) { try output.write("claim c7\n", done: "claim c7 holds") }
        XCTAssertEqual(failure?.code, .ioError)
        close(ends[1])
    }
}
