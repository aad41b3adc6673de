internal import CLeaseholdSystem
package import LeaseholdBase

/// Reading and writing.
extension ConnectionLoop {
    /// Returns the received bytes that are not consumed. Empty if the ID is stale.
    @_lifetime(borrow self)
    package func input(of id: ConnectionID) -> RawSpan {
        guard let slot = table.slot(of: id) else { return RawSpan() }
        return unsafe _overrideLifetime(table[slot].input.readableBytes, borrowing: self)
    }

    /// Removes bytes from the front of the received data. Ignores stale IDs, because the connection may have ended.
    package mutating func consume(_ count: Int, of id: ConnectionID) {
        guard let slot = table.slot(of: id), table[slot].phase == .open else { return }
        table[slot].input.consume(count)
        if table[slot].decryption == .paused { scheduleDecryption(slot) }
        updateInterest(slot)
    }

    /// Queues bytes for the next ``flush()``. If they exceed the output limit, writes queued output first.
    ///
    /// - Returns: False if the bytes were dropped, because the ID is stale, or because the output limit or the budget
    ///   for buffers is still exceeded. In the latter cases, the connection ends.
    @discardableResult
    package mutating func send(_ bytes: RawSpan, to id: ConnectionID) -> Bool {
        guard let slot = table.slot(of: id), table[slot].phase == .open else { return false }
        if !table[slot].flowControl.canEnqueue(bytes.byteCount, behind: table[slot].output.count) {
            write(slot)
            // The write may have closed the connection.
            guard table.slot(of: id) == slot else { return false }
        }
        let allocated = table[slot].output.allocatedBytes
        guard table[slot].flowControl.canEnqueue(bytes.byteCount, behind: table[slot].output.count),
            table[slot].output.append(bytes)
        else {
            deferClosed(slot, .outputLimitExceeded)
            return false
        }
        scheduleWrite(slot)
        guard table[slot].output.allocatedBytes != allocated else { return true }
        updateCharge(slot)
        if shared.isOverBudget { enforceBufferBudget() }
        return table.slot(of: id) == slot
    }

    /// Like ``send(_:to:)``, for an array.
    @discardableResult
    package mutating func send(_ bytes: [UInt8], to id: ConnectionID) -> Bool { unsafe send(bytes.span.bytes, to: id) }

    /// Returns the number of bytes that are queued for a connection.
    package func queuedBytes(for id: ConnectionID) -> Int {
        guard let slot = table.slot(of: id) else { return 0 }
        return table[slot].queuedOutputCount
    }

    /// Lets more output be queued before a connection is closed. The watermarks rise in proportion.
    package mutating func raiseOutputLimit(of id: ConnectionID, to bytes: Int) {
        guard let slot = table.slot(of: id), bytes > table[slot].output.limit else { return }
        let factor = max(1, bytes / table[slot].flowControl.limits.maxOutputBytes)
        table[slot].flowControl.limits.outputHighWatermark *= factor
        table[slot].flowControl.limits.outputLowWatermark *= factor
        table[slot].flowControl.limits.maxOutputBytes = bytes
        table[slot].output.limit = bytes
    }

    /// Writes the queued output of each connection once.
    package mutating func flush() {
        // The list does not grow during this loop, because writing only removes output.
        for index in 0..<scheduledWrites.count { flush(scheduledWrites[index]) }
        scheduledWrites.removeAll(keepingCapacity: true)
    }

    @inline(__always)
    mutating func scheduleWrite(_ slot: Int) {
        if table[slot].isWriteScheduled || table[slot].flowControl.isWriteBlocked { return }
        table[slot].isWriteScheduled = true
        scheduledWrites.append(slot)
    }

    private mutating func flush(_ slot: Int) {
        // If the slot was reused, the new connection has its own entry in the list, or no output.
        guard table[slot].isWriteScheduled else { return }
        table[slot].isWriteScheduled = false
        write(slot)
    }

    /// Writes the queued output once, as much as the kernel accepts.
    mutating func write(_ slot: Int) {
        if let session = table[slot].tls {
            guard writeEncrypted(slot, session) else { return }
        } else if !table[slot].output.isEmpty {
            do throws(SystemError) {
                _ = try table[slot].output.send(to: table[slot].descriptor)
            } catch {
                deferClosed(slot, .failed(error))
                return
            }
        }
        let remaining = table[slot].queuedOutputCount
        // Memory for a burst is freed at once, since there may be thousands of connections.
        if remaining == 0 { table[slot].output.removeAll(keeping: table[slot].flowControl.limits.maxOutputBytes / 4) }
        let wasPaused = table[slot].flowControl.isReadingPaused
        table[slot].flowControl.recordWrite(remainingBytes: remaining)
        if table[slot].flowControl.isReadingPaused != wasPaused {
            deferredEvents.append(.readingPaused(table.id(at: slot), !wasPaused))
            if table[slot].decryption == .paused { scheduleDecryption(slot) }
        }
        if remaining == 0 { table[slot].blockedSince = .never }
        updateCharge(slot)
        if remaining == 0 && table[slot].phase == .closing { beginDraining(slot) }
        updateInterest(slot)
    }

    /// Schedules a write after the socket has become writable.
    mutating func handleWritable(_ slot: Int) {
        table[slot].flowControl.markWritable()
        table[slot].blockedSince = .never
        scheduleWrite(slot)
    }

    /// Reads from a connection once, and decrypts the data. Returns the number of bytes that were read.
    @discardableResult
    mutating func receive(_ slot: Int, atMost limit: Int, _ events: inout [LoopEvent]) -> Int {
        // Reading may have been paused after the poller was configured. Data that is not decrypted comes first, and the
        // poller reports the socket again.
        guard table[slot].flowControl.shouldRead(unconsumedBytes: table[slot].input.count),
            table[slot].decryption == .idle
        else { return 0 }
        let (readSize, descriptor) = (min(table[slot].readSize, limit), table[slot].descriptor)
        do throws(SystemError) {
            let outcome =
                if let session = table[slot].tls {
                    try session.receive(from: descriptor, atMost: readSize)
                } else {
                    try table[slot].input.receive(from: descriptor, atMost: readSize)
                }
            switch outcome {
            case .transferred(let moved):
                if moved == table[slot].readSize && moved < Connection.maxReadSize { table[slot].readSize = moved &* 4 }
                if table[slot].tls == nil { reportPlaintext(slot, &events) } else { decrypt(slot, &events) }
                return moved
            case .wouldBlock: break
            case .endOfStream: handleClosed(slot, .closedByPeer, &events)
            }
        } catch { handleClosed(slot, .failed(error), &events) }
        return 0
    }

    private mutating func reportPlaintext(_ slot: Int, _ events: inout [LoopEvent]) {
        updateCharge(slot)
        if table[slot].expectsFirstBytes, recognizeUnexpectedProtocol(slot, &events) { return }
        events.append(.received(table.id(at: slot)))
        if !table[slot].flowControl.shouldRead(unconsumedBytes: table[slot].input.count) { updateInterest(slot) }
    }
}
