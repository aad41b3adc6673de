import CommandLineToolkit
import LeaseholdBase
import LeaseholdCommand
import LeaseholdReplica
import Testing

struct ServeCommandTests {
    @Test func invalidTimingIsRefused() throws {
        let flags: [Flag] = [.value("election-timeout", "TIME", "")]
        let timing = try Subcommand.timing(Arguments(["--election-timeout", "3s"], flags: flags))
        #expect(timing.electionTimeout == .seconds(3) && timing.heartbeat == .milliseconds(50))
        for words in [["--election-timeout", "31s"], ["--election-timeout", "100ms"]] {
            let failure = #expect(throws: CommandError.self) {
                _ = try Subcommand.timing(Arguments(words, flags: flags))
            }
            #expect(failure?.code == .usage)
        }
    }
}
