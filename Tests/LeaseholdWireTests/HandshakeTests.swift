import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import TestSupport
import XCTest

final class HandshakeTests: XCTestCase {
    static let cluster = ClusterID(high: 0x1122_3344_5566_7788, low: 0x99AA_BBCC_DDEE_FF00)

    static let peerHellos = [
        PeerHello(
            cluster: .uninitialized, sender: NodeIdentity(node: NodeID(1), incarnation: Incarnation(77)),
            receiver: NodeIdentity(node: NodeID(2), incarnation: .unknown), peerAddress: "",
            clientAddress: ""),
        PeerHello(
            protocols: ProtocolRange(oldest: 1, newest: 9), cluster: cluster,
            sender: NodeIdentity(node: NodeID(3), incarnation: Incarnation(.max)),
            receiver: NodeIdentity(node: NodeID(.max), incarnation: Incarnation(5)),
            progress: DirectoryProgress(process: Incarnation(8), batch: 123_456),
            peerAddress: "[::1]:7501", clientAddress: "unix:/run/leasehold/ü.socket",
            levels: CommandLevels(supported: 9, active: 8)),
    ]

    static let welcomes = [
        ServerHello(cluster: cluster, node: NodeID(1), logTime: LogTime(5), leader: .none),
        ServerHello(
            protocolVersion: 4, cluster: cluster, node: NodeID(2),
            validityRule: ValidityRule(driftPartsPerMillion: 20_000, margin: .milliseconds(25)),
            limits: AdvertisedLimits(
                nameBytes: 1, holderBytes: 2, valueBytes: 3, renewalClaims: 4, shortestTTL: .seconds(5),
                longestTTL: .seconds(6)), logTime: .never,
            leader: LeaderHint(node: NodeID(3), clientAddress: "127.0.0.1:7403"), identity: "client/ü"),
    ]

    func testPeerHelloRoundTrips() throws {
        for hello in Self.peerHellos {
            for answering in [false, true] {
                var frame: [UInt8] = []
                hello.encodeFrame(isResponse: answering, into: &frame)
                let body = try body(of: frame, answering ? .peerHelloResponse : .peerHello)
                let decoded = try PeerHello(decoding: body.span.bytes)
                XCTAssertEqual(decoded, hello)
            }
        }
    }

    /// Optional fields are at the end, after their total size.
    func testPeerHelloOfALaterVersionIsDecoded() throws {
        var frame: [UInt8] = []
        Self.peerHellos[1].encodeFrame(isResponse: false, into: &frame)
        let bytes = try body(of: frame, .peerHello).dropLast(2) + [3, 0, 7, 7, 7] as [UInt8]
        let later = try PeerHello(decoding: bytes.span.bytes)
        XCTAssertEqual(later, Self.peerHellos[1])
    }

    func testIncompatibleVersionsAreExplained() {
        let (own, other) = (ProtocolRange.current, ProtocolRange(oldest: 3, newest: 4))
        XCTAssertNil(own.newestCommonVersion(with: other))
        let words = own.incompatibilityMessage(for: other, protocolName: "peer")
        assertContains(words, "versions 3 to 4 of the peer protocol")
        assertContains(words, "this node 2 to 2")
        assertContains(words, "use a later version of the node's program")
        assertContains(
            other.incompatibilityMessage(for: own, protocolName: "peer"), "use a later version of the other program")
    }

    /// A node of version 1 decodes the whole hello before it compares the versions.
    func testErrorOfAnIncompatibleNodeNamesTheVersions() throws {
        var frame: [UInt8] = []
        ConnectionErrorMessage(code: .malformed, message: "", protocols: ProtocolRange(oldest: 1, newest: 1))
            .encodeFrame(into: &frame)
        let body = try body(of: frame, .connectionError)
        let error = try ConnectionErrorMessage(decoding: body.span.bytes)
        XCTAssertEqual(error.code, .protocolUnsupported)
        assertHasSuffix(error.message, "this node 1 to 1: use a later version of the node's program")
    }

    func testServerHelloRoundTrips() throws {
        for welcome in Self.welcomes {
            var frame: [UInt8] = []
            var welcome = welcome
            if welcome.leader.node != nil { welcome.connectedMembers = ["a:7401", "b:7401"] }
            welcome.encodeFrame(into: &frame)
            let body = try body(of: frame, .serverHello)
            let decoded = try ServerHello(decoding: body.span.bytes)
            XCTAssertEqual(decoded, welcome)
        }
    }

    func testClientHelloRoundTrips() throws {
        let hello = ClientHello(
            cluster: Self.cluster, instance: ClientInstance(42), proof: .credential([7, 8, 9]))
        var frame: [UInt8] = []
        hello.encodeFrame(into: &frame)
        let body = try body(of: frame, .clientHello)
        let decoded = try ClientHello(decoding: body.span.bytes)
        XCTAssertEqual(decoded, hello)
    }

    func testUnknownAuthenticationMethodIsNil() throws {
        var frame: [UInt8] = []
        ClientHello(instance: ClientInstance(42)).encodeFrame(into: &frame)
        var body = try body(of: frame, .clientHello)
        body[body.count - 5] = 9
        let decoded = try ClientHello(decoding: body.span.bytes)
        XCTAssertNil(decoded.authentication)
    }

    func testUnknownFieldsAreSkipped() throws {
        var frame: [UInt8] = []
        ClientHello(cluster: Self.cluster, instance: ClientInstance(42)).encodeFrame(into: &frame)
        var body = try body(of: frame, .clientHello)
        body.removeLast(2)
        body.append(uint16: 3)
        body += [1, 2, 3]
        let decoded = try ClientHello(decoding: body.span.bytes)
        XCTAssertEqual(decoded, ClientHello(cluster: Self.cluster, instance: ClientInstance(42)))
    }

    func testCommonVersionIsTheNewestThatBothSupport() {
        let range = ProtocolRange(oldest: 2, newest: 5)
        XCTAssertEqual(range.newestCommonVersion(with: ProtocolRange(oldest: 1, newest: 3)), 3)
        XCTAssertEqual(range.newestCommonVersion(with: ProtocolRange(oldest: 5, newest: 9)), 5)
        XCTAssertNil(range.newestCommonVersion(with: ProtocolRange(oldest: 6, newest: 9)))
        XCTAssertNil(range.newestCommonVersion(with: ProtocolRange(oldest: 0, newest: 1)))
    }

    func testMutatedHandshakesNeverTrap() throws {
        let peers = try Self.peerHellos.map { hello in
            var frame: [UInt8] = []
            hello.encodeFrame(isResponse: false, into: &frame)
            return try body(of: frame, .peerHello)
        }
        let welcomes = try Self.welcomes.map { welcome in
            var frame: [UInt8] = []
            welcome.encodeFrame(into: &frame)
            return try body(of: frame, .serverHello)
        }
        var frame: [UInt8] = []
        ClientHello(cluster: Self.cluster, instance: ClientInstance(42)).encodeFrame(into: &frame)
        let hellos = [try body(of: frame, .clientHello)]
        let tallies = [
            Mutation.run(seed: 2, corpus: peers) { _ = try PeerHello(decoding: $0) },
            Mutation.run(seed: 3, corpus: welcomes) { _ = try ServerHello(decoding: $0) },
            Mutation.run(seed: 4, corpus: hellos) { _ = try ClientHello(decoding: $0) },
        ]
        for tally in tallies {
            XCTAssertGreaterThan(tally.refused, 0)
            XCTAssertGreaterThan(tally.accepted, 0)
        }
        XCTAssertTrue(Mutation.everyTruncationIsRefused(peers) { _ = try PeerHello(decoding: $0) })
        XCTAssertTrue(Mutation.everyTruncationIsRefused(welcomes) { _ = try ServerHello(decoding: $0) })
        XCTAssertTrue(Mutation.everyTruncationIsRefused(hellos) { _ = try ClientHello(decoding: $0) })
    }
}
