import LeaseholdBase
import XCTest

@testable import LeaseholdSystem

final class AddressCacheTests: XCTestCase {
    private static let name = Endpoint.internet(host: "node-1", port: 7401)

    private static func at(_ seconds: Int64) -> MonotonicTime { MonotonicTime(1_000_000_000) + .seconds(seconds) }

    private static func addresses() throws -> [SocketAddress] {
        [try XCTUnwrap(Endpoint.internet(host: "10.0.0.1", port: 7401).numericAddress)]
    }

    /// If the first name server is down, each lookup takes five seconds, but a connection attempt only lasts one.
    func testLateLookupResultIsUsedByTheNextAttempt() throws {
        var names = AddressCache()
        let asked = [names.beginLookup(Self.name), names.beginLookup(Self.name)]
        XCTAssertEqual(asked, [true, false], "the first lookup is still running")
        names.endLookup(Self.name)
        names.store(try Self.addresses(), for: Self.name, now: Self.at(5))
        let taken = [
            names.takeAddresses(for: Self.name, now: Self.at(6)), names.takeAddresses(for: Self.name, now: Self.at(6)),
        ]
        XCTAssertEqual(taken.map { $0?.count }, [1, nil])
        let startsNewLookup = names.beginLookup(Self.name)
        XCTAssertTrue(startsNewLookup, "the new address must be used")
    }

    func testOldLookupResultIsNotUsed() throws {
        var names = AddressCache()
        _ = names.beginLookup(Self.name)
        names.endLookup(Self.name)
        names.store(try Self.addresses(), for: Self.name, now: Self.at(0))
        let taken = names.takeAddresses(for: Self.name, now: Self.at(61))
        XCTAssertNil(taken)
    }

    func testFirstAddressFollowsEarlierAttempts() {
        var names = AddressCache()
        _ = names.beginLookup(Self.name)
        XCTAssertEqual(names.firstAddressIndex(for: Self.name, count: 3), 0)
        names.recordAttempt(Self.name, address: 0, succeeded: false)
        XCTAssertEqual(names.firstAddressIndex(for: Self.name, count: 3), 1)
        names.recordAttempt(Self.name, address: 1, succeeded: true)
        XCTAssertEqual(names.firstAddressIndex(for: Self.name, count: 3), 1)
        XCTAssertEqual(names.firstAddressIndex(for: Self.name, count: 1), 0)
    }

    func testCacheSizeIsLimited() {
        var names = AddressCache()
        _ = names.beginLookup(Self.name)
        names.endLookup(Self.name)
        names.recordAttempt(Self.name, address: 0, succeeded: false)
        for port in 0..<UInt16(256) { _ = names.beginLookup(.internet(host: "other", port: port)) }
        XCTAssertEqual(names.firstAddressIndex(for: Self.name, count: 2), 0)
        let startsLookupAgain = names.beginLookup(.internet(host: "other", port: 0))
        XCTAssertFalse(startsLookupAgain, "a running lookup must not be evicted")
    }
}
