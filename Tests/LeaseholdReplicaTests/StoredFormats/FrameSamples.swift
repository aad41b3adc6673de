import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// The meaning of the stored frames. Samples of one name are numbered, so add new ones at the end, and change none.
struct FrameSamples {
    struct Sample {
        /// The name, and the frame that this build writes.
        let row: StoredFormats.Row
        /// Decodes a frame, and returns whether it has the value of the sample.
        let matches: ([UInt8]) throws -> Bool
    }

    /// The offsets of the bodies in their frames.
    static let requestBody = FrameHeader.byteCount + 13
    static let responseBody = FrameHeader.byteCount + ResponseHeader.byteCount
    /// The offset of a response's kind, which precedes its optional fields.
    static let responseKind = responseBody - 3

    private(set) var all: [Sample] = []
    /// The bytes that select the kind of a message, and the error for an unknown kind.
    private(set) var tags: [(name: String, offset: Int, refusal: ByteDecodingError)] = []

    let cluster = ClusterID(high: 1, low: 2)
    let claim = ClaimID(3)
    let token = FencingToken(4)
    let correlation = CorrelationID(5)
    let leader = LeaderHint(node: NodeID(6), clientAddress: "a:1", term: Term(7))
    let member = Member(id: NodeID(8), peerAddress: "b:2", clientAddress: "c:3", incarnation: Incarnation(9))
    let node = NodeIdentity(node: NodeID(10), incarnation: Incarnation(11))
    let position = EventPosition(index: LogIndex(12), ordinal: 13)
    let snapshot = SnapshotReference(
        position: LogPosition(index: LogIndex(14), term: Term(15)), byteCount: 16, checksum: 17)
    let ticket = InitializeRequest.Ticket(process: Incarnation(18), issuedAt: MonotonicTime(19))
    let record = StoredRecord(name: "é", content: [20], version: 22, createdIndex: 21)
    let levels = CommandLevels(supported: 24, active: 23)
    let protocols = ProtocolRange(oldest: 2, newest: 25)

    var grant: GrantNotice {
        GrantNotice(claim: claim, token: token, ttl: .seconds(1), granted: GrantedRecord(position: 2, record: record))
    }

    var condition: NodeCondition {
        var condition = NodeCondition(node: member.id, role: .learner)
        (condition.version, condition.isReady) = ("1.2.3", true)
        let kinds: [LinkError.Kind] = [.silent, .notListening, .unresolvable, .certificate, .refused, .otherDirectory]
        condition.links = kinds.map { NodeCondition.Link(to: node.node, error: LinkError($0, "e"), isOutage: true) }
        condition.problems = [Problem(.diskLow, "cause", next: "step")]
        return condition
    }

    init() throws {
        addConnections()
        try addRequests()
        addReadRequests()
        addOutcomes()
        addReadResponses()
        addNodeResponses()
        addPushes()
        addPeerLinks()
        addReplication()
        addResponseWithDetails()
    }

    /// Adds a frame. `matches` gets its body.
    mutating func add(_ name: String, encode: (inout [UInt8]) -> Void, matches: @escaping (RawSpan) throws -> Bool) {
        let row = StoredFormats.Row("\(name)/\(all.count { $0.row.name.hasPrefix(name + "/") })", write: encode)
        all.append(
            Sample(row: row) { frame in
                let isSameKind = frame[9] == row.bytes[9]
                return try matches(frame.span.bytes.extracting(droppingFirst: FrameHeader.byteCount)) && isSameKind
            })
    }

    mutating func add<Value: Equatable>(
        _ name: String, _ values: [Value], _ encode: (Value, inout [UInt8]) -> Void,
        _ decode: @escaping (RawSpan) throws -> Value
    ) {
        for value in values { add(name, encode: { encode(value, &$0) }, matches: { try decode($0) == value }) }
    }

    /// States that a byte of the samples with the latest name selects their kind.
    mutating func tag(at offset: Int, refusal: ByteDecodingError = .unsupported) {
        tags.append((String(all[all.count - 1].row.name.prefix { $0 != "/" }), offset, refusal))
    }

    private mutating func addConnections() {
        let hellos = [AuthenticationMethod.none, .credential, .member].map {
            ClientHello(
                protocols: protocols, cluster: cluster, instance: ClientInstance(3), authentication: $0, proofBytes: [4]
            )
        }
        add("client-hello", hellos, { $0.encodeFrame(into: &$1) }, { try .init(decoding: $0) })
        let hello = ServerHello(
            protocolVersion: 2, cluster: cluster, node: node.node, logTime: LogTime(3), leader: leader,
            identity: "client/é")
        add("server-hello", [hello], { $0.encodeFrame(into: &$1) }, { try .init(decoding: $0) })
        let errors = ConnectionErrorCode.allCases.map {
            ConnectionErrorMessage(code: $0, message: "é", protocols: protocols)
        }
        add("connection-error", errors, { $0.encodeFrame(into: &$1) }, { try .init(decoding: $0) })
        add("ping", [Ping(correlation: correlation)], { $0.encodeFrame(into: &$1) }, { try .init(decoding: $0) })
        let pong = Pong(correlation: correlation, logTime: LogTime(1), leader: leader)
        add("pong", [pong], { $0.encodeFrame(into: &$1) }, { try .init(decoding: $0) })
        add("leader", [LeaderNotice(leader: leader)], { $0.encodeFrame(into: &$1) }, { try .init(decoding: $0) })
        let channels = [ChannelHeader.Action.open, .data, .close, .acknowledge].map {
            ChannelHeader($0, number: 5, byteCount: 6)
        }
        add("channel", channels, { $0.encodeFrame(into: &$1) }, { try .init(decoding: $0) })
        tag(at: FrameHeader.byteCount + 12, refusal: .invalid)
    }

    private mutating func addPushes() {
        let (position, correlation, grant) = (position, correlation, grant)
        let progress = WatchProgress(through: position, applied: LogIndex(1), staleness: .seconds(2))
        add("push") {
            progress.encodeFrame(into: &$0)
        } matches: {
            if case .progress(let found) = try ServerPush(decoding: $0) { found == progress } else { false }
        }
        add("push") {
            ServerPush.encodeFrame(compacted: correlation, floor: position, into: &$0)
        } matches: {
            guard case .compacted(let watch, let floor) = try ServerPush(decoding: $0) else { return false }
            return watch == correlation && floor == position
        }
        add("push") {
            ServerPush.encodeFrame(granted: grant, into: &$0)
        } matches: {
            if case .granted(let found) = try ServerPush(decoding: $0) { found == grant } else { false }
        }
        add("push") {
            ServerPush.encodeFrame(warning: "é", into: &$0)
        } matches: {
            if case .warning("é") = try ServerPush(decoding: $0) { true } else { false }
        }
        addEvent(.ended(.revoked), as: "push")
        tag(at: FrameHeader.byteCount)
        let kinds: [EventKind] =
            [.queued, .granted, .updated, .ended(.released)] + RecordChange.allCases.map { .record($0) }
        for kind in kinds { addEvent(kind, as: "event") }
        tag(at: WatchedEvents.headerBytes + 2)
        add(
            "acknowledgement", [PushAcknowledgement(bytes: 1)], { $0.encodeFrame(into: &$1) },
            { try .init(decoding: $0) })
    }

    private mutating func addEvent(_ kind: EventKind, as sampleName: String) {
        var event = WatchedEvent(
            kind: kind, position: position, wallTime: WallTime(1), name: "é", claim: claim, token: token, holder: "h",
            value: [2], note: kind == .ended(.revoked) ? EndNote(by: "ana", note: "why") : nil)
        if case .record = kind { (event.record, event.value) = (record, []) }
        add(sampleName) { bytes in
            let (name, holder) = (Array(event.name.utf8), Array(event.holder.utf8))
            var value = event.value
            event.record?.encode(into: &value)
            let start = WatchedEvents.beginFrame(topic: 5, after: .zero, in: &bytes)
            WatchedEvent.encode(
                kind, claim: event.claim, token: event.token, name: name.span.bytes, holder: holder.span.bytes,
                value: value.span.bytes, note: event.note, at: event.position, wallTime: event.wallTime, into: &bytes)
            WatchedEvents.finishFrame(at: start, through: event.position, in: &bytes)
        } matches: {
            guard case .events(let events) = try ServerPush(decoding: $0) else { return false }
            var found: [WatchedEvent] = []
            try events.forEach(after: .zero) { found.append($0) }
            return (found, events.topic, events.from, events.through) == ([event], 5, .zero, event.position)
        }
    }
}
