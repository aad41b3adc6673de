internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdWire

/// The effects of a turn, in the order in which they were decided, with the bytes that they send.
///
/// The buffers are reused. They grow until the driver calls ``Replica/clearEffects()``.
struct TurnOutput: Sendable {
    /// What the driver has to do, in order.
    private(set) var effects: [ReplicaEffect] = []
    /// The bytes that `send` effects refer to.
    var bytes: [UInt8] = []
    /// Effects of the journal. They follow the other effects of the turn, so that peers get their messages before the
    /// disk blocks.
    var diskEffects: [DiskEffect] = []
    /// Counters of refused, dropped and completed work.
    var counters = ReplicaCounters()
    /// The counters for Prometheus.
    var metrics = Boxed(ReplicaMetrics())
    private(set) var marks = MarkSet<ReplicaMark>()
    /// Where the effects for channels go. Drivers know only their carriers.
    var channels = ChannelTable()

    /// Adds an effect. One that sends to a channel, or closes it, appends a header to ``bytes``.
    mutating func append(_ effect: ReplicaEffect) {
        switch effect {
        case .send(let channel, let range) where channel.isChannel:
            if let route = channels.admitOutput(range.count, to: channel) { send(range, along: route) }
        case .close(let channel) where channel.isChannel:
            if let route = channels.route(of: channel) { sendHeader(.close, along: route) }
            channels.remove(channel)
        case .logRefusal(let connection, let reason):
            effects.append(.logRefusal(channels.transport(of: connection), reason))
        default: effects.append(effect)
        }
    }

    private mutating func send(_ frame: Range<Int>, along route: ChannelTable.Route) {
        sendHeader(.data, byteCount: frame.count, along: route)
        effects.append(.send(route.carrier, frame))
    }

    private mutating func sendHeader(
        _ action: ChannelHeader.Action, byteCount: Int = 0, along route: ChannelTable.Route
    ) {
        let start = bytes.count
        ChannelHeader(action, number: route.number, byteCount: byteCount).encodeFrame(into: &bytes)
        effects.append(.send(route.carrier, start..<bytes.count))
    }

    /// Refuses a channel that was not opened.
    mutating func refuseChannel(at route: ChannelTable.Route, _ code: ConnectionErrorCode, _ message: String) {
        counters.connectionsRefused &+= 1
        let start = bytes.count
        ConnectionErrorMessage(code: code, message: message).encodeFrame(into: &bytes)
        send(start..<bytes.count, along: route)
        sendHeader(.close, along: route)
    }

    /// Sends the bytes that `encode` appends, if any.
    mutating func send(to connection: ConnectionID, _ encode: (inout [UInt8]) -> Void) {
        let start = bytes.count
        encode(&bytes)
        if bytes.count > start { send(from: start, to: connection) }
    }

    /// Sends everything in ``bytes`` from an offset on. For frames whose contents a closure cannot capture.
    mutating func send(from start: Int, to connection: ConnectionID) {
        let range = start..<bytes.count
        if connection.isChannel { append(.send(connection, range)) } else { effects.append(.send(connection, range)) }
    }

    /// Refuses one attempt of a client. A denial has to be audited too, so it goes through the replica.
    mutating func refuse(_ requester: Requester, with refusal: Refusal, _ context: NodeContext) {
        metrics.value.countRefusal(refusal.code.rawValue)
        let header = context.responseHeader(for: requester, .refused)
        send(to: requester.connection) { refusal.encodeFrame(header, into: &$0) }
    }

    /// Tells the other end why its connection is about to be closed.
    mutating func refuseConnection(_ connection: ConnectionID, _ code: ConnectionErrorCode, _ message: String) {
        counters.connectionsRefused &+= 1
        send(to: connection) { ConnectionErrorMessage(code: code, message: message).encodeFrame(into: &$0) }
    }

    /// Writes a line to the operator's log.
    mutating func log(_ level: LogLevel, _ event: String, _ message: String) {
        effects.append(.log(LogLine(level, event, message)))
    }

    /// Logs that the cluster uses commands that this version does not support. None of them was applied.
    mutating func logTooOld(_ message: String) -> StopReason {
        hit(.stoppedAsTooOld)
        log(.error, "program_too_old", message)
        return .programTooOld(message)
    }

    /// Records that a branch was taken.
    mutating func hit(_ mark: ReplicaMark) { marks.hit(mark) }

    /// Moves the effects of the journal behind the others.
    mutating func flushDiskEffects() {
        guard !diskEffects.isEmpty else { return }
        for effect in diskEffects { effects.append(.disk(effect)) }
        diskEffects.removeAll(keepingCapacity: true)
    }

    /// Removes all effects and bytes that the driver has seen.
    mutating func clear() {
        channels.beginTurn()
        guard !effects.isEmpty || !bytes.isEmpty else { return }
        effects.removeAll(keepingCapacity: true)
        bytes.removeAll(keepingCapacity: true)
    }
}

/// Counters since the start of the process, for operators and tests.
package struct ReplicaCounters: Hashable, Sendable {
    /// Connections that this node closed with an error.
    package var connectionsRefused: UInt64 = 0
    /// Client requests forwarded to the leader.
    package var requestsForwarded: UInt64 = 0
    /// Empty entries proposed to advance the log time.
    package var pulses: UInt64 = 0
    /// Snapshots from leaders that replaced the state.
    package var snapshotsInstalled: UInt64 = 0
}
