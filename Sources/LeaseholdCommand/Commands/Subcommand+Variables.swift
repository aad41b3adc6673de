internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdReplica
internal import LeaseholdSystem

extension Subcommand {
    /// The directory from which a server loads OpenSSL.
    static var serverOpenSSLVariable: String { "LEASEHOLD_SERVE_OPENSSL" }

    /// Throws if a variable would be ignored by mistake. A default would apply, such as another cluster or directory.
    func refuseMistypedVariables(given: Arguments) throws(CommandError) {
        if isServerSide { try refuseUnknownServerVariables() } else { try refuseMistypedClientVariables(given: given) }
    }

    private func refuseUnknownServerVariables() throws(CommandError) {
        let prefix = "LEASEHOLD_SERVE_"
        let variables =
            (Self.serve.configurableFlags + Self.gateway.flags).map(\.variable) + [Self.serverOpenSSLVariable]
        let known = variables.compactMap { $0.removingPrefix(prefix) }
        for word in Self.presentVariables(after: prefix) where !known.contains(word) {
            let variable = prefix + word
            if variable == Declaration.initializesAtOnceVariable || Self.isSetByKubernetes(variable) { continue }
            let match = Self.match(for: word, among: known) ?? known.first { word.hasPrefix($0 + "_") }
            var message = "unknown variable \(variable); "
            message += match.map { "did you mean \(prefix)\($0)?" } ?? "the names are those of the flags."
            if name == Self.serve.name || name == Self.backupRestore.name {
                message +=
                    " A node that has run with this variable has ignored it, and has stored its data in the directory of "
                    + "--data, by default /var/lib/leasehold"
            }
            throw CommandError(.usage, message.removingSuffix(".") ?? message)
        }
    }

    /// A client shares its prefix with other programs, so it refuses only what resembles a missing setting.
    private func refuseMistypedClientVariables(given: Arguments) throws(CommandError) {
        let prefix = "LEASEHOLD_"
        let known = ClientVariable.allCases.compactMap { $0.rawValue.removingPrefix(prefix) }
        let present = Self.presentVariables(after: prefix)
        for word in present where !known.contains(word) && !Self.isSetByKubernetes(prefix + word) {
            guard let match = Self.match(for: word, among: known), !present.contains(match) else { continue }
            let flag = match.asciiLowercased.replacingEach("_", with: "-")
            guard flags.contains(where: { $0.name == flag }), given.text(flag) == nil, !given.has(flag) else {
                continue
            }
            throw CommandError(.usage, "unknown variable \(prefix)\(word); did you mean \(prefix)\(match)?")
        }
    }

    /// The names of the variables that are not empty, without their prefix.
    private static func presentVariables(after prefix: String) -> [String] {
        CurrentProcess.environmentNames.filter { CurrentProcess.environment($0) != "" }
            .compactMap { $0.removingPrefix(prefix) }
    }

    private static func match(for word: String, among known: [String]) -> String? {
        // The search takes quadratic time, and no name is that long.
        word.utf8.count > 64 ? nil : closestMatch(to: word, among: known)
    }

    /// For each Service, Kubernetes sets `NAME_SERVICE_…`, `NAME_PORT_7401_…`, and `NAME_PORT` with a URL.
    private static func isSetByKubernetes(_ variable: String) -> Bool {
        let isLink = variable.hasSuffix("_PORT") && CurrentProcess.environment(variable)?.contains("://") == true
        return isLink || variable.contains("_SERVICE_") || variable.contains("_PORT_")
    }
}
