import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import TestSupport
import XCTest

final class SaveSequenceTests: XCTestCase {
    private let day = Nanoseconds.seconds(86_400)

    private struct Save {
        var content: [UInt8]? = [1]
        var ttl: Nanoseconds?
        var version: UInt64?
        var isAbandoned = false
    }

    /// Submits saves that overlap, and then one without a TTL. Returns the TTL with which the last one is sent.
    private func ttl(after saves: Save...) throws -> Nanoseconds? {
        var harness = ClientHarness(endpoints: ["n1:7401"])
        var sequence = SaveSequence()
        var lastTTL: Nanoseconds?
        for save in saves + [Save()] {
            let write = RecordWrite(
                name: "a", content: save.content, version: save.version, claim: .keep(ClaimID(10)), ttl: save.ttl)
            let (request, ttl) = try sequence.submit(write, timeout: .seconds(10), &harness.core, now: harness.now)
            if save.isAbandoned { harness.core.abandon(request, now: harness.now) }
            lastTTL = ttl
        }
        return lastTTL
    }

    func testSaveTakesOverTheNewestPendingTTL() {
        XCTAssertEqual(try ttl(after: Save(ttl: day)), day)
        XCTAssertEqual(try ttl(after: Save(ttl: day), Save()), day)
        XCTAssertEqual(try ttl(after: Save(ttl: day), Save(ttl: day * 2)), day * 2)
        XCTAssertEqual(try ttl(after: Save(ttl: day), Save(content: nil)), .zero)
    }

    func testSaveTakesOverNoOtherTTL() {
        XCTAssertNil(try ttl(after: Save()))
        XCTAssertNil(try ttl(after: Save(ttl: day, isAbandoned: true)))
        XCTAssertNil(try ttl(after: Save(ttl: day), Save(ttl: day * 2, version: 5)))
        XCTAssertNil(try ttl(after: Save(ttl: .milliseconds(1))))
    }
}
