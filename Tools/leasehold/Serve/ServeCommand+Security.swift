internal import CommandLineToolkit
internal import LeaseholdReplica
internal import LeaseholdServer
internal import LeaseholdSystem

/// The flags of `serve` about TLS.
extension Subcommand {
    /// Reads the flags. Refuses to listen without TLS where other machines can connect.
    static func setSecurity(
        of configuration: inout ServerConfiguration, _ arguments: Arguments
    ) throws(CommandError) {
        configuration.certificateFolder = DialCredentials.folder
        if let text = arguments.text("plaintext") {
            guard text == "accept", configuration.certificateFolder != nil else {
                throw CommandError(.usage, "--plaintext accept is for nodes with --tls DIR")
            }
            configuration.acceptsPlaintext = true
        }
        if configuration.certificateFolder != nil {
            guard !arguments.has("insecure") else {
                throw CommandError(
                    .usage,
                    "--insecure is for nodes without --tls and LEASE_TLS; to accept both, use --plaintext accept")
            }
            return
        }
        let endpoints = [configuration.clientEndpoint, configuration.peerEndpoint]
        configuration.isUnprotected = try isUnprotected(
            endpoints + [try arguments.endpoint("listen-http")].compactMap { $0 }, arguments)
    }

    /// Whether other machines can connect without TLS. Throws unless `--insecure` allows it, and logs a warning if it does.
    static func isUnprotected(_ endpoints: [Endpoint], _ arguments: Arguments) throws(CommandError) -> Bool {
        for endpoint in endpoints {
            let isLocal: Bool
            do throws(ResolutionError) { isLocal = try endpoint.isLocal() } catch {
                throw CommandError(.ioError, "cannot listen at \(error)")
            }
            guard !isLocal else { continue }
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
