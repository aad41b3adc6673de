import LeaseholdBase
import XCTest

@testable import LeaseholdSystem

final class SourceRankingTests: XCTestCase {
    func testFirstSourceIsThatOfAFullScan() {
        var random = RandomSource(seed: 1)
        func draw(upTo limit: Int) -> UInt64 { UInt64(random.integer(in: 0...limit)) }
        var ranking = SourceRanking()
        var ranks: [HandshakeSource: SourceRanking.Rank] = [:]
        var weights: [NetworkAccount: Int64] = [:]
        func totalRank(of source: HandshakeSource, _ own: SourceRanking.Rank) -> SourceRanking.Rank {
            var total = own
            for level in 1...2 where !source.isKnown {
                total.weight += weights[NetworkAccount(source, level: level)] ?? 0
            }
            return total
        }
        for position in 0..<2_000 as Range<UInt64> {
            let address = NetworkSource.ipv4(10, draw(upTo: 1), draw(upTo: 2), draw(upTo: 2))
            let source = HandshakeSource(address: address, port: 1, isKnown: draw(upTo: 3) == 0)
            for level in 1...2 { weights[NetworkAccount(source, level: level)] = Int64(draw(upTo: 9)) - 5 }
            let rank = SourceRanking.Rank(
                isThrottled: draw(upTo: 3) == 0, weight: Int64(draw(upTo: 9)), position: position)
            ranks[source] = draw(upTo: 1) == 0 ? nil : rank
            ranking.update(source, to: ranks[source], ignoresNetworks: source.isKnown) { weights[$0] ?? 0 }
            let best = ranks.min { totalRank(of: $0.key, $0.value) < totalRank(of: $1.key, $1.value) }
            XCTAssertEqual(ranking.first?.source, best?.key)
        }
    }
}
