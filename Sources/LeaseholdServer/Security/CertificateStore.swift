package import LeaseholdBase
package import LeaseholdReplica
package import LeaseholdSystem

/// The certificates of a node or a gateway, loaded for all its connections. Only verified files are put into use.
package struct CertificateStore: Sendable {
    /// Where the certificates are, and what they are for.
    package struct Configuration: Sendable {
        /// The folder with the identity of the process, and the CAs that identify callers.
        package var folder: String
        /// The node that the certificate must identify. Nil for a gateway, which is a client.
        package var node: ExpectedNode?
        /// The host names and addresses that HTTP clients use. Nil if the process serves no HTTP.
        package var httpHosts: [String]?
        /// The folder with the certificate that HTTP clients see. Nil: they see that of ``folder``.
        package var httpFolder: String?

        /// Creates a configuration without HTTP.
        package init(folder: String, node: ExpectedNode?) { (self.folder, self.node) = (folder, node) }
    }

    /// The contexts of a node's own ports.
    struct NodeContexts {
        let clients: TLSContext
        /// For accepted connections of other nodes.
        let peers: TLSContext
        /// For connections to other nodes.
        let dialing: TLSContext
    }

    /// Nil for a gateway.
    private(set) var node: NodeContexts?
    /// Nil if the process serves no HTTP.
    package private(set) var http: HTTPCertificates?
    private let configuration: Configuration
    private var own: CertificateWatch<CertificateFolder>
    private var separate: CertificateWatch<CertificateFolder>?

    /// Loads and verifies the folders.
    package init(_ configuration: Configuration) throws(TLSError) {
        self.configuration = configuration
        let files = try CertificateFolder(configuration.folder)
        own = CertificateWatch(files, try Self.verify(files, configuration), path: files.path)
        if let path = configuration.httpFolder {
            let files = try CertificateFolder(forHTTP: path)
            separate = CertificateWatch(files, try files.verifyAsHTTPServer(), path: path)
        }
        try use(files, http: separate?.files)
    }

    /// The warnings for the start of the process.
    package var initialWarnings: [LogLine] {
        var lines = watches.map(\.watch.files).filter { !$0.isKeyPrivate }.map {
            LogLine(.warning, "key_readable", "other users can read the key in \($0.path): use chmod 600")
        }
        let missing = uncoveredHosts(of: http)
        if !missing.isEmpty {
            let message =
                "the certificate in \(configuration.httpFolder ?? configuration.folder) is not for "
                + "\(missing.joined(separator: ", ")), so HTTP clients will refuse it there: add names with leasehold cert "
                + "renew --host, or use --http-tls"
            lines.append(LogLine(.warning, "certificate_lacks_host", message))
        }
        return lines
    }

    // MARK: Loading

    /// Reads the folders, loads changed files, and warns before certificates expire. Returns the lines for the log.
    ///
    /// Blocks, so an event loop must not call it.
    package mutating func check(_ now: TimeReading) -> [LogLine] {
        var watch = own
        let found = Result { () throws(TLSError) in try CertificateFolder(configuration.folder) }
        var lines = watch.check(found, now: now) { (files) throws(TLSError) in
            let validity = try Self.verify(files, configuration)
            try use(files, http: separate?.files)
            return validity
        }
        own = watch
        guard var watch = separate, let path = configuration.httpFolder else { return lines }
        let foundForHTTP = Result { () throws(TLSError) in try CertificateFolder(forHTTP: path) }
        lines += watch.check(foundForHTTP, now: now) { (files) throws(TLSError) in
            let validity = try files.verifyAsHTTPServer()
            try use(own.files, http: files)
            return validity
        }
        separate = watch
        return lines
    }

    private static func verify(
        _ files: CertificateFolder, _ configuration: Configuration
    ) throws(TLSError) -> CertificateValidity {
        try files.verifyAuthorityCount()
        if let node = configuration.node { return try files.verify(asNode: node) }
        if configuration.httpFolder == nil { _ = try files.verifyAsHTTPServer() }
        return try files.verifyAsClient()
    }

    /// Replaces all contexts, or none. Refuses files that are valid, but would lock out those who can connect now.
    private mutating func use(_ files: CertificateFolder, http separate: CertificateFolder?) throws(TLSError) {
        var next = self
        if configuration.node != nil {
            next.node = NodeContexts(
                clients: try TLSContext(files, .accepting, .client), peers: try TLSContext(files, .accepting, .peer),
                dialing: try TLSContext(files, .dialing, .peer))
        }
        let shown = separate ?? files
        if case .some = configuration.httpHosts {
            // The CA of a separate certificate identifies no caller.
            next.http = HTTPCertificates(
                accepting: try TLSContext(shown.trusting(files.authorities), .accepting, .http),
                dialing: try TLSContext(files, .dialing, .client))
        }
        guard authorityKeys.isEmpty || authorityKeys.contains(where: next.authorityKeys.contains) else {
            throw files.error(
                in: CertificateFolder.authoritiesName,
                "it contains none of the Leasehold CAs in use, so nodes and clients with the old file could not connect; "
                    + "distribute a ca.crt with the old and the new CA first, or restart to use these files anyway")
        }
        let lost = uncoveredHosts(of: next.http).filter { http?.accepting.certificate?.covers(host: $0) == true }
        guard lost.isEmpty else {
            throw shown.error(
                in: CertificateFolder.certificatesName,
                "unlike the certificate in use, it is not for \(lost.joined(separator: ", ")), so HTTP clients would refuse "
                    + "it there; add the names, or restart to use it anyway")
        }
        self = next
    }

    private var authorityKeys: [[UInt8]] { (node?.dialing ?? http?.dialing)?.authorityKeys ?? [] }

    private func uncoveredHosts(of http: HTTPCertificates?) -> [String] {
        (configuration.httpHosts ?? []).filter { http?.accepting.certificate?.covers(host: $0) == false }
    }

    // MARK: Reports

    /// The folders, with the flags that name them.
    private var watches: [(flag: String, watch: CertificateWatch<CertificateFolder>)] {
        [("tls", own)] + (separate.map { [("http-tls", $0)] } ?? [])
    }

    /// The folders, for messages.
    package var paths: String { watches.map(\.watch.files.path).joined(separator: " or ") }

    /// When the next check is due. Files that could not be used are checked again soon, and only then reported.
    var checkInterval: Nanoseconds { watches.contains(where: \.watch.needsSecondCheck) ? .seconds(1) : .seconds(10) }

    /// When the first certificate expires.
    var validUntil: WallTime { min(own.validity.until, separate?.validity.until ?? WallTime(.max)) }

    /// Whether a warning about an expiration is due.
    func expiresSoon(at now: WallTime) -> Bool { watches.contains { $0.watch.validity.warningsDue(at: now) > 0 } }

    /// Why files in one of the folders are not used.
    var rejection: TLSError? { own.rejection ?? separate?.rejection }

    package func writeMetrics(to page: inout MetricsPage) {
        page.addGauges(
            "leasehold_certificate_expiration_timestamp_seconds", "When the certificate in use expires, in Unix time.",
            by: "folder", watches.map { ($0, $1.validity.until.rawValue / 1_000_000_000) })
        page.addGauges(
            "leasehold_certificate_lifetime_seconds", "The whole lifetime of the certificate in use.", by: "folder",
            watches.map { ($0, UInt64(clamping: $1.validity.lifetimeSeconds)) })
        page.addGauges(
            "leasehold_certificate_invalid", "Whether the directory contains files that are not used.", by: "folder",
            watches.map { ($0, $1.rejection == nil ? 0 : 1) })
    }
}
