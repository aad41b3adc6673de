import XCTest

extension XCTestCase {
    /// Runs a check for each case of a table. If the check fails, a further failure names the case.
    ///
    /// Each case begins after `setUp`, and a thrown error ends only that case. Stored properties keep their values, so
    /// `setUp` must assign those that a case changes.
    package func forEachCase<Case>(
        _ cases: some Sequence<Case>, file: StaticString = #filePath, line: UInt = #line,
        _ check: (Case) throws -> Void
    ) {
        var count = 0
        for testCase in cases {
            let failuresBefore = testRun?.totalFailureCount
            do {
                if count > 0 { try renewFixtures() }
                try check(testCase)
            } catch { XCTFail("threw \(error)", file: file, line: line) }
            count += 1
            if testRun?.totalFailureCount != failuresBefore {
                XCTFail("in case \(count): \(testCase)", file: file, line: line)
            }
        }
        XCTAssertGreaterThan(count, 0, "the table is empty", file: file, line: line)
    }

    /// Runs a check for each combination of the cases of two tables.
    package func forEachCase<First, Second>(
        _ firsts: some Sequence<First>, _ seconds: some Collection<Second>, file: StaticString = #filePath,
        line: UInt = #line, _ check: (First, Second) throws -> Void
    ) {
        let combinations = firsts.flatMap { first in seconds.map { second in (first, second) } }
        forEachCase(combinations, file: file, line: line) { first, second in try check(first, second) }
    }

    /// Does what XCTest does between two tests.
    private func renewFixtures() throws {
        tearDown()
        try tearDownWithError()
        try setUpWithError()
        setUp()
    }
}
