internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import Raft

/// How long a node waits on its connections to others.
///
/// The times follow from the election timeout, which operators raise for distant nodes. Below the default of the
/// election timeout they stay the same: a short election timeout says nothing about the network.
struct LinkTimeouts: Hashable, Sendable {
    /// How often an open link is probed.
    let probeInterval = ReplicaLimits.linkProbeInterval
    /// How often a link is probed that has lost packets.
    let lossyProbeInterval = Nanoseconds.milliseconds(100)
    /// How long a link counts as lossy after a late response.
    let lossyPeriod = Nanoseconds.seconds(10)
    /// After this time without a response to a probe or a dial, another connection is dialed beside the first.
    let redialTimeout: Nanoseconds
    /// After this time without a response to a probe, the connection is closed.
    let probeTimeout: Nanoseconds

    init(electionTimeout: Nanoseconds) {
        let scale = max(electionTimeout, .milliseconds(500))
        redialTimeout = scale / 2
        probeTimeout = scale * 2
    }
}

/// The connection that this node keeps to another one, and uses to send. The other node sends over a connection of its
/// own.
///
/// A lost packet must not cost seconds. The kernel repeats a connection request only after a second, and retransmits
/// ever more slowly after several losses. So if a dial or a probe gets no timely response, this node dials another
/// connection beside the first. It uses the one that is ready first.
struct PeerLink: Sendable {
    /// The progress of a connection.
    enum State: Sendable {
        /// There is none. The next dial is due at this time.
        case idle(until: MonotonicTime)
        /// The driver is dialing. Another dial begins at this time. The driver reports each dial after
        /// ``ConnectionTimeouts/dial`` at the latest.
        case dialing(retryAt: MonotonicTime)
        /// Connected. The other node has not completed the handshake.
        case handshaking(ConnectionID, since: MonotonicTime)
        /// Messages can be sent.
        case open(ConnectionID)
    }

    /// What an open link needs.
    ///
    /// If the other host has lost its power, the kernel may accept data for minutes before it reports an error.
    enum NextAction {
        case wait
        /// Ask the other node for a response.
        case probe(ConnectionID)
        /// The response is late. Another connection may be faster.
        case redial
        /// The other node does not respond.
        case close(ConnectionID)
    }

    /// How many dials to one node may be in progress.
    static let maxDials = 8

    let id: NodeID
    /// The incarnation of the other node, if known.
    var incarnation: Incarnation
    var addresses: PeerAddresses

    /// The connection in use.
    private(set) var state: State
    /// A connection that may replace the one in use, which is slow to respond or retired.
    private(set) var replacement: State?
    /// Whether the connection in use needs a replacement even if it responds.
    private var isRetired = false
    /// Dials that the driver has not reported yet.
    private var dialsInProgress = 0
    /// Attempts since a connection was last open.
    private var failures: UInt32 = 0

    /// The probe without a response.
    private(set) var pendingProbe: (at: MonotonicTime, correlation: CorrelationID)?
    private var nextProbe = MonotonicTime.zero
    /// When something other than a response to a probe arrived on the open connection.
    private var lastReceiptAt = MonotonicTime.zero
    /// Until when a replacement would waste work in progress: bulk data, or forwarded requests.
    private var busyUntil = MonotonicTime.zero
    /// Whether a probe has waited behind data for so long that another connection would only send that data again.
    private var hasBacklog = false
    /// Limits how often this node acknowledges the bulk data of the other one.
    var acknowledgements = Throttle(interval: .milliseconds(50))
    /// The usual round trip. Shorter samples count at once. Longer ones count an eighth, because a lost packet also
    /// makes them long.
    private(set) var roundTrip = Nanoseconds.zero
    private var lossyUntil = MonotonicTime.zero
    private let timeouts: LinkTimeouts

    /// The highest command level that the other node supports, as of its last handshake.
    var knownLevel: UInt64?
    /// Whether the other node's disk was low when it last reported it. `nil` if it has not done so on this connection.
    var isDiskLow: Bool?
    /// The nodes to which the other node had a connection at its last report, and when that arrived.
    private(set) var reportedLinks: (nodes: [NodeID], at: MonotonicTime)?
    /// The other node's clock, compared with this node's.
    var clock: ClockComparison
    /// The other node's wall clock, and when that reading arrived.
    var date: (reading: WallTime, at: MonotonicTime)?
    /// Nil until the first handshake is complete.
    var evidence: DirectoryEvidence?
    /// The batch in the evidence when the last handshake was sent.
    var expectedBatch: UInt64 = 0
    /// The verdict about the other node's clock that was logged last.
    var loggedClockVerdict = ClockComparison.Verdict.unknown
    /// Whether a warning was logged that the round trip is too long for the election timeout.
    var isDistanceLogged = false

    init(
        id: NodeID, address: String, incarnation: Incarnation, driftPartsPerMillion: UInt32,
        timeouts: LinkTimeouts = LinkTimeouts(electionTimeout: .milliseconds(500))
    ) {
        self.id = id
        self.incarnation = incarnation
        self.timeouts = timeouts
        addresses = PeerAddresses(primary: address)
        clock = ClockComparison(driftPartsPerMillion: driftPartsPerMillion)
        state = .idle(until: .zero)
    }

    // MARK: Connections

    /// The connection over which messages are sent.
    var openConnection: ConnectionID? {
        if case .open(let connection) = state { return connection }
        return nil
    }

    /// All connections of the link, whether their handshake is complete or not.
    var connections: [ConnectionID] { [state, replacement].compactMap { $0?.connection } }

    func uses(_ connection: ConnectionID) -> Bool {
        state.connection == connection || replacement?.connection == connection
    }

    /// The connection that is not open yet. `nil` while none is needed.
    private var attempt: State? {
        get { openConnection == nil ? state : replacement }
        set {
            if openConnection == nil { state = newValue ?? state } else { replacement = newValue }
        }
    }

    // MARK: Dialing

    /// Whether a dial is due: there is no connection, or the dials in progress take too long.
    func isDialDue(now: MonotonicTime) -> Bool {
        guard dialsInProgress < Self.maxDials else { return false }
        return switch attempt {
        case .idle(let until): until <= now
        case .dialing(let retryAt): retryAt <= now
        case .handshaking, .open, nil: false
        }
    }

    /// Records that a dial begins.
    /// - Returns: The address to dial.
    mutating func beginDial(now: MonotonicTime) -> String {
        dialsInProgress += 1
        // The dial before this one got no timely response.
        if case .dialing = attempt { lossyUntil = now + timeouts.lossyPeriod }
        attempt = .dialing(retryAt: now + responseTimeout(at: now))
        return addresses.nextToDial()
    }

    /// Records that a dial succeeded.
    /// - Returns: False if its connection is no longer needed.
    mutating func recordDial(_ connection: ConnectionID, at address: String, now: MonotonicTime) -> Bool {
        dialsInProgress = max(0, dialsInProgress - 1)
        guard case .dialing = attempt else { return false }
        addresses.handshakeStarted(at: address)
        attempt = .handshaking(connection, since: now)
        return true
    }

    /// Records that a dial failed.
    /// - Returns: Whether the link now has neither a connection nor a dial in progress.
    mutating func recordDialFailure(now: MonotonicTime, random: inout RandomSource) -> Bool {
        dialsInProgress = max(0, dialsInProgress - 1)
        guard case .dialing = attempt, dialsInProgress == 0 else { return false }
        recordAttemptFailure(now: now, random: &random)
        return openConnection == nil
    }

    /// Dials an address next, and at once if no handshake is in progress.
    mutating func prioritizeAddress(_ address: String, now: MonotonicTime) {
        addresses.prioritize(address)
        switch attempt {
        case .idle: attempt = .idle(until: now)
        case .dialing: attempt = .dialing(retryAt: now)
        case .handshaking, .open, nil: break
        }
    }

    /// Whether the process on the open connection stays, although another one has answered the handshake.
    ///
    /// One lost packet starts a replacement, which may reach a clone at a learned address. So only an answer at the
    /// member's name displaces a process that is still connected.
    func keepsProcess(_ connected: Incarnation, against other: Incarnation) -> Bool {
        other != connected && openConnection != nil && !addresses.isHandshakeAtPrimary
    }

    /// Records that the handshake is complete and messages can be sent.
    /// - Returns: The connection that this one replaces.
    @discardableResult
    mutating func completeHandshake(on connection: ConnectionID, now: MonotonicTime) -> ConnectionID? {
        if case .handshaking(connection, let since) = attempt { recordRoundTrip(now - since, now: now) }
        let replaced = openConnection
        state = .open(connection)
        (replacement, isRetired) = (nil, false)
        addresses.handshakeCompleted()
        clock.reset()
        failures = 0
        pendingProbe = nil
        // The other node counts only once it has reported its links.
        nextProbe = reportedLinks == nil ? now : now + probeInterval(now: now)
        return replaced == connection ? nil : replaced
    }

    func timedOutHandshake(now: MonotonicTime) -> ConnectionID? {
        guard case .handshaking(let connection, let since) = attempt, handshakeDeadline(since: since) <= now else {
            return nil
        }
        return connection
    }

    /// On a lossy network a new connection may be stuck too. So the first handshakes time out early. Later ones get
    /// more time, because the other process may still be starting.
    private func handshakeDeadline(since: MonotonicTime) -> MonotonicTime {
        guard isLossy(at: since) else { return since + ReplicaLimits.handshakeTimeout }
        let timeout = responseTimeout(at: since) * (2 << Int64(min(failures, 5)))
        return since + min(timeout, ReplicaLimits.handshakeTimeout)
    }

    // MARK: Probes

    /// What the open connection needs now. An idle one is probed too, because each response reports the clock.
    func nextAction(now: MonotonicTime) -> NextAction {
        guard let connection = openConnection else { return .wait }
        if let pendingProbe {
            let lastSign = max(pendingProbe.at, lastReceiptAt)
            if now >= lastSign + probeTimeout { return .close(connection) }
            return now >= lastSign + redialTimeout(at: pendingProbe.at) && replacement == nil ? .redial : .wait
        }
        return now >= nextProbe ? .probe(connection) : .wait
    }

    /// Makes the next probe due at once.
    mutating func requestProbe(now: MonotonicTime) { nextProbe = min(nextProbe, now) }

    mutating func recordProbe(_ correlation: CorrelationID, now: MonotonicTime) {
        pendingProbe = (now, correlation)
        nextProbe = now + probeInterval(now: now)
    }

    /// Records that the other node sent something else. The response to the probe may be queued behind it.
    mutating func recordReceipt(now: MonotonicTime) { lastReceiptAt = now }

    /// Records what the other node says about itself.
    mutating func recordReport(_ report: PeerPing.Report, now: MonotonicTime) {
        (isDiskLow, reportedLinks) = (report.isDiskLow, (report.links, now))
    }

    /// Records that forwarded requests wait for responses, which would be lost with the connection.
    mutating func recordForwarding(now: MonotonicTime) { busyUntil = now + timeouts.probeTimeout }

    /// Records that the other node has received data.
    mutating func recordAcknowledgement(now: MonotonicTime) {
        (lastReceiptAt, busyUntil) = (now, now + timeouts.probeTimeout)
        if let pendingProbe, now - pendingProbe.at >= timeouts.redialTimeout { hasBacklog = true }
    }

    /// Records the round trip of a probe, unless it has waited behind data. That says nothing about distance or losses.
    mutating func recordProbeRoundTrip(since sentAt: MonotonicTime, now: MonotonicTime) {
        if now - sentAt < timeouts.redialTimeout { hasBacklog = false }
        if !hasBacklog { recordRoundTrip(now - sentAt, now: now) }
    }

    /// Records a response to a probe. A replacement that is almost ready is still completed.
    mutating func recordProbeResponse() {
        pendingProbe = nil
        if case .handshaking = replacement { return }
        if !isRetired { replacement = nil }
    }

    /// Dials until another connection has replaced this one, if it is in use.
    mutating func retire(_ connection: ConnectionID, now: MonotonicTime) {
        guard connection == openConnection else { return }
        (replacement, isRetired) = (replacement ?? .idle(until: now), true)
    }

    /// Begins to dial another connection beside the open one.
    mutating func beginReplacement(now: MonotonicTime) {
        replacement = .idle(until: now)
        lossyUntil = now + timeouts.lossyPeriod
    }

    /// Replaces an open connection by one to the address in the membership.
    mutating func redialPrimary(now: MonotonicTime) {
        guard openConnection != nil, replacement == nil else { return }
        addresses.prioritize(addresses.primary)
        replacement = .idle(until: now)
    }

    /// Whether a response was late within ``LinkTimeouts/lossyPeriod`` before a time.
    func isLossy(at time: MonotonicTime) -> Bool { time < lossyUntil }

    /// Records how long a response took.
    mutating func recordRoundTrip(_ time: Nanoseconds, now: MonotonicTime) {
        // A retransmission takes at least 50 ms, and stands out.
        if roundTrip > .zero, time >= .milliseconds(50), time > roundTrip * 4 {
            lossyUntil = now + timeouts.lossyPeriod
        }
        roundTrip = roundTrip == .zero || time < roundTrip ? time : roundTrip + (time - roundTrip) / 8
    }

    /// A new connection does not help if the path is merely long.
    private var probeTimeout: Nanoseconds { max(timeouts.probeTimeout * (hasBacklog ? 2 : 1), roundTrip * 4) }

    /// After how much silence another connection is dialed, for a probe that was sent at a time. A link that is full loses
    /// packets, and then pauses.
    private func redialTimeout(at time: MonotonicTime) -> Nanoseconds {
        if hasBacklog { return probeTimeout / 2 }
        // A busy link waits for one retransmission. It delays the response by about 200 ms and a further round trip.
        return time < busyUntil ? timeouts.redialTimeout + roundTrip * 2 : responseTimeout(at: time)
    }

    private func probeInterval(now: MonotonicTime) -> Nanoseconds {
        isLossy(at: now) ? timeouts.lossyProbeInterval : timeouts.probeInterval
    }

    /// How long a response may take to something sent at a time: at least two round trips, and not much more on a lossy
    /// link.
    private func responseTimeout(at time: MonotonicTime) -> Nanoseconds {
        max(isLossy(at: time) ? timeouts.lossyProbeInterval : timeouts.redialTimeout, roundTrip * 2)
    }

    // MARK: Lost connections

    /// Records that a connection of the link has ended.
    /// - Returns: Whether it was the one in use.
    mutating func recordLoss(of connection: ConnectionID, now: MonotonicTime, random: inout RandomSource) -> Bool {
        guard state.connection == connection else {
            recordAttemptFailure(now: now, random: &random)
            return false
        }
        recordOpenConnectionLoss(now: now, random: &random)
        return true
    }

    /// Records that the connection in use has ended. Its replacement takes over, if there is one.
    mutating func recordOpenConnectionLoss(now: MonotonicTime, random: inout RandomSource) {
        // The other process may restart, with another origin of its clock.
        clock.reset()
        pendingProbe = nil
        (isDiskLow, reportedLinks, hasBacklog) = (nil, nil, false)
        if let next = replacement {
            (state, replacement) = (next, nil)
        } else {
            state = .idle(until: backoffEnd(now: now, random: &random))
        }
    }

    private mutating func recordAttemptFailure(now: MonotonicTime, random: inout RandomSource) {
        addresses.handshakeFailed()
        attempt = .idle(until: backoffEnd(now: now, random: &random))
    }

    /// The backoff doubles from 10 ms to 320 ms. Half of it is random.
    private mutating func backoffEnd(now: MonotonicTime, random: inout RandomSource) -> MonotonicTime {
        let doublings = min(failures, 5)
        failures = failures &+ 1
        let backoff = Nanoseconds.milliseconds(10 << Int64(doublings))
        return now + random.jitteredDelay(upTo: backoff)
    }

    // MARK: Deadlines

    /// When the link needs attention next.
    var deadline: MonotonicTime {
        let attemptDeadline: MonotonicTime =
            switch attempt {
            // At the limit, the driver has to report a dial first.
            case .idle(let time), .dialing(retryAt: let time): dialsInProgress < Self.maxDials ? time : .never
            case .handshaking(_, let since): handshakeDeadline(since: since)
            case .open, nil: .never
            }
        guard openConnection != nil else { return attemptDeadline }
        guard let pendingProbe else { return min(attemptDeadline, nextProbe) }
        let timeout =
            replacement == nil
            ? min(redialTimeout(at: pendingProbe.at), probeTimeout) : probeTimeout
        return min(attemptDeadline, max(pendingProbe.at, lastReceiptAt) + timeout)
    }
}

extension PeerLink.State {
    var connection: ConnectionID? {
        switch self {
        case .handshaking(let connection, _), .open(let connection): connection
        case .idle, .dialing: nil
        }
    }
}
