package import LeaseholdBase
internal import LeaseholdWire

/// Channels, with which a gateway carries many identities over one connection.
///
/// Each channel proves its own identity, as a connection would. What ends a connection ends only the channel.
extension Replica {
    /// The connection of the driver that carries a channel. The ID of such a connection is returned unchanged.
    package func transport(of connection: ConnectionID) -> ConnectionID { output.channels.transport(of: connection) }

    /// Handles a channel header and the bytes that belong to it.
    /// - Parameter following: All bytes that have arrived after the header.
    /// - Returns: How many of them were consumed. Nil if some are missing.
    mutating func handleChannelHeader(_ body: RawSpan, following: RawSpan, _ carrier: Session, now: TimeReading) -> Int?
    {
        guard let header = try? ChannelHeader(decoding: body) else {
            refuseConnection(carrier.connection, .malformed, "a channel header does not follow its layout")
            return 0
        }
        guard header.byteCount <= following.byteCount else { return nil }
        let bytes = following.extracting(0..<header.byteCount)
        switch (header.action, output.channels.channel(header.number, on: carrier.connection)) {
        case (.open, nil):
            if let channel = openChannel(header.number, on: carrier, now: now) { deliver(bytes, to: channel, now: now) }
        case (.open, let channel?): refuseConnection(channel, .handshakeExpected, "the channel is open already")
        case (.data, let channel?): deliver(bytes, to: channel, now: now)
        case (.close, let channel?): closed(channel, now: now)
        case (.acknowledge, let channel?):
            if output.channels.acknowledge(channel) { reads.resume(waitingFor: channel) }
        // This node has closed the channel, and the client did not know yet.
        case (_, nil): break
        }
        return header.byteCount
    }

    private mutating func openChannel(_ number: UInt64, on carrier: Session, now: TimeReading) -> ConnectionID? {
        let route = ChannelTable.Route(carrier: carrier.connection, number: number)
        let owner = unsafe admission.owner(carrier.identity.bytes.span.bytes)
        switch output.channels.admit(for: owner) {
        case .admitted: break
        case .replacing(let other):
            refuseConnection(other, .tooManyConnections, "this client has more than its share of the channels")
        case .refused(let code, let reason):
            output.refuseChannel(at: route, code, reason)
            return nil
        }
        if !output.channels.isCarrier(carrier.connection) {
            output.append(.raiseOutputLimit(carrier.connection, bytes: ReplicaLimits.carrierOutputBytes))
        }
        let channel = output.channels.open(route, for: owner)
        output.channels.setBackpressure(on: carrier.connection, carrier.hasBackpressure)
        // A channel never gets the identity of its carrier.
        sessions.insert(
            Session(
                connection: channel, role: .newClient, identityProblem: "a channel needs a credential of its own",
                openedAt: now.monotonic))
        return channel
    }

    /// Passes whole frames to a channel. It has no timeouts, because it never waits for the rest of a frame or a hello.
    private mutating func deliver(_ bytes: RawSpan, to channel: ConnectionID, now: TimeReading) {
        if bytes.byteCount == 0 || received(channel, bytes, now: now) < bytes.byteCount {
            refuseConnection(channel, .frameLength, "a channel header must be followed by whole frames")
        }
    }

    /// Whether a connection may open channels: it has proved its identity itself, and is no channel.
    func mayCarryChannels(_ session: Session) -> Bool {
        guard case .client = session.role, case .connection = session.proof else { return false }
        return !session.connection.isChannel
    }

    /// Whether a connection is under backpressure. A channel is if its carrier is, or if its window is full.
    func hasBackpressure(_ connection: ConnectionID) -> Bool { causeOfBackpressure(on: connection) != nil }

    /// The connection or channel that must send its output before this one gets more. Nil without backpressure.
    func causeOfBackpressure(on connection: ConnectionID) -> ConnectionID? {
        if output.channels.isWindowFull(connection) { return connection }
        let transport = transport(of: connection)
        return sessions[transport]?.hasBackpressure == true ? transport : nil
    }

    /// Removes a session with everything that belongs to a client: its paused reads, watches, downloads and channels.
    @discardableResult
    mutating func removeSession(_ connection: ConnectionID) -> Session? {
        reads.resume(waitingFor: connection)
        let session = sessions.remove(connection)
        // A valid credential is accepted at once, so a client could otherwise test credentials unnoticed.
        if session?.pendingHandshake != nil {
            output.append(.logRefusal(connection, "the connection ended before its credential was accepted"))
        }
        snapshots.downloads.removeClient(connection)
        watches.removeConnection(connection)
        for channel in output.channels.removeCarrier(connection) {
            removeSession(channel)
            output.channels.remove(channel)
        }
        return session
    }

    /// Closes the channels that have lost output. Their clients open new ones, and repeat their requests.
    mutating func closeOverflowedChannels() {
        while let channel = output.channels.takeOverflowed() { closeConnection(channel) }
    }
}
