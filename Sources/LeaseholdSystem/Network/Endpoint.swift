internal import LeaseholdBase

/// An address to listen at or connect to: `host:port`, `[v6]:port` or `unix:path`. A host name is resolved for each
/// connection.
package enum Endpoint: Hashable, Sendable, CustomStringConvertible {
    /// A host name or numeric address, and a port.
    case internet(host: String, port: UInt16)
    /// The path of a Unix domain socket.
    case unixSocket(path: String)

    /// Parses the text form. Returns nil if it is invalid.
    package init?(_ text: String) {
        if let path = text.removingPrefix("unix:") {
            // The path and its terminating null must fit into the 108 bytes of a socket address.
            guard !path.isEmpty, path.utf8.count < 108, !path.utf8.contains(0) else { return nil }
            self = .unixSocket(path: path)
            return
        }
        guard let (name, digits) = text.split(atLast: ":"), digits.utf8.allSatisfy(\.isDigit), let port = UInt16(digits)
        else { return nil }
        var host = name
        if let bracketed = name.removingPrefix("[") {
            guard let address = bracketed.removingSuffix("]"), address.contains(":") else { return nil }
            host = address
        } else if host.utf8.contains(where: ":[]".utf8.contains) {
            // An IPv6 address without brackets is ambiguous: its last part could be the port.
            return nil
        }
        guard !host.isEmpty, host.utf8.count <= 253, host.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7F && $0 != 0x2F })
        else { return nil }
        self = .internet(host: host, port: port)
    }

    /// The port at which nodes serve clients, unless they are configured otherwise.
    package static var defaultPort: UInt16 { 7_401 }

    package var description: String {
        switch self {
        case .internet(let host, let port): host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
        case .unixSocket(let path): "unix:\(path)"
        }
    }

    /// The host name or IP address that a certificate must be for.
    var host: String {
        switch self {
        case .internet(let host, _): host
        case .unixSocket: "localhost"
        }
    }

    /// The port, or zero for a Unix domain socket.
    package var port: UInt16 {
        switch self {
        case .internet(_, let port): port
        case .unixSocket: 0
        }
    }
}
