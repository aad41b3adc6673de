import LeaseholdReplica
import LeaseholdServer
import XCTest

final class NodeListWatchTests: XCTestCase {
    func testReadingCountsOnceWhenItIsStable() throws {
        func reading(_ names: [String]) throws -> NodeListWatch.Reading {
            .list(try XCTUnwrap(NodeList(names.map { DeclaredNode(peerAddress: $0, clientAddress: $0) })))
        }
        let (half, whole) = (try reading(["a"]), try reading(["a", "b", "c"]))
        var watch = NodeListWatch()
        let results = [half, whole, whole, whole, .invalid("x"), .invalid("x"), .invalid("x")].map { watch.record($0) }
        XCTAssertEqual(results, [nil, nil, whole, nil, nil, .invalid("x"), nil])
    }
}
