package import LeaseholdBase
package import LeaseholdClientCore
package import LeaseholdWire

/// What a ``GatewayCore`` needs from its process: connections, clocks, random numbers, and a loop for its clients.
///
/// A driver makes no decisions. The driver of the server uses the kernel's sockets, and the simulator has a driver of
/// its own.
package protocol GatewayDriver: AnyObject {
    // MARK: Clients of the cluster

    /// The client at an index. Call ``scheduleTurn(of:)`` after each change.
    subscript(client: Int) -> ClientCore { get set }
    /// Runs a client at the next unused index, or in place of one that has shut down.
    /// - Parameter proof: The proof of the identity for which the client acts. Nil for the gateway's own client.
    func start(_ core: ClientCore, at client: Int, as proof: IdentityProof?)
    /// Lets a client take part in the next turn.
    func scheduleTurn(of client: Int)
    /// Why the last dial to a node has failed, if its connection could not be secured or its name did not resolve.
    var dialFailure: String? { get }

    // MARK: Connections of HTTP clients

    /// Passes the input of a connection to its parser, and discards what the parser has consumed.
    func parse(_ id: ConnectionID, by parser: inout HTTPRequestParser) -> HTTPRequestParser.Progress
    /// Whether a connection has input that is not consumed.
    func hasInput(_ id: ConnectionID) -> Bool
    /// Queues output. Returns false if the connection has ended.
    @discardableResult func send(_ bytes: [UInt8], to id: ConnectionID) -> Bool
    /// The output that the client has not read, in bytes.
    func queuedBytes(for id: ConnectionID) -> Int
    /// Closes a connection after its output.
    func close(_ id: ConnectionID)
    /// Closes a connection, and discards its output.
    func abort(_ id: ConnectionID)
    /// Records that a connection has carried a request of an accepted caller.
    func recordRequest(on id: ConnectionID)
    /// Sets whether a connection is read before those of newcomers.
    func setHolder(_ id: ConnectionID, _ isHolder: Bool)
    /// Whether others cannot read a connection: it is encrypted, or stays on this machine.
    func isPrivate(_ id: ConnectionID) -> Bool
    /// The identity in the certificate of an encrypted connection.
    /// - Throws: 401 if the client has shown no valid certificate.
    func identity(of id: ConnectionID) throws(HTTPError) -> Identity

    /// The period of validity of the client's certificate.
    func validity(of id: ConnectionID) -> CertificateValidity?
    /// The identity in the client's certificate, if that certificate has expired. Use it only for reports, because an
    /// expired certificate proves nothing.
    func expiredIdentity(of id: ConnectionID) -> Identity?

    // MARK: The process

    /// The wall-clock time, for timestamps and for warnings about certificates.
    var wallTime: WallTime { get }
    /// Whether the node in this process is ready.
    var isNodeReady: Bool { get }
    /// Returns 64 unpredictable bits.
    func drawBits() throws(HTTPError) -> UInt64
    /// Returns the hash under which the cluster knows a credential.
    func hash(credential secret: [UInt8]) throws(HTTPError) -> CredentialHash
    /// The metrics of the process, and of its node if it has one.
    func processMetrics() -> MetricsPage
    /// Records that a caller was refused, for example because it has no valid identity or no rights. It must not block.
    func reportRefusal(of address: String, _ reason: String)

    /// Records a problem of a known identity, such as a refusal or an expiring certificate. It must not block.
    func report(_ trouble: ClientTrouble)
}
