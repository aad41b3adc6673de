import LeaseholdBase
import XCTest

final class AddressRotationTests: XCTestCase {
    private let ipv4 = ["10.0.0.1:1", "10.0.0.2:1", "10.0.0.3:1"]
    private let ipv6 = ["[fd::1]:1", "[fd::2]:1", "[fd::3]:1"]

    private func dial(_ addresses: [String], _ rotation: inout AddressRotation, avoiding occupied: [String] = [])
        -> String
    {
        let first = addresses[rotation.order(of: addresses, avoiding: occupied)[0]]
        rotation.recordDial(of: first)
        return first
    }

    func testEachAddressGetsItsTurnAlthoughAnswersAreShuffled() {
        var rotation = AddressRotation()
        let answers = [[0, 1, 2], [0, 2, 1], [2, 0, 1], [1, 2, 0]].map { $0.map { ipv4[$0] } }
        XCTAssertEqual(answers.map { dial($0, &rotation) }, [ipv4[0], ipv4[2], ipv4[1], ipv4[0]])
    }

    func testOccupiedAddressComesLast() {
        var rotation = AddressRotation()
        for _ in ipv4 { _ = dial(ipv4, &rotation) }
        XCTAssertEqual(dial(ipv4, &rotation, avoiding: [ipv4[0]]), ipv4[1])
    }

    func testFamiliesAlternateWithinADialAndNotBetweenDials() {
        var rotation = AddressRotation()
        XCTAssertEqual(rotation.order(of: ipv6 + ipv4), [0, 3, 1, 4, 2, 5])
        let interleaved = zip(ipv6, ipv4).flatMap { [$0, $1] }
        XCTAssertEqual(interleaved.map { _ in dial(interleaved, &rotation) }, ipv6 + ipv4)
    }

    func testClientsSpreadOverTheAddresses() {
        let firsts = (0..<300).map { AddressRotation(seed: $0).order(of: ipv4)[0] }
        for position in ipv4.indices { XCTAssertGreaterThan(firsts.count { $0 == position }, 70) }
    }

    func testNodeWithTwoAddressesCountsOnce() {
        XCTAssertEqual(ResolvedName.nodeCount(of: ipv4 + ipv6), 3)
        XCTAssertEqual(ResolvedName.nodeCount(of: [ipv4[0], ipv6[0]]), 1)
    }
}
