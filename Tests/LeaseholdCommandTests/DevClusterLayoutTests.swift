import LeaseholdCommand
import LeaseholdSystem
import Testing

struct DevClusterLayoutTests {
    let plan = DevClusterLayout(nodes: 3, basePort: 7400, directory: "/data")

    @Test func nodesHaveTheirOwnAddressesAndDirectories() {
        #expect(
            plan.ids.map { plan.clientEndpoint($0).description } == [
                "127.0.0.1:7401", "127.0.0.1:7402", "127.0.0.1:7403",
            ])
        #expect(plan.peerEndpoint(3).description == "127.0.0.1:7503")
        #expect(plan.dataDirectory(2) == "/data/2")
        #expect(plan.endpoints == "127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403")
    }

    @Test func serveArgumentsAreComplete() {
        #expect(
            plan.serveArguments(2).joined(separator: " ")
                == "serve --nodes \(plan.endpoints) --node-name 127.0.0.1:7402 --data /data/2"
                + " --http-direct")
    }

    @Test func highestBasePortLeavesRoomForAllPorts() {
        let highest = DevClusterLayout(
            nodes: DevClusterLayout.nodesMax, basePort: DevClusterLayout.basePortMax, directory: "/data")
        #expect(highest.httpEndpoint(DevClusterLayout.nodesMax).port == 65_535)
    }

    @Test func clustersAtFreePortsDoNotOverlap() {
        let ports = DevClusterLayout.freeBaseCandidates.flatMap { base in
            let layout = DevClusterLayout(nodes: DevClusterLayout.nodesMax, basePort: base, directory: "/data")
            return (0...layout.nodes).flatMap {
                [layout.clientEndpoint($0).port, layout.peerEndpoint($0).port, layout.httpEndpoint($0).port]
            }
        }
        #expect(Set(ports).count == ports.count)
    }

    @Test func savedLayoutsSurviveARoundTrip() {
        #expect(DevClusterLayout.parseRecord(plan.record, directory: "/data") == plan)
        for text in ["", "nodes=3", "nodes=0\nbase_port=7400", "nodes=3\nbase_port=x", "nodes=3\nbase_port=70000"] {
            #expect(DevClusterLayout.parseRecord(text, directory: "/data") == nil)
        }
    }
}
