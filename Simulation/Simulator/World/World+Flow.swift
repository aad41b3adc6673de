import LeaseholdBase
import LeaseholdReplica

/// Output and input of connections.
///
/// Socket buffers limit what is in transit, and `FlowControl` decides when to read and write, as in the server's
/// event loop.
extension World {
    /// Size of both socket buffers in one direction, in bytes.
    var socketBufferBytes: Int { plan.network.systemBytes ?? 64 << 10 }

    /// The memory limits of a connection to a listener.
    func limits(_ kind: ListenerKind) -> ConnectionLimits {
        let bytes = plan.network.queueBytes
        // Large enough for a page of a list and a chunk of a saved snapshot.
        return ConnectionLimits(maxOutputBytes: kind == .peer ? bytes : max(96 << 10, bytes / 64))
    }

    /// A process writes to a connection.
    func send(from process: Int, _ connection: ConnectionID, _ bytes: [UInt8]) {
        guard let (link, own) = network.endpoint(of: process, connection) else { return }
        let side = network.links[link].sides[own]
        guard side.flow.canEnqueue(bytes.count, behind: side.output.count) else {
            // The peer does not read, so both sides lose the connection.
            statistics.overflows += 1
            eventQueue.schedule(.ended(link: link, toward: own), at: now + 1)
            return notifyClose(link, toward: 1 - own)
        }
        if side.output.isEmpty, bytes.count <= availableBytes(link, 1 - own) { return transmit(link, 1 - own, bytes) }
        network.links[link].sides[own].output.append(contentsOf: bytes)
        if !side.flow.isWriteBlocked { write(link, own) }
    }

    /// The system accepts output again.
    func resumeWriting(_ process: Int, _ connection: ConnectionID) {
        guard let (link, own) = network.endpoint(of: process, connection) else { return }
        network.links[link].sides[own].flow.markWritable()
        write(link, own)
    }

    /// Writes as much of the queued output as fits.
    private func write(_ link: Int, _ own: Int) {
        let side = network.links[link].sides[own]
        let count = min(availableBytes(link, 1 - own), side.output.count)
        if count > 0 {
            network.links[link].sides[own].output.removeFirst(count)
            transmit(link, 1 - own, Array(side.output[..<count]))
        }
        let left = side.output.count - count
        if left > 0 { statistics.shortWrites += 1 }
        network.links[link].sides[own].flow.recordWrite(remainingBytes: left)
        let isHeldBack = network.links[link].sides[own].flow.isReadingPaused
        if side.flow.isReadingPaused != isHeldBack {
            deliver(.readingPaused(side.connection, isHeldBack), to: processes[side.process])
        }
        // Deliver input that was deferred while too much output waited.
        if side.flow.isReadingPaused, !isHeldBack, !side.deferredInput.isEmpty {
            deliver(.received(side.connection, []), to: processes[side.process])
        }
    }

    /// Number of bytes that fit into the socket buffers toward a side.
    private func availableBytes(_ link: Int, _ toward: Int) -> Int {
        let side = network.links[link].sides[toward]
        return max(0, socketBufferBytes - side.bytesInFlight - side.unreadBytes)
    }

    /// A process reads arrived bytes, or defers all of them while reading is paused.
    func read(_ process: Int, _ connection: ConnectionID, _ bytes: [UInt8], unconsumed: Int) -> [UInt8]? {
        guard let (link, own) = network.endpoint(of: process, connection) else { return bytes }
        let side = network.links[link].sides[own]
        guard side.flow.shouldRead(unconsumedBytes: unconsumed) else {
            network.links[link].sides[own].deferredInput.append(contentsOf: bytes)
            return nil
        }
        let taken = side.deferredInput.isEmpty ? bytes : side.deferredInput + bytes
        network.links[link].sides[own].deferredInput = []
        network.links[link].sides[own].unreadBytes -= taken.count
        notifyWritable(link, toward: own)
        return taken
    }

    /// Notifies the writer that there is space again. This takes as long as a packet.
    func notifyWritable(_ link: Int, toward: Int) {
        let (from, to) = (network.links[link].sides[toward].process, network.links[link].sides[1 - toward].process)
        let other = network.links[link].sides[1 - toward]
        guard other.flow.isWriteBlocked, !other.isWakeupScheduled, other.isOpen,
            availableBytes(link, toward) >= socketBufferBytes / 2
        else { return }
        network.links[link].sides[1 - toward].isWakeupScheduled = true
        let path = network.path(from: from, to: to)
        let delay = packetDelay(from, to, network.nextPacketNumber(on: path), network.paths[path])
        eventQueue.schedule(.writable(link: link, side: 1 - toward), at: now + delay)
    }

    /// A process learns that it can write again.
    func handleWritable(_ link: Int, _ own: Int) {
        network.links[link].sides[own].isWakeupScheduled = false
        let side = network.links[link].sides[own]
        let process = processes[side.process]
        guard side.isOpen, process.isUp, process.startCount == side.startCount else { return }
        deliver(.writable(side.connection), to: process)
    }
}
