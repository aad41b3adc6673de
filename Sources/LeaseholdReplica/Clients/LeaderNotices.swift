internal import LeaseholdBase
internal import LeaseholdWire

/// Tells all clients who leads, so that they need not ask after a failover.
///
/// A write to each of 10,000 connections can take longer than an election timeout on a slow node. So the notices go out
/// in slices, at the end of turns, after the messages to peers.
struct LeaderNotices: Sendable {
    /// The slot of the next connection to notify. Nil if all were.
    private var nextSlot: Int?
    private var pacer = SendPacer(maxFrameInterval: ReplicaLimits.maxFrameInterval)

    /// When the next slice is due.
    var deadline: MonotonicTime { nextSlot == nil ? .never : pacer.deadline }

    /// Begins again with the first client, because another node leads, or an outage has begun.
    mutating func restart() { nextSlot = 0 }

    /// Notifies the next clients, if that is due. Stops if an election has begun in the meantime.
    mutating func sendSlice(
        of count: Int, naming leader: LeaderHint, to sessions: borrowing SessionTable, now: MonotonicTime,
        _ output: inout TurnOutput
    ) {
        if leader.node == nil, leader.outage == nil { nextSlot = nil }
        guard let first = nextSlot, pacer.admitSlice(now: now) else { return }
        let end = min(first + count, sessions.slotCount)
        let start = output.bytes.count
        LeaderNotice(leader: leader).encodeFrame(into: &output.bytes)
        let notice = start..<output.bytes.count
        for slot in first..<end {
            if let connection = sessions.clientConnection(at: slot) { output.append(.send(connection, notice)) }
        }
        pacer.recordSlice(frameCount: end - first, now: now)
        nextSlot = end < sessions.slotCount ? end : nil
    }
}
