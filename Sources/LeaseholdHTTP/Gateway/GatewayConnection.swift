internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// A connection of an HTTP client. It handles one request at a time. Further requests wait in the kernel or in the
/// input buffer of the connection.
struct GatewayConnection {
    /// A streaming response.
    struct Stream {
        let format: HTTPEventStream
        let watch: WatchHandle
        let showsContent: Bool
        let beganAt: MonotonicTime
    }

    /// The identity of a caller, and the proof with which a client acts for it.
    typealias Caller = (identity: PresentedIdentity, proof: IdentityProof)
    /// A request whose caller is not known yet. Without `isComplete`, its body is still in the input.
    typealias Request = (http: HTTPRequest, isComplete: Bool)

    /// Nil if the slot is free.
    var id: ConnectionID?
    /// The address of the client, as a label.
    var address = ""
    /// Whether others on the network cannot read this connection. It is stored, because the driver forgets it when the
    /// connection closes.
    var isPrivate = false
    /// What the certificate of the client proves, or why it proves nothing. Nil without TLS.
    var certificate: Result<Identity, HTTPError>?
    var validity: CertificateValidity?
    /// The warning that the client's certificate expires soon. Responses carry it in the field `Leasehold-Warning`.
    var warning: String?
    var openedAt = MonotonicTime.zero
    /// The verified identity that ``owner`` stands for.
    var caller: PresentedIdentity?
    var owner = ConnectionOwner.anonymous
    var holdings = GatewayShares.Holdings()
    /// Whether the connection is in the queue of the gateway.
    var isQueued = false
    /// Whether the client has closed the connection while its requests waited.
    var isAbandoned = false
    /// Whether the connection ends after the next response, because its certificate will expire.
    var isRetired = false
    /// What holders of Kubernetes leases have written over this connection.
    var holderWrites = HolderWrites()
    var lastRenewal: LastRenewal?
    /// What the last call has reported, and to whom. A proxy may send the next request for another identity.
    var lastWaiter: (waiter: ReportedWaiter, client: Int, owner: ConnectionOwner)?
    var parser = HTTPRequestParser(reportsHeaders: true)
    /// The request that waits for the check of its caller, and the stage of that check.
    var callerCheck = CallerCheck.idle
    /// The error that the gateway sends after it has skipped the body of the request.
    var refusal: HTTPError?
    /// The client that performs the call or the stream.
    var client = GatewayCore.ownClient
    /// The request that the cluster has not answered yet.
    var call: (any HTTPCall)?
    /// A page of a list that has arrived, and waits for its owner's turn. Handling it can be expensive, because the
    /// last page causes the work for all pages.
    var deferredPage: (request: RequestHandle, result: RequestResult)?
    /// Whether the call has begun a streaming response.
    var isCallStreaming = false
    var stream: Stream?

    // The request that is being answered.
    var interface = HTTPInterface.leasehold
    var hasBody = true
    var isChunked = true
    var keepsConnection = true
    var allowedOrigin: String?
    /// Whether the response names the cluster: the request is for the JSON API, and its caller is identified.
    var mayKnowCluster = false

    // Times.
    /// When the first byte of the next request was read. It may be a later time, but never an earlier one. Nil between
    /// requests.
    var requestBeganAt: MonotonicTime?
    /// When the last response was complete.
    var idleSince = MonotonicTime.zero
    /// When the client last read some output, or had none to read.
    var lastReadAt = MonotonicTime.zero
    /// The bytes of output that were queued at the last check of the timeouts.
    var unreadBytes = 0

    /// Whether the next request can be parsed.
    @inline(__always) var canBegin: Bool { id != nil && !callerCheck.hasBegun && call == nil && stream == nil }
}
