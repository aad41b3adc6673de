internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdSystem
internal import LeaseholdWire

/// Many watchers of one prefix. They share the machine with the nodes that they measure, so they must be cheap.
///
/// Each watcher has its own connection, and continues at another node if that ends. It decodes only the headers of
/// events. Positions must increase, so a watcher that has counted as many updates as were made has received each of
/// them once and in order.
struct WatchReceivers: ~Copyable {
    /// A watcher.
    struct Receiver {
        var node: Int
        var connection: ConnectionID?
        var dialNotBefore = MonotonicTime.zero
        var topic: UInt64?
        /// The position of the last received event; nil before the first answer.
        var position: EventPosition?
        /// The number of received updates.
        var updates = 0
        /// The number of events that came twice or in the wrong order.
        var outOfOrder = 0
        /// Received bytes of events.
        var receivedBytes: UInt64 = 0
        /// The part of them that the node knows to have arrived.
        var acknowledgedBytes: UInt64 = 0
    }

    private let endpoints: [Endpoint]
    private let prefix: String
    private(set) var receivers: [Receiver]
    private var loop: ConnectionLoop
    private var certificates: DialCertificates?
    private var credential: CredentialFile?
    private var events: [LoopEvent] = []
    private var receiverIndexes: [Int] = []
    private var outgoing: [UInt8] = []
    private var instances: UInt64
    /// The times from sending an update to its arrival at each watcher.
    private(set) var latencies = LatencyHistogram()
    /// The number of watchers that had to resynchronize.
    private(set) var resyncCount = 0
    /// The number of connections that ended.
    private(set) var disconnections = 0

    static func open(
        _ count: Int, of prefix: String, at endpoints: [Endpoint]
    ) throws(SystemError) -> WatchReceivers {
        let instances = try SystemRandom.next()
        var receivers = WatchReceivers(
            count, prefix, endpoints, instances, try .required(), try ConnectionLoop(maxConnections: count + 16))
        receivers.credential = try .required()
        return receivers
    }

    private init(
        _ count: Int, _ prefix: String, _ endpoints: [Endpoint], _ instances: UInt64,
        _ certificates: DialCertificates?, _ loop: consuming ConnectionLoop
    ) {
        self.certificates = certificates
        self.endpoints = endpoints
        self.prefix = prefix
        self.instances = instances
        self.loop = loop
        receivers = (0..<count).map { Receiver(node: $0 % endpoints.count) }
    }

    /// Whether a node serves each watcher.
    var areAllServed: Bool { receivers.allSatisfy { $0.topic != nil } }
    /// The smallest and largest number of updates that a watcher has received.
    var updates: ClosedRange<Int> {
        let counts = receivers.map(\.updates)
        return (counts.min() ?? 0)...(counts.max() ?? 0)
    }

    /// Connects watchers, waits until the limit at most, and handles events.
    mutating func turn(until limit: MonotonicTime) throws(SystemError) {
        let start = SystemClocks.monotonic
        for index in receivers.indices where receivers[index].connection == nil {
            guard start >= receivers[index].dialNotBefore else { continue }
            let endpoint = endpoints[receivers[index].node]
            guard let connection = loop.dial(endpoint, security: certificates?.nextConnection()) else {
                receivers[index].dialNotBefore = start + .milliseconds(100)
                continue
            }
            receivers[index].connection = connection
            while receiverIndexes.count <= connection.slot { receiverIndexes.append(0) }
            receiverIndexes[connection.slot] = index
        }
        try loop.wait(until: limit, into: &events)
        let now = SystemClocks.monotonic
        for event in events {
            switch event {
            case .connected(let connection): sendHello(connection)
            case .received(let connection): take(connection, now)
            case .dialFailed(let connection, _), .closed(let connection, _): handleDisconnect(connection, now)
            case .accepted, .unexpectedProtocol, .handshakeFailed, .ready, .readingPaused, .expiring: break
            }
        }
        loop.flush()
    }

    private mutating func send(to connection: ConnectionID) {
        Self.queue(outgoing, for: connection, on: &loop)
        outgoing.removeAll(keepingCapacity: true)
    }

    private static func queue(_ bytes: [UInt8], for connection: ConnectionID, on loop: inout ConnectionLoop) {
        unsafe loop.send(bytes.span.bytes, to: connection)
    }

    private mutating func sendHello(_ connection: ConnectionID) {
        instances &+= 1
        // Without TLS, others on the network could read the credential.
        let secret = loop.isPrivate(connection) ? credential?.nextConnection() : nil
        ClientHello(instance: ClientInstance(max(1, instances)), proof: secret.map { .credential($0) })
            .encodeFrame(into: &outgoing)
        send(to: connection)
    }

    /// The connection has ended. The watcher continues at the next node, from its last position.
    private mutating func handleDisconnect(_ connection: ConnectionID, _ now: MonotonicTime) {
        let index = receiverIndexes[connection.slot]
        guard receivers[index].connection == connection else { return }
        disconnections += 1
        receivers[index].node = (receivers[index].node + 1) % endpoints.count
        (receivers[index].connection, receivers[index].topic) = (nil, nil)
        (receivers[index].receivedBytes, receivers[index].acknowledgedBytes) = (0, 0)
        receivers[index].dialNotBefore = now + .milliseconds(50)
    }

    private mutating func take(_ connection: ConnectionID, _ now: MonotonicTime) {
        let index = receiverIndexes[connection.slot]
        var receiver = receivers[index]
        let consumed = Self.read(
            loop.input(of: connection), for: &receiver, now, &latencies, &resyncCount, prefix, &outgoing)
        receivers[index] = receiver
        loop.consume(consumed ?? 0, of: connection)
        if !outgoing.isEmpty { send(to: connection) }
        guard consumed == nil else { return }
        loop.close(connection)
        handleDisconnect(connection, now)
    }

    /// Handles all complete frames. Returns the number of consumed bytes, or nil if the connection must be closed.
    private static func read(
        _ bytes: RawSpan, for receiver: inout Receiver, _ now: MonotonicTime, _ latencies: inout LatencyHistogram,
        _ startedOver: inout Int, _ prefix: String, _ outgoing: inout [UInt8]
    ) -> Int? {
        var consumed = 0
        while case .frame(let header, let range, let length) = FrameParser.next(
            in: bytes.extracting(consumed..<bytes.byteCount))
        {
            let body = bytes.extracting(consumed + range.lowerBound..<consumed + range.upperBound)
            consumed += length
            do throws(ByteDecodingError) {
                switch header.kind {
                case .serverHello: requestWatch(for: receiver, prefix, &outgoing)
                case .response:
                    let answer = try ClientResponseView(decoding: body)
                    guard answer.header.kind == .watchStarted else { return nil }
                    let watching = try WatchStartedResponse(decoding: answer.body)
                    receiver.topic = watching.topic
                    receiver.position = receiver.position ?? watching.position
                case .push:
                    switch try ServerPush(decoding: body) {
                    case .events(let events):
                        receiver.receivedBytes += UInt64(length)
                        try take(events, for: &receiver, now, &latencies)
                    case .compacted:
                        startedOver += 1
                        receiver.position = nil
                        return nil
                    case .progress(let mark): receiver.position = receiver.position.map { max($0, mark.through) }
                    case .granted, .warning: break
                    }
                case .connectionError: return nil
                default: break
                }
            } catch { return nil }
        }
        if receiver.receivedBytes - receiver.acknowledgedBytes >= 64 << 10 {
            PushAcknowledgement(bytes: receiver.receivedBytes).encodeFrame(into: &outgoing)
            receiver.acknowledgedBytes = receiver.receivedBytes
        }
        return consumed
    }

    private static func requestWatch(for receiver: Receiver, _ prefix: String, _ outgoing: inout [UInt8]) {
        let header = ClientRequestHeader(correlation: CorrelationID(1), timeout: .seconds(10), operation: .watch)
        let start = header.begin(in: &outgoing)
        WatchRequest.encode(.prefix(prefix), after: receiver.position, into: &outgoing)
        FrameWriter.finish(at: start, in: &outgoing)
    }

    private static func take(
        _ events: borrowing WatchedEvents, for receiver: inout Receiver, _ now: MonotonicTime,
        _ latencies: inout LatencyHistogram
    ) throws(ByteDecodingError) {
        guard let position = receiver.position, events.topic == receiver.topic, events.from <= position else { return }
        var rest = ByteReader(events.bytes)
        var last = EventPosition.zero
        while rest.remaining > 0 {
            let event = try WatchedEvent.nextEvent(in: &rest)
            let index = WatchedEvent.position(of: event)
            if index <= last || index > events.through { receiver.outOfOrder += 1 }
            last = index
            guard index > position, let sent = WatchedEvent.updatedNumber(in: event) else { continue }
            receiver.updates += 1
            latencies.record(now - MonotonicTime(sent))
        }
        receiver.position = max(position, events.through)
    }
}
