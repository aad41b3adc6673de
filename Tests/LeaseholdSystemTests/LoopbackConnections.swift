import LeaseholdBase
import XCTest

@testable import LeaseholdSystem

/// How the connections of a test are protected.
enum Transport: CaseIterable {
    case plaintext, tls
}

/// A loop that owns both ends of its connections, so that tests need neither threads nor waiting.
///
/// It is a class because expectations cannot capture noncopyable values.
final class LoopbackConnections {
    var loop: ConnectionLoop
    let endpoint: Endpoint
    /// Tests do not share a budget.
    let handshakeThread = HandshakeThread(processors: 4)
    var events: [LoopEvent] = []
    /// For each connection, whether reading was last reported as paused.
    private(set) var isReadingPaused: [ConnectionID: Bool] = [:]

    /// The certificates of dialed connections.
    var dialSecurity: DialSecurity?

    init(
        over transport: Transport = .plaintext, at endpoint: Endpoint = .internet(host: "127.0.0.1", port: 0),
        maxConnections: Int = 64, limits: ConnectionLimits = ConnectionLimits(), maxAccepted: Int = .max,
        acceptsPlaintext: Bool = false, maxHandshakes: Int = 64, bufferBudget: Int = 128 << 20
    ) throws {
        loop = try ConnectionLoop(maxConnections: maxConnections)
        loop.bufferBudget = bufferBudget
        let listener = try Listener(at: endpoint)
        self.endpoint = listener.endpoint
        var security: ListenerSecurity?
        if transport == .tls {
            let authority = try TestAuthority()
            security = ListenerSecurity(
                context: try TLSContext(authority.node(1), .accepting, .client), acceptsPlaintext: acceptsPlaintext,
                callers: .clients, maxHandshakes: maxHandshakes)
            security?.thread = handshakeThread
            dialSecurity = DialSecurity(
                context: try TLSContext(authority.folder("leasehold:client/worker"), .dialing, .client))
        }
        try loop.listen(
            listener, tag: 5, limits: limits, maxConnections: maxAccepted, security: security, isShared: true)
    }

    var count: Int { loop.count }
    func dial(_ endpoint: Endpoint) -> ConnectionID? { loop.dial(endpoint, security: dialSecurity) }
    func send(_ bytes: [UInt8], to id: ConnectionID) -> Bool { loop.send(bytes.span.bytes, to: id) }
    func isOpen(_ id: ConnectionID) -> Bool { loop.table.slot(of: id) != nil }
    func queued(for id: ConnectionID) -> Int { loop.queuedBytes(for: id) }
    func turn() throws { try wait(until: .zero) }

    /// Returns the received bytes of a connection.
    func input(of id: ConnectionID) -> [UInt8] { Self.copy(id, of: &loop) }

    private static func copy(_ id: ConnectionID, of loop: inout ConnectionLoop) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(bytes: loop.input(of: id))
        return bytes
    }

    /// Runs the loop until the closure returns a result for an event. Returns nil after a long time.
    func next<Answer>(_ question: (LoopEvent) -> Answer?) throws -> Answer? {
        let deadline = SystemClocks.monotonic + .seconds(20)
        while SystemClocks.monotonic < deadline {
            for index in events.indices {
                if let answer = question(events[index]) {
                    events.removeSubrange(...index)
                    return answer
                }
            }
            try wait(until: deadline)
        }
        return nil
    }

    private func wait(until time: MonotonicTime) throws {
        try loop.wait(until: time, into: &events)
        for event in events { if case .readingPaused(let id, let isPaused) = event { isReadingPaused[id] = isPaused } }
    }

    /// Opens a connection and returns the ID of the near end, as soon as that can send.
    func connect() throws -> ConnectionID {
        let near = try XCTUnwrap(dial(endpoint))
        _ = try next { if case .connected(near) = $0 { true } else { nil } }
        return near
    }

    /// Opens a connection and returns the IDs of both ends.
    func open(to other: Endpoint? = nil) throws -> (near: ConnectionID, far: ConnectionID) {
        let near = try XCTUnwrap(dial(other ?? endpoint))
        var connected = false
        var far: ConnectionID?
        _ = try next { event -> Bool? in
            if case .connected(near) = event { connected = true }
            if case .accepted(let id, listener: 5) = event { far = id }
            return connected && far != nil ? true : nil
        }
        return (near, try XCTUnwrap(far))
    }

    /// Runs the loop until the connection has received this many bytes, and consumes them.
    func receive(_ count: Int, at id: ConnectionID) throws -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < count {
            let available = input(of: id)
            if !available.isEmpty {
                bytes += available
                loop.consume(available.count, of: id)
                continue
            }
            let came = try next { event -> Bool? in
                if case .received(id) = event { return true }
                if case .closed(id, _) = event { return false }
                return nil
            }
            guard came == true else { break }
        }
        return bytes
    }

    func receivesData(at id: ConnectionID) throws -> Bool {
        try next { if case .received(id) = $0 { true } else { nil } } ?? false
    }

    func closeReason(of id: ConnectionID) throws -> CloseReason? {
        try next { if case .closed(id, let reason) = $0 { reason } else { nil } }
    }

    func failure(of id: ConnectionID) throws -> DialFailure? {
        try next { if case .dialFailed(id, let failure) = $0 { failure } else { nil } }
    }
}
