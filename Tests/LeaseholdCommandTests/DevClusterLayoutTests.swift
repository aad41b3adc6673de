import LeaseholdCommand
import LeaseholdSystem
import XCTest

final class DevClusterLayoutTests: XCTestCase {
    let plan = DevClusterLayout(nodes: 3, basePort: 7400, directory: "/data")

    func testNodesHaveTheirOwnAddressesAndDirectories() {
        XCTAssertEqual(
            plan.ids.map { plan.clientEndpoint($0).description },
            [
                "127.0.0.1:7401", "127.0.0.1:7402", "127.0.0.1:7403",
            ])
        XCTAssertEqual(plan.peerEndpoint(3).description, "127.0.0.1:7503")
        XCTAssertEqual(plan.dataDirectory(2), "/data/2")
        XCTAssertEqual(plan.endpoints, "127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403")
    }

    func testServeArgumentsAreComplete() {
        XCTAssertEqual(
            plan.serveArguments(2).joined(separator: " "),
            "serve --nodes \(plan.endpoints) --node-name 127.0.0.1:7402 --data /data/2"
                + " --http-direct")
    }

    func testHighestBasePortLeavesRoomForAllPorts() {
        let highest = DevClusterLayout(
            nodes: DevClusterLayout.nodesMax, basePort: DevClusterLayout.basePortMax, directory: "/data")
        XCTAssertEqual(highest.httpEndpoint(DevClusterLayout.nodesMax).port, 65_535)
    }

    func testClustersAtFreePortsDoNotOverlap() {
        let ports = DevClusterLayout.freeBaseCandidates.flatMap { base in
            let layout = DevClusterLayout(nodes: DevClusterLayout.nodesMax, basePort: base, directory: "/data")
            return (0...layout.nodes).flatMap {
                [layout.clientEndpoint($0).port, layout.peerEndpoint($0).port, layout.httpEndpoint($0).port]
            }
        }
        XCTAssertEqual(Set(ports).count, ports.count)
    }

    func testSavedLayoutsSurviveARoundTrip() {
        XCTAssertEqual(DevClusterLayout.parseRecord(plan.record, directory: "/data"), plan)
        for text in ["", "nodes=3", "nodes=0\nbase_port=7400", "nodes=3\nbase_port=x", "nodes=3\nbase_port=70000"] {
            XCTAssertNil(DevClusterLayout.parseRecord(text, directory: "/data"))
        }
    }
}
