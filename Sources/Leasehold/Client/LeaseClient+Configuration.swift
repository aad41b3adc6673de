internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

extension LeaseClient {
    /// The configuration of a client. Only the endpoints are required.
    public struct Configuration: Hashable, Sendable {
        /// The nodes, each as `HOST[:PORT[:HTTP_PORT]]` or `unix:PATH`. One is enough to find the others.
        ///
        /// `PORT` is the client port, 7401 by default. This client skips HTTP ports and URLs, which are for the
        /// libraries in other languages.
        public var endpoints: [String] { didSet { hasDefaultEndpoints = false } }
        /// Whether neither the program nor its environment names endpoints.
        package var hasDefaultEndpoints = false
        /// How the client proves who it is, and recognizes the nodes. Nil: it connects without TLS.
        public var tls: TLS?
        /// A secret that identifies the client instead of a certificate. It is sent only over TLS, or to a node on the same
        /// machine.
        public var credential: Credential?
        /// A label for people, which other clients see when they ask for the same lease. The default contains the host
        /// name and the process ID. Clients with the same label are still different clients.
        public var holder: String
        /// How long a call may take if it has no timeout of its own; at most one day.
        public var requestTimeout: Duration = .seconds(10)
        /// How many calls may be in flight, at most 32,768. Further calls wait for their turn. If the timeout of a call has
        /// passed by then, it fails with `.notDone(.clientLimitReached)`. An acquire with ``LeaseWait/forever`` keeps
        /// waiting.
        public var maxConcurrentRequests = 8_192
        /// How many leases the client may hold, at most a million. Further acquires wait until others are released, or
        /// until their timeout has passed. An acquire with ``LeaseWait/forever`` keeps waiting.
        public var maxLeases = 10_000
        /// The ID of the only cluster to use: the 32 digits that `leasehold status` shows.
        ///
        /// Without an ID, the client uses the first cluster that answers. If that cluster is replaced, for example by
        /// one that was restored from a backup, the client moves there
        /// (``LeaseClient/Event/clusterChanged(from:to:)``).
        public var clusterID: String?
        /// Connects as soon as the client runs, instead of with the first call.
        public var connectsEagerly = false

        /// Creates a configuration with default values for everything but the endpoints.
        public init(endpoints: [String]) {
            self.endpoints = endpoints
            holder = "\(CurrentProcess.hostName):\(CurrentProcess.id)"
        }

        var coreConfiguration: ClientConfiguration {
            var core = ClientConfiguration.library(
                endpoints: (try? nodeAddresses()) ?? [], areDefault: hasDefaultEndpoints, usesTLS: tls != nil,
                connectsEagerly: connectsEagerly)
            core.clusterID = clusterID.flatMap(ClusterID.init(parsing:)) ?? .uninitialized
            core.requestTimeout = Nanoseconds(requestTimeout)
            core.maxConcurrentRequests = maxConcurrentRequests
            core.maxLeases = maxLeases
            return core
        }

        /// The addresses that the client dials.
        package func nodeAddresses() throws(ConfigurationError) -> [String] {
            guard !endpoints.isEmpty else { throw .noEndpoint }
            do throws(EndpointListError) {
                return try parseEndpoints(endpoints.joined(separator: ",")).map(\.description)
            } catch {
                guard case .invalid(let entry) = error else { throw .noEndpoint }
                throw .endpointInvalid(entry)
            }
        }

        func validate() throws(ConfigurationError) {
            guard try nodeAddresses().count <= ClientLimits.endpoints else {
                throw .tooManyEndpoints(ClientLimits.endpoints)
            }
            if let tls {
                do throws(TLSError) { _ = try DialCertificates(folder: tls.path) } catch {
                    throw .tlsInvalid("\(error)")
                }
            }
            if let credential {
                do throws(TLSError) { _ = try CredentialFile(credential.path) } catch {
                    throw .credentialInvalid("\(error)")
                }
            }
            if let clusterID, ClusterID(parsing: clusterID) == nil { throw .clusterIDInvalid(clusterID) }
        }
    }

    /// The identity of a client.
    public struct TLS: Hashable, Sendable {
        let path: String

        /// The identity in a folder that `leasehold cert client` has made, with the files `ca.crt`, `tls.crt` and
        /// `tls.key`. The client reads them before each connection, so they can be replaced while it runs.
        public static func folder(_ path: String) -> TLS { TLS(path: path) }
    }

    /// A secret that identifies a client.
    public struct Credential: Hashable, Sendable {
        let path: String

        /// The credential in a file, as `leasehold credential create` prints it. The client reads the file before each connection, so
        /// it can be replaced while the client runs.
        public static func file(_ path: String) -> Credential { Credential(path: path) }
    }

    /// Why a configuration is invalid.
    @nonexhaustive public enum ConfigurationError: Error, Hashable, Sendable, CustomStringConvertible {
        /// There is no endpoint, or there are only URLs.
        case noEndpoint
        /// There are more endpoints than the limit, which is the associated value.
        case tooManyEndpoints(Int)
        /// An endpoint does not have the form `HOST[:PORT[:HTTP_PORT]]` or `unix:PATH`.
        case endpointInvalid(String)
        /// A cluster ID does not consist of 32 hexadecimal digits, or is zero.
        case clusterIDInvalid(String)
        /// `LEASEHOLD_ENDPOINTS` is not set, and a variable that may be mistyped is. Contains the reason.
        case variableUnknown(String)
        /// The certificate folder cannot be used, or OpenSSL is not installed. Contains the reason.
        case tlsInvalid(String)
        /// The file with the credential cannot be read, or contains none. Contains the reason.
        case credentialInvalid(String)

        /// A stable code for scripts, logs and metrics.
        public var code: String {
            switch self {
            case .noEndpoint, .tooManyEndpoints, .endpointInvalid, .clusterIDInvalid, .variableUnknown: "usage"
            case .tlsInvalid, .credentialInvalid: "certificate_invalid"
            }
        }

        /// A sentence for people.
        public var description: String {
            switch self {
            case .noEndpoint: EndpointListError.noNode.description
            case .tooManyEndpoints(let limit): "too many endpoints: a client supports at most \(limit)"
            case .endpointInvalid(let text): EndpointListError.invalid(entry: text).description
            case .clusterIDInvalid(let text):
                "invalid cluster ID '\(text)': use the 32 hexadecimal digits that `leasehold status` shows"
            case .tlsInvalid(let reason), .credentialInvalid(let reason), .variableUnknown(let reason): reason
            }
        }
    }
}
