import LeaseholdBase
import Testing

struct ConnectionLifetimeTests {
    private let end = WallTime.zero + .seconds(800)

    @Test func connectionIsReplacedOnceAndEndsWithTheOtherCertificate() {
        var random = RandomSource(seed: 1)
        var lifetime = ConnectionLifetime(otherEnd: end, ownEnd: .never, now: .zero, &random)
        let actions = [399, 700, 799, 800].map { lifetime.takeAction(now: .zero + .seconds($0)) }
        #expect(actions == [nil, .replace, nil, .close])
    }

    @Test func replacementsAreSpreadBeforeTheOwnEnd() {
        var random = RandomSource(seed: 1)
        let times = (0..<100).map { _ in ConnectionLifetime(otherEnd: .never, ownEnd: end, now: .zero, &random).deadline
        }
        #expect(Set(times.map { $0.rawValue / 50_000_000_000 }) == Set(8..<14))
    }

    @Test func withoutARenewalFewReplacementsLeadToTheEnd() {
        var (random, now, count) = (RandomSource(seed: 1), WallTime.zero, 0)
        let end = now + .seconds(365 * 86_400)
        while now < end, count < 100 {
            now = ConnectionLifetime(otherEnd: end, ownEnd: end, now: now, &random).deadline
            count += 1
        }
        #expect((8...25).contains(count))
    }

    @Test func ownCertificateThatHasExpiredIsIgnored() {
        var random = RandomSource(seed: 1)
        #expect(ConnectionLifetime(otherEnd: .never, ownEnd: .zero, now: end, &random) == ConnectionLifetime())
    }
}
