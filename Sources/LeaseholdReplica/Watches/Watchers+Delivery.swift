internal import LeaseholdBase
internal import LeaseholdWire

/// Sends events to watches: a limited number in each turn, in frames that are encoded once for all watches of a topic.
extension Watchers {
    /// Whether some watch may have to be sent events.
    var hasPendingEvents: Bool { round != nil || !pendingTopics.isEmpty || !catchUpQueue.isEmpty }

    /// When events or progress are due.
    var deadline: MonotonicTime {
        min(hasPendingEvents ? pacer.deadline : .never, progressQueue.first?.at ?? .never)
    }

    /// Sends some of the pending events. Watches use only a part of the node's time (``SendPacer``).
    mutating func deliverEvents(
        from log: borrowing EventLog, now: MonotonicTime, into output: inout TurnOutput
    ) {
        (sentFrameCount, endedWatchCount) = (0, 0)
        guard hasPendingEvents, pacer.admitSlice(now: now) else { return }
        scannedCount = 0
        let limit = ReplicaLimits.watchSendsPerTurn
        catchUp(from: log, upTo: limit / 2, into: &output)
        let scanLimit = scannedCount + scansPerTurn
        while sentFrameCount < limit, round != nil || beginRound(from: log, scanLimit: scanLimit) {
            continueRound(upTo: limit, into: &output)
        }
        catchUp(from: log, upTo: limit, into: &output)
        pacer.recordSlice(frameCount: sentFrameCount, now: now)
    }

    // MARK: Rounds

    /// Encodes the frame of the next pending topic that has a watch to serve.
    /// - Returns: False if there is none, or if the scan limit was reached.
    private mutating func beginRound(from log: borrowing EventLog, scanLimit: Int) -> Bool {
        while scannedCount < scanLimit, let topic = pendingTopics.first {
            scannedCount += 1
            let index = Int(topic)
            guard topics[index].isQueued, let first = topics[index].firstUndelivered,
                let remaining = undeliveredWatchCount(of: topic, from: first, log)
            else {
                pendingTopics.removeFirst(1)
                (topics[index].isQueued, topics[index].firstUndelivered) = (false, nil)
                continue
            }
            let end = fillFrame(with: topic, from: first, log)
            topics[index].firstUndelivered = end < log.end ? end : nil
            // The examined events are of other topics. The next turn continues with this topic.
            guard frame.count > WatchedEvents.headerBytes else { continue }
            pendingTopics.removeFirst(1)
            topics[index].isQueued = end < log.end
            if topics[index].isQueued { pendingTopics.append(topic) }
            let through = log.position(before: end)
            topics[index].deliveredThrough = through
            round = DeliveryRound(topic: topic, remaining: remaining, events: first..<end, through: through)
            return true
        }
        return false
    }

    /// How many of a topic's watches a round has to examine: up to the last one that may be sent something. `nil` if
    /// there is none.
    ///
    /// Checked before any events are examined, so that a topic whose clients do not read costs no more than this.
    private mutating func undeliveredWatchCount(of topic: UInt32, from first: Int, _ log: borrowing EventLog) -> Int? {
        guard first >= log.first else {
            markTopicBehind(topic, log)
            return nil
        }
        let slots = topics[Int(topic)].watches
        let through = log.position(before: log.end)
        var remaining = slots.count
        while remaining > 0 {
            let slot = slots[remaining - 1]
            scannedCount += 1
            if !watches[slot].isBehind, watches[slot].next < log.end {
                if isWithinWindow(watches[slot].connection) { return remaining }
                markBehind(slot, events: first..<log.end, through: through)
            }
            remaining -= 1
        }
        topics[Int(topic)].deliveredThrough = through
        return nil
    }

    /// Marks all watches of a topic as behind, because its first undelivered event was discarded.
    private mutating func markTopicBehind(_ topic: UInt32, _ log: borrowing EventLog) {
        scannedCount += topics[Int(topic)].watches.count
        for slot in topics[Int(topic)].watches where !watches[slot].isBehind {
            watches[slot].isBehind = true
            enqueueCatchUp(slot)
        }
        topics[Int(topic)].deliveredThrough = log.position(before: log.end)
    }

    /// Marks a watch as behind, because its client does not read. Once it does, it is sent these events from the log.
    private mutating func markBehind(_ slot: UInt32, events: Range<Int>, through: EventPosition) {
        watches[slot].next = max(watches[slot].next, events.lowerBound)
        watches[slot].isBehind = true
    }

    /// Sends the round's frame to the next watches.
    private mutating func continueRound(upTo limit: Int, into output: inout TurnOutput) {
        guard var round else { return }
        var range: Range<Int>?
        round.remaining = min(round.remaining, topics[Int(round.topic)].watches.count)
        while round.remaining > 0, sentFrameCount < limit {
            round.remaining -= 1
            scannedCount += 1
            let slot = topics[Int(round.topic)].watches[round.remaining]
            guard !watches[slot].isBehind, watches[slot].next < round.events.upperBound else { continue }
            guard isWithinWindow(watches[slot].connection) else {
                markBehind(slot, events: round.events, through: round.through)
                continue
            }
            let bytes = range ?? copyFrame(into: &output)
            range = bytes
            sendFrame(bytes, to: slot, through: round.through, next: round.events.upperBound, into: &output)
        }
        self.round = round.remaining > 0 ? round : nil
    }

    private func copyFrame(into output: inout TurnOutput) -> Range<Int> {
        let start = output.bytes.count
        output.bytes.append(contentsOf: frame)
        return start..<output.bytes.count
    }

    // MARK: Watches that are behind

    /// Serves watches that are behind, each from its own position.
    private mutating func catchUp(from log: borrowing EventLog, upTo limit: Int, into output: inout TurnOutput) {
        let scanLimit = scannedCount + scansPerTurn
        while sentFrameCount < limit, scannedCount < scanLimit, let slot = catchUpQueue.popFirst() {
            scannedCount += 1
            guard watches[slot].isQueued else { continue }
            watches[slot].isQueued = false
            guard !hasMissedEvents(slot, log) else {
                endWatch(slot, log, into: &output)
                continue
            }
            let watch = watches[slot]
            guard isWithinWindow(watch.connection) else { continue }
            let start = output.bytes.count
            let (next, scanned) = encodeEvents(
                of: watch.topic, from: watch.next, after: watch.deliveredThrough, log,
                scanning: scanLimit - scannedCount + 1, into: &output.bytes)
            scannedCount += scanned
            let through = log.position(before: next)
            watches[slot].next = next
            watches[slot].isBehind = next < log.end
            if watches[slot].isBehind { enqueueCatchUp(slot) }
            // The last frame is sent even if it has no events: the frames of rounds continue from its position.
            if output.bytes.count > start + WatchedEvents.headerBytes || !watches[slot].isBehind {
                sendFrame(start..<output.bytes.count, to: slot, through: through, next: next, into: &output)
            } else {
                output.bytes.removeSubrange(start...)
            }
        }
    }

    // MARK: Frames

    /// Encodes the frame of a round.
    /// - Returns: The number of the first event that is not in it and may belong to the topic.
    private mutating func fillFrame(with topic: UInt32, from first: Int, _ log: borrowing EventLog) -> Int {
        // Swapped out, because changing it in place while the rest of `self` is read would copy it.
        var bytes: [UInt8] = []
        swap(&bytes, &frame)
        bytes.removeAll(keepingCapacity: true)
        let (end, scanned) = encodeEvents(
            of: topic, from: first, after: topics[Int(topic)].deliveredThrough, log, scanning: scansPerTurn,
            into: &bytes)
        swap(&bytes, &frame)
        scannedCount += scanned
        return end
    }

    /// Appends a frame with the events of a topic from `first` on, up to the size of a frame and a number of examined
    /// events.
    /// - Returns: The number of the first event that is not in it and may belong to the topic, and how many were
    ///   examined.
    private func encodeEvents(
        of topic: UInt32, from first: Int, after position: EventPosition, _ log: borrowing EventLog,
        scanning limit: Int, into bytes: inout [UInt8]
    ) -> (next: Int, scanned: Int) {
        let topic = topics[Int(topic)]
        let start = WatchedEvents.beginFrame(topic: topic.number, after: position, in: &bytes)
        var next = first
        while next <= topic.lastEvent, next - first < limit {
            let event = log.event(next)
            if topic.covers(event) {
                let size = bytes.count - start + event.byteCount
                if size > maxFrameBytes, bytes.count > start + WatchedEvents.headerBytes { break }
                bytes.append(bytes: event)
            }
            next += 1
        }
        let scanned = next - first
        if next > topic.lastEvent { next = log.end }
        WatchedEvents.finishFrame(at: start, through: log.position(before: next), in: &bytes)
        return (next, scanned)
    }

    /// The size of a frame with several events.
    private var maxFrameBytes: Int { max(1_024, min(ReplicaLimits.watchFrameBytes, window / 2)) }

    private mutating func sendFrame(
        _ range: Range<Int>, to slot: UInt32, through: EventPosition, next: Int, into output: inout TurnOutput
    ) {
        let connection = watches[slot].connection
        // A client that saw more on another node stays ahead.
        (watches[slot].next, watches[slot].deliveredThrough) = (next, max(watches[slot].deliveredThrough, through))
        listeners[connection.tableIndex]?.sent += UInt64(range.count)
        output.append(.send(connection, range))
        sentFrameCount += 1
    }

    // MARK: Discarded events

    /// Whether the log has discarded the watch's next event.
    ///
    /// A client that saw more on another node may be ahead of this one. It does not need the events up to its own
    /// position, discarded or not (trap 54).
    private mutating func hasMissedEvents(_ slot: UInt32, _ log: borrowing EventLog) -> Bool {
        guard watches[slot].next < log.first else { return false }
        guard watches[slot].deliveredThrough >= log.floor else { return true }
        watches[slot].next = log.firstNumber(after: watches[slot].deliveredThrough)
        return false
    }

    /// Ends a watch whose next event was discarded.
    private mutating func endWatch(_ slot: UInt32, _ log: borrowing EventLog, into output: inout TurnOutput) {
        let watch = watches[slot]
        let start = output.bytes.count
        ServerPush.encodeFrame(compacted: watch.correlation, floor: log.floor, into: &output.bytes)
        listeners[watch.connection.tableIndex]?.sent += UInt64(output.bytes.count - start)
        output.send(from: start, to: watch.connection)
        sentFrameCount += 1
        endedWatchCount += 1
        remove(slot)
    }

    // MARK: Flow control

    /// Whether a client has acknowledged enough to be sent more.
    private func isWithinWindow(_ connection: ConnectionID) -> Bool {
        guard let listener = self[connection] else { return false }
        return listener.sent - listener.acknowledged < UInt64(window)
    }

    /// Records how many bytes a client has acknowledged in total.
    mutating func acknowledge(_ bytes: UInt64, by connection: ConnectionID) {
        guard let listener = self[connection], bytes <= listener.sent, bytes > listener.acknowledged else { return }
        let wasWithinWindow = isWithinWindow(connection)
        listeners[connection.tableIndex]?.acknowledged = bytes
        // Watches leave the queue only at a full window. Tiny acknowledgements must not each cost a pass over them.
        guard !wasWithinWindow, isWithinWindow(connection) else { return }
        // The watch that is furthest behind comes first. A slow client has room for few of its watches at a time, and
        // the last ones would get nothing until their events are discarded (trap 54).
        var furthestBehind: UInt32?
        for slot in listener.watches where watches[slot].isBehind {
            if furthestBehind.map({ watches[slot].next < watches[$0].next }) ?? true { furthestBehind = slot }
        }
        if let furthestBehind { enqueueCatchUp(furthestBehind) }
        for slot in listener.watches where watches[slot].isBehind { enqueueCatchUp(slot) }
    }

    // MARK: Progress

    /// Tells connections up to which position they have received all events. Ends watches whose next event was
    /// discarded.
    mutating func sendProgress(
        applied: LogIndex, staleness: Nanoseconds, from log: borrowing EventLog, now: MonotonicTime,
        into output: inout TurnOutput
    ) {
        var remaining = ReplicaLimits.watchProgressPerTurn
        while remaining > 0, let due = progressQueue.first, due.at <= now {
            progressQueue.removeFirst(1)
            guard let listener = self[due.connection] else { continue }
            remaining -= 1
            progressQueue.append(
                DueProgress(connection: due.connection, at: now + ReplicaLimits.watchProgressInterval))
            var through = EventPosition.end(of: applied)
            for slot in listener.watches {
                if watches[slot].isBehind, hasMissedEvents(slot, log) {
                    endWatch(slot, log, into: &output)
                } else {
                    through = min(through, deliveredPosition(slot, through, log))
                }
            }
            output.send(to: due.connection) {
                WatchProgress(through: through, applied: applied, staleness: staleness).encodeFrame(into: &$0)
            }
        }
    }

    /// The position, at most `end`, up to which a watch has been sent everything.
    private func deliveredPosition(
        _ slot: UInt32, _ end: EventPosition, _ log: borrowing EventLog
    ) -> EventPosition {
        let watch = watches[slot]
        var next = watch.next
        if !watch.isBehind {
            if let round, round.topic == watch.topic, next < round.events.upperBound {
                next = max(next, round.events.lowerBound)
            } else if let first = topics[Int(watch.topic)].firstUndelivered {
                next = max(next, first)
            } else {
                return end
            }
        }
        return next >= log.first ? log.position(before: next) : watch.deliveredThrough
    }
}
