import DiskSimulator
import LeaseholdBase
import LeaseholdReplica

/// Arriving packets, blocked packets and closed connections.
extension World {
    /// A packet arrives.
    func handlePacketArrival(_ link: Int, toward: Int, _ bytes: [UInt8]) {
        network.links[link].sides[toward].bytesInFlight -= bytes.count
        // If the machine does not accept it, the sender's system keeps it and sends it again.
        if processes[network.links[link].sides[toward].process].isUnreachable { return holdBack(bytes, link, toward) }
        // A delayed packet may arrive after later ones. A stream hides this from its reader.
        let next = network.links[link].sides[toward].streamPackets.first
        if next != nil { network.links[link].sides[toward].streamPackets.removeFirst() }
        let bytes = next ?? bytes
        if deliverToSide(link, toward: toward, { .received($0, bytes) }) {
            network.links[link].sides[toward].unreadBytes += bytes.count
        } else {
            notifyWritable(link, toward: toward)
        }
    }

    /// Delivers input to one side of a link. Returns false if the process has closed it.
    private func deliverToSide(_ link: Int, toward: Int, _ input: (ConnectionID) -> ProcessInput) -> Bool {
        let side = network.links[link].sides[toward]
        let process = processes[side.process]
        guard side.isOpen, process.isUp, process.startCount == side.startCount else {
            // The machine resets the connection, and the sender learns that it is gone.
            if network.links[link].sides[1 - toward].isOpen { notifyClose(link, toward: 1 - toward) }
            return false
        }
        deliver(input(side.connection), to: process)
        return true
    }

    // MARK: Blocked packets

    /// Keeps a blocked packet in the sender's system for retransmission, as in TCP.
    func holdBack(_ bytes: [UInt8], _ link: Int, _ toward: Int) {
        markBlocked(link, toward)
        network.links[link].sides[toward].blockedPackets.append(bytes)
        network.links[link].sides[toward].bytesInFlight += bytes.count
    }

    private func markBlocked(_ link: Int, _ toward: Int) {
        guard !network.links[link].sides[toward].isBlocked else { return }
        network.links[link].sides[toward].isBlocked = true
        network.links[link].sides[toward].blockedSince = now
        network.blockedDirections.append((link, toward))
    }

    /// Sends blocked packets whose path is open again.
    ///
    /// Retransmissions become less frequent over time, so packets that waited long are late. In one of four cases the
    /// sender has given up, and the other side is not notified.
    func releaseBlockedPackets() {
        guard !network.blockedDirections.isEmpty else { return }
        let waiting = network.blockedDirections
        network.blockedDirections = []
        for (link, toward) in waiting {
            let side = network.links[link].sides[toward]
            let from = network.links[link].sides[1 - toward].process
            guard !isBlocked(from: from, to: side.process), !processes[from].isUnreachable,
                !processes[side.process].isUnreachable
            else {
                network.blockedDirections.append((link, toward))
                continue
            }
            sendBlockedPackets(link, toward, side, from)
        }
    }

    private func sendBlockedPackets(_ link: Int, _ toward: Int, _ side: SimulatedLink.Side, _ from: Int) {
        network.links[link].sides[toward].discardBlocked()
        let count = network.nextPacketNumber(on: network.path(from: from, to: side.process))
        let draw = choices.bits(.retransmission, from, side.process, count)
        let waited = now - side.blockedSince
        if waited > 3_000_000_000, draw % 4 == 0 {
            return eventQueue.schedule(.ended(link: link, toward: 1 - toward), at: now + 1)
        }
        var arrival = max(now + 100_000 + draw >> 8 % (min(waited, 3_000_000_000) + 1), side.lastArrival)
        for bytes in side.blockedPackets {
            scheduleArrival(link, toward, bytes, at: arrival)
            arrival += 1_000
        }
        network.links[link].sides[toward].lastArrival = arrival
        if side.isCloseBlocked { eventQueue.schedule(.ended(link: link, toward: toward), at: arrival) }
    }

    /// Removes packets that a machine without power can no longer send.
    private func discardBlockedPackets(from process: Int) {
        for (link, toward) in network.blockedDirections where network.links[link].sides[1 - toward].process == process {
            network.links[link].sides[toward].discardBlocked()
        }
        let links = network.links
        network.blockedDirections.removeAll { !links[$0.link].sides[$0.toward].isBlocked }
    }

    // MARK: Closed connections

    /// Closes a connection. The other side is notified after all sent data.
    func close(from process: Int, _ connection: ConnectionID) {
        guard let (link, side) = network.endpoint(of: process, connection) else { return }
        // The event loop waits until everything is written.
        let rest = network.links[link].sides[side].output
        network.links[link].sides[side].output = []
        if !rest.isEmpty { transmit(link, 1 - side, rest) }
        network.detach(process, connection)
        network.closeSide(link, side)
        notifyClose(link, toward: 1 - side)
    }

    /// Notifies a side that its connection has ended, if the path is open.
    func notifyClose(_ link: Int, toward: Int) {
        let from = network.links[link].sides[1 - toward].process
        let to = network.links[link].sides[toward].process
        guard network.links[link].sides[toward].isOpen else { return }
        let path = network.path(from: from, to: to)
        let state = network.paths[path]
        // If packets are lost, the notification is lost too. The connection stays half-open, as in a real partition.
        guard state.lossyBlocks == 0 || network.links[link].isStream else { return }
        if state.blocks > 0 || !network.links[link].sides[toward].blockedPackets.isEmpty {
            markBlocked(link, toward)
            network.links[link].sides[toward].isCloseBlocked = true
            return
        }
        let arrival = now + packetDelay(from, to, network.nextPacketNumber(on: path), state)
        eventQueue.schedule(
            .ended(link: link, toward: toward),
            at: max(arrival, state.cloggedUntil, network.links[link].sides[toward].lastArrival))
    }

    func handleClose(_ link: Int, toward: Int) {
        let side = network.links[link].sides[toward]
        guard side.isOpen else { return }
        let process = processes[side.process]
        if process.isUnreachable {
            markBlocked(link, toward)
            network.links[link].sides[toward].isCloseBlocked = true
            return
        }
        network.closeSide(link, toward)
        guard process.isUp, process.startCount == side.startCount else { return }
        network.detach(side.process, side.connection)
        deliver(.closed(side.connection), to: process)
    }

    /// Closes all connections of a process that ended. Its machine notifies the peers if it can.
    func closeConnections(of process: Int, notifiesPeers: Bool) {
        network.dials.removeAll(of: process)
        for slot in network.slots[process].indices {
            guard let entry = network.slots[process][slot] else { continue }
            network.detach(process, ConnectionID(slot: slot, generation: entry.generation))
            network.closeSide(entry.link, entry.side)
            if notifiesPeers { notifyClose(entry.link, toward: 1 - entry.side) }
        }
        if !notifiesPeers { discardBlockedPackets(from: process) }
    }

    /// Closes all connections of a process. Every second peer is not notified.
    func resetConnections(of process: Int) {
        for slot in network.slots[process].indices {
            guard let entry = network.slots[process][slot] else { continue }
            eventQueue.schedule(.ended(link: entry.link, toward: entry.side), at: now)
            if slot % 2 == 0 {
                eventQueue.schedule(.ended(link: entry.link, toward: 1 - entry.side), at: now + 1_000_000)
            }
        }
    }
}
