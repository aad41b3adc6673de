import LeaseholdJournal
import LeaseholdReplica
import TestSupport
import XCTest

final class DirectoryNameTests: XCTestCase {
    func testDirectoryIsRefusedUnderAnotherName() throws {
        var node = try SingleNode()
        func open(as name: String) throws {
            let own = DeclaredNode(peerAddress: name, clientAddress: "127.0.0.1:2")
            var configuration = node.replica.configuration
            configuration.declaration = Declaration(own: own, list: try XCTUnwrap(NodeList([own])))
            _ = try Replica.open(configuration, disk: &node.disk, seed: 8, now: node.now)
        }
        let error = assertThrows(JournalError.self) { try open(as: "staging:1") }
        XCTAssertEqual(error?.code, "wrong_cluster")
        try open(as: "127.0.0.1:1")
    }
}
