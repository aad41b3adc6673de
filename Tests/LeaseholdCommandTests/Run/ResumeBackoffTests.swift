import LeaseholdBase
import LeaseholdCommand
import XCTest

/// The pauses before a stopped command is resumed, in virtual time.
final class ResumeBackoffTests: XCTestCase {
    func testPausesGrowWhileTheCommandKeepsStopping() {
        var resumption = ResumeBackoff()
        XCTAssertEqual(resumption.nextResume, .never)
        var now = GuardianStateTests.at(0)
        var pauses: [Int64] = []
        for _ in 0..<9 {
            resumption.commandStopped(now: now)
            pauses.append((resumption.nextResume - now).milliseconds)
            now = resumption.nextResume
            resumption.commandResumed(now: now)
            XCTAssertEqual(resumption.nextResume, .never)
        }
        XCTAssertEqual(pauses, [10, 20, 40, 80, 160, 320, 640, 1_000, 1_000])
        // A command that ran for a while was stopped for another reason.
        now = now + .seconds(2)
        resumption.commandStopped(now: now)
        XCTAssertEqual(resumption.nextResume, now + .milliseconds(10))
    }
}
