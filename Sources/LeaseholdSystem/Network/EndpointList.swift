internal import LeaseholdBase

/// A node as people name it: `HOST[:PORT[:HTTP_PORT]]`, with an IPv6 address in brackets.
package struct NodeEndpoint: Hashable, Sendable {
    package let host: String
    /// The client port.
    package let port: UInt16
    /// Nil if the text has none.
    package let httpPort: UInt16?

    /// Returns nil if the text is invalid. A number alone is no host.
    package init?(_ text: String) {
        let ports: String?
        if let bracketed = text.removingPrefix("[") {
            host = bracketed.prefix(before: "]")
            guard host.contains(":"), host.isAlphanumeric(or: ".-_:%") else { return nil }
            ports = bracketed.removingPrefix(host + "]")
        } else {
            host = text.prefix(before: ":")
            guard host.isAlphanumeric(or: ".-_"), !host.utf8.allSatisfy(\.isDigit), host != "unix" else { return nil }
            ports = text.removingPrefix(host)
        }
        guard host.utf8.count <= 253, let ports, ports.isEmpty || ports.hasPrefix(":") else { return nil }
        var numbers: [UInt16] = []
        for digits in ports.split(at: ":", omittingEmptySubsequences: false).dropFirst() {
            guard numbers.count < 2, digits.utf8.allSatisfy(\.isDigit), !digits.hasPrefix("0"),
                let number = UInt16(digits)
            else { return nil }
            numbers.append(number)
        }
        (port, httpPort) = (numbers.first ?? Endpoint.defaultPort, numbers.dropFirst().first)
    }

    /// Where clients of the native protocol connect.
    package var clientEndpoint: Endpoint { .internet(host: host, port: port) }
}

/// Why a client of the native protocol cannot use a list of endpoints.
package enum EndpointListError: Error, Hashable, Sendable, CustomStringConvertible {
    case invalid(entry: String)
    /// The list has nothing but URLs.
    case noNode

    package var description: String {
        switch self {
        case .invalid(let entry):
            "invalid endpoint '\(entry)': use HOST[:PORT[:HTTP_PORT]], such as a.example, 10.0.0.1:7401 or [::1]"
        case .noNode:
            "no endpoint names a node: add one as HOST[:PORT]; a URL is only for clients that speak HTTP"
        }
    }
}

/// Returns the entries of a comma-separated list of hosts, without the white space around them. Empty entries are kept,
/// so that the caller refuses them: in a script, they are usually unset variables.
package func splitHostList(_ text: String) -> [String] {
    text.split(at: ",", omittingEmptySubsequences: false).map { entry in
        String(decoding: entry.utf8.drop { $0 <= 0x20 }.reversed().drop { $0 <= 0x20 }.reversed(), as: UTF8.self)
    }
}

/// Returns the client ports and the sockets in a comma-separated list of endpoints. Skips its URLs.
///
/// All libraries read the same lists. `Tools/clients/endpoints.json` has their test vectors.
package func parseEndpoints(_ text: String) throws(EndpointListError) -> [Endpoint] {
    var list: [Endpoint] = []
    for entry in splitHostList(text) {
        if ["http://", "https://"].contains(where: { entry.asciiLowercased.hasPrefix($0) }) { continue }
        guard let endpoint = entry.hasPrefix("unix:") ? Endpoint(entry) : NodeEndpoint(entry)?.clientEndpoint else {
            // A password may precede the host.
            throw .invalid(entry: entry.split(atLast: "@").map { "…@" + $0.after } ?? entry)
        }
        list.append(endpoint)
    }
    guard !list.isEmpty else { throw .noNode }
    return list
}
