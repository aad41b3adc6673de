internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdWire

/// Event streams.
extension GatewayCore {
    /// The limit on the unread events of a stream, in bytes. A client above it is disconnected, and can resume after
    /// the last event that it has read.
    private static var maxUnreadBytes: Int { 4 << 20 }

    private static var tooManyStreams: HTTPError {
        HTTPError(.overloaded, "this server has too many event streams")
    }

    /// The error that ends a stream when the gateway reaches no leader. If the stream went on with only heartbeats, its
    /// client would think that nothing happens in the cluster.
    static var streamIsCutOff: ErrorReport {
        ErrorReport(.notReady, "this server reaches no leader; continue at another one, after the last position")
    }

    mutating func beginStream(
        _ scope: WatchScope, after position: EventPosition?, showsContent: Bool, _ request: HTTPRequest,
        _ id: ConnectionID, _ now: MonotonicTime
    ) throws(HTTPError) {
        guard request.method != .head else { throw HTTPError(.usage, "use GET to follow events") }
        try reserve(1, of: .streams, for: id)
        let client = connections[id.slot].client
        let watch: WatchHandle
        do throws(SubmissionError) {
            watch = try driver[client].watch(scope, after: position, now: now)
        } catch {
            release(.streams, of: id)
            if case .invalid(let reason) = error {
                throw HTTPError(ErrorReport(reason))
            }
            throw Self.tooManyStreams
        }
        driver.scheduleTurn(of: client)
        identities.beginUse(of: client)
        clients[client].follow(watch, on: id)
        let format = HTTPEventStream(accept: request.value(of: "accept"))
        connections[id.slot].stream = GatewayConnection.Stream(
            format: format, watch: watch, showsContent: showsContent, beganAt: now)
        streamCount += 1
        output.removeAll(keepingCapacity: true)
        encodeStreamHead(format, for: id)
        sendOutput(to: id)
    }

    /// Appends the header of a streaming response to the output.
    mutating func encodeStreamHead(_ format: HTTPEventStream, for id: ConnectionID) {
        metrics.count(.ok)
        format.encodeHead(
            into: &output, isChunked: connections[id.slot].isChunked, allowedOrigin: connections[id.slot].allowedOrigin,
            time: driver.wallTime)
    }

    mutating func handle(_ update: WatchUpdate, of watch: WatchHandle, by client: Int, _ now: MonotonicTime) {
        let slot = Int(watch.slot)
        guard slot < clients[client].watches.count, let following = clients[client].watches[slot],
            following.handle == watch
        else { return }
        let id = following.connection
        guard let stream = connections[id.slot].stream else {
            continueCall(of: id, .watch(update), now)
            return enqueue(id)
        }
        let isChunked = connections[id.slot].isChunked
        output.removeAll(keepingCapacity: true)
        switch update {
        case .begins(let position, let isResync):
            if isResync {
                let report = EventReport(resyncRequiredAt: position)
                stream.format.encode([(position.description, report.json)], into: &output, isChunked: isChunked)
            } else {
                stream.format.encodeStart(position.description, into: &output, isChunked: isChunked)
            }
        case .events(let range):
            let events = driver[client].watchedEvents[range].map { event in
                (event.position.description, EventReport(event, showsContent: stream.showsContent).json)
            }
            stream.format.encode(events, into: &output, isChunked: isChunked)
        case .refused(let error):
            return endStream(of: id, with: ErrorReport(error), now)
        }
        sendToStream(id, now)
    }

    /// Sends the output, or disconnects a client that has left too much unread.
    mutating func sendToStream(_ id: ConnectionID, _ now: MonotonicTime) {
        guard !output.isEmpty else { return }
        if driver.queuedBytes(for: id) > Self.maxUnreadBytes {
            abort(id, now)
        } else {
            sendOutput(to: id)
        }
    }

    /// Sends an error as the last event, and closes the connection.
    mutating func endStream(of id: ConnectionID, with error: ErrorReport, _ now: MonotonicTime) {
        guard let stream = connections[id.slot].stream else { return }
        output.removeAll(keepingCapacity: true)
        stream.format.encodeEnd(error.json, into: &output, isChunked: connections[id.slot].isChunked)
        sendOutput(to: id)
        end(id, now)
        driver.close(id)
    }

    mutating func sendHeartbeat(to id: ConnectionID) {
        output.removeAll(keepingCapacity: true)
        let format = connections[id.slot].stream?.format ?? .jsonValues
        format.encodeHeartbeat(into: &output, isChunked: connections[id.slot].isChunked)
        sendOutput(to: id)
    }
}
