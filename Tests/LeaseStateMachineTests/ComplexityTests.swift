import Foundation
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import TestSupport
import XCTest

/// The cost of a single entry must not grow with the size of the state. Each test compares a large state with a small
/// one.
final class ComplexityTests: XCTestCase {
    /// The CPU time of this thread, which excludes other tests.
    private func seconds(_ body: () -> Void) -> Double {
        var (start, end) = (timespec(), timespec())
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &start)
        body()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &end)
        return Double(end.tv_sec - start.tv_sec) + Double(end.tv_nsec - start.tv_nsec) / 1_000_000_000
    }

    func testMassExpirationDoesNotScanEarlierLockDelays() throws {
        try skipUnlessLongTestsRun()
        var log = TestLog()
        let count: UInt64 = 4_000
        for member in 1...2 * count {
            let ttl = Nanoseconds.seconds(member > count ? 1 : 100)
            log.join("s", member, ttl: ttl, lockDelay: .seconds(1_000))
        }
        // A command that names a claim records the expirations of its lease. This one does nothing else.
        let claim = ClaimReference(id: ClaimID(1), name: "other")
        // The claims with higher IDs expire first, so the others belong in front of them.
        log.now = .seconds(1)
        let first = seconds { log.applyAlone(Command(log.header(), .release(claim))) }
        XCTAssertEqual(log.output.events.count, Int(count))
        log.now = .seconds(101)
        let second = seconds { log.applyAlone(Command(log.header(), .release(claim))) }
        XCTAssertEqual(log.output.events.count, Int(count))
        XCTAssertEqual(log.machine.claimCount, 0)
        XCTAssertLessThan(second, 5 * first, "\(second) s, but \(first) s without earlier lock-delays")
    }

    /// A service of the maximum size fails completely. Each returning member replaces a missing one.
    func testReturningMemberDoesNotScanAllMissingOnes() throws {
        try skipUnlessLongTestsRun()
        func newcomers(_ count: UInt64) -> Double {
            var log = TestLog()
            let limit = SettingChange(.claimsPerLease, count)
            log.applyAlone(Command(log.header(1), .settings([limit])))
            for member in 1...count { log.join("s", member, ttl: .seconds(1), lockDelay: .seconds(1_000)) }
            log.now = .seconds(2)
            log.join("s", count + 1, ttl: .seconds(60))
            XCTAssertEqual(log.machine.claimCount, 1)
            let time = seconds {
                for member in 1...200 as ClosedRange<UInt64> { log.join("s", count + 1 + member, ttl: .seconds(60)) }
            }
            XCTAssertEqual(log.machine.claimCount, 201)
            return time
        }
        _ = newcomers(400)
        let (few, many) = (newcomers(400), newcomers(5_000))
        XCTAssertLessThan(many, 5 * few, "\(many) s, but \(few) s in a small service")
    }

    func testCancelDoesNotScanAllClaimsOfItsLease() throws {
        try skipUnlessLongTestsRun()
        var log = TestLog()
        for member in 1...8_000 as ClosedRange<UInt64> { log.join("many", member, ttl: .seconds(60)) }
        log.join("few", 9_000, ttl: .seconds(60))
        func cancel(_ name: String) -> Double {
            let commands = (0..<100).map { _ in
                let header = log.header(9_001)
                return Command(
                    header, .cancel(Cancel(target: .of(9_002, header.request.sequence.rawValue), name: name)))
            }
            return seconds { for command in commands { log.applyAlone(command) } }
        }
        _ = cancel("few")
        let (few, many) = (cancel("few"), cancel("many"))
        XCTAssertEqual(log.output.outcome, .cancelled(.remembered))
        XCTAssertLessThan(many, 5 * few, "\(many) s, but \(few) s with a single claim")
    }
}

extension TestLog {
    /// Applies a command without checking invariants.
    fileprivate mutating func applyAlone(_ command: Command) {
        index += 1
        try? machine.apply(command.bytes.span.bytes, at: stamp, into: &output)
    }

    /// Registers a member of a lease with unlimited capacity.
    fileprivate mutating func join(
        _ name: String, _ client: UInt64, ttl: Nanoseconds, lockDelay: Nanoseconds = .zero
    ) {
        applyAlone(
            Command(
                header(client),
                .acquire(Acquire(name: name, holder: "h", ttl: ttl, capacity: Limits.unlimited, lockDelay: lockDelay))))
    }
}
