internal import LeaseholdBase
internal import LeaseholdSystem

extension LeaseClient {
    /// Creates a client that finds the cluster and its credentials in the environment, as the command line does.
    ///
    /// ```swift
    /// let client = try LeaseClient.fromEnvironment()
    /// ```
    /// ``Configuration/fromEnvironment()`` lists the variables, and allows further options.
    /// - Parameters:
    ///   - holder: The label that other clients see. The default contains the host name and the process ID.
    ///   - requestTimeout: How long a call may take if it has no timeout of its own. The default is ten seconds.
    ///   - eventHandlers: Receive the events of the client. Attach logging and metrics here.
    /// - Throws: If an endpoint is invalid, or if the certificates or the credential cannot be read.
    public static func fromEnvironment(
        holder: String? = nil, requestTimeout: Duration? = nil, eventHandlers: [any EventHandler] = []
    ) throws(ConfigurationError) -> LeaseClient {
        var configuration = try Configuration.fromEnvironment()
        if let holder { configuration.holder = holder }
        if let requestTimeout { configuration.requestTimeout = requestTimeout }
        return try LeaseClient(configuration: configuration, eventHandlers: eventHandlers)
    }
}

extension LeaseClient.Configuration {
    /// Returns the configuration that the environment describes. An empty variable counts as missing.
    ///
    /// | Variable | Sets | Without it |
    /// |---|---|---|
    /// | `LEASEHOLD_ENDPOINTS` | ``endpoints``, separated by commas | the cluster of `leasehold dev` |
    /// | `LEASEHOLD_TLS` | ``tls``: a folder | no TLS |
    /// | `LEASEHOLD_CREDENTIAL_FILE` | ``credential``: a file | no credential |
    ///
    /// - Throws: If an endpoint is invalid, or if there are only URLs. Also if `LEASEHOLD_ENDPOINTS` is missing and an
    ///   unknown variable begins with `LEASEHOLD_`, because that may be meant to name the nodes.
    public static func fromEnvironment() throws(LeaseClient.ConfigurationError) -> Self {
        let configuration = try Self(environment: CurrentProcess.environment)
        if configuration.hasDefaultEndpoints, let reason = ClientVariable.objectionToDefault() {
            throw .variableUnknown(reason)
        }
        return configuration
    }

    /// Creates the configuration that these variables describe.
    package init(environment: (_ name: String) -> String?) throws(LeaseClient.ConfigurationError) {
        let list = ClientVariable.endpoints.value(in: environment)
        self.init(endpoints: [list ?? ClientVariable.defaultEndpoints])
        endpoints = try nodeAddresses()
        hasDefaultEndpoints = list == nil
        tls = ClientVariable.tls.value(in: environment).map { .folder($0) }
        credential = ClientVariable.credentialFile.value(in: environment).map { .file($0) }
    }
}
