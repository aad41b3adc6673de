internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdReplica
internal import LeaseholdServer
internal import LeaseholdSystem

/// The flags of `serve` about TLS.
extension Subcommand {
    /// Reads the flags. Refuses to listen without TLS where other machines can connect.
    static func setSecurity(
        of configuration: inout ServerConfiguration, _ arguments: Arguments
    ) throws(CommandError) {
        if let text = arguments.text("plaintext") {
            guard text == "accept", DialCertificates.folder != nil else {
                throw CommandError(.usage, "--plaintext accept is for nodes with --tls DIR")
            }
            configuration.acceptsPlaintext = true
        }
        if DialCertificates.folder != nil {
            guard !arguments.has("insecure") else {
                throw CommandError(
                    .usage,
                    "--insecure is for nodes without --tls; to accept both, use --plaintext accept")
            }
        }
        let (own, http) = (configuration.replica.declaration.own, try arguments.endpoint("listen-http"))
        // A wildcard address stands for the address under which clients know the node.
        let advertised = Endpoint(own.clientAddress)
        let httpAddresses = http.map { [$0.isAdvertisable ? $0 : advertised].compactMap { $0 } }
        configuration.certificates = try loadCertificates(
            node: ExpectedNode(peerAddress: own.peerAddress),
            httpAddresses: httpAddresses, arguments)
        guard configuration.certificates == nil else { return }
        configuration.isUnprotected = try isUnprotected(
            [configuration.clientEndpoint, configuration.peerEndpoint, http].compactMap { $0 }, arguments)
    }

    /// Loads the folders in `--tls` and `--http-tls`, and logs the warnings about them. Nil without TLS.
    /// - Parameters:
    ///   - node: The node that the certificate must identify. Nil for a gateway.
    ///   - httpAddresses: The addresses that HTTP clients use, beside `--http-host`. Nil if the process serves no HTTP.
    static func loadCertificates(
        node: ExpectedNode?, httpAddresses: [Endpoint]?, _ arguments: Arguments
    ) throws(CommandError) -> CertificateStore? {
        let httpFolder = arguments.text(Flag.httpTLS.name)
        guard let folder = DialCertificates.folder else {
            if httpFolder == nil { return nil }
            throw CommandError(.usage, "--http-tls needs --tls DIR, whose CAs identify the clients")
        }
        var configuration = CertificateStore.Configuration(folder: folder, node: node)
        if let httpAddresses {
            // Public CAs do not sign internal addresses.
            configuration.httpHosts = try httpHosts(arguments, httpFolder == nil ? httpAddresses : [])
            configuration.httpFolder = httpFolder
        }
        // The process has a private key, and sees credentials.
        CurrentProcess.disableCoreFiles()
        var wait = StartWait(arguments)
        while true {
            let now = SystemClocks.wall
            do throws(TLSError) {
                return try FileWatchdog.watch(.certificates, at: folder) { () throws(TLSError) in
                    let store = try CertificateStore(configuration)
                    for line in store.initialWarnings { EventLogWriter().write(line) }
                    return store
                }
            } catch {
                let folders = FileWatchdog.watch(.certificates, at: folder) {
                    [try? CertificateFolder(folder), httpFolder.flatMap { try? CertificateFolder(forHTTP: $0) }]
                }
                // During the wait, renewed files may arrive one by one.
                guard wait.hasPaused || folders.contains(where: { $0?.isOutsideValidity(at: now) == true }) else {
                    throw CommandError(error)
                }
                try wait.pause(because: CommandError(error))
            }
        }
    }

    /// Whether other machines can connect without TLS. Throws unless `--insecure` allows it, and logs a warning if it does.
    static func isUnprotected(_ endpoints: [Endpoint], _ arguments: Arguments) throws(CommandError) -> Bool {
        for endpoint in endpoints {
            var (isLocal, wait) = (Bool?.none, StartWait(arguments))
            while isLocal == nil {
                do throws(ResolutionError) { isLocal = try endpoint.isLocal() } catch {
                    let reason = CommandError(.ioError, "cannot listen at \(error)")
                    guard case .internet = endpoint else { throw reason }
                    try wait.pause(because: reason)
                }
            }
            guard isLocal == false else { continue }
            guard arguments.has("insecure") else {
                throw CommandError(
                    .tlsRequired,
                    "other machines can connect to \(endpoint), and without TLS they could do everything: use --tls DIR "
                        + "(leasehold cert create makes the certificates), or --insecure on a trusted network")
            }
            let message = "there is no TLS: everyone who can connect can read, change and destroy all data"
            EventLogWriter().write(LogLine(.warning, "unprotected", message))
            return true
        }
        return false
    }
}
