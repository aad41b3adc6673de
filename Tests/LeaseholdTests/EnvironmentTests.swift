import Foundation
import Leasehold
import Testing

/// The configuration from environment variables.
struct EnvironmentTests {
    private func configuration(_ variables: [String: String]) throws -> LeaseClient.Configuration {
        try LeaseClient.Configuration(environment: { variables[$0] })
    }

    @Test(arguments: [[:], ["LEASEHOLD_ENDPOINTS": "", "LEASEHOLD_TLS": "", "LEASEHOLD_CREDENTIAL_FILE": ""]])
    func missingVariablesMeanTheDevelopmentCluster(variables: [String: String]) throws {
        var expected = LeaseClient.Configuration(endpoints: ["127.0.0.1:7401", "127.0.0.1:7402", "127.0.0.1:7403"])
        expected.hasDefaultEndpoints = true
        #expect(try configuration(variables) == expected)
        expected.endpoints = ["a"]
        #expect(!expected.hasDefaultEndpoints)
    }

    @Test func endpointsMatchTheVectorsOfAllLibraries() throws {
        let file = URL(filePath: #filePath).appending(path: "../../../Tools/clients/endpoints.json").standardized
        let vectors = try JSONDecoder().decode([[String: String?]].self, from: Data(contentsOf: file))
        #expect(vectors.count > 20)
        for vector in vectors.map({ $0.compactMapValues { $0 } }) {
            let list = try #require(vector["list"])
            let given = try? LeaseClient.Configuration(endpoints: list.components(separatedBy: ",")).nodeAddresses()
            let found = try? configuration(["LEASEHOLD_ENDPOINTS": list]).endpoints
            #expect(given?.joined(separator: ",") == vector["native"] && found == given, "\(list)")
        }
    }

    @Test func variablesSetEndpointsAndCredentials() throws {
        let found = try configuration([
            "LEASEHOLD_ENDPOINTS": "[::1]:1,[::1]:2,unix:node", "LEASEHOLD_TLS": "certs",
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
        #expect(throws: LeaseClient.ConfigurationError.endpointInvalid("b:")) {
            try configuration(["LEASEHOLD_ENDPOINTS": "a:1,b:"])
        }
    }
}
