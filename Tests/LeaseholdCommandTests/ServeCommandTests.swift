import CommandLineToolkit
import LeaseholdBase
import LeaseholdCommand
import LeaseholdReplica
import TestSupport
import XCTest

final class ServeCommandTests: XCTestCase {
    func testInvalidTimingIsRefused() throws {
        let flags: [Flag] = [.value("election-timeout", "TIME", "")]
        let timing = try Subcommand.timing(Arguments(["--election-timeout", "3s"], flags: flags))
        XCTAssertEqual(timing.electionTimeout, .seconds(3))
        XCTAssertEqual(timing.heartbeat, .milliseconds(50))
        for words in [["--election-timeout", "31s"], ["--election-timeout", "100ms"]] {
            let failure = assertThrows(CommandError.self) {
                _ = try Subcommand.timing(Arguments(words, flags: flags))
            }
            XCTAssertEqual(failure?.code, .usage)
        }
    }
}
