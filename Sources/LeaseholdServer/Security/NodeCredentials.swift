internal import LeaseholdBase
internal import LeaseholdSystem

/// The certificate folder of a node, loaded for all its connections.
struct NodeCredentials {
    private var folder: CertificateFolder
    /// For accepted connections of clients.
    private(set) var clients: TLSContext
    /// For accepted connections of other nodes.
    private(set) var peers: TLSContext
    /// For connections to other nodes.
    private(set) var dialing: TLSContext
    /// The node's certificate.
    private(set) var certificate: Certificate
    let node: NodeID

    /// Whether only the owner of the key's file can read it.
    var isKeyPrivate: Bool { folder.isKeyPrivate }

    /// How often the files are checked for changes.
    static var checkInterval: Nanoseconds { .seconds(10) }

    /// Loads a folder. It must contain a valid certificate of this node, signed by a Leasehold CA.
    init(_ path: String, node: NodeID, now: WallTime) throws(TLSError) {
        try self.init(try CertificateFolder(path), node: node, now: now)
    }

    private init(_ folder: CertificateFolder, node: NodeID, now: WallTime) throws(TLSError) {
        self.folder = folder
        self.node = node
        clients = try TLSContext(folder, .accepting, .client)
        peers = try TLSContext(folder, .accepting, .peer)
        dialing = try TLSContext(folder, .dialing, .peer)
        let path = "\(folder.path)/\(CertificateFolder.certificatesName)"
        guard let certificate = clients.certificate else { throw .invalidFile(path: path, reason: "it is empty") }
        self.certificate = certificate
        let renewal = "renew it with leasehold cert renew, and copy the folder here"
        guard clients.trustsLeaseholdAuthority else {
            throw .invalidFile(
                path: "\(folder.path)/\(CertificateFolder.authoritiesName)",
                reason: "it contains no CA that can identify nodes; leasehold cert create makes one")
        }
        guard certificate.uris.contains(where: { $0.elementsEqual("leasehold:node/\(node)".utf8) }) else {
            throw .invalidFile(
                path: path, reason: "it is the certificate of \(certificate.subject), and this is node \(node)")
        }
        guard certificate.validUntil > now, certificate.validFrom <= now else {
            throw .invalidFile(
                path: path,
                reason: "it is valid from \(calendarTime(certificate.validFrom)) to "
                    + "\(calendarTime(certificate.validUntil)), and this machine's clock says \(calendarTime(now)) UTC; "
                    + renewal)
        }
    }

    /// Loads the folder again if its files have changed. Returns whether they have. Throws if they cannot be used. Then
    /// the old credentials stay in use.
    mutating func reload(now: WallTime) throws(TLSError) -> Bool {
        let files = try CertificateFolder(folder.path)
        guard files != folder else { return false }
        self = try NodeCredentials(files, node: node, now: now)
        return true
    }

    /// The full days until the certificate expires.
    func remainingDays(now: WallTime) -> Int { Int((certificate.validUntil - now).milliseconds / 86_400_000) }
}
