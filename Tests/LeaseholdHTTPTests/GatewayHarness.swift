import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdHTTP
import LeaseholdWire

/// A gateway with TLS, without sockets or a cluster. The test plays the clients, and answers the checks of callers.
final class GatewayHarness: GatewayDriver {
    struct Connection {
        let identity: Identity?
        var input: ArraySlice<UInt8> = []
        var statuses: [Int] = []
        var unreadBytes = 0
        var isOpen = true
        var isHolder = false
    }

    private(set) var connections: [Connection] = []
    private(set) var refusals: [String] = []
    /// The identities that read none of their responses.
    var silentReaders: [Identity] = []
    var metrics = MetricsPage()
    var now = MonotonicTime(1_000_000_000)
    var wallTime = WallTime.zero
    /// The validity of the certificate of each new connection.
    var certificateValidity: CertificateValidity?
    private var clients: [ClientCore] = []
    private var gateway: GatewayCore?

    init(maxConnections: Int = 10_000, maxIdentities: Int = HTTPLimits.callers) {
        var settings = GatewaySettings(
            endpoints: ["node:1"], policy: HTTPOriginPolicy(isEncrypted: true, knownHosts: []), version: "")
        (settings.isInNode, settings.maxConnections, settings.maxIdentities) = (true, maxConnections, maxIdentities)
        gateway = GatewayCore(settings, client: settings.makeClient(instance: 1, seed: 1, now: now), driver: self)
    }

    /// The text of a request such as `GET /livez`.
    static func request(_ line: String, fields: String = "", body: String = "") -> [UInt8] {
        Array("\(line) HTTP/1.1\r\nHost: a\r\n\(fields)Content-Length: \(body.utf8.count)\r\n\r\n\(body)".utf8)
    }

    /// Opens a connection with the certificate of an identity, or without one, and sends bytes. Returns its index.
    @discardableResult
    func connect(_ identity: String?, from host: String = "10.0.0.1", sending bytes: [UInt8] = []) -> Int {
        let id = ConnectionID(slot: connections.count, generation: 1)
        connections.append(Connection(identity: identity.flatMap { Identity($0) }, input: bytes[...]))
        gateway?.accept(id, from: "\(host):\(id.slot)", now)
        if !bytes.isEmpty { gateway?.receive(id, now) }
        return id.slot
    }

    /// Sends bytes on an open connection, from the side of its client.
    func receive(_ bytes: [UInt8], on index: Int) {
        connections[index].input += bytes
        gateway?.receive(ConnectionID(slot: index, generation: 1), now)
    }

    /// Lets the cluster accept identities, so that their next requests need no check.
    func introduce(_ identities: String...) {
        for name in identities { connect(name, sending: Self.request("POST /leasehold/v1/renew")) }
        turn()
        answerChecks(.accepted)
        turn()
    }

    /// Ends a turn, and returns how many bytes it has consumed.
    @discardableResult func turn() -> Int {
        let before = connections.reduce(0) { $0 + $1.input.count }
        gateway?.endTurn(now)
        return before - connections.reduce(0) { $0 + $1.input.count }
    }

    /// Closes a connection from the side of its client.
    func disconnect(_ index: Int) {
        let input = Array(exchange(&connections[index].input, with: []))
        gateway?.handleClose(of: ConnectionID(slot: index, generation: 1), unconsumed: input, now)
    }

    func retire(_ index: Int) { gateway?.retire(ConnectionID(slot: index, generation: 1), now) }

    func takeThrottledNotice() -> String? { gateway?.takeThrottledNotice() }

    var hasWork: Bool { gateway?.deadline == .zero }

    /// Answers all checks of callers, and returns their number.
    @discardableResult func answerChecks(_ status: IdentityStatus) -> Int {
        answerAll(of: 0, with: .identityStatus(status))
    }

    /// Answers all requests of a client, and returns their number. The first identity has the client 1.
    @discardableResult func answerAll(of index: Int, with answer: RequestAnswer) -> Int {
        // A client that shuts down names its requests.
        var client = exchange(
            &clients[index],
            with: ClientCore(
                configuration: ClientConfiguration(endpoints: ["node:1"]), instance: ClientInstance(1), seed: 1,
                now: now))
        client.shutDown(now: now)
        client.endTurn(now: now)
        var events: [GatewayCore.ClientEvent] = []
        for case .completed(let request, _) in client.effects {
            events.append((index, .completed(request, .done(answer))))
        }
        gateway?.handleClientEvents(events, used: [], now)
        return events.count
    }

    // MARK: The driver

    subscript(client: Int) -> ClientCore {
        _read { yield clients[client] }
        _modify { yield &clients[client] }
    }

    func start(_ core: ClientCore, at client: Int, as proof: IdentityProof?) { clients.append(core) }

    func parse(_ id: ConnectionID, by parser: inout HTTPRequestParser) -> HTTPRequestParser.Progress {
        let input = connections[id.slot].input
        let (consumed, progress) = parser.parse(input.span.bytes)
        connections[id.slot].input.removeFirst(consumed)
        return progress
    }

    func send(_ bytes: [UInt8], to id: ConnectionID) -> Bool {
        connections[id.slot].statuses.append(Int(String(decoding: bytes[9..<12], as: UTF8.self)) ?? 0)
        if connections[id.slot].identity.map(silentReaders.contains) == true {
            connections[id.slot].unreadBytes += bytes.count
        }
        return true
    }

    func identity(of id: ConnectionID) throws(HTTPError) -> Identity {
        guard let identity = connections[id.slot].identity else { throw .unauthenticated("no certificate") }
        return identity
    }

    func validity(of id: ConnectionID) -> CertificateValidity? { certificateValidity }

    func expiredIdentity(of id: ConnectionID) -> Identity? { nil }

    func report(_ trouble: ClientTrouble) {}

    func recordRequest(on id: ConnectionID) {}

    func setHolder(_ id: ConnectionID, _ isHolder: Bool) { connections[id.slot].isHolder = isHolder }

    func hash(credential secret: [UInt8]) throws(HTTPError) -> CredentialHash {
        let bytes = Array((secret + repeatElement(0, count: 32)).prefix(32))
        guard let hash = CredentialHash(bytes.span.bytes) else { throw .unauthenticated("no hash") }
        return hash
    }

    func close(_ id: ConnectionID) { (connections[id.slot].isOpen, connections[id.slot].unreadBytes) = (false, 0) }
    func abort(_ id: ConnectionID) { close(id) }
    func hasInput(_ id: ConnectionID) -> Bool { !connections[id.slot].input.isEmpty }
    func queuedBytes(for id: ConnectionID) -> Int { connections[id.slot].unreadBytes }
    func reportRefusal(of address: String, _ reason: String) { refusals.append(reason) }
    func scheduleTurn(of client: Int) {}
    func isPrivate(_ id: ConnectionID) -> Bool { connections[id.slot].isOpen }
    func drawBits() -> UInt64 { 1 }
    func processMetrics() -> MetricsPage { metrics }
    var dialFailure: String? { nil }
    var isNodeReady: Bool { true }
}
