import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import Raft
import TestSupport
import XCTest

final class CommandTests: XCTestCase {
    func testTokenIsTheIndexOfTheAcquire() throws {
        var node = try SingleNode()
        let before = node.replica.appliedIndex
        let response = try XCTUnwrap(try node.acquire("jobs/a", sequence: 1))
        guard case .acquired(let claim, .holding(let token, let validFor)) = try response.outcome().0 else {
            XCTFail("not granted")
            return
        }
        XCTAssertEqual(token.rawValue, claim.rawValue)
        XCTAssertEqual(claim.rawValue, before.next.rawValue)
        XCTAssertEqual(validFor, .seconds(10))
    }

    func testCommandsAreAnsweredOnlyOnceDurable() throws {
        var node = try SingleNode()
        node.isDiskWorking = false
        XCTAssertNil(try node.acquire("jobs/a", sequence: 1))
        node.time += 1_000_000
        node.runTurn()
        assertEmpty(try node.takeResponses())
        XCTAssertEqual(node.replica.machine.claimCount, 0)
    }

    func testRenewalsOfOneTurnShareAnEntry() throws {
        var node = try SingleNode()
        var claims: [ClaimID] = []
        for sequence in 1...3 as ClosedRange<UInt64> {
            guard
                case .acquired(let claim, _)? = try node.acquire("jobs/\(sequence)", sequence: sequence)?.outcome().0
            else { continue }
            claims.append(claim)
        }
        try requireEqual(claims.count, 3)
        let before = node.replica.appliedIndex
        for (position, claim) in claims.enumerated() {
            node.receiveFromClient(node.frame(.renew([Renewal(claimID: claim)]), correlation: UInt64(100 + position)))
        }
        // One renewal names two claims, and one of them does not exist.
        node.receiveFromClient(
            node.frame(.renew([Renewal(claimID: ClaimID(999_999)), Renewal(claimID: claims[0])]), correlation: 103))
        node.runTurn()
        let responses = try node.takeResponses()
        XCTAssertEqual(node.replica.appliedIndex, before.next)
        XCTAssertEqual(responses.map(\.header.correlation.rawValue), [100, 101, 102, 103])
        let statuses = try responses.map { try $0.outcome().1 }
        XCTAssertEqual(statuses.map(\.count), [1, 1, 1, 2])
        XCTAssertEqual(statuses[3][0], .unknown)
        for status in statuses.prefix(3).joined() {
            guard case .holding = status else {
                XCTFail("a claim was not renewed: \(status)")
                continue
            }
        }
    }

    func testEmptyRenewalGetsAnEmptyResponse() throws {
        var node = try SingleNode()
        guard case .acquired(let claim, _)? = try node.acquire("jobs/a", sequence: 1)?.outcome().0 else {
            XCTFail("not granted")
            return
        }
        node.receiveFromClient(node.frame(.renew([Renewal(claimID: claim)]), correlation: 100))
        node.receiveFromClient(node.frame(.renew([]), correlation: 101))
        node.runTurn()
        let statuses = try node.takeResponses().map { try $0.outcome().1 }
        XCTAssertEqual(statuses.map(\.count), [1, 0])
    }

    func testLongIdleClusterAcceptsTheFirstCommand() throws {
        try skipUnlessLongTestsRun()
        var node = try SingleNode()
        // Longer than requests are remembered, in steps that the log clock counts in full.
        for _ in 0..<8_000 {
            node.time += 90_000_000
            node.runTurn()
        }
        guard case .acquired? = try node.acquire("jobs/a", sequence: 1)?.outcome().0 else {
            XCTFail("a new request was refused")
            return
        }
    }

    func testInvalidRequestKeepsTheConnection() throws {
        var node = try SingleNode()
        let response = try XCTUnwrap(try node.acquire("a\u{7}b", sequence: 1))
        XCTAssertEqual(response.header.kind, .invalidRequest)
        var reader = ByteReader(response.body.span.bytes)
        XCTAssertEqual(try LeaseError(decoding: &reader), .nameInvalid)
        // An unknown command in a valid frame.
        var bytes: [UInt8] = []
        let header = ClientRequestHeader(correlation: CorrelationID(7), timeout: .seconds(1), operation: .command)
        let nonsense: [UInt8] = [200, 200, 0, 0]
        _ = header.encodeFrame(body: nonsense.span.bytes, into: &bytes)
        node.receiveFromClient(bytes)
        node.runTurn()
        let refused = try XCTUnwrap(try node.takeResponses().first)
        XCTAssertEqual(refused.header.kind, .refused)
        XCTAssertEqual(refused.header.correlation, CorrelationID(7))
        XCTAssertEqual(try node.acquire("jobs/fine", sequence: 2)?.header.kind, .outcome)
    }

    /// A resource relies on the remaining time, even if no entry has advanced the log time since the grant.
    func testTokenStatusCountsTheTimeSinceTheLastEntry() throws {
        var node = try SingleNode()
        guard case .acquired(_, .holding(let token, _))? = try node.acquire("jobs/a", sequence: 1)?.outcome().0 else {
            XCTFail("not granted")
            return
        }
        for _ in 0..<30 {
            node.time += 10_000_000
            node.runTurn()
        }
        var body: [UInt8] = []
        TokenRequest.encode(name: "jobs/a", token: token, into: &body)
        let response = try XCTUnwrap(try node.request(.token, body))
        guard case .current(let validFor, 1) = try TokenResponse(decoding: response.body.span.bytes).validity else {
            XCTFail("not current")
            return
        }
        XCTAssertLessThanOrEqual(validFor, .milliseconds(9_700))
        XCTAssertGreaterThan(validFor, .seconds(9))
    }

    /// It would not fit into any message to a peer, so no later entry could be committed.
    func testOversizedCommandIsNotProposed() throws {
        var node = try SingleNode()
        let before = node.replica.appliedIndex
        let long = String(repeating: "n", count: 65_000)
        let renewals = (1...16).map { Renewal(claimID: ClaimID($0), name: long) }
        node.receiveFromClient(node.frame(.renew(renewals), correlation: 7))
        node.runTurn()
        let response = try XCTUnwrap(try node.takeResponses().first)
        XCTAssertEqual(try response.refusal().code, .malformed)
        XCTAssertEqual(node.replica.appliedIndex, before)
        XCTAssertEqual(try node.acquire("jobs/fine", sequence: 2)?.header.kind, .outcome)
    }

    /// A message may have other entries before the longest one.
    func testLongestCommandFitsIntoAnAppendMessage() {
        let others = RaftConfiguration(id: NodeID(1), incarnation: Incarnation(1)).maxAppendBytes
        XCTAssertLessThan(others + ReplicaLimits.commandBytes, WireLimits.appendBytes)
        XCTAssertLessThan(ReplicaLimits.renewalEntryBytes, ReplicaLimits.commandBytes)
        let text = String(repeating: "n", count: 255)
        var bytes: [UInt8] = []
        Command.renew((1...1_000).map { Renewal(claimID: ClaimID($0), name: text, identity: text) }).encode(
            into: &bytes)
        XCTAssertLessThanOrEqual(bytes.count, ReplicaLimits.commandBytes)
    }

    func testClientLimitReservesDescriptors() {
        for descriptors in [600, 1_024, 4_096, 10_240, 65_536] {
            let clients = ReplicaLimits.clientConnections(descriptors: descriptors)
            XCTAssertGreaterThanOrEqual(clients, 64)
            XCTAssertLessThanOrEqual(
                clients + ReplicaLimits.refusedConnections + ReplicaLimits.peerConnections + 200, descriptors)
        }
        XCTAssertEqual(ReplicaLimits.clientConnections(descriptors: .max), ReplicaLimits.clientConnections)
        XCTAssertEqual(ReplicaLimits.clientConnections(memoryBytes: 2 << 30), 10_922)
    }

    func testInvalidFrameClosesTheConnection() throws {
        var node = try SingleNode()
        var bytes = node.frame(.renew([Renewal(claimID: ClaimID(1))]), correlation: 1)
        bytes[bytes.count - 1] ^= 1
        node.receiveFromClient(bytes)
        node.replica.endTurn(now: node.now)
        var isClosed = false
        for effect in node.replica.effects {
            if case .close(node.client) = effect { isClosed = true }
        }
        XCTAssertTrue(isClosed)
        node.runTurn()
        _ = try node.takeResponses()
        let error = try XCTUnwrap(node.otherFrames.first { $0.0 == .connectionError })
        XCTAssertEqual(try ConnectionErrorMessage(decoding: error.1.span.bytes).code, .checksum)
    }

    func testClaimExpiresExactlyAtItsDeadline() throws {
        var node = try SingleNode()
        _ = try node.acquire("jobs/a", ttl: .seconds(2), sequence: 1)
        // With frequent turns, the log clock is as fast as the monotonic clock.
        for _ in 0..<199 {
            node.time += 10_000_000
            node.runTurn()
        }
        XCTAssertEqual(try node.acquire("jobs/a", sequence: 2)?.outcome().0.isHeld, true)
        node.time += 10_000_000
        node.runTurn()
        guard case .acquired? = try node.acquire("jobs/a", sequence: 3)?.outcome().0 else {
            XCTFail("an expired claim still holds the lease")
            return
        }
    }

    func testLowDiskRefusesOnlyAcquires() throws {
        try skipUnlessLongTestsRun()
        var node = try SingleNode(journalBytesMax: 1 << 20)
        guard case .acquired(let claim, _)? = try node.acquire("jobs/kept", ttl: .seconds(60), sequence: 1)?.outcome().0
        else {
            XCTFail("not granted")
            return
        }
        var refused: SingleNode.Response?
        for sequence in 2...40_000 as ClosedRange<UInt64> where refused == nil {
            node.time += 1_000
            guard let response = try node.acquire("jobs/kept", sequence: sequence) else { continue }
            if response.header.kind == .refused { refused = response }
        }
        let response = try XCTUnwrap(refused)
        XCTAssertEqual(try Refusal(decoding: response.body.span.bytes).code, .diskLow)

        node.receiveFromClient(node.frame(.renew([Renewal(claimID: claim)]), correlation: 90_000))
        node.runTurn()
        let renewal = try XCTUnwrap(try node.takeResponses().first)
        guard case .holding? = try renewal.outcome().1.first else {
            XCTFail("a renewal was refused because the disk is low")
            return
        }
        let request = RequestID(instance: ClientInstance(9), sequence: RequestSequence(90_001))
        let header = RequestHeader(
            request: request, lowestUnanswered: request.sequence, newestSeen: node.replica.appliedLogTime)
        node.receiveFromClient(node.frame(Command(header, .release(ClaimReference(id: claim))), correlation: 90_001))
        node.runTurn()
        let release = try XCTUnwrap(try node.takeResponses().first)
        XCTAssertEqual(try release.outcome().0, .released(claim: claim, .released))
    }

    func testTrap46_pausedLeaderExpiresNoLeases() throws {
        var node = try SingleNode()
        _ = try node.acquire("jobs/a", ttl: .seconds(2), sequence: 1)
        node.time += 60_000_000_000
        XCTAssertEqual(try node.acquire("jobs/a", sequence: 2)?.outcome().0.isHeld, true)
    }
}

extension Outcome {
    fileprivate var isHeld: Bool {
        if case .refused(.held) = self { return true }
        return false
    }
}
