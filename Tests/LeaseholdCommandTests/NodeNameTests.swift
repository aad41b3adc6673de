import CommandLineToolkit
import LeaseholdCommand
import LeaseholdReplica
import TestSupport
import XCTest

final class NodeNameTests: XCTestCase {
    func testPortsFollowFromTheName() {
        let cases: [(text: String, peer: String, http: String)] = [
            ("A.example", "a.example:7501", "[::]:7601"), ("10.0.0.1:8000", "10.0.0.1:8100", "0.0.0.0:8200"),
            ("[fd00::1]", "[fd00::1]:7501", "[::]:7601"), ("127.0.0.2", "127.0.0.2:7501", "127.0.0.2:7601"),
            ("127.example", "127.example:7501", "[::]:7601"), ("a:8000:443", "a:8100", "[::]:443"),
        ]
        forEachCase(cases) { text, peer, http in
            let name = try NodeName(text, flag: "nodes")
            XCTAssertEqual(name.node.peerAddress, peer)
            XCTAssertEqual(name.listenAddresses.last?.address, http)
        }
    }

    func testInvalidListIsRefused() {
        let cases: [String] = [
            "", "a,", "a,A", "a b", "3", "0.0.0.0", "a:0", "a:65400", "unix:/a", "fd00::1", "a=b",
            "a,b,c,d,e,f,g,h,i,j",
        ]
        forEachCase(cases) { text in
            assertThrows(CommandError.self) { try NodeName.parseList(text) }
        }
    }

    func testOwnNameMatchesTheMachine() {
        let cases: [(list: String, hostName: String, expected: String?)] = [
            ("a.example,b.example", "B", "b.example"), ("a, b", "b.example", "b"), ("a,a.example", "a", "a"),
            ("10.0.0.1,10.0.0.2", "x", "10.0.0.2"), ("a.one,a.two", "a", nil), ("ab.example", "a", nil),
        ]
        forEachCase(cases) { list, hostName, expected in
            let names = try NodeName.parseList(list).names
            XCTAssertEqual((try? NodeName.own(among: names, hostName: hostName) { $0 == "10.0.0.2" })?.host, expected)
        }
    }
}
