package import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdReplica
internal import LeaseholdServer
internal import LeaseholdSystem

/// Runs the command lines of `leasehold`.
package struct Dispatcher: Sendable {
    package static let version = "0.4.0"

    private let program: Program

    package init(groups: [CommandGroup] = CommandGroup.all) {
        program = Program(
            name: "leasehold", summary: "Leasehold: a replicated lease store with fencing tokens.",
            example: "leasehold dev", commonFlags: Flag.common, groups: groups, everyday: Subcommand.everyday)
    }

    /// Runs a command line.
    /// - Parameter raw: The original bytes of the arguments, which may not be valid UTF-8.
    /// - Returns: The exit status. A command that a signal has ended does not return.
    package func run(_ line: [String], raw: [[UInt8]] = []) -> Int32 {
        // Errors in the command line itself are already reported in this format.
        let output = Output(format: Self.formatOfErrors(line) ?? .table)
        // If the line cannot be parsed, its first plain word is probably the command.
        var name = line.first { !$0.hasPrefix("-") && OutputFormat(rawValue: $0) == nil }
        // The configuration file of a server can change this once it has been read.
        var logFormat = Self.formatOfErrors(line) ?? Self.logFormatOfEnvironment ?? .table
        do throws(CommandError) {
            switch try parse(line, raw: raw) {
            case .show(let text):
                try output.write(text)
                return 0
            case .run(let command, let given):
                name = command.name
                if Self.isServer(name) { EventLogWriter.writesJSON = logFormat != .table }
                try command.refuseMistypedPaths(given: given)
                try command.refuseMistypedVariables(given: given)
                if command.isServerSide { Self.dropClientVariables() }
                try Self.startWatchdog(for: command)
                defer { EventLogWriter.flush() }
                let configured = try ConfiguredFlags(of: command, given: given)
                let arguments = try arguments(of: line, adding: configured.words) ?? given
                logFormat = arguments.output.format
                if Self.isServer(name) { EventLogWriter.writesJSON = logFormat != .table }
                do throws(CommandError) {
                    try Self.useCertificates(of: command, arguments)
                    return try Self.perform(command, arguments)
                } catch { throw configured.addingOrigins(to: error) }
            }
        } catch {
            if name == Subcommand.crontab.name { Subcommand.writeRefusedCrontab() }
            if Self.isServer(name), logFormat != .table { Self.logAsJSON(error) } else { output.write(error) }
            if let signal = error.signal { CurrentProcess.end(bySignal: signal) }
            return error.exitStatus
        }
    }

    private static func isServer(_ name: String?) -> Bool {
        name == Subcommand.serve.name || name == Subcommand.gateway.name
    }

    /// Writes the error that ends a server as one more event, so that a log collector can parse every line.
    private static func logAsJSON(_ error: CommandError) {
        EventLogWriter.writesJSON = true
        let line = LogLine(.error, "fatal", error.message)
        StandardStream.error.write(EventLogWriter.text(of: line, details: error.members))
    }

    /// A server shares code with clients, and may be started in the shell of one.
    private static func dropClientVariables() {
        for variable in ClientVariable.allCases { CurrentProcess.setEnvironment(variable.rawValue, "") }
        guard let directory = CurrentProcess.environment(Subcommand.serverOpenSSLVariable) else { return }
        CurrentProcess.setEnvironment(ClientVariable.openSSL.rawValue, directory)
    }

    /// Before a server reads its first file.
    private static func startWatchdog(for command: Subcommand) throws(CommandError) {
        guard isServer(command.name) else { return }
        do throws(SystemError) { try FileWatchdog.start() } catch { throw CommandError(error) }
    }

    /// The arguments of a command line with further flags. Nil if there are none.
    private func arguments(of line: [String], adding flags: [String]) throws(CommandError) -> Arguments? {
        guard !flags.isEmpty, case .run(_, let arguments) = try program.parse(flags + line) else { return nil }
        return arguments
    }

    private static func useCertificates(of command: Subcommand, _ arguments: Arguments) throws(CommandError) {
        // The command dev creates the certificates that its flag names.
        if command.name != Subcommand.dev.name, command.flags.contains(where: { $0.name == "tls" }) {
            try useCertificate(arguments)
        }
        try useCredential(arguments, isAllowed: command.flags.contains { $0.name == Flag.credentialFile.name })
    }

    /// Runs a command. If no node answers at the default addresses, the error says how to name others.
    private static func perform(_ command: Subcommand, _ arguments: Arguments) throws(CommandError) -> Int32 {
        do throws(CommandError) { return try command.action(arguments) } catch {
            guard error.code == .unreachable, error.signal == nil,
                command.flags.contains(where: { $0.name == "endpoints" }),
                arguments.hasDefaultEndpoints, !error.message.hasSuffix(ClientVariable.endpoints.rawValue)
            else { throw error }
            let advice = "if you do not use leasehold dev, name your nodes with --endpoints or LEASEHOLD_ENDPOINTS"
            throw CommandError(error.code, "\(error.message); \(advice)", details: error.details)
        }
    }

    /// Parses a command line.
    package func parse(_ line: [String], raw: [[UInt8]] = []) throws(CommandError) -> Program.Action {
        let action = try program.parse(line, raw: raw)
        guard case .run(let command, let arguments) = action else { return action }
        try arguments.validateOutputFormat()
        // An empty name matches any lease that the claim holds. In a script it is usually an unset variable.
        for (parameter, word) in zip(command.parameters, arguments.positionals)
        where parameter.name == "NAME" && word.isEmpty {
            throw CommandError(.nameInvalid, "NAME is empty; is a variable unset? \(program.usage(of: command))")
        }
        return action
    }

    /// Makes `--tls` the identity of this process, and reports problems with it before anything else happens.
    private static func useCertificate(_ arguments: Arguments) throws(CommandError) {
        if let folder = arguments.text("tls") {
            guard !folder.isEmpty else { throw CommandError(.usage, "--tls needs a directory") }
            CurrentProcess.setEnvironment(DialCertificates.variable, folder)
        }
        do throws(TLSError) {
            _ = try FileWatchdog.watch(.certificates, at: DialCertificates.folder, DialCertificates.ofEnvironment)
        } catch { throw CommandError(error) }
    }

    /// Makes `--credential-file` the identity of this process. Other commands, such as `serve`, never use a credential.
    private static func useCredential(_ arguments: Arguments, isAllowed: Bool) throws(CommandError) {
        guard isAllowed else {
            if CredentialFile.path != nil { CurrentProcess.setEnvironment(CredentialFile.variable, "") }
            return
        }
        if let path = arguments.text(Flag.credentialFile.name) {
            guard !path.isEmpty else { throw CommandError(.usage, "--credential-file needs a file") }
            CurrentProcess.setEnvironment(CredentialFile.variable, path)
        }
        do throws(TLSError) { _ = try CredentialFile.ofEnvironment() } catch { throw CommandError(error) }
    }

    private static var logFormatOfEnvironment: OutputFormat? {
        CurrentProcess.environment(Flag.output.variable).flatMap(OutputFormat.init)
    }

    /// Nil if the command line names no format.
    private static func formatOfErrors(_ line: [String]) -> OutputFormat? {
        for (index, word) in line.enumerated() {
            if word == "--" { break }
            for prefix in ["-o=", "--output="] {
                if let name = word.removingPrefix(prefix) { return OutputFormat(rawValue: name) ?? .table }
            }
            if word == "-o" || word == "--output", index + 1 < line.count {
                return OutputFormat(rawValue: line[index + 1]) ?? .table
            }
        }
        return nil
    }
}
