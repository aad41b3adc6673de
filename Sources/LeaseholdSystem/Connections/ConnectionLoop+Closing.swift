internal import CLeaseholdSystem
package import LeaseholdBase

/// Closing connections from this side. The loop reports no event for them.
extension ConnectionLoop {
    /// Closes a connection after its queued output has been sent. The ID becomes stale at once.
    package mutating func close(_ id: ConnectionID) {
        guard let slot = table.slot(of: id) else { return }
        switch table[slot].phase {
        case .resolving, .connecting, .tlsHandshake: releaseConnection(slot)
        case .open:
            endHandshake(slot, hasFailed: true)
            table[slot].phase = .closing
            table[slot].input.removeAll(keeping: Connection.retainedCapacity)
            setDeadline(id, in: lingerTimeout)
            scheduleWrite(slot)
            updateInterest(slot)
        case .free, .closing, .draining: break
        }
    }

    /// Closes a connection immediately and discards its queued output.
    package mutating func abort(_ id: ConnectionID) {
        if let slot = table.slot(of: id) { releaseConnection(slot) }
    }

    /// Returns whether a listener may accept another connection. At its limit, ends the connection that this side
    /// closed first, or else a TLS handshake. Otherwise, clients without an identity could keep others from connecting.
    mutating func makeRoom(at listener: Int) -> Bool {
        if listeners[listener].connections < listeners[listener].maxConnections { return true }
        guard let slot = listeners[listener].closing.popDue(at: .never) else { return displaceHandshake(at: listener) }
        releaseConnection(slot)
        return true
    }

    mutating func beginDraining(_ slot: Int) {
        if let session = table[slot].tls {
            session.close()
            // If the close alert does not fit into the kernel's buffer, the other side sees an interrupted connection.
            try? session.send(to: table[slot].descriptor)
        }
        _ = leasehold_shutdown_writing(table[slot].descriptor)
        table[slot].phase = .draining
    }

    mutating func drain(_ slot: Int) {
        do throws(SystemError) {
            switch try table[slot].input.receive(from: table[slot].descriptor, atMost: Connection.handshakeReadSize) {
            case .transferred: table[slot].input.removeAll(keeping: Connection.retainedCapacity)
            case .wouldBlock: break
            case .endOfStream: releaseConnection(slot)
            }
        } catch { releaseConnection(slot) }
    }

    mutating func setDeadline(_ id: ConnectionID, in delay: Nanoseconds) {
        let deadline = SystemClocks.monotonic + delay
        deadlines.set(deadline, of: id.slot)
        let listener = table[id.slot].listener
        if listener >= 0, table[id.slot].phase == .closing { listeners[listener].closing.set(deadline, of: id.slot) }
    }

    var nextDeadline: MonotonicTime { min(deadlines.earliest, nextAlternative) }

    /// Ends connection attempts and closings that have timed out.
    mutating func expireDeadlines(_ events: inout [LoopEvent]) {
        let now = SystemClocks.monotonic
        if now >= nextAlternative { continueSlowDials(now: now, &events) }
        while let slot = deadlines.popDue(at: now) {
            guard table[slot].phase != .open else { continue }
            if table[slot].dial != nil { events.append(.dialFailed(table.id(at: slot), .timedOut)) }
            releaseConnection(slot)
        }
    }
}
