package import LeaseholdBase
import LeaseholdWire

/// Frames from nodes. All messages are dispatched here.
extension ClientCore {
    /// Reports bytes that arrived on a connection: those that were not consumed before, and all newer ones.
    /// - Returns: How many bytes were consumed. The driver passes the others again, together with newer ones.
    /// - Complexity: O(bytes)
    package mutating func received(_ connection: ConnectionID, _ bytes: RawSpan, now: MonotonicTime) -> Int {
        advance(to: now)
        guard let endpoint = connections.endpoint(of: connection) else {
            return survey.uses(connection) ? survey.receive(bytes, on: connection, &context) : bytes.byteCount
        }
        var consumed = 0
        while consumed < bytes.byteCount {
            switch FrameParser.next(in: bytes.extracting(consumed..<bytes.byteCount)) {
            case .incomplete: return consumed
            case .invalid:
                handleProtocolError(of: endpoint, FrameParser.isHTTPResponse(bytes) ? .wrongPort() : nil)
                return bytes.byteCount
            case .frame(let header, let body, let length):
                let body = bytes.extracting(consumed + body.lowerBound..<consumed + body.upperBound)
                consumed += length
                let isAnswer = header.kind != .push && header.kind != .leaderNotice
                connections.recordFrame(from: endpoint, isAnswer: isAnswer, now: context.now)
                do { try handleMessage(header, body, from: endpoint, over: connection) } catch {
                    handleProtocolError(of: endpoint)
                }
                // The message may have ended the connection.
                guard connections.connection(at: endpoint) == connection else { return bytes.byteCount }
            }
        }
        return consumed
    }

    mutating func handleProtocolError(of endpoint: EndpointIndex, _ failure: EndpointFailure? = nil) {
        context.marks.hit(.invalidFrameReceived)
        context.counts.protocolErrors += 1
        disconnect(endpoint, at: context.now, failure ?? EndpointFailure(.closed, "the answer is not that of a node"))
    }

    private mutating func handleMessage(
        _ header: FrameHeader, _ body: RawSpan, from endpoint: EndpointIndex, over connection: ConnectionID
    ) throws(ByteDecodingError) {
        if header.kind == .connectionError {
            return handleConnectionError(try ConnectionErrorMessage(decoding: body), from: endpoint)
        }
        guard connections.isOpen(endpoint) else {
            guard header.kind == .serverHello else { throw .invalid }
            return handleWelcome(try ServerHello(decoding: body), from: endpoint, over: connection)
        }
        switch header.kind {
        case .response: try handleAnswer(body, from: endpoint, over: connection)
        case .pong: handlePong(try Pong(decoding: body), from: endpoint)
        case .push: try handlePush(body, from: endpoint, over: connection)
        case .leaderNotice: handleLeaderReport(try LeaderNotice(decoding: body).leader, from: endpoint)
        default: throw .invalid
        }
    }

    private mutating func handleConnectionError(_ error: ConnectionErrorMessage, from endpoint: EndpointIndex) {
        context.marks.hit(.connectionRefused)
        guard error.code == .wrongCluster, pinnedCluster == nil else {
            return disconnect(endpoint, at: context.now, EndpointFailure(error))
        }
        // Only the next handshake shows whether the client must move to that cluster.
        disconnect(endpoint, at: context.now, EndpointFailure(.unconfirmed, error.message))
        connections.askForCluster(endpoint)
    }

    private mutating func handleWelcome(
        _ welcome: ServerHello, from endpoint: EndpointIndex, over connection: ConnectionID
    ) {
        let versions = ProtocolRange.current
        guard (versions.oldest...versions.newest).contains(welcome.protocolVersion) else {
            return disconnect(
                endpoint, at: context.now, EndpointFailure(.incompatible, "incompatible protocol version"))
        }
        if pinnedCluster == .uninitialized, welcome.cluster != .uninitialized {
            let reason = "not used, because this server's own node is starting, or has not joined a cluster yet"
            return disconnect(endpoint, at: context.now, EndpointFailure(.notReady, reason))
        }
        cluster.adopt(welcome.cluster)
        if welcome.cluster == cluster.id {
            recordCluster(of: welcome, at: endpoint)
        } else if welcome.cluster != .uninitialized, !changeCluster(after: welcome, from: endpoint) {
            disconnect(endpoint, at: context.now, EndpointFailure(.otherCluster, "the node belongs to another cluster"))
            return
        }
        survey.record(welcome, now: context.now)
        if let original = connections.existingConnection(to: welcome.node), !requests.hasRequest(pinnedTo: endpoint) {
            guard connections.timeUntilDead(original, now: context.now) <= .zero else {
                connections.closeDuplicate(endpoint, of: original, shortestTTL: leases.shortestTTL, &context)
                return watches.handleDisconnection(of: endpoint, at: context.now)
            }
            disconnect(original, at: context.now)
        }
        connections.open(endpoint, connection, welcome, now: context.now)
        failures.recordAcceptance(by: endpoint, in: connections)
        warning = nil
        identity = welcome.identity
        cluster.apply(welcome)
        handleLeaderReport(welcome.leader, from: endpoint)
        if configuration.sendsEarlyAttempts { sendAwaitedEarlyAttempts() }
    }

    private mutating func handlePong(_ pong: Pong, from endpoint: EndpointIndex) {
        guard connections.recordPong(pong.correlation, from: endpoint) else { return }
        cluster.recordLogTime(pong.logTime)
        handleLeaderReport(pong.leader, from: endpoint)
    }

    /// Handles what a node reports without being asked: watched events, and grants of queued claims.
    private mutating func handlePush(
        _ body: RawSpan, from endpoint: EndpointIndex, over connection: ConnectionID
    ) throws(ByteDecodingError) {
        let push: ServerPush
        do throws(ByteDecodingError) { push = try ServerPush(decoding: body) } catch {
            // The node has a newer version.
            if error == .unsupported { return }
            throw error
        }
        switch push {
        case .warning(let text): warning = text
        case .granted(let notice): handleGrantNotice(notice, now: context.now)
        case .events, .progress, .compacted: try receiveWatchFrame(.push, body, from: endpoint, over: connection)
        }
    }
}
