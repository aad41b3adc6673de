package import CommandLineToolkit
package import LeaseholdBase
package import LeaseholdSystem

/// Flag values of `leasehold`.
extension Arguments {
    /// Writes results in the format of `--output`.
    package var output: Output { Output(format: text("output").flatMap(OutputFormat.init) ?? .table) }

    func validateOutputFormat() throws(CommandError) {
        guard let text = text("output"), OutputFormat(rawValue: text) == nil else { return }
        let match = closestMatch(to: text, among: OutputFormat.allCases.map(\.rawValue))
        let hint = match.map { "; did you mean \($0)?" } ?? ""
        throw CommandError(.usage, "-o takes table, json or jsonl, not '\(text)'\(hint)")
    }

    /// The value of a flag that takes an endpoint.
    package func endpoint(_ name: String) throws(CommandError) -> Endpoint? {
        guard let text = text(name) else { return nil }
        guard let value = Endpoint(text) else {
            throw CommandError(
                .usage, "--\(name) takes an address such as 127.0.0.1:7401 or [::1]:7401, not '\(text)'")
        }
        return value
    }

    /// The claim ID in a required flag.
    package func claimID(_ flag: String = "claim") throws(CommandError) -> ClaimID {
        let text = try required(flag, advice: "leasehold get NAME --wide shows it")
        guard let claim = ClaimID(parsing: text) else {
            throw CommandError(.usage, "--\(flag) \(ClaimID.explainInvalid(text))")
        }
        return claim
    }

    /// The cluster's client endpoints: `--endpoints`, `LEASEHOLD_ENDPOINTS`, or those of `leasehold dev`.
    package func endpoints() throws(CommandError) -> [Endpoint] {
        if namedEndpoints == nil, let reason = ClientVariable.objectionToDefault() {
            throw CommandError(.usage, reason)
        }
        let (list, source) = namedEndpoints ?? (ClientVariable.defaultEndpoints, "the default")
        do throws(EndpointListError) { return try parseEndpoints(list) } catch {
            throw CommandError(.usage, "\(source): \(error)")
        }
    }

    /// Whether neither a flag nor a variable names nodes.
    var hasDefaultEndpoints: Bool { namedEndpoints == nil && text(Flag.nodes.name) == nil }

    /// The list of endpoints that the user gave, and where. Nil if the default applies.
    var namedEndpoints: (list: String, source: String)? {
        if let list = text("endpoints") { return (list, "--endpoints") }
        return ClientVariable.endpoints.value().map { ($0, ClientVariable.endpoints.rawValue) }
    }

    /// The timeout of a client command.
    package func timeout() throws(CommandError) -> Nanoseconds { try duration("timeout") ?? .seconds(10) }
}
