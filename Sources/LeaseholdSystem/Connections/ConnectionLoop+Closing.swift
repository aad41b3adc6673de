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
    /// - Complexity: O(connections) at the limit.
    mutating func makeRoom(at listener: Int) -> Bool {
        if listeners[listener].connections < listeners[listener].maxConnections { return true }
        for (id, _) in deadlines {
            guard let slot = table.slot(of: id), table[slot].listener == listener else { continue }
            switch table[slot].phase {
            case .closing, .draining:
                releaseConnection(slot)
                return true
            case .free, .resolving, .connecting, .tlsHandshake, .open: continue
            }
        }
        return displaceHandshake(at: listener)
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
        // A flood of short connections would otherwise leave thousands of stale entries.
        if deadlines.count > 2 * table.count + 64 { Self.removeStale(from: &deadlines, table) }
        deadlines.append((id, deadline))
        nextDeadline = min(nextDeadline, deadline)
    }

    private static func removeStale(
        from deadlines: inout [(id: ConnectionID, time: MonotonicTime)], _ table: borrowing ConnectionTable
    ) {
        deadlines.removeAll { entry in table.slot(of: entry.id).map { table[$0].phase == .open } ?? true }
    }

    /// Ends connection attempts and closings that have timed out.
    mutating func expireDeadlines(_ events: inout [LoopEvent]) {
        let now = SystemClocks.monotonic
        guard nextDeadline <= now else { return }
        nextDeadline = .never
        if !slowDials.isEmpty { continueSlowDials(now: now, &events) }
        var kept = 0
        for index in 0..<deadlines.count {
            let (id, deadline) = deadlines[index]
            guard let slot = table.slot(of: id), table[slot].phase != .open else { continue }
            if deadline <= now {
                let wasDialing = table[slot].dial != nil
                releaseConnection(slot)
                if wasDialing { events.append(.dialFailed(id, .timedOut)) }
            } else {
                deadlines[kept] = deadlines[index]
                kept += 1
                nextDeadline = min(nextDeadline, deadline)
            }
        }
        deadlines.removeSubrange(kept...)
    }
}
