import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

final class PacingTests: XCTestCase {
    func testTrap57_backoffUsesFullJitter() {
        let backoff = Backoff(shortest: .milliseconds(10), longest: .milliseconds(100))
        XCTAssertEqual((1...7).map { backoff.bound(afterFailures: $0).milliseconds }, [10, 20, 40, 80, 100, 100, 100])
        XCTAssertEqual(backoff.bound(afterFailures: 0), .milliseconds(10))
        XCTAssertEqual(backoff.bound(afterFailures: .max), .milliseconds(100))
        var random = RandomSource(seed: 3)
        var tenths = [Int](repeating: 0, count: 10)
        for _ in 0..<10_000 {
            let wait = backoff.delay(afterFailures: 5, &random)
            XCTAssertGreaterThanOrEqual(wait, .zero)
            XCTAssertLessThanOrEqual(wait, .milliseconds(100))
            tenths[min(9, Int(wait.milliseconds / 10))] += 1
        }
        for count in tenths {
            XCTAssertGreaterThan(count, 850)
            XCTAssertLessThan(count, 1_150)
        }
    }

    func testRenewalBackoffReachesATenthOfTheTTL() {
        let table: [(ttl: Nanoseconds, shortest: Int64, longest: Int64)] = [
            (.milliseconds(500), 25, 50), (.seconds(1), 50, 100), (.seconds(15), 50, 1_500),
            (.seconds(86_400), 50, 8_640_000),
        ]
        for (ttl, shortest, longest) in table {
            let backoff = Backoff.renewal(ttl: ttl)
            XCTAssertEqual(backoff.bound(afterFailures: 1), .milliseconds(shortest))
            XCTAssertEqual(backoff.bound(afterFailures: 40), .milliseconds(longest))
        }
    }

    func testTrap57_refusedClientsRetryAtDifferentTimes() throws {
        var moments: Set<MonotonicTime> = []
        for seed in UInt64(0)..<50 {
            var harness = ClientHarness(endpoints: ["n1:7401"], seed: seed)
            _ = try harness.acquire()
            let accepted = harness.accept("n1:7401")
            harness.welcome(try XCTUnwrap(accepted), node: 1, leader: 1)
            let sent = harness.takeRequests().first
            harness.refuse(try XCTUnwrap(sent), Refusal(.overloaded, retryAfter: .milliseconds(100)))
            while harness.requests.isEmpty { harness.run(until: harness.core.deadline) }
            moments.insert(harness.now)
        }
        XCTAssertGreaterThan(moments.count, 45)
    }

    func testSameSeedGivesTheSameRun() throws {
        func run(_ seed: UInt64) throws -> [UInt64] {
            var harness = ClientHarness(endpoints: ["n1:7401"], seed: seed)
            _ = try harness.acquire(timeout: .seconds(5))
            var moments: [UInt64] = []
            for _ in 0..<20 where harness.core.deadline != .never {
                harness.run(until: harness.core.deadline)
                moments.append(harness.now.rawValue)
                if let dial = harness.dials.last { harness.core.dialFailed(dial.id, now: harness.now) }
                harness.turn()
            }
            return moments
        }
        let first = try run(7)
        let again = try run(7)
        let other = try run(8)
        XCTAssertEqual(first, again)
        XCTAssertNotEqual(first, other)
    }
}

final class HostileServerTests: XCTestCase {
    static let rounds = searchSize(debug: 1_000, optimized: 100_000)

    /// Whatever a server sends, the client does not trap, and completes each request once.
    func testDamagedFramesNeverTrap() throws {
        var random = RandomSource(seed: 99)
        var harness = ClientHarness()
        var open: Set<RequestHandle> = []
        var answered = 0
        for round in 0..<Self.rounds {
            if random.chance(1, in: 3) {
                let handle =
                    switch random.below(4) {
                    case 0:
                        try? harness.core.acquire(
                            Acquire(name: "jobs/\(random.below(5))", holder: "h", ttl: .seconds(2)), isManaged: true,
                            timeout: .seconds(1), now: harness.now)
                    case 1: try? harness.core.get(name: "a", stale: true, timeout: .seconds(1), now: harness.now)
                    case 2:
                        try? harness.core.renew([Renewal(claimID: ClaimID(3))], timeout: .seconds(1), now: harness.now)
                    default: try? harness.core.getStatus(timeout: .seconds(1), now: harness.now)
                    }
                if let handle { open.insert(handle) }
            }
            harness.now = harness.now + random.duration(in: .zero...(.milliseconds(20)))
            harness.turn()
            for dial in harness.dials {
                harness.connections += 1
                harness.core.connected(dial.id, ConnectionID(harness.connections), now: harness.now)
            }
            harness.dials.removeAll()
            harness.turn()
            let connection = ConnectionID(random.below(harness.connections + 1))
            var bytes = frame(&random, harness)
            if random.chance(1, in: 3), !bytes.isEmpty {
                bytes[random.integer(in: 0...bytes.count - 1)] ^= UInt8(random.below(256))
            }
            _ = harness.core.received(connection, bytes.span.bytes, now: harness.now)
            harness.turn()
            for (handle, _) in harness.results {
                XCTAssertNotNil(open.remove(handle), "round \(round)")
                answered += 1
            }
            harness.results.removeAll()
            harness.frames.removeAll()
            if harness.requests.count > 50 { harness.requests.removeFirst(25) }
        }
        XCTAssertGreaterThan(answered, Self.rounds / 10)
        harness.run(.seconds(120))
        for (handle, _) in harness.results { XCTAssertNotNil(open.remove(handle)) }
        assertEmpty(open)
        XCTAssertEqual(harness.core.requestsInFlight, 0)
    }

    private func frame(_ random: inout RandomSource, _ harness: ClientHarness) -> [UInt8] {
        var bytes: [UInt8] = []
        let hint = ClientHarness.hint(random.chance(1, in: 3) ? nil : random.below(5) + 1, random.below(3))
        let correlation: CorrelationID =
            random.chance(1, in: 5) || harness.requests.isEmpty
            ? CorrelationID(random.next() >> random.below(64))
            : harness.requests[random.integer(in: 0...harness.requests.count - 1)].correlation
        switch random.below(8) {
        case 0...2:
            ServerHello(
                cluster: ClientHarness.cluster, node: NodeID(random.below(4) + 1), logTime: LogTime(9), leader: hint
            )
            .encodeFrame(into: &bytes)
        case 3: LeaderNotice(leader: hint).encodeFrame(into: &bytes)
        case 4: Pong(correlation: correlation, logTime: .never, leader: hint).encodeFrame(into: &bytes)
        default:
            let kinds = ResponseKind.allCases
            let header = ResponseHeader(
                correlation: correlation, logTime: LogTime(random.next()),
                kind: kinds[random.integer(in: 0...kinds.count - 1)])
            let start = header.begin(in: &bytes)
            switch header.kind {
            case .outcome:
                let status = ClaimStatus.holding(
                    token: FencingToken(random.below(9)), validFor: Nanoseconds(Int64(bitPattern: random.next())))
                let statuses = [ClaimStatus](repeating: status, count: Int(random.below(3)))
                let outcome: Outcome = random.chance(1, in: 2) ? .renewed : .acquired(claim: ClaimID(3), status)
                outcome.encode(statuses: statuses.span, into: &bytes)
            case .refused: bytes += [UInt8](repeating: UInt8(random.below(12)), count: 10)
            default: for _ in 0..<random.below(40) { bytes.append(UInt8(random.below(4))) }
            }
            FrameWriter.finish(at: start, in: &bytes)
        }
        return bytes
    }
}
