internal import LeaseholdBase

/// A slot of the connection table. It holds a connection, or is free.
struct Connection: ~Copyable {
    /// The state of a connection.
    enum Phase {
        case free
        /// The name of the other side is being resolved.
        case resolving
        /// The connection is being established.
        case connecting
        /// The protocol is being recognized, or the TLS handshake is not complete. The owner does not know the connection.
        case tlsHandshake
        /// Data can be sent and received.
        case open
        /// This side has closed the connection. Queued output is still being sent.
        case closing
        /// All output is sent. Input is discarded until the other side closes. If the socket were closed with unread
        /// input, the kernel would reset the connection, and the last response could be lost.
        case draining
    }

    /// Whether the session has data that was read from the socket, but not decrypted.
    enum DecryptionState {
        case idle
        /// The input is full, or reading is paused.
        case paused
        /// The next turn continues.
        case scheduled
    }

    /// Whether a readable connection waits for its turn.
    enum ReadTurn {
        case none
        case queued
        /// It has waited for more than one turn of the loop. The poller no longer reports it.
        case overdue
    }

    /// The addresses of an outgoing connection, to try one after the other.
    struct DialAttempt {
        var endpoint: Endpoint
        /// Nil: without TLS.
        var security: DialSecurity?
        /// The addresses that are tried last.
        var occupiedAddresses: [String]
        var addresses: [SocketAddress] = []
        var triedAddressCount = 0
        /// The index of the address of the current socket.
        var addressIndex = 0
        /// When the dial no longer waits only for its lookup, or only for its first address.
        var alternativeAt = MonotonicTime.never
        /// The socket for an earlier address, which is still connecting.
        var earlierSocket: (descriptor: Int32, addressIndex: Int)?
    }

    /// The size of the first read, in bytes. Each read that fills its buffer quadruples the next one, up to the
    /// maximum.
    static var minReadSize: Int { 4 << 10 }
    static var maxReadSize: Int { 256 << 10 }
    /// The size of a read during the handshake, and of one whose bytes are discarded.
    static var handshakeReadSize: Int { 16 << 10 }
    /// How much memory a slot keeps while it is idle or free, in bytes for each queue.
    static var retainedCapacity: Int { 4 << 10 }

    var phase = Phase.free
    var generation: UInt32 = 1
    var descriptor: Int32 = -1
    var interest: Readiness = []
    /// Whether the connection is in the list of scheduled writes.
    var isWriteScheduled = false
    /// Decides when to read and write.
    var flowControl = FlowControl()
    var readSize = Connection.minReadSize
    /// The index of the listener that accepted the connection, or -1 for outgoing connections.
    var listener = -1
    var input = ByteQueue(limit: ConnectionLimits().maxInputBytes)
    var output = ByteQueue(limit: ConnectionLimits().maxOutputBytes)
    var dial: DialAttempt?
    /// Where the dial of a client has led, if its endpoint is a name.
    var resolvedName: ResolvedName?
    /// Encrypts the connection. Nil without TLS.
    var tls: TLSSession?
    var lifetime = ConnectionLifetime()
    var decryption = DecryptionState.idle
    /// Whether the next step of the handshake waits for its turn.
    var isHandshakeQueued = false
    /// When the last step was handed to the handshake thread.
    var handshakeQueuedAt = MonotonicTime.zero
    /// The step that the handshake thread has. In the meantime, ``tls`` is nil.
    var handshakeTicket: HandshakeScheduler.Ticket?
    /// Whether a step of the handshake was done.
    var hasBegunHandshake = false
    /// The processor time of the handshake, until its success or failure is recorded.
    var handshakeCost = Nanoseconds.zero
    /// Whether the connection is among the pending handshakes of its listener.
    var isPending = false
    var source = HandshakeSource(address: NetworkSource(rawValue: 0), port: -1)
    /// Whether the owner of the loop has yet to report the identity.
    var awaitsIdentity = false
    /// Whose share the connection uses. Nil if it is exempt.
    var owner: FairShare.Owner?
    /// The name of ``owner``. Nil: its source.
    var identity: Identity?
    /// The memory that was taken from the owner's share, in bytes.
    var chargedBytes = 0
    /// Whether the connection was read or written since the last sweep.
    var wasUsed = false
    /// The first sweep since which no output could be written.
    var blockedSince = MonotonicTime.never
    var readTurn = ReadTurn.none
    /// Whether the connection is read before those of newcomers.
    var isHolder = false
    /// Whether the other side has closed the connection. Its data may still be unread.
    var isClosedByPeer = false
    /// Whether the first bytes may still show that the other side speaks another protocol.
    var expectsFirstBytes = false

    /// The bytes that were queued and are not written yet.
    var queuedOutputCount: Int {
        guard let tls else { return output.count }
        return output.count + tls.outputCount
    }

    /// The memory of the buffers beyond what every connection may have, in bytes.
    var chargeableBytes: Int {
        max(input.allocatedBytes - Self.retainedCapacity, 0) + max(output.allocatedBytes - Self.retainedCapacity, 0)
            + (tls?.allocatedBytes ?? 0)
    }

    /// The events that the poller should report in the current state.
    var desiredInterest: Readiness {
        switch phase {
        case .free, .resolving: []
        case .connecting: .writable
        case .tlsHandshake:
            isHandshakeQueued ? [] : Readiness.readable.union(flowControl.isWriteBlocked ? .writable : [])
        case .closing: flowControl.isWriteBlocked ? .writable : []
        case .draining: .readable
        case .open:
            (readTurn != .overdue && flowControl.shouldRead(unconsumedBytes: input.count) ? Readiness.readable : [])
                .union(
                    flowControl.isWriteBlocked ? .writable : [])
        }
    }

    mutating func activate(_ phase: Phase, descriptor: Int32, listener: Int, limits: ConnectionLimits) {
        self.phase = phase
        self.descriptor = descriptor
        self.listener = listener
        flowControl = FlowControl(limits: limits)
        input.limit = limits.maxInputBytes
        output.limit = limits.maxOutputBytes
        readSize = Connection.minReadSize
    }

    /// Frees the slot. Earlier connection IDs of the slot become stale.
    mutating func reset() {
        phase = .free
        generation = generation == .max ? 1 : generation + 1
        descriptor = -1
        interest = []
        isWriteScheduled = false
        flowControl = FlowControl()
        dial = nil
        resolvedName = nil
        tls = nil
        lifetime = ConnectionLifetime()
        decryption = .idle
        isHandshakeQueued = false
        hasBegunHandshake = false
        (handshakeTicket, handshakeCost, isPending, awaitsIdentity) = (nil, .zero, false, false)
        (owner, identity, chargedBytes, wasUsed, blockedSince, readTurn) = (nil, nil, 0, false, .never, .none)
        expectsFirstBytes = false
        isHolder = false
        isClosedByPeer = false
        input.removeAll(keeping: Connection.retainedCapacity)
        output.removeAll(keeping: Connection.retainedCapacity)
    }
}
