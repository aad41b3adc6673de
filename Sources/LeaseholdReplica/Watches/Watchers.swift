internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdWire

/// The watches of this node's clients, and which events each has been sent.
///
/// All watches of the same names share a *topic*. New events of a topic are encoded as one frame, whose bytes are sent
/// to every watch. So an event costs a few lookups, however many watches there are:
///
///     event ──► pending topics ──► a round: one frame ──► the topic's watches, some of them in each turn
///
/// A watch is *behind* if it began in the past, or if its client did not read when a round reached it. Such a watch is
/// served from the ``EventLog`` on its own until it has caught up. If the log has discarded its next event, the watch
/// ends, and the client must resync. So slow clients cost no memory and delay nobody.
struct Watchers: Sendable {
    struct Watch: BitwiseCopyable, Sendable {
        var connection: ConnectionID
        /// The correlation number of the watch request, which identifies the watch on its connection.
        var correlation: CorrelationID
        /// A hash of the identity of the client, or zero if its watches have no share.
        var owner: UInt64
        var topic: UInt32
        /// The position in the topic's list of watches.
        var indexInTopic: Int
        /// The number of the first event that may have to be sent.
        var next: Int
        /// The position up to which the client has been sent everything. The client may have seen more on another node.
        var deliveredThrough: EventPosition
        var isBehind = false
        /// Whether the watch is in ``Watchers/catchUpQueue``.
        var isQueued = false
    }

    /// One or more names that are watched.
    struct Topic: Sendable {
        /// The topic's number in frames. Numbers are never reused.
        var number: UInt64
        var isPrefix: Bool
        var isOfRecords: Bool
        var text: [UInt8]
        var watches: [UInt32] = []
        /// The position up to which all watches that are not behind have been sent everything.
        var deliveredThrough: EventPosition
        /// The number of the topic's last event.
        var lastEvent: Int
        /// The number of the first event that these watches have not been sent, if any.
        var firstUndelivered: Int?
        /// Whether the topic is in ``Watchers/pendingTopics``.
        var isQueued = false
    }

    /// A connection with watches.
    struct Listener: Sendable {
        var connection: ConnectionID
        var watches: [UInt32] = []
        /// The bytes of events and of ended watches that were sent.
        var sent: UInt64 = 0
        /// How many of them the client has acknowledged.
        var acknowledged: UInt64 = 0
    }

    /// A frame on its way to the watches of a topic. They are served from the last to the first, so that a watch that
    /// ends meanwhile does not make the round skip another.
    struct DeliveryRound: Sendable {
        var topic: UInt32
        /// How many watches are still to be served.
        var remaining: Int
        var events: Range<Int>
        var through: EventPosition
    }

    /// When a connection next receives the position up to which it has all events.
    struct DueProgress: BitwiseCopyable, Sendable {
        var connection: ConnectionID
        var at: MonotonicTime
    }

    /// How many unacknowledged bytes a client may have.
    let window: Int

    var watches = SlotPool<Watch>()
    var topics: [Topic] = []
    private var freeTopics: [UInt32] = []
    private var topicCounter: UInt64 = 0
    private var topicsByText = LookupTable(segmentBits: 6)
    private let hash: SeededHash
    /// The number of prefix topics by length, and the lengths that occur.
    private var prefixCounts = [Int](repeating: 0, count: Limits.nameBytes + 1)
    private var prefixLengths: [Int] = []
    /// The number of watches of each owner. Never iterated.
    private var countByOwner: [UInt64: Int] = [:]
    /// By the table index of the connection.
    var listeners: [Listener?] = []

    /// Topics with undelivered events.
    var pendingTopics = Deque<UInt32>()
    /// Watches that are behind and may be sent something.
    var catchUpQueue = Deque<UInt32>()
    /// The round in progress.
    var round: DeliveryRound?
    /// The frame of that round.
    var frame: [UInt8] = []
    /// Connections in the order in which their progress is due.
    var progressQueue = Deque<DueProgress>()
    var pacer: SendPacer

    /// How many events and watches are examined before the rest is left for the next turn.
    let scansPerTurn: Int
    /// How many topics, events and watches the last delivery has examined.
    var scannedCount = 0
    /// How many frames the last delivery has sent.
    var sentFrameCount = 0
    /// How many watches the last delivery has ended because their next event was discarded.
    var endedWatchCount = 0

    init(
        window: Int, frameInterval: Nanoseconds, hashSeed: UInt64, scansPerTurn: Int = ReplicaLimits.watchScansPerTurn
    ) {
        self.window = window
        self.scansPerTurn = scansPerTurn
        pacer = SendPacer(maxFrameInterval: frameInterval)
        hash = SeededHash(seed: hashSeed)
    }

    var count: Int { watches.count }

    /// The number of watches that count against the share of an identity.
    func count(ownedBy identity: RawSpan) -> Int { countByOwner[owner(identity)] ?? 0 }

    private func owner(_ identity: RawSpan) -> UInt64 { identity.byteCount == 0 ? 0 : hash(identity) | 1 }

    /// The number of watches that are behind.
    /// - Complexity: O(watches).
    var behindCount: Int { topics.reduce(0) { $0 + $1.watches.count { watches[$0].isBehind } } }

    /// The watches of a connection, if it has ever had any.
    subscript(connection: ConnectionID) -> Listener? {
        guard connection.tableIndex < listeners.count, let listener = listeners[connection.tableIndex],
            listener.connection == connection
        else { return nil }
        return listener
    }

    // MARK: Watches

    /// Adds a watch.
    /// - Parameters:
    ///   - next: The number of its first event.
    ///   - position: The position up to which its client has seen everything.
    ///   - identity: Whose share the watch counts against. Empty for none.
    /// - Returns: The number of its topic.
    mutating func add(
        _ correlation: CorrelationID, of connection: ConnectionID, to text: RawSpan, isPrefix: Bool,
        isOfRecords: Bool = false, from next: Int, after position: EventPosition,
        ownedBy identity: RawSpan = RawSpan(),
        log: borrowing EventLog, now: MonotonicTime
    ) -> UInt64 {
        let topic =
            topic(of: text, isPrefix: isPrefix, isOfRecords: isOfRecords)
            ?? addTopic(text, isPrefix: isPrefix, isOfRecords: isOfRecords, log)
        let owner = owner(identity)
        if owner != 0 { countByOwner[owner, default: 0] += 1 }
        let isBehind = next < log.end
        let slot = watches.insert(
            Watch(
                connection: connection, correlation: correlation, owner: owner, topic: topic,
                indexInTopic: topics[Int(topic)].watches.count, next: next, deliveredThrough: position,
                isBehind: isBehind))
        topics[Int(topic)].watches.append(slot)
        addListener(for: connection, now: now)
        listeners[connection.tableIndex]?.watches.append(slot)
        if isBehind { enqueueCatchUp(slot) }
        return topics[Int(topic)].number
    }

    private mutating func addListener(for connection: ConnectionID, now: MonotonicTime) {
        guard self[connection] == nil else { return }
        while listeners.count <= connection.tableIndex { listeners.append(nil) }
        listeners[connection.tableIndex] = Listener(connection: connection)
        progressQueue.append(DueProgress(connection: connection, at: now + ReplicaLimits.watchProgressInterval))
    }

    /// Counts bytes that were sent about a watch that could not begin. The client acknowledges them like events.
    mutating func recordSentBytes(_ bytes: Int, to connection: ConnectionID, now: MonotonicTime) {
        addListener(for: connection, now: now)
        listeners[connection.tableIndex]?.sent += UInt64(bytes)
    }

    /// Removes a watch, if the connection has it.
    mutating func remove(_ correlation: CorrelationID, of connection: ConnectionID) {
        guard let slot = self[connection]?.watches.first(where: { watches[$0].correlation == correlation }) else {
            return
        }
        remove(slot)
    }

    /// The connections with a watch whose name or prefix matches.
    /// - Complexity: O(watches).
    func connections(withWatch matches: (ConnectionID, RawSpan) -> Bool) -> [ConnectionID] {
        listeners.compactMap { listener in
            let slot = listener?.watches.first { slot in
                let name = topics[Int(watches[slot].topic)].text
                return unsafe matches(watches[slot].connection, name.span.bytes)
            }
            return slot.map { watches[$0].connection }
        }
    }

    /// Removes the watches of a connection that has ended.
    mutating func removeConnection(_ connection: ConnectionID) {
        guard let listener = self[connection] else { return }
        for slot in listener.watches { leaveTopic(slot) }
        listeners[connection.tableIndex] = nil
    }

    mutating func remove(_ slot: UInt32) {
        listeners[watches[slot].connection.tableIndex]?.watches.removeAll { $0 == slot }
        leaveTopic(slot)
    }

    private mutating func leaveTopic(_ slot: UInt32) {
        let (topic, index) = (watches[slot].topic, watches[slot].indexInTopic)
        if let last = topics[Int(topic)].watches.popLast(), last != slot {
            topics[Int(topic)].watches[index] = last
            watches[last].indexInTopic = index
        }
        // The slot may still be in the queue. That must not count for the next watch that uses it.
        watches[slot].isQueued = false
        let owner = watches[slot].owner
        if let count = countByOwner[owner] { countByOwner[owner] = count > 1 ? count - 1 : nil }
        watches.remove(slot)
        if topics[Int(topic)].watches.isEmpty { removeTopic(topic) }
    }

    // MARK: Topics

    private func key(_ text: RawSpan, isPrefix: Bool) -> UInt64 { isPrefix ? ~hash(text) : hash(text) }

    private func topic(of text: RawSpan, isPrefix: Bool, isOfRecords: Bool) -> UInt32? {
        var probe = topicsByText.probe(key(text, isPrefix: isPrefix))
        while let slot = topicsByText.next(&probe) {
            if topics[Int(slot)].isPrefix == isPrefix, topics[Int(slot)].isOfRecords == isOfRecords,
                topics[Int(slot)].has(text)
            {
                return slot
            }
        }
        return nil
    }

    private mutating func addTopic(_ text: RawSpan, isPrefix: Bool, isOfRecords: Bool, _ log: borrowing EventLog)
        -> UInt32
    {
        topicCounter += 1
        let topic = Topic(
            number: topicCounter, isPrefix: isPrefix, isOfRecords: isOfRecords, text: text.copiedBytes,
            deliveredThrough: log.position(before: log.end), lastEvent: log.end - 1)
        let slot: UInt32
        if let free = freeTopics.popLast() {
            slot = free
            topics[Int(slot)] = topic
        } else {
            slot = UInt32(topics.count)
            topics.append(topic)
        }
        topicsByText.insert(slot, hash: key(text, isPrefix: isPrefix))
        if isPrefix {
            prefixCounts[text.byteCount] += 1
            if prefixCounts[text.byteCount] == 1 { prefixLengths.append(text.byteCount) }
        }
        return slot
    }

    private mutating func removeTopic(_ slot: UInt32) {
        let topic = topics[Int(slot)]
        topicsByText.remove(slot, hash: unsafe key(topic.text.span.bytes, isPrefix: topic.isPrefix))
        if topic.isPrefix {
            prefixCounts[topic.text.count] -= 1
            if prefixCounts[topic.text.count] == 0 { prefixLengths.removeAll { $0 == topic.text.count } }
        }
        if round?.topic == slot { round = nil }
        topics[Int(slot)].isQueued = false
        freeTopics.append(slot)
    }

    // MARK: New events

    /// Finds the topics of the last event in the log. Called for each event before the next one is added, which may
    /// discard it.
    /// - Complexity: O(lengths of watched prefixes), however many watches there are.
    mutating func matchLastEvent(of log: borrowing EventLog) {
        guard count > 0 else { return }
        let number = log.end - 1
        let name = WatchedEvent.name(of: log.event(number))
        let isOfRecords = WatchedEvent.isOfRecord(log.event(number))
        if let topic = topic(of: name, isPrefix: false, isOfRecords: isOfRecords) { markUndelivered(number, in: topic) }
        for length in prefixLengths where length <= name.byteCount {
            if let topic = topic(of: name.extracting(0..<length), isPrefix: true, isOfRecords: isOfRecords) {
                markUndelivered(number, in: topic)
            }
        }
    }

    private mutating func markUndelivered(_ number: Int, in topic: UInt32) {
        topics[Int(topic)].lastEvent = number
        guard topics[Int(topic)].firstUndelivered == nil else { return }
        topics[Int(topic)].firstUndelivered = number
        guard !topics[Int(topic)].isQueued else { return }
        topics[Int(topic)].isQueued = true
        pendingTopics.append(topic)
    }

    /// Continues with a log that was reset. A watch that has not received everything up to its floor will end.
    mutating func reset(to log: borrowing EventLog) {
        round = nil
        for index in topics.indices {
            (topics[index].firstUndelivered, topics[index].isQueued) = (nil, false)
            topics[index].deliveredThrough = log.floor
            for slot in topics[index].watches {
                watches[slot].isBehind = watches[slot].deliveredThrough < log.floor
                if watches[slot].isBehind { enqueueCatchUp(slot) } else { watches[slot].next = log.end }
            }
        }
    }

    /// Queues a watch that is behind and may be sent something.
    mutating func enqueueCatchUp(_ slot: UInt32) {
        guard !watches[slot].isQueued else { return }
        watches[slot].isQueued = true
        catchUpQueue.append(slot)
    }
}

extension Watchers.Topic {
    func has(_ text: RawSpan) -> Bool { unsafe self.text.span.bytes.hasSameBytes(as: text) }

    /// Whether an encoded event belongs to the topic.
    func covers(_ event: RawSpan) -> Bool {
        guard WatchedEvent.isOfRecord(event) == isOfRecords else { return false }
        let name = WatchedEvent.name(of: event)
        return isPrefix ? unsafe name.hasPrefix(text.span.bytes) : has(name)
    }
}
