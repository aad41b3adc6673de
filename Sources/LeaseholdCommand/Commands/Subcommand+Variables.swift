internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdSystem

extension Subcommand {
    /// Throws if a variable resembles that of a missing setting. The default would apply, such as another cluster.
    func refuseMistypedVariables(given: Arguments) throws(CommandError) {
        let prefix = isServerSide ? "LEASEHOLD_SERVE_" : "LEASEHOLD_"
        let variables =
            isServerSide
            ? (Self.serve.flags + Self.gateway.flags).map(\.variable) : ClientVariable.allCases.map(\.rawValue)
        let known = variables.compactMap { $0.removingPrefix(prefix) }
        let present = CurrentProcess.environmentNames.filter { CurrentProcess.environment($0) != "" }
            .compactMap { $0.removingPrefix(prefix) }
        // The search takes quadratic time, and no name is that long.
        for word in present where !known.contains(word) && word.utf8.count <= 64 {
            // Kubernetes sets NAME_PORT, NAME_SERVICE_HOST and others for each service.
            if word.split(at: "_").contains(where: { $0 == "PORT" || $0 == "SERVICE" }) { continue }
            guard let match = closestMatch(to: word, among: known), !present.contains(match) else { continue }
            let flag = match.asciiLowercased.replacingEach("_", with: "-")
            guard flags.contains(where: { $0.name == flag }), given.text(flag) == nil, !given.has(flag) else {
                continue
            }
            throw CommandError(.usage, "unknown variable \(prefix)\(word); did you mean \(prefix)\(match)?")
        }
    }
}
