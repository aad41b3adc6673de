import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import TestSupport
import XCTest

@testable import LeaseholdReplica

/// What a node answers to `leasehold init`.
final class InitializationTests: XCTestCase {
    private static let own = DeclaredNode(peerAddress: "a", clientAddress: "client-a")
    private let scene = DeclaredScene(list: "abc")

    private func ticket(at offset: Nanoseconds = .zero) -> InitializeRequest.Ticket {
        InitializeRequest.Ticket(process: scene.own.process, issuedAt: DeclaredScene.now + offset)
    }

    /// Nil if the node initializes the cluster.
    private func respond(
        _ scene: DeclaredScene, _ ticket: InitializeRequest.Ticket?, after delay: Nanoseconds = .zero
    ) -> InitializeResponse? {
        Enrollment(
            declaration: Declaration(own: Self.own, list: scene.list), own: scene.own, uptime: .seconds(60),
            leaderless: .zero, discovery: scene.discovery, now: DeclaredScene.now + delay
        ).response(to: InitializeRequest(ticket: ticket))
    }

    func testInitializationNeedsACurrentTicketOfThisProcess() {
        XCTAssertNil(respond(scene, ticket()))
        var foreign = ticket()
        foreign.process = Incarnation(5)
        for invalid in [nil, foreign, ticket(at: .seconds(-11)), ticket(at: .seconds(1))] {
            XCTAssertEqual(respond(scene, invalid), .confirm(ticket()))
        }
    }

    func testInitializationNeedsRecentAgreementAfterTheTicket() {
        let later = ticket(at: .milliseconds(1))
        XCTAssertEqual(respond(scene, later, after: .seconds(1)), .confirm(later))
        XCTAssertEqual(respond(scene, ticket(), after: .seconds(3)), .confirm(ticket()))
        var stopping = scene
        stopping["c"]?.mayBootstrap = false
        XCTAssertEqual(respond(stopping, ticket()), .confirm(ticket()))
    }

    func testNodeThatHasJustStartedNeitherInitializesNorAgrees() {
        let enrollment = Enrollment(
            declaration: Declaration(own: Self.own, list: scene.list), own: scene.own, uptime: .seconds(2),
            leaderless: .zero, discovery: scene.discovery, now: DeclaredScene.now)
        let response = enrollment.response(to: InitializeRequest(ticket: ticket()))
        XCTAssertEqual(response, .wait("a has just started, and listens for a cluster"))
        XCTAssertFalse(enrollment.mayBootstrap)
    }

    func testTicketOverridesNoCondition() {
        var (silent, seen, member) = (scene, scene, scene)
        silent["c"] = nil
        seen["c"]?.seenCluster = DeclaredScene.cluster
        member["c"] = DeclaredScene(list: "abc", voters: "abc")["c"]
        XCTAssertEqual(
            respond(silent, ticket()), .wait("leasehold init needs all nodes running and empty: c does not answer"))
        XCTAssertEqual(respond(seen, ticket()), .seen(DeclaredScene.cluster, by: "c"))
        XCTAssertEqual(respond(member, ticket()), .exists(DeclaredScene.cluster, isReady: true))
        XCTAssertEqual(respond(DeclaredScene(list: "0ab"), ticket()), .redirect(clientAddress: "client-0"))
    }

    func testWithTLSOnlyAdministratorsAndDeclaredNodesInitialize() {
        let cases: [(name: String, isAllowed: Bool)] = [
            ("admin/ana", true), ("node", true), ("node/b.example", true), ("node/d.example", false), ("node/1", false),
            ("client/worker", false), ("", false),
        ]
        forEachCase(cases) { name, isAllowed in
            let nodes = ["a", "b"].map { DeclaredNode(peerAddress: "\($0).example:7501", clientAddress: $0) }
            let declaration = Declaration(own: nodes[0], list: try XCTUnwrap(NodeList(nodes)))
            let automation = Automation(
                ReplicaConfiguration(declaration), process: Incarnation(1), fault: nil, now: .zero)
            XCTAssertEqual(automation.allowsInitialization(by: Identity(name) ?? .anonymous, usesTLS: true), isAllowed)
        }
    }

    private func confirm(at node: inout SingleNode) -> InitializeResponse {
        let response = node.replica.initialize(InitializeRequest(), now: node.now)
        guard case .confirm(let ticket) = response else { return response }
        defer { node.runTurn() }
        return node.replica.initialize(InitializeRequest(ticket: ticket), now: node.now)
    }

    func testInterruptedInitializationIsNotReportedAndCanBeRepeated() throws {
        let declaration = Declaration(own: Self.own, list: DeclaredScene(list: "a").list)
        var node = try SingleNode(initializes: false) { $0.declaration = declaration }
        node.isDiskWorking = false
        let response = confirm(at: &node)
        XCTAssertEqual(response, .initializing(node.replica.cluster))
        let report = node.replica.automation.value.ownReport(node.replica.automationContext(at: node.now))
        XCTAssertEqual(report.cluster, .uninitialized)
        XCTAssertFalse(report.mayBootstrap)

        node = try SingleNode(initializes: false, on: node.disk) { $0.declaration = declaration }
        XCTAssertFalse(node.replica.isInitialized)
        let responses = [confirm(at: &node), confirm(at: &node)]
        let isReady = node.now.monotonic < node.replica.readyUntil
        XCTAssertEqual(
            responses, [.initializing(node.replica.cluster), .exists(node.replica.cluster, isReady: isReady)])
    }

    func testUnsetClockInitializesNoCluster() throws {
        let declaration = Declaration(own: Self.own, list: DeclaredScene(list: "a").list)
        var node = try SingleNode(initializes: false) { ($0.declaration, $0.hasSmallTokens) = (declaration, false) }
        let response = confirm(at: &node)
        assertContains("\(response)", "has never been set")
        XCTAssertFalse(node.replica.isInitialized)
    }
}
