package import LeaseholdBase
import LeaseholdWire

/// The frames for watches that did not fit into their turn, oldest first.
///
/// One frame of events can concern a thousand watches, and a gateway shares its thread among all callers. Later frames
/// wait too, because a report of progress that overtook events would make the watches skip them.
struct WatchBacklog: Sendable {
    /// How a frame has arrived.
    struct Arrival {
        let kind: FrameKind
        let endpoint: EndpointIndex
        let connection: ConnectionID
        let time: MonotonicTime
    }

    private var frames: ArraySlice<(body: [UInt8], arrival: Arrival)> = []
    private var byteCount = 0

    var isEmpty: Bool { frames.isEmpty }
    var first: (body: [UInt8], arrival: Arrival)? { frames.first }

    /// - Throws: `invalid` beyond ``ClientLimits/watchBacklogBytes``.
    mutating func append(_ body: RawSpan, _ arrival: Arrival) throws(ByteDecodingError) {
        guard byteCount + body.byteCount <= ClientLimits.watchBacklogBytes else { throw .invalid }
        var copy: [UInt8] = []
        copy.append(bytes: body)
        frames.append((copy, arrival))
        byteCount += copy.count
    }

    mutating func removeFirst() {
        // A slice keeps removed elements alive until it grows.
        byteCount -= exchange(&frames[frames.startIndex].body, with: []).count
        frames.removeFirst()
    }
}

/// The frames for watches, in the order of their arrival.
extension ClientCore {
    /// Handles a response or a push for watches, now or in a later turn.
    mutating func receiveWatchFrame(
        _ kind: FrameKind, _ body: RawSpan, from endpoint: EndpointIndex, over connection: ConnectionID
    ) throws(ByteDecodingError) {
        let arrival = WatchBacklog.Arrival(kind: kind, endpoint: endpoint, connection: connection, time: context.now)
        if watchBacklog.isEmpty, try handleWatchFrame(body, arrival) { return }
        context.marks.hit(.watchFrameDeferred)
        try watchBacklog.append(body, arrival)
    }

    /// Whether events wait for a later turn.
    package var hasWatchBacklog: Bool { !watchBacklog.isEmpty }

    /// Delivers waiting events, for a driver that shares one budget among many clients. End the turn afterwards.
    /// - Returns: The bytes that were read. The last frame can exceed the limit.
    package mutating func deliverWatchEvents(atMost limit: Int, now: MonotonicTime) -> Int {
        advance(to: now)
        context.watchAllowance = limit
        handleWatchBacklog()
        return limit - exchange(&context.watchAllowance, with: 0)
    }

    /// Handles the waiting frames that fit into this turn. Discards those of closed connections.
    mutating func handleWatchBacklog() {
        while let (body, arrival) = watchBacklog.first {
            if connections.connection(at: arrival.endpoint) == arrival.connection {
                do {
                    guard try unsafe handleWatchFrame(body.span.bytes, arrival) else { return }
                } catch { handleProtocolError(of: arrival.endpoint) }
            }
            watchBacklog.removeFirst()
        }
    }

    /// Returns false if the frame has events for a later turn. Until then it is not acknowledged, which slows the node.
    private mutating func handleWatchFrame(
        _ body: RawSpan, _ arrival: WatchBacklog.Arrival
    ) throws(ByteDecodingError) -> Bool {
        let index = arrival.endpoint
        let byteCount = body.byteCount + FrameHeader.byteCount
        guard arrival.kind == .push else {
            let answer = try ClientResponseView(decoding: body)
            if let endpoint = try watches.handleAnswer(answer, from: index, &connections, &context) {
                disconnect(endpoint, at: context.now)
            }
            return true
        }
        switch try ServerPush(decoding: body) {
        case .events(let events):
            guard try watches.handleEvents(events, from: index, &context) else { return false }
            connections.recordWatchBytes(byteCount, from: index)
            connections.acknowledgeWatchBytes(from: index, atLeast: ClientLimits.pushReceiptBytes, &context)
        case .progress(let mark):
            connections.acknowledgeWatchBytes(from: index, atLeast: 1, &context)
            if let endpoint = watches.handleMark(mark, from: index, receivedAt: arrival.time, &connections, &context) {
                disconnect(endpoint, at: context.now)
            }
        case .compacted(let watch, let floor):
            connections.recordWatchBytes(byteCount, from: index)
            watches.handleCompaction(of: watch, through: floor, from: index, &context.marks)
        case .warning, .granted: break
        }
        return true
    }
}
