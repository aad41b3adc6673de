internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdHTTP
internal import LeaseholdSystem
internal import LeaseholdWire

/// Connects a ``GatewayCore`` to the kernel.
final class SocketDriver: GatewayDriver {
    var loop: ConnectionLoop
    var clients: ClientMultiplexer
    /// How connections to nodes prove who the gateway is. Nil: they do not use TLS.
    var certificates: DialCertificates?
    /// The events of the last turn on connections of HTTP clients, in order.
    var httpEvents: [LoopEvent] = []
    /// The events of the last wait.
    var loopEvents: [LoopEvent] = []
    /// The connections to nodes that are not established yet.
    var dials: [(tag: UInt64, connection: ConnectionID, isShared: Bool)] = []
    /// Why the last connection to a node could not be protected. Nil if a node has answered since.
    var tlsFailure: TLSFailure?
    /// Counting takes milliseconds with thousands of connections, and a request is charged only for its bytes.
    private var openFiles = (count: Int?.none, expiresAt: MonotonicTime.zero)
    let configuration: GatewayConfiguration

    init(_ loop: consuming ConnectionLoop, _ certificates: DialCertificates?, _ configuration: GatewayConfiguration) {
        self.loop = loop
        self.certificates = certificates
        self.configuration = configuration
        clients = ClientMultiplexer(endpoints: configuration.settings.endpoints)
    }

    // MARK: Clients of the cluster

    subscript(client: Int) -> ClientCore {
        _read { yield clients.cores[client] }
        _modify { yield &clients.cores[client] }
    }

    func start(_ core: ClientCore, at client: Int, as proof: IdentityProof?) {
        clients.start(core, at: client, as: proof)
    }

    func scheduleTurn(of client: Int) { clients.scheduleTurn(of: client) }

    var dialFailure: String? { tlsFailure.map { "\($0)" } ?? loop.lastResolutionError?.message }

    // MARK: Connections of HTTP clients

    func parse(_ id: ConnectionID, by parser: inout HTTPRequestParser) -> HTTPRequestParser.Progress {
        Self.parse(id, from: &loop, by: &parser)
    }

    /// Parses the input in the buffer of the loop, without a copy.
    private static func parse(
        _ id: ConnectionID, from loop: inout ConnectionLoop, by parser: inout HTTPRequestParser
    ) -> HTTPRequestParser.Progress {
        let (consumed, progress) = parser.parse(loop.input(of: id))
        loop.consume(consumed, of: id)
        return progress
    }

    func hasInput(_ id: ConnectionID) -> Bool { Self.hasInput(id, in: loop) }

    private static func hasInput(_ id: ConnectionID, in loop: borrowing ConnectionLoop) -> Bool {
        loop.input(of: id).byteCount > 0
    }

    @discardableResult func send(_ bytes: [UInt8], to id: ConnectionID) -> Bool { loop.send(bytes, to: id) }

    func queuedBytes(for id: ConnectionID) -> Int { loop.queuedBytes(for: id) }

    func close(_ id: ConnectionID) { loop.close(id) }

    func abort(_ id: ConnectionID) { loop.abort(id) }

    func recordRequest(on id: ConnectionID) {
        // A proxy can send the requests of several callers, so the connection keeps its owner.
        loop.identify(id, as: .anonymous)
    }

    func setHolder(_ id: ConnectionID, _ isHolder: Bool) { loop.setHolder(id, isHolder) }

    func isPrivate(_ id: ConnectionID) -> Bool { loop.isPrivate(id) }

    func address(of id: ConnectionID) -> String { loop.remoteAddress(of: id) }

    func identity(of id: ConnectionID) throws(HTTPError) -> Identity {
        switch loop.identity(of: id) {
        case .verified(let identity): return identity
        case .unproved(let reason):
            // A separate gateway cannot act for a certificate.
            let alternative = configuration.node == nil ? "" : " or a valid certificate"
            throw .unauthenticated("\(reason); send 'Authorization: Bearer SECRET'\(alternative)")
        case .unencrypted: throw .unauthenticated("the connection has no identity")
        }
    }

    func validity(of id: ConnectionID) -> CertificateValidity? { loop.validity(of: id) }

    func expiredIdentity(of id: ConnectionID) -> Identity? { loop.expiredIdentity(of: id) }

    // MARK: The process

    var wallTime: WallTime { SystemClocks.wall }

    var isNodeReady: Bool { configuration.node?.isReady() ?? false }

    func drawBits() throws(HTTPError) -> UInt64 {
        do throws(SystemError) { return try SystemRandom.next() } catch {
            throw HTTPError(.internal, "\(error)")
        }
    }

    func hash(credential secret: [UInt8]) throws(HTTPError) -> CredentialHash {
        do throws(TLSError) { return try unsafe CredentialHash(of: secret.span.bytes) } catch {
            throw HTTPError(.tlsUnavailable, error.description)
        }
    }

    func processMetrics() -> MetricsPage {
        var page = configuration.node?.metrics() ?? MetricsPage()
        configuration.writeMetrics(&page)
        loop.writeMetrics(to: &page, prefix: "leasehold_http")
        HandshakeThread.shared.writeMetrics(to: &page)
        let now = SystemClocks.monotonic
        if now >= openFiles.expiresAt { openFiles = (CurrentProcess.countOpenFiles(), now + .seconds(1)) }
        CurrentProcess.writeMetrics(to: &page, openFiles: openFiles.count)
        return page
    }

    func reportThrottled(_ noticeOfCore: String?, now: MonotonicTime) {
        if let notice = noticeOfCore ?? loop.takeThrottledNotice(now: now) { configuration.reportThrottled(notice) }
    }

    func reportRefusal(of address: String, _ reason: String) { configuration.reportRefusal(address, reason) }

    func report(_ trouble: ClientTrouble) { configuration.reportTrouble(trouble) }
}
