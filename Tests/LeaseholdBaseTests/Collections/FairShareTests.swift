import LeaseholdBase
import Testing

struct FairShareTests {
    private let owners = (0..<40).map { FairShare.Owner(number: $0) }

    /// Takes single units until the owner is refused.
    private func fill(_ share: inout FairShare, for owner: FairShare.Owner) {
        while share.admits(1, for: owner) { share.take(1, for: owner) }
    }

    @Test func oneOwnerGetsThreeQuarters() {
        var share = FairShare(capacity: 1_000)
        fill(&share, for: owners[0])
        #expect(share.usage(of: owners[0]) == 750)
        #expect(share.admits(187, for: owners[1]))
        #expect(!share.admits(188, for: owners[1]))
    }

    /// Each asks for exactly the most that it can get.
    @Test func fourOwnersCannotFillAResourceTogether() {
        var share = FairShare(capacity: 10_000)
        fill(&share, for: owners[0])
        for owner in owners[1..<4] {
            share.take((1...10_000).last { share.admits($0, for: owner) } ?? 0, for: owner)
        }
        #expect(share.admits(10, for: owners[4]))
    }

    @Test(arguments: [2, 5, 30]) func greedyOwnersConvergeAndLeaveRoom(count: Int) {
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
                #expect(share.admits(100, for: owners[39]))
            }
        }
        let expected = 300_000 / (3 * count + 1)
        for owner in owners.prefix(count) { #expect(abs(share.usage(of: owner) - expected) <= expected / 10) }
    }

    @Test func unusedResourceAdmitsMoreThanItsCapacity() {
        var share = FairShare(capacity: 10)
        #expect(share.admits(25, for: owners[0]))
        share.take(25, for: owners[0])
        #expect(!share.admits(1, for: owners[1]))
    }

    @Test func usageFollowsTakesAndReleases() {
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
        #expect(owners.map(share.usage) == expected)
        #expect(share.used == expected.reduce(0, +))
        #expect(share.largestUser.map(share.usage) == expected.max())
        share.releaseAll()
        #expect(share.used == 0 && share.largestUser == nil && share.usage(of: owners[1]) == 0)
    }
}
