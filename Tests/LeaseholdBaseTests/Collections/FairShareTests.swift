import LeaseholdBase
import TestSupport
import XCTest

final class FairShareTests: XCTestCase {
    private let owners = (0..<40).map { FairShare.Owner(number: $0) }

    /// Takes single units until the owner is refused.
    private func fill(_ share: inout FairShare, for owner: FairShare.Owner) {
        while share.admits(1, for: owner) { share.take(1, for: owner) }
    }

    func testOneOwnerGetsThreeQuarters() {
        var share = FairShare(capacity: 1_000)
        fill(&share, for: owners[0])
        XCTAssertEqual(share.usage(of: owners[0]), 750)
        XCTAssertTrue(share.admits(187, for: owners[1]))
        XCTAssertFalse(share.admits(188, for: owners[1]))
    }

    /// Each asks for exactly the most that it can get.
    func testFourOwnersCannotFillAResourceTogether() {
        var share = FairShare(capacity: 10_000)
        fill(&share, for: owners[0])
        for owner in owners[1..<4] {
            share.take((1...10_000).last { share.admits($0, for: owner) } ?? 0, for: owner)
        }
        XCTAssertTrue(share.admits(10, for: owners[4]))
    }

    func testGreedyOwnersConvergeAndLeaveRoom() {
        forEachCase(searchSize(debug: [2], optimized: [2, 5, 30])) { count in
            var share = FairShare(capacity: 100_000)
            // The oldest units are released first, as in a queue.
            var queue: [FairShare.Owner] = []
            var released = 0
            for _ in 0..<40 {
                for owner in owners.prefix(count) {
                    while share.admits(100, for: owner) {
                        share.take(100, for: owner)
                        queue.append(owner)
                        // The first owner has a head start.
                        if released > 0 || owner != owners[0] { break }
                    }
                }
                for _ in 0..<1_000 {
                    share.release(100, of: queue[released])
                    released += 1
                    for owner in owners.prefix(count) where share.admits(100, for: owner) {
                        share.take(100, for: owner)
                        queue.append(owner)
                    }
                    XCTAssertTrue(share.admits(100, for: owners[39]))
                }
            }
            let expected = 300_000 / (3 * count + 1)
            for owner in owners.prefix(count) {
                XCTAssertLessThanOrEqual(abs(share.usage(of: owner) - expected), expected / 10)
            }
        }
    }

    func testUnusedResourceAdmitsMoreThanItsCapacity() {
        var share = FairShare(capacity: 10)
        XCTAssertTrue(share.admits(25, for: owners[0]))
        share.take(25, for: owners[0])
        XCTAssertFalse(share.admits(1, for: owners[1]))
    }

    func testUsageFollowsTakesAndReleases() {
        var share = FairShare(capacity: 1 << 20)
        var expected = [Int](repeating: 0, count: owners.count)
        for step in 0..<5_000 {
            let number = Int(mix64(UInt64(step)) % 40)
            if step % 3 == 0 {
                share.release(expected[number], of: owners[number])
                expected[number] = 0
            } else {
                share.take(step, for: owners[number])
                expected[number] += step
            }
        }
        XCTAssertEqual(owners.map(share.usage), expected)
        XCTAssertEqual(share.used, expected.reduce(0, +))
        XCTAssertEqual(share.largestUser.map(share.usage), expected.max())
        share.releaseAll()
        XCTAssertEqual(share.used, 0)
        XCTAssertNil(share.largestUser)
        XCTAssertEqual(share.usage(of: owners[1]), 0)
    }
}
