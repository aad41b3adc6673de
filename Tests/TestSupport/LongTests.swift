import Foundation
import XCTest

// A plain `swift test` checks quick examples. It has a debug build, which is ten times slower than an optimized one,
// and XCTest runs one test at a time. This file decides where everything else runs.

/// Whether the tests and the code under test were compiled with optimization.
private var isOptimized: Bool {
    #if DEBUG
    false
    #else
    true
    #endif
}

/// Chooses the size of a search, such as its seeds or its number of mutations.
/// - Parameters:
///   - debug: One small case, which shows that the search still works.
///   - optimized: The full search, for the nightly step `optimised-tests`.
package func searchSize<Size>(debug: Size, optimized: Size) -> Size { isOptimized ? optimized : debug }

/// Skips a simulation that takes more than half a second in a debug build.
///
/// Call it only in `SimulatorTests`. That is the one target that CI also runs with optimization.
package func skipUnlessOptimized(file: StaticString = #filePath, line: UInt = #line) throws {
    try XCTSkipUnless(isOptimized, "a long simulation: run Tools/test Simulator -c release", file: file, line: line)
}

/// Skips a test that takes more than half a second in a debug build, usually because it has to reach a limit.
///
/// CI and `Tools/test` run these tests: they set `LONG_LEASEHOLD_TESTS=1`.
package func skipUnlessLongTestsRun(file: StaticString = #filePath, line: UInt = #line) throws {
    let isRequested = ProcessInfo.processInfo.environment["LONG_LEASEHOLD_TESTS"] == "1"
    try XCTSkipUnless(isRequested || isOptimized, "a long test: set LONG_LEASEHOLD_TESTS=1", file: file, line: line)
}
