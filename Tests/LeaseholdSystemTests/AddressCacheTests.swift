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

    private static func firstAddress(in names: AddressCache) throws -> String? {
        let both = try ["10.0.0.1", "10.0.0.2"].map {
            try XCTUnwrap(Endpoint.internet(host: $0, port: 7401).numericAddress)
        }
        return names.sort(both, of: name, avoiding: []).first?.text
    }

    func testFirstAddressFollowsEarlierAttempts() throws {
        var names = AddressCache()
        _ = names.beginLookup(Self.name)
        XCTAssertEqual(try Self.firstAddress(in: names), "10.0.0.1:7401")
        names.recordDial(of: try Self.addresses()[0], for: Self.name)
        XCTAssertEqual(try Self.firstAddress(in: names), "10.0.0.2:7401")
        names.prefer(try Self.addresses()[0], for: Self.name)
        XCTAssertEqual(try Self.firstAddress(in: names), "10.0.0.1:7401")
    }

    func testCacheSizeIsLimited() throws {
        var names = AddressCache()
        _ = names.beginLookup(Self.name)
        names.endLookup(Self.name)
        names.recordDial(of: try Self.addresses()[0], for: Self.name)
        for port in 0..<UInt16(256) { _ = names.beginLookup(.internet(host: "other", port: port)) }
        XCTAssertEqual(try Self.firstAddress(in: names), "10.0.0.1:7401")
        let startsLookupAgain = names.beginLookup(.internet(host: "other", port: 0))
        XCTAssertFalse(startsLookupAgain, "a running lookup must not be evicted")
    }
}
