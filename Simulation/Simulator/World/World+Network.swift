import DiskSimulator
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdReplica
import LeaseholdWire

extension World {
    /// Whether the path between two processes is blocked.
    func isBlocked(from: Int, to: Int) -> Bool { network.paths[network.path(from: from, to: to)].blocks > 0 }

    /// Latency of a packet.
    func packetDelay(_ from: Int, _ to: Int, _ count: UInt64, _ state: PathState) -> UInt64 {
        let plan = plan.network
        let width = UInt64(max(0, plan.latencyAtMost - plan.latencyAtLeast)) * 1_000 + 1
        var delay = UInt64(plan.latencyAtLeast) * 1_000 + choices.below(width, .latency, from, to, count)
        if from < nodes.count, to < nodes.count {
            delay += UInt64(plan.distance ?? 0) * 1_000 + UInt64(slowdown?.roundTrip ?? 0) * 500_000
        }
        if plan.tailPerTenThousand > 0 || state.delay > 0 {
            let draw = choices.bits(.tail, from, to, count)
            if draw % 10_000 < UInt64(plan.tailPerTenThousand) {
                delay += draw >> 32 % (UInt64(plan.tail) * 1_000 + 1)
            }
            if state.delay > 0 { delay += mix64(draw) % state.delay }
        }
        return delay
    }

    /// Sends a packet from one side of a link to the other.
    func transmit(_ link: Int, _ toward: Int, _ bytes: [UInt8]) {
        let process = network.links[link].sides[1 - toward].process
        let other = network.links[link].sides[toward].process
        let path = network.path(from: process, to: other)
        let (count, state) = (network.nextPacketNumber(on: path), network.paths[path])
        statistics.packets += 1
        let isStream = network.links[link].isStream
        let isLost =
            state.blocks == 0 && state.loss > 0 && choices.below(10_000, .loss, process, other, count) < state.loss
        if state.lossyBlocks > 0 || isLost { statistics.lostPackets += 1 }
        if !isStream, state.lossyBlocks > 0 || isLost {
            record(.lost, process, other) { PacketDescription.describe(in: bytes) }
            return
        }
        if state.blocks > 0 || !network.links[link].sides[toward].blockedPackets.isEmpty {
            if isStream { network.links[link].sides[toward].streamPackets.append(bytes) }
            return holdBack(bytes, link, toward)
        }
        var sent = bytes
        let isDamaged =
            state.corruption > 0 && !network.links[link].isHTTP
            && choices.below(10_000, .corruption, process, other, count) < state.corruption
        if isDamaged { damage(&sent, choices.bits(.corruption, process, other, count)) }
        var arrival =
            max(now, state.cloggedUntil, processes[process].busyUntil) + packetDelay(process, other, count, state)
        if isLost { arrival += retransmissionDelay(process, other, count, state) }
        let overtakes =
            !isStream && state.reordering > 0
            && choices.below(10_000, .reordering, process, other, count) < state.reordering
        if !overtakes {
            arrival = max(arrival, network.links[link].sides[toward].lastArrival)
            network.links[link].sides[toward].lastArrival = arrival
        }
        if isDamaged { network.recordDamage(on: link, toward: toward, arrival: arrival, now: now) }
        record(.sent, process, other, arrival - now) {
            network.links[link].isHTTP ? HTTPMessage.summary(of: bytes) : PacketDescription.describe(in: bytes)
        }
        scheduleInPieces(link, toward, sent, at: arrival, isInOrder: !overtakes, process, other, count)
        guard !isStream else { return }
        if state.duplication > 0, choices.below(10_000, .duplication, process, other, count) < state.duplication {
            scheduleArrival(link, toward, sent, at: arrival + packetDelay(process, other, count &+ 1 << 40, state))
            recordDuplicate(of: bytes, from: process, sentAt: now)
        }
        if keepsPacketsForReplay {
            replayEarlierPacket(link, toward, sent, state, choices.bits(.replay, process, other, count))
        }
    }

    /// How long a lost packet of a stream waits until a retransmission gets through.
    ///
    /// A scenario must predict real outcomes. So its retransmissions are lost too while the fault lasts, and each loss
    /// doubles the timeout (RFC 6298, section 5.5). The ninth retransmission, after 102 s, always arrives. In other
    /// runs, the first one does.
    private func retransmissionDelay(_ from: Int, _ to: Int, _ count: UInt64, _ state: PathState) -> UInt64 {
        var timeout = 200_000_000 + UInt64(slowdown?.roundTrip ?? 0) * 1_000_000
        var delay = timeout
        guard plan.scenario != nil else { return delay }
        var random = choices.randomSource(.loss, from, to, count)
        for _ in 2...9 {
            guard now + delay < state.lossEndsAt, random.chance(state.loss, in: 10_000) else { break }
            timeout *= 2
            delay += timeout
        }
        return delay
    }

    /// Sometimes splits a packet, so that the reader gets partial frames.
    private func scheduleInPieces(
        _ link: Int, _ toward: Int, _ bytes: [UInt8], at arrival: UInt64, isInOrder: Bool, _ from: Int, _ to: Int,
        _ count: UInt64
    ) {
        let probability = UInt64(plan.network.fragmentsPerTenThousand)
        let draw = probability > 0 && isInOrder && bytes.count > 1 ? choices.bits(.fragment, from, to, count) : .max
        guard draw % 10_000 < probability, draw != .max else { return schedulePacket(link, toward, bytes, at: arrival) }
        let cut = 1 + Int(draw >> 20 % UInt64(bytes.count - 1))
        let rest = arrival + draw >> 44 % 2_000_000
        schedulePacket(link, toward, Array(bytes[..<cut]), at: arrival)
        schedulePacket(link, toward, Array(bytes[cut...]), at: rest)
        network.links[link].sides[toward].lastArrival = rest
    }

    /// Schedules the arrival of a packet that was not in transit before.
    private func schedulePacket(_ link: Int, _ toward: Int, _ bytes: [UInt8], at arrival: UInt64) {
        if network.links[link].isStream { network.links[link].sides[toward].streamPackets.append(bytes) }
        scheduleArrival(link, toward, bytes, at: arrival)
    }

    func scheduleArrival(_ link: Int, _ toward: Int, _ bytes: [UInt8], at arrival: UInt64) {
        network.links[link].sides[toward].bytesInFlight += bytes.count
        eventQueue.schedule(.arrival(link: link, toward: toward, bytes), at: arrival)
    }

    /// Flips one to three bits.
    private func damage(_ bytes: inout [UInt8], _ draw: UInt64) {
        guard !bytes.isEmpty else { return }
        var draw = draw
        for _ in 0...(draw % 3) {
            draw = mix64(draw)
            bytes[Int(draw >> 8) % bytes.count] ^= 1 << UInt8(draw & 7)
        }
    }

    /// Sends an earlier packet again: a recent one, or one from possibly an earlier leader's term. Keeps others for
    /// later.
    private func replayEarlierPacket(_ link: Int, _ toward: Int, _ bytes: [UInt8], _ state: PathState, _ draw: UInt64) {
        let side = network.links[link].sides[toward]
        if draw % 10_000 < state.replay, !side.recentPacket.bytes.isEmpty {
            let old = draw >> 31 & 1 == 0 ? side.recentPacket : side.earlierPacket
            scheduleArrival(link, toward, old.bytes, at: side.lastArrival + draw >> 32 % 50_000_000)
            recordDuplicate(of: old.bytes, from: network.links[link].sides[1 - toward].process, sentAt: old.sentAt)
        }
        if side.recentPacket.bytes.isEmpty || draw >> 20 % 16 == 0 {
            network.links[link].sides[toward].recentPacket = (bytes, now)
        }
        if side.earlierPacket.bytes.isEmpty || draw >> 20 % 512 == 0 {
            network.links[link].sides[toward].earlierPacket = (bytes, now)
        }
    }

    /// Records a duplicated packet. Streams never duplicate packets, so a request may take effect here after its client
    /// has received a refusal.
    private func recordDuplicate(of bytes: [UInt8], from process: Int, sentAt: UInt64) {
        guard process < nodes.count else {
            return duplicatePackets.append((client: process - nodes.count + 1, sentAt: sentAt))
        }
        // A follower's packet may contain the requests of clients.
        for instance in ForwardedCommands.instances(in: bytes) {
            guard let client = clients.first(where: { $0.core?.instance == instance }) else { continue }
            duplicatePackets.append((client: client.number, sentAt: sentAt))
        }
    }
}
