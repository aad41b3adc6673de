import LeaseholdBase
import TestSupport
import XCTest

@testable import LeaseholdSystem

/// What the event loop expects of both backends.
final class PollerTests: XCTestCase {
    private func readyData(of poller: borrowing Poller) throws -> [UInt64] {
        try (0..<poller.wait(atMost: .zero).count).map { poller.event($0).data }
    }

    private func signaledWakeUp() throws -> WakeUp {
        let wakeUp = try WakeUp()
        wakeUp.signal()
        return wakeUp
    }

    func testWakeUpStaysReadyUntilItIsCleared() throws {
        var poller = try Poller()
        let wakeUp = try WakeUp()
        try poller.add(wakeUp.number, .readable, data: 1)
        // More than a pipe holds.
        for _ in 0..<70_000 { wakeUp.signal() }
        let before = try [readyData(of: poller), readyData(of: poller)]
        wakeUp.clear()
        let after = try readyData(of: poller)
        withExtendedLifetime(wakeUp) {
            XCTAssertEqual(before, [[1], [1]])
            assertEmpty(after)
        }
    }

    func testClosedDescriptorIsForgotten() throws {
        var poller = try Poller()
        try withExtendedLifetime(WakeUp()) { try poller.add($0.number, .readable, data: 1) }
        // It usually gets the same number.
        let successor = try signaledWakeUp()
        let ready = try readyData(of: poller)
        withExtendedLifetime(successor) { assertEmpty(ready) }
    }

    func testManyHoldersLeaveNewcomersASmallPartOfEachWait() throws {
        CurrentProcess.raiseDescriptorLimit()
        var poller = try Poller()
        let wakeUps = try (0..<300).map { _ in try signaledWakeUp() }
        for (index, wakeUp) in wakeUps.enumerated() {
            try poller.add(
                wakeUp.number, .readable, data: index < 150 ? 0 : 1, priority: index < 150 ? .newcomer : .holder)
        }
        XCTAssertEqual(try readyData(of: poller), Array(repeating: 1, count: 128) + Array(repeating: 0, count: 16))
        let batch = try poller.wait(atMost: .zero)
        withExtendedLifetime(wakeUps) {
            XCTAssertEqual([batch.firstDelayedHolder, batch.firstDelayedNewcomer], [0, 128])
        }
    }

    func testReadyDescriptorsTakeTurnsBehindThoseOfNormalPriority() throws {
        CurrentProcess.raiseDescriptorLimit()
        var poller = try Poller()
        let wakeUps = try (0...300).map { _ in try signaledWakeUp() }
        for (index, wakeUp) in wakeUps.enumerated() {
            try poller.add(wakeUp.number, .readable, data: UInt64(index), priority: index == 300 ? .normal : .newcomer)
        }
        let turns = try [readyData(of: poller), readyData(of: poller)]
        XCTAssertEqual(turns.map(\.first), [300, 300])
        withExtendedLifetime(wakeUps) { XCTAssertEqual(Set(turns.joined()).count, 301) }
    }
}
