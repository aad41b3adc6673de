internal import LeaseholdBase
package import LeaseholdSystem

/// The layout of a development cluster: number of nodes, ports and directories.
package struct DevClusterLayout: Hashable, Sendable {
    /// The number of nodes.
    package let nodes: Int
    /// Client ports start at this plus 1, peer ports at this plus 101, HTTP ports at this plus 201.
    package var basePort: Int
    /// Contains a data directory for each node, named by its number.
    package let directory: String
    /// The folder of `leasehold cert create` with the certificates of the nodes. Nil: without TLS.
    package var certificates: String?
    /// The path of the audit logs, to which each node adds its number. Nil: no audit logs.
    package var auditPath: String?
    /// Whether the cluster serves a test: its files are small, and it ends with the process that has started it.
    package var isTemporary = false
    /// The wildcard address at which the nodes accept clients. Nil: only at loopback, like the peer ports.
    var listenHost: String?
    /// The value of `--http-host` for all nodes.
    var httpHosts: String?

    /// The host of all nodes, which therefore share one certificate.
    static var host: String { "127.0.0.1" }
    /// More nodes would bring no benefit.
    package static var nodesMax: Int { 9 }
    /// The highest base port that leaves room for all ports.
    package static var basePortMax: Int { 65_535 - 200 - nodesMax }

    package init(nodes: Int, basePort: Int, directory: String) {
        self.nodes = nodes
        self.basePort = basePort
        self.directory = directory
    }

    /// The numbers of the nodes. A node that loses its directory keeps its number, and gets another ID.
    package var ids: ClosedRange<Int> { 1...nodes }

    /// A node's client endpoint.
    package func clientEndpoint(_ id: Int) -> Endpoint {
        .internet(host: Self.host, port: UInt16(clamping: basePort + id))
    }
    /// A node's peer endpoint.
    package func peerEndpoint(_ id: Int) -> Endpoint {
        .internet(host: Self.host, port: UInt16(clamping: basePort + 100 + id))
    }
    /// A node's endpoint for HTTP clients.
    package func httpEndpoint(_ id: Int) -> Endpoint {
        .internet(host: Self.host, port: UInt16(clamping: basePort + 200 + id))
    }
    /// Where a node listens for connections to its client or HTTP endpoint.
    func listenEndpoint(for endpoint: Endpoint) -> Endpoint {
        .internet(host: listenHost ?? Self.host, port: endpoint.port)
    }
    /// A node's data directory.
    package func dataDirectory(_ id: Int) -> String { "\(directory)/\(id)" }
    /// A node's log file.
    package func logFile(_ id: Int) -> String { "\(directory)/\(id).log" }

    /// The client endpoints of all nodes, separated by commas.
    package var endpoints: String { ids.map { clientEndpoint($0).description }.joined(separator: ",") }

    /// Whether other machines can connect without TLS.
    var isUnprotected: Bool { listenHost != nil && certificates == nil }

    /// The arguments of `leasehold serve` for a node.
    package func serveArguments(_ id: Int) -> [String] {
        var words = [
            "serve", "--nodes", endpoints, "--node-name", clientEndpoint(id).description, "--data", dataDirectory(id),
            "--http-direct",
        ]
        if isTemporary { words += ["--snapshot-log", "1048576"] }
        if let certificates { words += ["--tls", "\(certificates)/node-\(Self.host)"] }
        if let auditPath { words += ["--audit", "\(auditPath).\(id)"] }
        if let httpHosts { words += ["--http-host", httpHosts] }
        if listenHost != nil {
            words += ["--listen-client", listenEndpoint(for: clientEndpoint(id)).description]
            words += ["--listen-http", listenEndpoint(for: httpEndpoint(id)).description]
        }
        return isUnprotected ? words + ["--insecure"] : words
    }

    /// The layout as it is saved with the data, so that the next start continues with the same cluster.
    package var record: String { "nodes=\(nodes)\nbase_port=\(basePort)\n" }

    /// Parses a saved layout; nil if it is invalid.
    package static func parseRecord(_ text: String, directory: String) -> DevClusterLayout? {
        var fields: [[UInt8]: Int] = [:]
        for line in text.fileLines {
            let parts = line.split(at: "=")
            if parts.count == 2 { fields[text: parts[0]] = Int(parts[1]) }
        }
        guard let nodes = fields[text: "nodes"], (1...nodesMax).contains(nodes),
            let basePort = fields[text: "base_port"],
            (0...basePortMax).contains(basePort)
        else { return nil }
        return DevClusterLayout(nodes: nodes, basePort: basePort, directory: directory)
    }
}
