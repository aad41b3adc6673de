import LeaseholdBase
import TestSupport
import XCTest

final class ConnectionLifetimeTests: XCTestCase {
    private let end = WallTime.zero + .seconds(800)

    func testConnectionIsReplacedOnceAndEndsWithTheOtherCertificate() {
        var random = RandomSource(seed: 1)
        var lifetime = ConnectionLifetime(otherEnd: end, ownEnd: .never, now: .zero, &random)
        let actions = [399, 700, 799, 800].map { lifetime.takeAction(now: .zero + .seconds($0)) }
        XCTAssertEqual(actions, [nil, .replace, nil, .close])
    }

    func testReplacementsAreSpreadBeforeTheOwnEnd() {
        var random = RandomSource(seed: 1)
        let times = (0..<100).map { _ in ConnectionLifetime(otherEnd: .never, ownEnd: end, now: .zero, &random).deadline
        }
        XCTAssertEqual(Set(times.map { $0.rawValue / 50_000_000_000 }), Set(8..<14))
    }

    func testWithoutARenewalFewReplacementsLeadToTheEnd() {
        var (random, now, count) = (RandomSource(seed: 1), WallTime.zero, 0)
        let end = now + .seconds(365 * 86_400)
        while now < end, count < 100 {
            now = ConnectionLifetime(otherEnd: end, ownEnd: end, now: now, &random).deadline
            count += 1
        }
        assertContains((8...25), count)
    }

    func testOwnCertificateThatHasExpiredIsIgnored() {
        var random = RandomSource(seed: 1)
        XCTAssertEqual(ConnectionLifetime(otherEnd: .never, ownEnd: .zero, now: end, &random), ConnectionLifetime())
    }
}
