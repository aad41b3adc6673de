import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import XCTest

/// Known failures of lease systems that concern the state machine.
final class MachineTrapTests: XCTestCase {
    func testTrap24_retryTakesEffectOnceAndGetsTheFirstOutcome() {
        var log = TestLog()
        let command = Command(log.header(), .acquire(Acquire(name: "a", holder: "owner", ttl: .seconds(10))))
        XCTAssertEqual(log.apply(command), granted(1))
        log.now = .seconds(4)
        // The retry reports the current state of its own claim, not that the lease is held.
        XCTAssertEqual(log.apply(command), granted(1, for: .seconds(6)))
        XCTAssertEqual(log.machine.claimCount, 1)
        XCTAssertEqual(log.events, [])

        // A retry after the claim has ended does not create a new one.
        log.now = .seconds(10)
        XCTAssertEqual(log.apply(command), .acquired(claim: ClaimID(1), .ended(.expired)))
        XCTAssertEqual(log.machine.claimCount, 0)

        // All retries receive the stored refusal, although the lease is free by now.
        log.acquire("b", 1)
        let refused = Command(log.header(2), .acquire(Acquire(name: "b", holder: "late", ttl: .seconds(10))))
        XCTAssertEqual(log.apply(refused), held("b", 4, .seconds(10)))
        log.release(4, 1)
        XCTAssertEqual(log.apply(refused), held("b", 4, .seconds(10)))
        XCTAssertEqual(log.violations, [])
    }

    func testTrap24_outdatedRequestHasNoEffect() {
        var settings = Settings.newCluster
        settings.retention = .seconds(100)
        var log = TestLog(settings: settings)
        let first = Command(log.header(), .acquire(Acquire(name: "a", holder: "h", ttl: .seconds(10))))
        log.apply(first)
        log.release(1)
        XCTAssertEqual(
            log.apply(first), .refused(.requestExpired), "below the lowest unanswered request that the release reported"
        )
        XCTAssertEqual(log.machine.requestCount, 1)

        log.pulse(after: .seconds(100))
        XCTAssertEqual(log.machine.instanceCount, 1)
        log.pulse(after: Nanoseconds(1))
        XCTAssertEqual(log.machine.instanceCount, 0, "inactive for longer than the retention period")
        XCTAssertEqual(log.machine.requestCount, 0, "inactive for longer than the retention period")
        XCTAssertEqual(log.apply(first), .refused(.requestExpired), "the outcome is no longer stored")
        XCTAssertEqual(log.acquire("a"), granted(7), "the client can continue with new requests")
        XCTAssertEqual(log.violations, [])
    }

    func testTrap24_longerRetentionDoesNotReacceptOutdatedRequests() {
        var log = TestLog()
        let first = Command(log.header(1), .acquire(Acquire(name: "a", holder: "h", ttl: .seconds(1))))
        log.apply(first)
        let retention = SettingChange(.retention, 2_000_000_000)
        log.apply(Command(log.header(2), .settings([retention])))
        log.pulse(after: .seconds(5))
        XCTAssertEqual(log.machine.instanceCount, 0)
        log.apply(Command(log.header(2), .settings([SettingChange(.retention, 600_000_000_000)])))
        XCTAssertEqual(log.apply(first), .refused(.requestExpired))
        XCTAssertEqual(log.machine.claimCount, 0)
    }

    func testTrap24_reusedRequestIDIsRefused() {
        var log = TestLog()
        let header = log.header()
        log.apply(Command(header, .acquire(Acquire(name: "a", holder: "h", ttl: .seconds(10)))))
        for other in [
            Acquire(name: "b", holder: "h", ttl: .seconds(10)), Acquire(name: "a", holder: "i", ttl: .seconds(10)),
            Acquire(name: "a", holder: "h", ttl: .seconds(11)),
            Acquire(name: "a", holder: "h", ttl: .seconds(10), value: [0]),
        ] {
            XCTAssertEqual(log.apply(Command(header, .acquire(other))), .refused(.requestReused))
        }
        XCTAssertEqual(log.apply(Command(header, .release(ClaimReference(id: ClaimID(1))))), .refused(.requestReused))
        XCTAssertEqual(log.machine.claimCount, 1)
    }

    func testTrap47_leaderChangeDoesNotRestartTTLs() {
        var log = TestLog()
        log.acquire("a", ttl: .seconds(10))
        // Repeated elections, each with its empty entry. Log time passes in only half of them.
        for _ in 0..<9 {
            log.pulse()
            log.pulse(after: .seconds(1))
            XCTAssertEqual(log.machine.nextDue, .zero + .seconds(10))
        }
        log.pulse(after: .seconds(1))
        XCTAssertEqual(log.events, ["expired a 1"])
    }

    func testTrap48_renewalDoesNotReviveAnEndedClaim() {
        var log = TestLog()
        log.acquire("a")
        log.acquire("b")
        log.acquire("c")
        log.release(1)
        log.apply(Command(log.header(), .cancel(Cancel(target: RequestID.of(1, 2), name: "b"))))
        log.now = .seconds(10)
        XCTAssertEqual(log.renew(1, 2, 3), [.ended(.released), .ended(.cancelled), .ended(.expired)])
        XCTAssertEqual(log.events, ["expired c 3"])
        XCTAssertEqual(log.renew(1, 2, 3), [.ended(.released), .ended(.cancelled), .ended(.expired)])
        XCTAssertEqual(log.machine.claimCount, 0)
    }

    func testTrap48_expiredClaimIsExpiredForEveryCommandBeforeItIsRecorded() {
        var settings = Settings.newCluster
        settings.expirationsPerEntry = 1
        var log = TestLog(settings: settings)
        for name in ["a", "b", "c", "d", "e"] { log.acquire(name) }
        log.pulse(after: .seconds(10))
        XCTAssertEqual(log.machine.claimCount, 4, "one entry records one expiration")
        XCTAssertEqual(log.machine.nextDue, .zero + .seconds(10), "the other expirations are due immediately")
        XCTAssertEqual(log.machine.lease(named: "b").holders, [])
        XCTAssertEqual(log.machine.list(prefix: "", limit: 10).leases, [])
        XCTAssertEqual(log.machine.status(of: ClaimID(3)), .ended(.expired))
        XCTAssertEqual(log.renew(4), [.ended(.expired)])
        XCTAssertEqual(log.events, ["expired d 4", "expired b 2"])
        XCTAssertEqual(log.machine.claimCount, 2)
        XCTAssertEqual(log.acquire("e"), granted(8))
        XCTAssertEqual(log.events, ["expired e 5", "granted e 8", "expired c 3"])
        XCTAssertEqual(log.violations, [])
    }

    func testTrap50_burstOfExpirationsIsSpreadOverEntriesInOrder() {
        var settings = Settings.newCluster
        settings.expirationsPerEntry = 25
        var log = TestLog(settings: settings)
        for number in 0..<100 { log.acquire("n\(number)", ttl: .milliseconds(Int64(1_000 + number % 2))) }
        log.now = .seconds(2)
        var recorded: [String] = []
        for part in 1...4 {
            log.pulse()
            XCTAssertEqual(log.events.count, 25)
            recorded += log.events
            XCTAssertEqual(log.machine.claimCount, 100 - part * 25)
        }
        let expected = (0..<100).filter { $0 % 2 == 0 } + (0..<100).filter { $0 % 2 == 1 }
        XCTAssertEqual(recorded, expected.map { "expired n\($0) \($0 + 1)" })
        XCTAssertNil(log.machine.nextDue)
        XCTAssertEqual(log.violations, [])
    }

    func testTrap51_totalNumberOfClaimsIsLimited() {
        var settings = Settings.newCluster
        settings.stateBytes = 1_500
        var log = TestLog(settings: settings)
        for number in 0..<3 { log.acquire("n\(number)") }
        let fourth = Command(log.header(), .acquire(Acquire(name: "n3", holder: "h", ttl: .seconds(10))))
        XCTAssertEqual(log.apply(fourth), .refused(.stateFull(.leases)))
        // Commands that free room or need none are not refused. Afterwards the same request is granted.
        XCTAssertEqual(log.renew(1), [.holding(token: FencingToken(1), validFor: .seconds(10))])
        XCTAssertEqual(log.release(1, 2), .released(claim: ClaimID(1), .released))
        XCTAssertEqual(log.apply(fourth), granted(7))
        XCTAssertEqual(log.violations, [])
    }

    func testTrap51_storedRequestsAreLimited() {
        var settings = Settings.newCluster
        settings.requestsPerInstance = 4
        var log = TestLog(settings: settings)
        func command(_ client: UInt64, _ sequence: UInt64) -> Command {
            Command(
                RequestHeader(
                    request: RequestID.of(client, sequence), lowestUnanswered: RequestSequence(1), newestSeen: .zero),
                .acquire(Acquire(name: "n\(client)-\(sequence)", holder: "h", ttl: .seconds(10))))
        }
        for sequence in 1...4 { XCTAssertEqual(log.apply(command(1, UInt64(sequence))), granted(UInt64(sequence))) }
        XCTAssertEqual(log.apply(command(1, 5)), .refused(.overloaded))
        XCTAssertEqual(log.apply(command(2, 1)), granted(6))
        // A client makes room by reporting the answers that it has received.
        let seen = RequestHeader(request: .of(1, 5), lowestUnanswered: RequestSequence(2), newestSeen: .zero)
        XCTAssertEqual(
            log.apply(Command(seen, .acquire(Acquire(name: "b", holder: "h", ttl: .seconds(10))))), granted(7))
        XCTAssertEqual(log.violations, [])
    }

    /// Later requests are removed only after the lowest one is answered, so it would wait for them in vain.
    func testTrap51_laterRequestsDoNotKeepOutTheLowestUnanswered() {
        var settings = Settings.newCluster
        settings.requestsPerInstance = 2
        var log = TestLog(settings: settings)
        func command(_ sequence: UInt64, lowest: UInt64) -> Command {
            Command(
                RequestHeader(request: .of(1, sequence), lowestUnanswered: RequestSequence(lowest), newestSeen: .zero),
                .acquire(Acquire(name: "n\(sequence)", holder: "h", ttl: .seconds(10))))
        }
        XCTAssertEqual(log.apply(command(3, lowest: 1)), granted(1))
        XCTAssertEqual(log.apply(command(4, lowest: 1)), granted(2))
        XCTAssertEqual(log.apply(command(2, lowest: 1)), .refused(.overloaded))
        XCTAssertEqual(log.apply(command(1, lowest: 1)), granted(4))
        XCTAssertEqual(log.apply(command(2, lowest: 2)), granted(5))
        XCTAssertEqual(log.machine.requestCount, 3, "the limit is exceeded by one at most")
        XCTAssertEqual(log.apply(command(5, lowest: 2)), .refused(.overloaded))
        XCTAssertEqual(log.violations, [])
    }

    func testTrap53_wallClockStepsDoNotAffectExpiration() throws {
        var steady = StateMachine()
        var stepping = StateMachine()
        var output = ApplyOutput()
        let header = RequestHeader(
            request: RequestID.of(1, 1), lowestUnanswered: RequestSequence(1), newestSeen: .zero)
        let bytes = Command(header, .acquire(Acquire(name: "a", holder: "h", ttl: .seconds(1)))).bytes
        let walls: [UInt64] = [5, 0, .max, 1_700_000_000_000_000_000, 3]
        for (step, wall) in walls.enumerated() {
            let index = LogIndex(UInt64(step + 1))
            let time = LogTime.zero + .milliseconds(Int64(step) * 300)
            let still = EntryStamp(index: index, logTime: time, wallTime: .zero)
            let stepped = EntryStamp(index: index, logTime: time, wallTime: WallTime(wall))
            if step == 0 {
                try steady.apply(bytes.span.bytes, at: still, into: &output)
                try stepping.apply(bytes.span.bytes, at: stepped, into: &output)
            } else {
                steady.applyEmpty(at: still, into: &output)
                stepping.applyEmpty(at: stepped, into: &output)
            }
            XCTAssertEqual(steady.digest, stepping.digest)
            XCTAssertEqual(stepping.claimCount, (step < 4 ? 1 : 0))
        }
    }

    func testTrap60_releaseNeverEndsAnotherClaim() {
        var log = TestLog()
        log.acquire("a", 1)
        log.now = .seconds(10)
        XCTAssertEqual(log.acquire("a", 2), granted(2))
        // The first holder resumes late and releases the lease that it believes to hold.
        XCTAssertEqual(log.release(1, 1, name: "a"), .released(claim: ClaimID(1), .expired))
        XCTAssertEqual(log.machine.lease(named: "a").holders.map(\.claimID), [ClaimID(2)])
        // Neither the claim ID with another name, nor another client's claim, nor a name alone ends a claim.
        log.acquire("b", 1)
        XCTAssertEqual(log.release(2, 1, name: "b"), .refused(.claimUnknown))
        XCTAssertEqual(log.release(0, 1, name: "a"), .refused(.claimUnknown))
        var header = log.header()
        header.identity = "other"
        XCTAssertEqual(
            log.apply(Command(header, .release(ClaimReference(id: ClaimID(2), name: "a")))), .refused(.claimUnknown))
        XCTAssertEqual(log.machine.claimCount, 2)
        XCTAssertEqual(log.violations, [])
    }

    func testTrap63_expiredLeaseIsFreeAtItsDeadline() {
        var log = TestLog()
        log.acquire("a", 1)
        log.now = .seconds(10) - Nanoseconds(1)
        XCTAssertEqual(log.acquire("a", 2), held("a", 1, Nanoseconds(1)))
        log.now = .seconds(10)
        XCTAssertEqual(log.acquire("a", 2), granted(3))
        XCTAssertEqual(log.events, ["expired a 1", "granted a 3"])
    }

    func testTrap64_processesWithTheSameLabelAreSeparateHolders() {
        var log = TestLog()
        log.acquire("a", 1, holder: "host")
        XCTAssertEqual(log.acquire("a", 2, holder: "host"), held("a", 1, .seconds(10), holder: "host"))
        XCTAssertEqual(log.renew(2), [.unknown])
        XCTAssertEqual(log.release(2, 2), .refused(.claimUnknown))
        XCTAssertEqual(log.machine.claimCount, 1)
    }

    func testTrap66_acquireAfterItsCancelHasNoEffect() {
        var log = TestLog()
        let acquire = Command(log.header(1), .acquire(Acquire(name: "a", holder: "h", ttl: .seconds(10))))
        let cancel = Command(log.header(2), .cancel(Cancel(target: RequestID.of(1, 1), name: "a")))
        XCTAssertEqual(log.apply(cancel), .cancelled(.remembered))
        XCTAssertEqual(log.apply(acquire), .refused(.ended(.cancelled)))
        XCTAssertEqual(log.machine.claimCount, 0)
        XCTAssertEqual(log.apply(acquire), .refused(.ended(.cancelled)), "however often it comes")
        XCTAssertEqual(log.apply(cancel), .cancelled(.remembered))
        XCTAssertEqual(log.violations, [])
    }

    func testTrap66_cancelEndsALateGrant() {
        var log = TestLog()
        log.acquire("a", 1)
        let cancel = Command(log.header(2), .cancel(Cancel(target: RequestID.of(1, 1), name: "a")))
        XCTAssertEqual(log.apply(cancel), .cancelled(.ended(claim: ClaimID(1))))
        XCTAssertEqual(log.events, ["cancelled a 1"])
        XCTAssertEqual(log.acquire("a", 3), granted(3))
        // A second cancel reports what happened to the acquire, and does not affect the next holder.
        let again = Command(log.header(2), .cancel(Cancel(target: RequestID.of(1, 1), name: "a")))
        XCTAssertEqual(log.apply(again), .cancelled(.ended(claim: ClaimID(1))))
        XCTAssertEqual(log.machine.claimCount, 1)

        // The acquire is found through its lease, although the client has long received its answer.
        log.acquire("b", 1)
        log.acquire("c", 1)
        let late = Command(log.header(2), .cancel(Cancel(target: RequestID.of(1, 2), name: "b")))
        XCTAssertEqual(log.apply(late), .cancelled(.ended(claim: ClaimID(5))))
        XCTAssertEqual(log.machine.claimCount, 2)
        XCTAssertEqual(log.violations, [])
    }

    func testTokensOfANameAlwaysIncrease() {
        var log = TestLog()
        var last = FencingToken(0)
        for round in 0..<30 {
            guard case .acquired(let claim, .holding(let token, _)) = log.acquire("a", UInt64(round % 3 + 1)) else {
                XCTFail("not granted in round \(round)")
                return
            }
            XCTAssertGreaterThan(token, last)
            XCTAssertEqual(token.rawValue, claim.rawValue)
            last = token
            if round % 2 == 0 { log.release(claim.rawValue) } else { log.pulse(after: .seconds(10)) }
            XCTAssertEqual(log.machine.leaseCount, 0)
        }
    }
}
