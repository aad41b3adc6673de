import Leasehold
import Testing

/// The configuration from environment variables.
struct EnvironmentTests {
    private func configuration(_ variables: [String: String]) throws -> LeaseClient.Configuration {
        try LeaseClient.Configuration(environment: { variables[$0] })
    }

    @Test(arguments: [[:], ["LEASEHOLD_ENDPOINTS": "", "LEASEHOLD_TLS": "", "LEASEHOLD_CREDENTIAL_FILE": ""]])
    func missingVariablesMeanTheDevelopmentCluster(variables: [String: String]) throws {
        let expected = LeaseClient.Configuration(endpoints: ["127.0.0.1:7401", "127.0.0.1:7402", "127.0.0.1:7403"])
        #expect(try configuration(variables) == expected)
    }

    @Test func variablesSetEndpointsAndCredentials() throws {
        let found = try configuration([
            "LEASEHOLD_ENDPOINTS": "[::1]:1,2,unix:node", "LEASEHOLD_TLS": "certs",
            "LEASEHOLD_CREDENTIAL_FILE": "credential",
        ])
        #expect(found.endpoints == ["[::1]:1", "[::1]:2", "unix:node"])
        #expect(found.tls == .folder("certs") && found.credential == .file("credential"))
    }

    @Test func unreadableCredentialsHaveTheCodeOfTheCommandLine() throws {
        let found = try configuration(["LEASEHOLD_CREDENTIAL_FILE": "/nonexistent/credential"])
        let error = #expect(throws: LeaseClient.ConfigurationError.self) { try LeaseClient(configuration: found) }
        #expect(error?.code == "certificate_invalid")
    }

    @Test func invalidListIsReported() {
        #expect(throws: LeaseClient.ConfigurationError.endpointInvalid("a:1,b:")) {
            try configuration(["LEASEHOLD_ENDPOINTS": "a:1,b:"])
        }
    }
}
