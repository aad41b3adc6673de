internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdReplica
internal import LeaseholdServer
internal import LeaseholdSystem

/// Reads the configuration file of a running node: for its list of nodes, and for mistakes that would fail its next start.
struct ConfigurationReader: Sendable {
    let path: String
    private let ownName: String
    private let last = Monitor<(text: String, reading: NodeListWatch.Reading)?>(nil)

    /// Nil if the node has no such file.
    init?(_ arguments: Arguments, _ declaration: Declaration) {
        guard let path = arguments.text(Flag.config.name) ?? CurrentProcess.environment(Flag.config.variable),
            !path.isEmpty
        else { return nil }
        (self.path, ownName) = (path, declaration.own.clientAddress)
    }

    /// Blocks.
    func read() -> NodeListWatch.Reading {
        do throws(CommandError) {
            let text = try ConfiguredFlags.text(at: path, .repeatedly)
            if let known = last.withLock({ $0 }), known.text == text { return known.reading }
            let reading = NodeListWatch.Reading.list(try list(in: text))
            last.withLock { $0 = (text, reading) }
            return reading
        } catch { return .invalid(error.message) }
    }

    private func list(in text: String) throws(CommandError) -> NodeList {
        func parse(adding words: [String]) throws(CommandError) -> Arguments {
            let line = CurrentProcess.arguments.dropFirst().map { String(decoding: $0, as: UTF8.self) }
            guard case .run(_, let arguments) = try Dispatcher().parse(words + line) else {
                throw CommandError(.usage, "\(path) does not describe a node")
            }
            return arguments
        }
        let configured = try ConfiguredFlags(
            Subcommand.serve.configurableFlags, given: try parse(adding: []), environment: CurrentProcess.environment
        ) { _ in text }
        do throws(CommandError) {
            var arguments = try parse(adding: configured.words)
            // A node that is being removed is no longer in the list.
            arguments.setText(Flag.nodeName.name, to: arguments.text(Flag.nodeName.name) ?? ownName)
            let declaration = try arguments.takeDeclaration()
            let configuration = try Subcommand.configuration(arguments, declaration)
            _ = try BackupThread(arguments, for: configuration)
            _ = try Subcommand.httpConfiguration(for: configuration, arguments)
            return declaration.list
        } catch { throw configured.addingOrigins(to: error) }
    }
}
