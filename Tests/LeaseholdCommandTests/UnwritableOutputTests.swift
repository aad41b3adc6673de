import CommandLineToolkit
import LeaseholdBase
import LeaseholdCommand
import LeaseholdReports
import LeaseholdSystem
import Testing

#if canImport(Glibc)
import Glibc
#else
import Darwin
#endif

/// Results that cannot be written.
struct UnwritableOutputTests {
    private static let tenure = HeldLeaseReport(
        name: "jobs/a", claim: ClaimID(7), token: FencingToken(8), holder: "h", ttl: .seconds(9), validFor: .seconds(8))

    @Test func lostResultsAreErrors() throws {
        let full = try File("/dev/full", .write)
        let output = Output(format: .json, to: StandardStream(descriptor: full.number))
        let failure = #expect(throws: CommandError.self) { try output.write(.null) { "" } }
        #expect(failure?.code == .ioError && failure?.code.exitStatus == 74)
        #expect(failure?.message == "the result cannot be written to standard output: No space left on device")
        withExtendedLifetime(full) {}
    }

    /// Without the claim ID the lease cannot be released.
    @Test func errorsContainTheNewClaim() throws {
        let full = try File("/dev/full", .write)
        let output = Output(format: .table, to: StandardStream(descriptor: full.number))
        let tenure = Self.tenure
        let failure = #expect(throws: CommandError.self) {
            try output.write(tenure.json, done: tenure.summary, details: tenure.errorDetails) { tenure.table }
        }
        #expect(
            failure?.message.hasPrefix("jobs/a is held under claim c7 and token 8, but the result cannot be") == true)
        #expect(failure?.json.text.hasSuffix(#", "name": "jobs/a", "claim": "c7", "token": "8"}"#) == true)
        withExtendedLifetime(full) {}
    }

    @Test func closedPipesAreNoErrors() throws {
        SignalQueue.ignoreBrokenPipes()
        var ends: [Int32] = [0, 0]
        #expect(pipe(&ends) == 0)
        close(ends[0])
        let output = Output(format: .table, to: StandardStream(descriptor: ends[1]))
        try output.write("as much as the reader wants\n")
        // This result reports a change, and is lost.
        let failure = #expect(throws: CommandError.self) { try output.write("claim c7\n", done: "claim c7 holds") }
        #expect(failure?.code == .ioError)
        close(ends[1])
    }
}
