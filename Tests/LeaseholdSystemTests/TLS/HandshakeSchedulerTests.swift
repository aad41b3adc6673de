import LeaseholdBase
import TestSupport
import XCTest

@testable import LeaseholdSystem

extension NetworkSource {
    static func ipv4(_ parts: UInt64...) -> NetworkSource {
        NetworkSource(rawValue: parts.reduce(UInt64(UInt32.max)) { $0 << 8 | $1 })
    }
}

/// Who gets the time of the handshake thread.
final class HandshakeSchedulerTests: XCTestCase {
    /// A thread with a simulated clock, whose steps take a millisecond.
    private struct Model {
        var now = MonotonicTime.zero
        var scheduler = HandshakeScheduler(processors: 1, now: .zero)
        var sources: [HandshakeSource] = []
        /// How much of the processor the other threads use, in percent.
        var load: Int64 = 100
        private var stepTime = Nanoseconds.zero

        mutating func add(_ source: HandshakeSource, hasBegun: Bool = false) {
            scheduler.add(UInt64(sources.count), from: source, hasBegun: hasBegun)
            sources.append(source)
        }

        /// Waits for the budget, and runs one step.
        @discardableResult mutating func step(fails: Bool = false) -> HandshakeSource? {
            while true {
                switch scheduler.next(now: now, processTime: stepTime + (now - .zero) * load / 100) {
                case .idle: return nil
                case .wait(let delay): now = now + delay
                case .run(let ticket):
                    (now, stepTime) = (now + .milliseconds(1), stepTime + .milliseconds(1))
                    scheduler.charge(.milliseconds(1), to: sources[Int(ticket)], now: now)
                    if fails { scheduler.recordFailure(costing: .milliseconds(1), of: sources[Int(ticket)]) }
                    return sources[Int(ticket)]
                }
            }
        }

        /// Runs steps of one source, and returns how long they took.
        @discardableResult mutating func run(_ count: Int, of source: HandshakeSource, fails: Bool = false)
            -> Nanoseconds
        {
            let start = now
            for _ in 0..<count {
                add(source)
                step(fails: fails)
            }
            return now - start
        }
    }

    private let honest = HandshakeSource(address: .ipv4(10, 0, 0, 1), port: 1)
    private let hostile = HandshakeSource(address: .ipv4(10, 0, 0, 2), port: 1)
    private let member = HandshakeSource(address: .ipv4(10, 0, 0, 3), port: 2, isMember: true)

    func testBurstRunsAtFullSpeedAndAFloodAtAQuarter() {
        var model = Model()
        XCTAssertEqual(model.run(3_000, of: honest), .seconds(3))
        XCTAssertNil(model.scheduler.throttled)
        model.run(500, of: honest)
        XCTAssertLessThan(abs((model.run(1_000, of: honest) - .seconds(4)).rawValue), 10_000_000)
        XCTAssertEqual(model.scheduler.throttled, honest)
    }

    func testIdleTimeIsUsedUpToThreeQuartersOfTheProcessors() {
        let cases: [(load: Int64, share: Int64)] = [(0, 75), (30, 45), (60, 25)]
        forEachCase(cases) { load, share in
            var model = Model()
            model.load = load
            model.run(20_000, of: honest)
            XCTAssertLessThan(abs((model.run(Int(share) * 100, of: honest) - .seconds(10)).rawValue), 200_000_000)
        }
    }

    func testFailingSourceGetsNoIdleTime() {
        var model = Model()
        model.load = 0
        XCTAssertGreaterThan(model.run(2_000, of: hostile, fails: true), .seconds(7))
    }

    func testFailingSourceGoesLastAndLeavesTheSavedTime() {
        var model = Model()
        XCTAssertGreaterThan(model.run(2_000, of: hostile, fails: true), .seconds(7))
        XCTAssertEqual(model.scheduler.throttled, hostile)
        model.add(hostile)
        // The honest source soon has more usage than the other one.
        for _ in 0..<2_000 { model.add(honest) }
        let start = model.now
        assertAll((0..<2_000)) { _ in model.step() == honest }
        XCTAssertEqual(model.now - start, .seconds(2))
        XCTAssertEqual(model.step(), hostile)
    }

    func testSomeFailuresDoNotHoldBackAnAddressWithManyClients() {
        var model = Model()
        for _ in 0..<200 {
            model.run(9, of: honest)
            model.run(1, of: honest, fails: true)
        }
        XCTAssertEqual(model.now, .zero + .seconds(2))
    }

    func testFailuresAreForgotten() {
        var model = Model()
        model.run(500, of: hostile, fails: true)
        model.now = model.now + .seconds(20)
        XCTAssertEqual(model.run(1_000, of: hostile), .seconds(1))
    }

    func testSourcesTakeTurns() {
        var model = Model()
        for _ in 0..<1_000 { model.add(hostile) }
        for _ in 0..<100 { model.add(honest) }
        assertContains((95...100), (0..<200).count { _ in model.step() == honest })
    }

    /// Each handshake of the flood comes from a new address of one /16 network.
    func testNewAddressesOfOneNetworkDoNotGoFirst() {
        var model = Model()
        for index in 0..<200 as Range<UInt64> {
            model.add(HandshakeSource(address: .ipv4(10, 1, index, 1), port: 1))
        }
        for _ in 0..<10 { model.step() }
        for hasBegun in [false, true] {
            model.add(honest, hasBegun: hasBegun)
            XCTAssertEqual(model.step(), honest)
        }
    }

    func testKnownAddressDoesNotPayForItsNeighbors() {
        var model = Model()
        model.run(100, of: hostile)
        model.add(honest)
        model.add(HandshakeSource(address: .ipv4(10, 0, 0, 9), port: 1, isKnown: true))
        XCTAssertEqual(model.step()?.isKnown, true)
    }

    func testKnownSourcesForgetTheOldest() {
        var known = KnownSources(limit: 2)
        for last in [1, 2, 3, 1, 4] as [UInt64] { known.insert(.ipv4(10, 0, 0, last)) }
        XCTAssertEqual((1...4).map { known.contains(.ipv4(10, 0, 0, $0)) }, [true, false, true, true])
    }

    func testMembersHaveALimitedBudgetOfTheirOwn() {
        var model = Model()
        model.run(4_000, of: honest)
        for _ in 0..<100 { model.add(hostile) }
        XCTAssertEqual(model.run(400, of: member), .milliseconds(400))
        while model.step() != nil {}
        XCTAssertGreaterThan(model.run(3_000, of: member), .seconds(9))
    }

    func testBegunHandshakesComeFirstAndRemovedOnesNever() {
        var scheduler = HandshakeScheduler(processors: 1, now: .zero)
        for ticket in 0..<4 as Range<UInt64> { scheduler.add(ticket, from: honest, hasBegun: ticket > 0) }
        scheduler.remove(2, from: honest)
        XCTAssertEqual(
            (0..<4).map { _ in scheduler.next(now: .zero, processTime: .zero) }, [.run(1), .run(3), .run(0), .idle])
    }

    func testNewestHandshakeBeginsFirst() {
        forEachCase([1, 3] as [UInt64]) { addresses in
            var scheduler = HandshakeScheduler(processors: 1, now: .zero)
            for ticket in 0..<3 as Range<UInt64> {
                let source = HandshakeSource(address: .ipv4(10, 0, 0, ticket % addresses), port: 1)
                scheduler.add(ticket, from: source, hasBegun: false)
            }
            XCTAssertEqual(
                (0..<3).map { _ in scheduler.next(now: .zero, processTime: .zero) }, [.run(2), .run(1), .run(0)])
        }
    }

    func testMemoryQuotaIsThatOfTheContainer() {
        let cases: [(group: String, file: String)] = [
            ("0::/a/b", "memory.max"), ("4:memory:/a/b", "memory/memory.limit_in_bytes"),
        ]
        forEachCase(cases) { group, file in
            for (text, expected) in [("268435456\n", 268_435_456), ("max\n", nil)] as [(String, Double?)] {
                let files = ["/proc/self/cgroup": group, "/sys/fs/cgroup/\(file)": text]
                XCTAssertEqual(ControlGroups { Array((files[$0] ?? "").utf8) }.memoryQuota, expected)
            }
            assertContains((1 << 20...1 << 50), CurrentProcess.memoryQuota())
        }
    }

    func testQuotaIsTheLowestOfAllGroups() {
        func quota(_ files: [String: String]) -> Double? {
            ControlGroups { Array((files[$0] ?? "").utf8) }.processorQuota
        }
        let unified = [
            "/proc/self/cgroup": "0::/a/b\n", "/sys/fs/cgroup/a/cpu.max": "50000 100000\n",
            "/sys/fs/cgroup/a/b/cpu.max": "max 100000\n", "/sys/fs/cgroup/cpu.max": "200000 100000\n",
        ]
        XCTAssertEqual(quota(unified), 0.5)
        var old = ["/proc/self/cgroup": "3:cpuset:/\n2:cpu,cpuacct:/docker/1\n"]
        old["/sys/fs/cgroup/cpu/cpu.cfs_period_us"] = "100000\n"
        for (text, expected) in [("150000\n", 1.5), ("-1\n", nil)] as [(String, Double?)] {
            old["/sys/fs/cgroup/cpu/cpu.cfs_quota_us"] = text
            XCTAssertEqual(quota(old), expected)
        }
    }
}

/// Which connection makes room for a new one.
final class PendingHandshakesTests: XCTestCase {
    private func pending(_ sources: [NetworkSource], member: NetworkSource? = nil) -> PendingHandshakes {
        var pending = PendingHandshakes()
        for (slot, source) in sources.enumerated() {
            pending.insert(ConnectionID(slot: slot, generation: 1), from: source, hasReserve: source == member)
        }
        return pending
    }

    private let one = NetworkSource.ipv4(1, 0, 0, 1)
    private let two = NetworkSource.ipv4(2, 0, 0, 1)
    private let three = NetworkSource.ipv4(3, 0, 0, 1)

    func testSourceWithMostHandshakesLosesItsOldest() {
        var pending = pending([one, two, two, three, three])
        XCTAssertEqual(pending.victim { _ in false }?.slot, 1)
        pending.remove(ConnectionID(slot: 1, generation: 1))
        XCTAssertEqual(pending.victim { _ in false }?.slot, 3)
    }

    func testAddressesOfOneNetworkCountTogether() {
        let ipv6 = (1...9).map { NetworkSource(rawValue: 0x2001_0DB8_0007_0000 + $0) }
        for flood in [(1...9).map { NetworkSource.ipv4(2, 0, $0, 1) }, ipv6] {
            XCTAssertEqual(pending([one, one] + flood).victim { _ in false }?.slot, 2)
        }
        XCTAssertEqual("\(one) \(ipv6[0])", "1.0.0.1 2001:db8:7:1::/64")
    }

    /// A handshake that has begun waits for its client. More clients than slots behind one address must not push it out.
    func testSourceWithAQueueLosesItsOldestWaitingHandshake() {
        XCTAssertEqual(pending([one, one, one, one, one]).victim { (1...3).contains($0.slot) }?.slot, 1)
        XCTAssertEqual(pending([one, one, one, one, one]).victim { $0.slot < 2 }?.slot, 2)
    }

    func testMemberKeepsItsReserveOnly() {
        XCTAssertEqual(pending([one, one, one, one, two], member: one).victim { _ in false }?.slot, 4)
        XCTAssertEqual(pending([two, one, one, one, one, one], member: one).victim { _ in false }?.slot, 1)
    }
}
