internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// Shared connections and their channels.
///
/// No client can end a shared connection that others use. The shared connection dials, checks that the node is alive,
/// and learns of a new leader. It does this once for all of its channels.
extension ClientMultiplexer {
    // MARK: Shared connections

    /// Lets a client wait for a channel to an address.
    mutating func requestChannel(to address: String, for endpoint: DialID, of client: Int, _ now: MonotonicTime) {
        let lane = cores[client].lane(of: endpoint)
        guard let carrier = carrier(to: address, lane: lane, expecting: cores[client].expectedNode(of: endpoint)) else {
            schedule.schedule(client)
            return cores[client].dialFailed(endpoint, now: now)
        }
        carriers[carrier].dials.append(
            SharedConnection.Dial(client: client, generation: clients[client].generation, endpoint: endpoint))
    }

    /// Returns the shared connection to an address, and adds it if there is room.
    private mutating func carrier(to address: String, lane: Int, expecting node: NodeID?) -> Int? {
        let known = carriers.firstIndex { $0.lane == lane && $0.expectedNode == node && $0.address == address }
        if let known { return known }
        let carrier = SharedConnection(
            address: address, lane: lane, expectedNode: node, mayChangeNodes: endpoints == [address])
        if carriers.count < Self.maxSharedConnections {
            carriers.append(carrier)
            return carriers.count - 1
        }
        guard let unused = carriers.firstIndex(where: \.isUnused) else { return nil }
        carriers[unused] = carrier
        return unused
    }

    /// Does the work that is due on a shared connection: begins a dial, handles a timeout, opens channels, or sends a
    /// ping.
    mutating func maintain(_ carrier: Int, _ now: MonotonicTime, hasPolled: Bool) {
        switch (carriers[carrier].state, now >= carriers[carrier].deadline) {
        case (.idle, true):
            lastDialTag += 1
            carriers[carrier].beginDial(tag: lastDialTag, now: now)
            let (address, node) = (carriers[carrier].address, carriers[carrier].expectedNode)
            let occupied = carriers.filter { $0.connection != nil }.map {
                $0.resolvedName?.reachedAddress ?? $0.address
            }
            effects.append(.dial(tag: lastDialTag, address: address, avoiding: occupied, node: node, isShared: true))
        case (_, true): if hasPolled { disconnect(carrier, now) }
        case (.open(let connection), false):
            openChannels(on: carrier, now)
            guard carriers[carrier].beginPing(now: now) else { return }
            send(over: connection) { Ping(correlation: CorrelationID(1)).encodeFrame(into: &$0) }
        case (_, false): break
        }
    }

    mutating func sharedDialEnded(
        tag: UInt64, with connection: ConnectionID?, resolved: ResolvedName?, _ now: MonotonicTime
    ) {
        for carrier in carriers.indices {
            guard case .dialing(tag, let until) = carriers[carrier].state else { continue }
            guard let connection else { return handleDisconnection(of: carrier, now) }
            carriers[carrier].state = .handshaking(connection, until: until)
            carriers[carrier].resolvedName = resolved
            // Use another instance than the gateway's own client. Otherwise the node would send the notices of that
            // client's grants over this connection.
            let hello = ClientHello(instance: ClientInstance(~cores[GatewayCore.ownClient].instance.rawValue))
            return send(over: connection) { hello.encodeFrame(into: &$0) }
        }
        if let connection { effects.append(.close(connection)) }
    }

    private mutating func disconnect(_ carrier: Int, _ now: MonotonicTime) {
        if case .dialing(let tag, _) = carriers[carrier].state { effects.append(.cancelDial(tag: tag)) }
        if let connection = carriers[carrier].connection { effects.append(.close(connection)) }
        handleDisconnection(of: carrier, now)
    }

    /// Ends the channels of a shared connection, and fails the dials that wait for it.
    ///
    /// The clients do not learn the reason. If the node has refused the gateway, they must not conclude that it has
    /// refused their own identities.
    /// - Complexity: O(channels) if the connection was open.
    mutating func handleDisconnection(of carrier: Int, _ now: MonotonicTime) {
        if case .open = carriers[carrier].state {
            for slot in channels.indices where channels[slot].carrier == carrier && channels[slot].state != .closed {
                handleEnd(ofChannel: slot, now)
            }
        }
        for dial in carriers[carrier].markDisconnected(now: now) where isWanted(dial) {
            cores[dial.client].dialFailed(dial.endpoint, now: now)
            schedule.schedule(dial.client)
        }
    }

    /// Whether the client that asked for a dial still waits for it. That client may have shut down without cancelling
    /// the dial, and another client may have its index.
    private func isWanted(_ dial: SharedConnection.Dial) -> Bool {
        clients[dial.client].generation == dial.generation && cores[dial.client].isDialing(dial.endpoint)
    }

    // MARK: Channels

    /// Opens channels for the clients that have waited longest, up to the limit on concurrent handshakes.
    private mutating func openChannels(on carrier: Int, _ now: MonotonicTime) {
        var count = 0
        while count < carriers[carrier].dials.count, carriers[carrier].handshakeCount < SharedConnection.maxHandshakes {
            let dial = carriers[carrier].dials[count]
            count += 1
            guard isWanted(dial) else { continue }
            let slot = freeChannels.popLast() ?? channels.count
            let generation = slot < channels.count ? channels[slot].id.generation &+ 1 : 1
            let id = ConnectionID(slot: slot, generation: generation)
            let channel = Channel(id: id, client: dial.client, carrier: carrier)
            if slot < channels.count { channels[slot] = channel } else { channels.append(channel) }
            carriers[carrier].handshakeCount += 1
            carriers[carrier].needsPing = true
            cores[dial.client].connected(
                dial.endpoint, id, resolved: carriers[carrier].resolvedName, proof: clients[dial.client].proof, now: now
            )
            schedule.schedule(dial.client)
        }
        if count > 0 { carriers[carrier].dials.removeFirst(count) }
    }

    /// The slot of a channel that has not ended.
    private func slot(of id: ConnectionID) -> Int? {
        id.slot < channels.count && channels[id.slot].id == id && channels[id.slot].state != .closed ? id.slot : nil
    }

    /// Marks a channel as open or closed. If it was still in its handshake, another handshake may now begin.
    private mutating func advance(channel slot: Int, to state: Channel.State) {
        if channels[slot].state != .open { carriers[channels[slot].carrier].handshakeCount -= 1 }
        channels[slot].state = state
        if state == .closed { freeChannels.append(slot) }
    }

    /// Sends the frames of a client over its channel. Pings are not sent, but wait for the next ping of the shared
    /// connection.
    mutating func send(_ frames: RawSpan, overChannel id: ConnectionID) {
        guard let slot = slot(of: id), let connection = carriers[channels[slot].carrier].connection else { return }
        var rest = frames
        while case .frame(let header, let body, let length) = FrameParser.next(in: rest) {
            if header.kind == .ping, let ping = try? Ping(decoding: rest.extracting(body)) {
                carriers[channels[slot].carrier].waitingPings.append((id, ping.correlation))
            } else {
                let (frame, isFirst) = (rest.extracting(0..<length), channels[slot].state == .unsent)
                if isFirst { channels[slot].state = .handshaking }
                send(over: connection) { bytes in
                    ChannelHeader(isFirst ? .open : .data, number: id.rawValue, byteCount: length)
                        .encodeFrame(into: &bytes)
                    bytes.append(bytes: frame)
                }
            }
            rest = rest.extracting(length..<rest.byteCount)
        }
    }

    /// Closes a channel at the request of its client.
    mutating func closeChannel(_ id: ConnectionID, _ now: MonotonicTime) {
        guard let slot = slot(of: id) else { return }
        if channels[slot].state != .unsent, let connection = carriers[channels[slot].carrier].connection {
            send(over: connection) { ChannelHeader(.close, number: id.rawValue).encodeFrame(into: &$0) }
        }
        advance(channel: slot, to: .closed)
        if isUnusedDuplicate(channels[slot].carrier) { disconnect(channels[slot].carrier, now) }
    }

    /// Whether a shared connection has no channels, and another lane leads to the same node. Such a connection is
    /// closed, because only a new connection can take its lane to another node.
    /// - Complexity: O(channels) for a duplicate.
    private func isUnusedDuplicate(_ carrier: Int) -> Bool {
        let own = carriers[carrier]
        guard case .open = own.state, own.dials.isEmpty else { return false }
        let isDuplicate = carriers.contains { other in
            guard case .open = other.state else { return false }
            return other.lane != own.lane && other.address == own.address && other.lastNode == own.lastNode
        }
        return isDuplicate && !channels.contains { $0.carrier == carrier && $0.state != .closed }
    }

    /// Tells a client that its channel has ended.
    private mutating func handleEnd(ofChannel slot: Int, _ now: MonotonicTime) {
        advance(channel: slot, to: .closed)
        cores[channels[slot].client].closed(channels[slot].id, now: now)
        schedule.schedule(channels[slot].client)
    }

    /// Passes whole frames to the client of a channel.
    private mutating func deliver(_ frames: RawSpan, toChannel slot: Int, _ now: MonotonicTime) {
        _ = cores[channels[slot].client].received(channels[slot].id, frames, now: now)
        scheduleAfterInput(channels[slot].client)
    }

    // MARK: Frames from nodes

    /// Handles the input of a shared connection, and returns how many bytes were consumed.
    mutating func receive(_ bytes: RawSpan, on carrier: Int, _ now: MonotonicTime) -> Int {
        carriers[carrier].recordContact()
        var consumed = 0
        do throws(ByteDecodingError) {
            while carriers[carrier].connection != nil {
                let rest = bytes.extracting(consumed..<bytes.byteCount)
                guard let length = try handleFirstFrame(in: rest, on: carrier, now) else { return consumed }
                consumed += length
            }
        } catch { disconnect(carrier, now) }
        return bytes.byteCount
    }

    /// Handles the first frame in the input of a shared connection.
    /// - Returns: The length of the frame, including the channel data that follows it. Nil if either is incomplete.
    private mutating func handleFirstFrame(in bytes: RawSpan, on carrier: Int, _ now: MonotonicTime)
        throws(ByteDecodingError) -> Int?
    {
        let parsed = FrameParser.next(in: bytes)
        if case .incomplete = parsed { return nil }
        guard case .frame(let header, let range, let length) = parsed else { throw .invalid }
        let body = bytes.extracting(range)
        switch (carriers[carrier].state, header.kind) {
        case (.handshaking(let connection, _), .serverHello):
            carriers[carrier].open(connection, to: try ServerHello(decoding: body).node)
        case (.open, .channel):
            let header = try ChannelHeader(decoding: body)
            let end = length + header.byteCount
            guard end <= bytes.byteCount else { return nil }
            handleChannelHeader(header, bytes.extracting(length..<end), on: carrier, now)
            return end
        case (.open, .pong): handlePong(try Pong(decoding: body), on: carrier, now)
        case (.open, .leaderNotice):
            carriers[carrier].recordLeader(try LeaderNotice(decoding: body).leader, now: now)
            for slot in channels.indices where channels[slot].carrier == carrier && channels[slot].state == .open {
                deliver(bytes.extracting(0..<length), toChannel: slot, now)
            }
        case (.open, .push): break
        default: disconnect(carrier, now)
        }
        return length
    }

    private mutating func handleChannelHeader(
        _ header: ChannelHeader, _ frames: RawSpan, on carrier: Int, _ now: MonotonicTime
    ) {
        guard let slot = slot(of: ConnectionID(header.number)), channels[slot].carrier == carrier else { return }
        guard header.action == .data else { return handleEnd(ofChannel: slot, now) }
        advance(channel: slot, to: .open)
        deliver(frames, toChannel: slot, now)
        channels[slot].unacknowledgedBytes += frames.byteCount
        while channels[slot].unacknowledgedBytes >= ChannelHeader.acknowledgedBytes,
            let connection = carriers[carrier].connection
        {
            channels[slot].unacknowledgedBytes -= ChannelHeader.acknowledgedBytes
            send(over: connection) { ChannelHeader(.acknowledge, number: header.number).encodeFrame(into: &$0) }
        }
        if carriers[carrier].recordAnswer(frames, now: now) { disconnect(carrier, now) }
    }

    /// Handles the pong of a shared connection, and answers the pings of clients that waited for it.
    private mutating func handlePong(_ pong: Pong, on carrier: Int, _ now: MonotonicTime) {
        var frame: [UInt8] = []
        for (channel, correlation) in carriers[carrier].endPing(leader: pong.leader, now: now) {
            guard let slot = slot(of: channel) else { continue }
            frame.removeAll(keepingCapacity: true)
            Pong(correlation: correlation, logTime: pong.logTime, leader: pong.leader).encodeFrame(into: &frame)
            unsafe deliver(frame.span.bytes, toChannel: slot, now)
        }
        if carriers[carrier].shouldReconnect(now: now) { disconnect(carrier, now) }
    }
}
