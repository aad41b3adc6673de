import CommandLineToolkit
import LeaseholdBase
import LeaseholdCommand
import LeaseholdPeerWire
import LeaseholdReplica
import LeaseholdSystem
import LeaseholdWire
import Raft
import Testing

struct NodeAdmissionTests {
    private static let cluster = ClusterID(high: 1, low: 2)
    private static let first = member(1)

    private static func member(_ id: UInt64, port: Int = 7400) -> Member {
        Member(
            id: NodeID(id), peerAddress: "10.0.0.\(id):\(port + 100)", clientAddress: "10.0.0.\(id):\(port)",
            incarnation: Incarnation(100 + id))
    }

    private static var known: MemberList {
        get throws {
            let membership = Membership(clusterID: cluster, members: [first], voters: [first.id])
            return MemberList(try #require(membership))
        }
    }

    private func status(_ member: Member, of cluster: ClusterID) -> NodeStatus {
        NodeStatus(
            cluster: cluster, identity: NodeIdentity(node: member.id, incarnation: member.incarnation), role: .follower,
            term: .zero, leader: nil, last: .zero, commit: .zero, applied: .zero, process: 1,
            clientAddress: member.clientAddress, peerAddress: member.peerAddress, digestHigh: 0, digestLow: 0,
            members: [])
    }

    private func change(_ member: Member, of cluster: ClusterID, at address: String? = nil) throws -> MembershipChange?
    {
        let endpoint = try #require(Endpoint(address ?? member.clientAddress))
        return try NodeAdmission.requiredChange(for: status(member, of: cluster), at: endpoint, in: Self.known)
    }

    private func refusal(_ member: Member, of cluster: ClusterID, at address: String? = nil) -> CommandError? {
        #expect(throws: CommandError.self) { _ = try change(member, of: cluster, at: address) }
    }

    @Test func newNodesAreAddedAndMovedMembersUpdated() throws {
        let second = Self.member(2)
        #expect(try change(second, of: .uninitialized) == .addLearner(second))
        #expect(try change(Self.first, of: Self.cluster) == nil)
        let moved = Self.member(1, port: 9400)
        #expect(
            try change(moved, of: Self.cluster)
                == .setAddresses(NodeID(1), peer: moved.peerAddress, client: moved.clientAddress))
    }

    @Test func nodesOfOtherClustersAreRefused() throws {
        let other = ClusterID(high: 1, low: 3)
        for member in [Self.member(2), Self.first] {
            let failure = try #require(refusal(member, of: other))
            #expect(failure.code == .wrongIdentity && failure.code.exitStatus == 78)
            #expect(failure.message.contains(other.description) && failure.message.contains(Self.cluster.description))
        }
    }

    @Test func nodesWithUnreachableOrWrongAddressesAreRefused() {
        let elsewhere = refusal(Self.first, of: Self.cluster, at: "10.0.0.1:9400")
        #expect(elsewhere?.code == .memberRefused && elsewhere?.message.contains("10.0.0.1:7400") == true)
        for address in ["0.0.0.0:7404", "[::]:7404", "10.0.0.4:0"] {
            var member = Self.member(2)
            member.peerAddress = address
            #expect(refusal(member, of: .uninitialized)?.code == .memberRefused)
        }
        var other = Self.first
        other.incarnation = Incarnation(9)
        #expect(refusal(other, of: .uninitialized)?.message.contains("another data directory") == true)
    }
}

struct AdvertisedEndpointsTests {
    private static let flags: [Flag] = ["listen-client", "listen-peer", "advertise-client", "advertise-peer"].map {
        .value($0, "ADDRESS", "")
    }

    private func advertised(_ line: String) throws(CommandError) -> AdvertisedEndpoints {
        try AdvertisedEndpoints(Arguments(line.split(separator: " ").map(String.init), flags: Self.flags))
    }

    @Test func advertisedAddressesReplaceWildcards() throws {
        let plain = try advertised("--listen-client 10.0.0.4:7404 --listen-peer 10.0.0.4:7504")
        #expect(plain.client == .internet(host: "10.0.0.4", port: 7404))
        #expect(plain.peer == .internet(host: "10.0.0.4", port: 7504))
        let other = try advertised(
            "--listen-client 0.0.0.0:7404 --listen-peer [::]:7504 --advertise-client node4:7404 --advertise-peer "
                + "node4:7504"
        )
        #expect(other.client == .internet(host: "node4", port: 7404) && other.peer.port == 7504)
    }

    @Test(arguments: [
        "--listen-client 0.0.0.0:7404 --listen-peer 10.0.0.4:7504",
        "--listen-client 10.0.0.4:7404 --listen-peer [::]:7504",
        "--listen-client 10.0.0.4:0 --listen-peer 10.0.0.4:7504",
        "--listen-client 10.0.0.4:7404 --listen-peer 10.0.0.4:7504 --advertise-peer 0.0.0.0:7504",
    ])
    func wildcardsCannotBeAdvertised(line: String) {
        let failure = #expect(throws: CommandError.self) { _ = try advertised(line) }
        #expect(failure?.code == .usage && failure?.message.contains("--advertise-") == true)
    }

    @Test func invalidTimingIsRefused() throws {
        let flags: [Flag] = [.value("heartbeat", "TIME", ""), .value("election-timeout", "TIME", "")]
        let timing = try Subcommand.timing(Arguments(["--election-timeout", "3s"], flags: flags))
        #expect(timing.electionTimeout == .seconds(3) && timing.heartbeat == .milliseconds(50))
        for words in [["--heartbeat", "1s"], ["--election-timeout", "100ms"]] {
            let failure = #expect(throws: CommandError.self) {
                _ = try Subcommand.timing(Arguments(words, flags: flags))
            }
            #expect(failure?.code == .usage)
        }
    }

    @Test func wildcardsCannotBeListed() throws {
        #expect(try Subcommand.parseClusterList("1=10.0.0.1:7501/10.0.0.1:7401").count == 1)
        for text in ["1=0.0.0.0:7501/10.0.0.1:7401", "1=10.0.0.1:7501/[::]:7401", "1=10.0.0.1:7501/10.0.0.1:0"] {
            let failure = #expect(throws: CommandError.self) { _ = try Subcommand.parseClusterList(text) }
            #expect(failure?.code == .usage && failure?.message.contains("node 1") == true)
        }
    }
}
