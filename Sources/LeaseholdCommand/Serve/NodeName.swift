package import CommandLineToolkit
internal import LeaseholdBase
package import LeaseholdReplica
internal import LeaseholdSystem

/// A name in `--nodes`: the endpoint of a node. The peer port follows from its client port.
package struct NodeName: Hashable, Sendable, CustomStringConvertible {
    package let host: String
    package let port: UInt16
    private let httpPort: UInt16

    private static let defaultPort: UInt16 = Endpoint.defaultPort
    private static let peerOffset: UInt16 = 100
    private static let httpOffset: UInt16 = 200
    /// With brackets and a port, an address has at most 255 bytes.
    private static let maxHostBytes = 247

    package init(_ text: String, flag: String) throws(CommandError) {
        let text = text.asciiLowercased
        guard let name = NodeEndpoint(text), name.clientEndpoint.isAdvertisable,
            name.port <= UInt16.max - Self.httpOffset, name.host.utf8.count <= Self.maxHostBytes,
            !name.host.contains("%")
        else {
            throw CommandError(
                .usage, "--\(flag) takes names such as a.example, 10.0.0.1 or [fd00::1]:7401, not '\(text)'")
        }
        (host, port, httpPort) = (name.host, name.port, name.httpPort ?? name.port + Self.httpOffset)
    }

    package var description: String { port == Self.defaultPort && !host.contains(":") ? host : address(host) }

    package var node: DeclaredNode {
        DeclaredNode(peerAddress: address(host, offset: Self.peerOffset), clientAddress: address(host))
    }

    private func address(_ host: String, offset: UInt16 = 0) -> String {
        Endpoint.internet(host: host, port: port + offset).description
    }

    private var isNumeric: Bool { host.contains(":") || host.utf8.allSatisfy { $0.isDigit || $0 == UInt8(ascii: ".") } }

    /// The default listen addresses. A host name is not resolved, because Debian maps a machine's own to loopback.
    package var listenAddresses: [(flag: String, address: String)] {
        let isLoopback = ["localhost", "::1"].contains(host) || isNumeric && host.hasPrefix("127.")
        let listen = isLoopback ? host : isNumeric && !host.contains(":") ? "0.0.0.0" : "::"
        return [("client", port), ("peer", port + Self.peerOffset), ("http", httpPort)].map {
            ("listen-\($0)", Endpoint.internet(host: listen, port: $1).description)
        }
    }

    /// Parses the value of `--nodes`.
    package static func parseList(_ text: String) throws(CommandError) -> (names: [NodeName], list: NodeList) {
        var names: [NodeName] = []
        for entry in splitHostList(text) {
            guard !entry.contains(" ") else {
                throw CommandError(.usage, "--nodes needs commas between the names in '\(entry)'")
            }
            names.append(try NodeName(entry, flag: "nodes"))
        }
        guard let list = NodeList(names.map(\.node)) else {
            throw CommandError(.usage, "--nodes takes 1 to \(NodeList.maxCount) different names")
        }
        return (names, list)
    }

    /// The name of this machine in a list. A host name without a domain matches a name with any domain.
    /// - Parameter hasAddress: Whether an IP address belongs to this machine.
    package static func own(
        among names: [NodeName], hostName: String, hasAddress: (String) -> Bool
    ) throws(CommandError) -> NodeName? {
        let machine = hostName.asciiLowercased
        let exact = names.filter { $0.isNumeric ? hasAddress($0.host) : $0.host == machine || $0.host == "localhost" }
        let short = names.filter { $0.host.hasPrefix(machine + ".") || machine.hasPrefix($0.host + ".") }
        let found = exact.isEmpty ? short : exact
        guard found.count <= 1 else {
            throw CommandError(
                .usage,
                "several names in --nodes match this machine, \(hostName); give this node's name with --node-name")
        }
        return found.first
    }
}

extension Declaration {
    /// Set to 1 by `leasehold dev` and by tests, whose new nodes no other cluster declares.
    static var initializesAtOnceVariable: String { "LEASEHOLD_SERVE_INIT_AT_ONCE_FOR_TESTS" }
}

extension Flag {
    static let nodes = Flag.value("nodes", "A,B,C", "the names of all nodes")
    static let nodeName = Flag.value("node-name", "NAME", "this node's name (default: the machine's)")
}

extension Arguments {
    /// Reads `--nodes` and `--node-name`, and sets the flags that have defaults with them.
    /// - Parameter waiting: Whether to wait until the machine has one of the names.
    mutating func takeDeclaration(waiting: Bool = false) throws(CommandError) -> Declaration {
        let (names, list) = try NodeName.parseList(try required(Flag.nodes.name))
        let own = try findOwnName(among: names, waiting: waiting)
        for (flag, value) in own.listenAddresses + [("data", "/var/lib/leasehold")] where text(flag) == nil {
            setText(flag, to: value)
        }
        if text("listen-http") == "off" { setText("listen-http", to: nil) }
        var declaration = Declaration(own: own.node, list: list)
        if CurrentProcess.environment(Declaration.initializesAtOnceVariable) == "1" {
            declaration.initializationDelay = .zero
        }
        declaration.stopWait = try duration("stop-wait") ?? .zero
        guard declaration.stopWait <= .seconds(3_600) else { throw CommandError(.usage, "--stop-wait takes up to 1h") }
        return declaration
    }

    private func findOwnName(among names: [NodeName], waiting: Bool) throws(CommandError) -> NodeName {
        if let text = text(Flag.nodeName.name) {
            let name = try NodeName(text, flag: Flag.nodeName.name)
            // The list may have the HTTP port.
            guard NodeEndpoint(text)?.httpPort == nil else { return name }
            return names.first { $0.host == name.host && $0.port == name.port } ?? name
        }
        var wait = StartWait(self)
        while true {
            let hostName = CurrentProcess.hostName
            let own = try NodeName.own(among: names, hostName: hostName) {
                Endpoint.internet(host: $0, port: 0).isOwnAddress
            }
            if let own { return own }
            let message =
                "no name in --nodes matches this machine, \(hostName); set its host name or address, or give --node-name"
            guard waiting else { throw CommandError(.usage, message) }
            try wait.pause(because: CommandError(.usage, message))
        }
    }
}
