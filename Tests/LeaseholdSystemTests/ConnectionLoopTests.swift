import Foundation
import LeaseholdBase
import LeaseholdSystem
import TestSupport
import XCTest

final class ConnectionLoopTests: XCTestCase {
    #if os(Linux)
    func testIdleConnectionsUseKeepAlive() throws {
        let loopback = try LoopbackConnections()
        _ = try loopback.open()
        guard case .internet(_, let port) = loopback.endpoint else { return }
        let bytes = try withExtendedLifetime(loopback) {
            // The reported size of the file is zero, so read it to its end.
            try FileHandle(forReadingFrom: URL(fileURLWithPath: "/proc/self/net/tcp")).readToEnd()
        }
        let table = String(decoding: bytes ?? Data(), as: UTF8.self)
        let ends = table.split(separator: "\n").dropFirst().map { $0.split(separator: " ") }.filter { line in
            // Established connections with the port of the listener at either end.
            line[3] == "01" && [line[1], line[2]].contains { Int($0.suffix(4), radix: 16) == Int(port) }
        }
        // Another process may have a connection with the same port at its end, but at least two of these are ours.
        // Timer 02 is the keep-alive timer.
        XCTAssertGreaterThanOrEqual(ends.filter { $0[5].hasPrefix("02:") }.count, 2)
    }
    #endif

    func testDataIsTransferredInBothDirections() {
        forEachCase(["127.0.0.1:0", "[::1]:0", "localhost:0", "unix:"], Transport.allCases) { address, transport in
            let directory = try TemporaryDirectory()
            let text = address == "unix:" ? "unix:\(directory.path)/socket" : address
            let loopback = try LoopbackConnections(over: transport, at: try XCTUnwrap(Endpoint(text)))
            let (near, far) = try loopback.open()
            _ = loopback.send([1, 2], to: near)
            _ = loopback.send([3], to: near)
            XCTAssertEqual(try loopback.receive(3, at: far), [1, 2, 3])
            _ = loopback.send([4, 5], to: far)
            XCTAssertEqual(try loopback.receive(2, at: near), [4, 5])
            XCTAssertEqual(loopback.count, 2)
        }
    }

    func testWildcardAcceptsBothFamiliesUnderTheirOwnAddresses() {
        forEachCase(["127.0.0.1", "[::1]"]) { host in
            let loopback = try LoopbackConnections(at: .internet(host: "::", port: 0))
            let (_, far) = try loopback.open(to: Endpoint("\(host):\(loopback.endpoint.port)"))
            let address = loopback.loop.remoteAddress(of: far)
            assertHasPrefix(address, host)
        }
    }

    func testUnconsumedInputIsKept() {
        forEachCase(Transport.allCases) { transport in
            let loopback = try LoopbackConnections(over: transport)
            let (near, far) = try loopback.open()
            _ = loopback.send([1, 2, 3], to: near)
            XCTAssertTrue(try loopback.receivesData(at: far))
            loopback.loop.consume(1, of: far)
            _ = loopback.send([4], to: near)
            XCTAssertTrue(try loopback.receivesData(at: far))
            XCTAssertEqual(try loopback.receive(3, at: far), [2, 3, 4])
        }
    }

    func testLargeTransfersAreComplete() {
        forEachCase(Transport.allCases) { transport in
            var limits = ConnectionLimits(maxOutputBytes: 8 << 20)
            limits.maxInputBytes = 1 << 20
            let loopback = try LoopbackConnections(over: transport, limits: limits)
            let (near, far) = try loopback.open()
            // Doubling is fast in an unoptimised build. The odd period reveals pieces in the wrong place.
            var sent = (0..<46_877).map { UInt8(truncatingIfNeeded: $0 &* 31 >> 3) }
            while sent.count < 6_000_000 { sent += sent }
            _ = loopback.send(sent, to: far)
            XCTAssertEqual(try loopback.receive(sent.count, at: near), sent)
            // The near end has the limits of a client, so the data must be sent in parts.
            var echoed: [UInt8] = []
            for start in stride(from: 0, to: sent.count, by: 500_000) {
                let piece = Array(sent[start..<min(start + 500_000, sent.count)])
                _ = loopback.send(piece, to: near)
                echoed += try loopback.receive(piece.count, at: far)
            }
            XCTAssertEqual(echoed, sent)
        }
    }

    func testCloseSendsQueuedOutputFirst() {
        forEachCase(Transport.allCases) { transport in
            let loopback = try LoopbackConnections(over: transport)
            let (near, far) = try loopback.open()
            // With unread data, closing at once would reset the connection and lose the response.
            _ = loopback.send([9, 9, 9], to: near)
            loopback.loop.flush()
            _ = loopback.send([1, 2, 3], to: far)
            loopback.loop.close(far)
            XCTAssertFalse(loopback.send([4], to: far))
            XCTAssertEqual(try loopback.receive(3, at: near), [1, 2, 3])
            XCTAssertEqual(try loopback.closeReason(of: near), .closedByPeer)
            // The far end is freed after the near one has closed. The loop does not report connections that it closes
            // itself.
            try loopback.loop.wait(until: SystemClocks.monotonic + .seconds(20), into: &loopback.events)
            assertEmpty(loopback.events)
            XCTAssertEqual(loopback.count, 0)
        }
    }

    func testStaleConnectionIDsAreIgnored() {
        forEachCase(Transport.allCases) { transport in
            let loopback = try LoopbackConnections(over: transport)
            let (near, far) = try loopback.open()
            loopback.loop.abort(near)
            let (again, _) = try loopback.open()
            XCTAssertNotEqual(again, near)
            XCTAssertFalse(loopback.send([1], to: near))
            loopback.loop.close(near)
            loopback.loop.consume(5, of: near)
            XCTAssertEqual(loopback.input(of: near).count, 0)
            XCTAssertTrue(loopback.send([1], to: again))
            XCTAssertNotEqual(far, near)
            let garbage = ConnectionID(.max)
            XCTAssertFalse(loopback.send([1], to: garbage))
        }
    }

    func testPeerThatDoesNotReadIsDisconnected() {
        forEachCase(Transport.allCases) { transport in
            var limits = ConnectionLimits()
            limits.maxOutputBytes = 64 << 10
            let loopback = try LoopbackConnections(over: transport, limits: limits)
            let (_, far) = try loopback.open()
            var sent = 0
            while loopback.send([UInt8](repeating: 7, count: 32 << 10), to: far), sent < 64 << 20 {
                sent += 32 << 10
                loopback.loop.flush()
            }
            XCTAssertLessThan(sent, 64 << 20)
            XCTAssertEqual(try loopback.closeReason(of: far), .outputLimitExceeded)
        }
    }

    /// Nothing is flushed in between. The limit only applies to data that the kernel does not accept.
    func testTurnMayProduceMoreThanTheOutputLimit() {
        forEachCase(Transport.allCases) { transport in
            var limits = ConnectionLimits()
            limits.maxOutputBytes = 64 << 10
            let loopback = try LoopbackConnections(over: transport, limits: limits)
            let (near, far) = try loopback.open()
            let pieces = (1...4 as ClosedRange<UInt8>).map { [UInt8](repeating: $0, count: 32 << 10) }
            for piece in pieces { XCTAssertTrue(loopback.send(piece, to: far)) }
            XCTAssertEqual(try loopback.receive(128 << 10, at: near), Array(pieces.joined()))
        }
    }

    func testReadingPausesWhileOutputIsQueued() {
        forEachCase(Transport.allCases) { transport in
            var limits = ConnectionLimits(maxOutputBytes: 64 << 20)
            limits.outputHighWatermark = 1 << 20
            limits.outputLowWatermark = 1 << 10
            let loopback = try LoopbackConnections(over: transport, limits: limits)
            let (near, far) = try loopback.open()
            // Much more than the buffers of the kernel, so that most of it stays queued.
            let bytes = [UInt8](repeating: 7, count: 32 << 20)
            _ = loopback.send(bytes, to: far)
            loopback.loop.flush()
            XCTAssertGreaterThan(loopback.queued(for: far), limits.outputHighWatermark)
            _ = loopback.send([1, 2, 3], to: near)
            try loopback.turn()
            try loopback.turn()
            XCTAssertEqual(loopback.input(of: far).count, 0)
            XCTAssertEqual(loopback.isReadingPaused, [far: true])
            // The input of the near end is limited too, so it is consumed repeatedly.
            XCTAssertEqual(try loopback.receive(bytes.count, at: near).count, bytes.count)
            XCTAssertEqual(try loopback.receive(3, at: far), [1, 2, 3])
            XCTAssertEqual(loopback.isReadingPaused, [far: false])
        }
    }

    func testWatermarksRiseWithTheOutputLimit() throws {
        let loopback = try LoopbackConnections(over: Transport.allCases[0], limits: ConnectionLimits())
        let (near, far) = try loopback.open()
        loopback.loop.raiseOutputLimit(of: far, to: 1 << 30)
        _ = loopback.send([UInt8](repeating: 7, count: 32 << 20), to: far)
        loopback.loop.flush()
        _ = loopback.send([1, 2, 3], to: near)
        XCTAssertEqual(try loopback.receive(3, at: far), [1, 2, 3])
        assertEmpty(loopback.isReadingPaused)
        XCTAssertGreaterThan(loopback.queued(for: far), ConnectionLimits().outputHighWatermark)
    }

    func testFullInputPausesReadingUntilConsumed() {
        forEachCase(Transport.allCases) { transport in
            var limits = ConnectionLimits()
            limits.maxInputBytes = 1_000
            let loopback = try LoopbackConnections(over: transport, limits: limits)
            let (near, far) = try loopback.open()
            let sent = (0..<5_000).map { UInt8(truncatingIfNeeded: $0) }
            _ = loopback.send(sent, to: near)
            XCTAssertTrue(try loopback.receivesData(at: far))
            for _ in 0..<3 { try loopback.turn() }
            XCTAssertEqual(loopback.input(of: far).count, 1_000)
            XCTAssertEqual(try loopback.receive(5_000, at: far), sent)
        }
    }

    func testConnectionsBeyondTheLimitAreRejected() throws {
        let loopback = try LoopbackConnections(maxAccepted: 1)
        let (near, _) = try loopback.open()
        let extra = try XCTUnwrap(loopback.dial(loopback.endpoint))
        XCTAssertNotNil(try loopback.closeReason(of: extra))
        XCTAssertEqual(loopback.loop.rejectedConnections, 1)
        loopback.loop.abort(near)
        _ = try loopback.next { if case .closed = $0 { true } else { nil } }
        let (again, far) = try loopback.open()
        _ = loopback.send([1], to: again)
        XCTAssertEqual(try loopback.receive(1, at: far), [1])
    }

    /// Owners identify connections by slot. They would mistake the end of the old connection for that of the new one.
    /// Otherwise strangers that a port has refused could keep others out.
    func testClosedConnectionMakesRoomForANewOne() throws {
        let loopback = try LoopbackConnections(maxAccepted: 1)
        let (_, refused) = try loopback.open()
        loopback.loop.close(refused)
        _ = try loopback.open()
        XCTAssertEqual(loopback.loop.rejectedConnections, 0)
    }

    func testSlotsAreReusedOnlyAfterTheirEndWasReported() throws {
        let loopback = try LoopbackConnections()
        let unreachable = Endpoint.unixSocket(path: "/nowhere/socket")
        let first = try XCTUnwrap(loopback.dial(unreachable))
        let second = try XCTUnwrap(loopback.dial(unreachable))
        XCTAssertNotEqual(first.slot, second.slot)
        XCTAssertEqual(loopback.count, 0)
        try loopback.turn()
        XCTAssertEqual(try XCTUnwrap(loopback.dial(unreachable)).slot, 2)
        try loopback.turn()
        XCTAssertLessThan(try XCTUnwrap(loopback.dial(unreachable)).slot, 2)
    }

    func testConnectionAttemptsShareALookup() {
        forEachCase(Transport.allCases) { transport in
            let loopback = try LoopbackConnections(over: transport, at: .internet(host: "localhost", port: 0))
            let name = Endpoint.internet(host: "localhost", port: loopback.endpoint.port)
            var waiting = Set([try XCTUnwrap(loopback.dial(name)), try XCTUnwrap(loopback.dial(name))])
            let isDone = try loopback.next { event -> Bool? in
                if case .connected(let id) = event { waiting.remove(id) }
                return waiting.isEmpty ? true : nil
            }
            XCTAssertEqual(isDone, true)
        }
    }

    func testFullLoopOpensNoConnections() throws {
        let loopback = try LoopbackConnections(maxConnections: 2)
        _ = try loopback.open()
        XCTAssertNil(loopback.dial(loopback.endpoint))
    }

    func testRefusedConnectionIsReported() throws {
        let listener = try Listener(at: .internet(host: "127.0.0.1", port: 0))
        let endpoint = listener.endpoint
        _ = consume listener
        let loopback = try LoopbackConnections()
        let id = try XCTUnwrap(loopback.dial(endpoint))
        XCTAssertEqual(try loopback.failure(of: id), .failed(SystemError(call: .connect, code: .connectionRefused)))
        XCTAssertEqual(loopback.count, 0)
    }

    func testUnresolvableNameIsReported() throws {
        let loopback = try LoopbackConnections()
        let id = try XCTUnwrap(loopback.dial(.internet(host: "no..name", port: 1)))
        XCTAssertEqual(try loopback.failure(of: id), .unresolvable)
        XCTAssertEqual(loopback.loop.lastResolutionError?.endpoint, .internet(host: "no..name", port: 1))
    }

    func testConnectionAttemptTimesOut() throws {
        let loopback = try LoopbackConnections()
        loopback.loop.dialTimeout = .zero
        let id = try XCTUnwrap(loopback.dial(.internet(host: "localhost", port: 1)))
        XCTAssertEqual(try loopback.failure(of: id), .timedOut)
    }

    func testPortInUseIsReported() throws {
        let listener = try Listener(at: .internet(host: "127.0.0.1", port: 0))
        let error = assertThrows(ListenError.self) { _ = try Listener(at: listener.endpoint) }
        XCTAssertEqual(error, .addressInUse(listener.endpoint))
        let directory = try TemporaryDirectory()
        let local = Endpoint.unixSocket(path: "\(directory.path)/socket")
        do {
            let first = try Listener(at: local)
            let error = assertThrows(ListenError.self) { _ = try Listener(at: local) }
            XCTAssertEqual(error, .addressInUse(local))
            _ = consume first
        }
        // The path of the socket is left over from a process that has ended.
        let second = try Listener(at: local)
        _ = consume second
        _ = consume listener
    }

    func testWakeUpFromAnotherThreadEndsTheWait() throws {
        let loopback = try LoopbackConnections()
        let wakeUp = try WakeUp()
        try loopback.loop.watch(wakeUp, tag: 3)
        let thread = try SystemThread(name: "waker") { wakeUp.signal() }
        let tag: Int? = try loopback.next { if case .ready(let tag) = $0 { tag } else { nil } }
        XCTAssertEqual(tag, 3)
        wakeUp.clear()
        try loopback.turn()
        assertEmpty(loopback.events)
        thread.join()
    }

    func testStoppedListenerAcceptsNoConnections() {
        forEachCase(Transport.allCases) { transport in
            let loopback = try LoopbackConnections(over: transport)
            let (near, far) = try loopback.open()
            loopback.loop.stopListening()
            let id = try XCTUnwrap(loopback.dial(loopback.endpoint))
            XCTAssertEqual(try loopback.failure(of: id), .failed(SystemError(call: .connect, code: .connectionRefused)))
            _ = loopback.send([1], to: near)
            XCTAssertEqual(try loopback.receive(1, at: far), [1])
        }
    }
}
