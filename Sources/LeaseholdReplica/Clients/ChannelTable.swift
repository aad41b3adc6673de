internal import LeaseholdBase
internal import LeaseholdWire

/// The channels that clients have opened within their connections, and the limits on them.
///
/// The rest of the node treats a channel as a connection: it has a ``Session``, and a `ConnectionID` from a range that no
/// driver uses. This table knows which connection, its *carrier*, transports it. Channels count against the shares of the
/// carrier's identity, and take no room from connections.
struct ChannelTable: Sendable {
    /// How the frames of a channel reach its client.
    struct Route: Sendable {
        let carrier: ConnectionID
        /// The number of the channel on its carrier.
        let number: UInt64
    }

    /// Whether a channel may be opened.
    enum Verdict: Equatable {
        case admitted
        /// The caller closes this channel of a larger user first.
        case replacing(ConnectionID)
        case refused(ConnectionErrorCode, reason: String)
    }

    private struct Channel: Sendable {
        let id: ConnectionID
        /// Nil if the channel has ended.
        var route: Route?
        let owner: FairShare.Owner
        /// The position in the ``Carrier/channelIDs`` of its carrier.
        var position: Int
        var isInHandshake = true
        /// The credential that has identified the channel.
        var credential: CredentialID?
        /// The bytes that were sent in a burst of the carrier.
        var sent = (burst: 0, bytes: 0)
        var unacknowledgedBytes = 0
        var hasOverflowed = false
    }

    private struct Carrier: Sendable {
        var channelIDs: [ConnectionID] = []
        /// Never iterated.
        var channelByNumber: [UInt64: ConnectionID] = [:]
        /// The number of channels that each credential has identified. Never iterated.
        var countByCredential: [CredentialID: Int] = [:]
        var hasBackpressure = false
        /// A burst is the output of one turn, or of all turns in which the connection has stayed under backpressure.
        var burst = (number: 0, bytes: 0, turn: 0)

        /// The burst that output in a turn belongs to.
        func currentBurst(turn: Int) -> (number: Int, bytes: Int, turn: Int) {
            burst.turn == turn || hasBackpressure ? (burst.number, burst.bytes, turn) : (burst.number + 1, 0, turn)
        }
    }

    /// How many slots one search for a channel to replace visits.
    private static var searchedSlots: Int { 32 }

    private var channels: [Channel] = []
    private var freeSlots: [Int] = []
    /// Never iterated.
    private var carriers: [ConnectionID: Carrier] = [:]
    private var openChannels: FairShare
    private var handshakes = FairShare(capacity: ReplicaLimits.channelHandshakes)
    /// The owners of handshakes that have ended in this turn. These count until its end, which bounds its work.
    private var endedHandshakes: [FairShare.Owner] = []
    private var overflowed: [ConnectionID] = []
    private var turn = 0
    /// Where the last search for a channel to replace has ended.
    private var searchedSlot = 0

    init(capacity: Int = ReplicaLimits.channels) { openChannels = FairShare(capacity: capacity) }

    /// The number of channels.
    var count: Int { openChannels.used }

    // MARK: Lookup

    /// Nil for a connection, and for a channel that has ended.
    func route(of id: ConnectionID) -> Route? {
        guard let slot = id.channelSlot, slot < channels.count, channels[slot].id == id else { return nil }
        return channels[slot].route
    }

    /// The carrier of a channel. Any other ID is returned unchanged.
    func transport(of id: ConnectionID) -> ConnectionID { route(of: id)?.carrier ?? id }

    func channel(_ number: UInt64, on carrier: ConnectionID) -> ConnectionID? {
        carriers[carrier]?.channelByNumber[number]
    }

    /// Whether a connection has ever opened a channel.
    func isCarrier(_ connection: ConnectionID) -> Bool { carriers[connection] != nil }

    // MARK: Opening and closing

    /// Decides whether an owner may open a channel now.
    ///
    /// Idle channels stay open, so shares would never converge by themselves. An owner that has used its share therefore
    /// takes a channel from one that has more than twice as many.
    mutating func admit(for owner: FairShare.Owner) -> Verdict {
        guard handshakes.admits(1, for: owner) else {
            return .refused(.tooManyConnections, reason: "this client opens too many channels at once")
        }
        if openChannels.admits(1, for: owner) { return .admitted }
        return findChannel(ofOwnerWithMoreThan: 2 * (openChannels.usage(of: owner) + 1)).map(Verdict.replacing)
            ?? .refused(.tooManyConnections, reason: "this client has used its share of the channels of this node")
    }

    /// Returns a channel of the largest user in the next few slots. Large users fill most slots, so a retry finds one.
    private mutating func findChannel(ofOwnerWithMoreThan count: Int) -> ConnectionID? {
        var largest: (channel: ConnectionID?, usage: Int) = (nil, count)
        for _ in 0..<min(Self.searchedSlots, channels.count) {
            searchedSlot = (searchedSlot + 1) % channels.count
            let channel = channels[searchedSlot]
            let usage = openChannels.usage(of: channel.owner)
            if channel.route != nil, usage > largest.usage { largest = (channel.id, usage) }
        }
        return largest.channel
    }

    /// Adds a channel whose number is not in use on its carrier.
    mutating func open(_ route: Route, for owner: FairShare.Owner) -> ConnectionID {
        let slot = freeSlots.popLast() ?? channels.count
        let generation = slot < channels.count ? channels[slot].id.generation &+ 1 : 1
        let channel = Channel(
            id: ConnectionID(channelSlot: slot, generation: generation), route: route, owner: owner,
            position: carriers[route.carrier]?.channelIDs.count ?? 0)
        if slot < channels.count { channels[slot] = channel } else { channels.append(channel) }
        carriers[route.carrier, default: Carrier()].channelByNumber[route.number] = channel.id
        carriers[route.carrier]?.channelIDs.append(channel.id)
        openChannels.take(1, for: owner)
        handshakes.take(1, for: owner)
        return channel.id
    }

    /// Counts a channel against its credential. Returns false if the credential has too many on that carrier, and true for other IDs.
    mutating func admitCredential(_ credential: CredentialID, on id: ConnectionID) -> Bool {
        guard let route = route(of: id), let slot = id.channelSlot else { return true }
        let count = carriers[route.carrier]?.countByCredential[credential] ?? 0
        guard count < ReplicaLimits.channelsPerCredential else { return false }
        carriers[route.carrier]?.countByCredential[credential] = count + 1
        channels[slot].credential = credential
        return true
    }

    /// Records that a channel is identified. Ignores other IDs.
    mutating func endHandshake(of id: ConnectionID) {
        guard route(of: id) != nil, let slot = id.channelSlot, channels[slot].isInHandshake else { return }
        channels[slot].isInHandshake = false
        endedHandshakes.append(channels[slot].owner)
    }

    /// Removes a channel. Ignores other IDs.
    mutating func remove(_ id: ConnectionID) {
        guard let route = route(of: id), let slot = id.channelSlot else { return }
        endHandshake(of: id)
        carriers[route.carrier]?.channelByNumber[route.number] = nil
        if let last = carriers[route.carrier]?.channelIDs.popLast(), last != id, let lastSlot = last.channelSlot {
            let position = channels[slot].position
            carriers[route.carrier]?.channelIDs[position] = last
            channels[lastSlot].position = position
        }
        if let credential = channels[slot].credential,
            let count = carriers[route.carrier]?.countByCredential[credential]
        {
            carriers[route.carrier]?.countByCredential[credential] = count > 1 ? count - 1 : nil
        }
        openChannels.release(1, of: channels[slot].owner)
        channels[slot].route = nil
        freeSlots.append(slot)
    }

    /// Forgets a connection, and returns its channels. The caller removes them.
    mutating func removeCarrier(_ connection: ConnectionID) -> [ConnectionID] {
        carriers.removeValue(forKey: connection)?.channelIDs ?? []
    }

    /// Returns the shares that count for one turn.
    mutating func beginTurn() {
        turn += 1
        while let owner = endedHandshakes.popLast() { handshakes.release(1, of: owner) }
    }

    // MARK: Output

    mutating func setBackpressure(on connection: ConnectionID, _ hasBackpressure: Bool) {
        carriers[connection]?.hasBackpressure = hasBackpressure
    }

    /// Whether the client of a channel has to acknowledge output before it gets more. False for other IDs.
    func isWindowFull(_ id: ConnectionID) -> Bool {
        guard route(of: id) != nil, let slot = id.channelSlot else { return false }
        return channels[slot].unacknowledgedBytes > ReplicaLimits.channelWindowBytes
    }

    /// Records an acknowledgement. Returns whether it has opened the window.
    mutating func acknowledge(_ id: ConnectionID) -> Bool {
        guard route(of: id) != nil, let slot = id.channelSlot else { return false }
        let wasFull = isWindowFull(id)
        channels[slot].unacknowledgedBytes -= min(channels[slot].unacknowledgedBytes, ChannelHeader.acknowledgedBytes)
        return wasFull && !isWindowFull(id)
    }

    /// Counts output of a channel, and returns its route. Nil if the output must be dropped.
    ///
    /// A driver closes a connection whose output overflows, which would end all of its channels. So when a burst is too
    /// large, the channels that add much to it overflow instead. They get nothing more, and are closed.
    mutating func admitOutput(_ byteCount: Int, to id: ConnectionID) -> Route? {
        guard let route = route(of: id), let slot = id.channelSlot, !channels[slot].hasOverflowed,
            var burst = carriers[route.carrier]?.currentBurst(turn: turn)
        else { return nil }
        let own = byteCount + (channels[slot].sent.burst == burst.number ? channels[slot].sent.bytes : 0)
        guard burst.bytes + byteCount <= ReplicaLimits.carrierBurstBytes || own <= ReplicaLimits.channelBurstBytes
        else {
            channels[slot].hasOverflowed = true
            overflowed.append(id)
            return nil
        }
        channels[slot].sent = (burst.number, own)
        channels[slot].unacknowledgedBytes += byteCount
        burst.bytes += byteCount
        carriers[route.carrier]?.burst = burst
        return route
    }

    /// Returns a channel that has lost output. The caller closes it.
    mutating func takeOverflowed() -> ConnectionID? { overflowed.popLast() }
}

extension ConnectionID {
    /// The slots from here on belong to channels.
    private static var firstChannelSlot: Int { 1 << 31 }

    fileprivate init(channelSlot: Int, generation: UInt32) {
        self.init(slot: Self.firstChannelSlot + channelSlot, generation: generation)
    }

    /// The slot in the table of channels. Nil for a connection of the driver.
    var channelSlot: Int? { isChannel ? slot - Self.firstChannelSlot : nil }

    var isChannel: Bool { slot >= Self.firstChannelSlot }

    /// A small index for a table that holds both connections and channels.
    var tableIndex: Int { channelSlot.map { 2 * $0 + 1 } ?? 2 * slot }
}
