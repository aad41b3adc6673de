internal import CLeaseholdSystem
internal import LeaseholdBase

/// Why a listener could not be opened.
package enum ListenError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Another socket is bound to the address.
    case addressInUse(Endpoint)
    /// The endpoint has no address on this machine.
    case unresolvable(ResolutionError)
    case failed(Endpoint, SystemError)

    /// An error message that names the endpoint.
    package var description: String {
        switch self {
        case .addressInUse(let endpoint): "\(endpoint) is in use by another process"
        case .unresolvable(let error): "cannot listen at \(error)"
        case .failed(let endpoint, let error): "cannot listen at \(endpoint): \(error)"
        }
    }
}

/// A nonblocking socket that accepts connections.
package struct Listener: ~Copyable {
    let descriptor: FileDescriptor
    /// The endpoint, with the actual port if port zero was requested.
    package let endpoint: Endpoint

    private static var backlog: Int32 { Int32(OverloadDetector.longListenQueue) }

    package init(at endpoint: Endpoint) throws(ListenError) {
        let addresses: [SocketAddress]
        do { addresses = try endpoint.resolve() } catch { throw .unresolvable(error) }
        do {
            // If a name has several addresses, only the first one is used.
            self.init(descriptor: try Self.open(addresses[0]), endpoint: endpoint)
        } catch {
            throw error.code == .addressInUse ? .addressInUse(endpoint) : .failed(endpoint, error)
        }
    }

    private init(descriptor: consuming FileDescriptor, endpoint: Endpoint) {
        let port = UInt16(truncatingIfNeeded: max(leasehold_bound_port(descriptor.number), 0))
        self.descriptor = descriptor
        self.endpoint =
            switch endpoint {
            case .internet(let host, _): .internet(host: host, port: port)
            case .unixSocket: endpoint
            }
    }

    private static func open(_ address: SocketAddress) throws(SystemError) -> FileDescriptor {
        var raw = address.raw
        return FileDescriptor(owning: try syscall(.bind) { unsafe leasehold_listen(&raw, backlog) })
    }

    /// Returns the socket without closing it, and gives up ownership.
    consuming func release() -> Int32 { descriptor.release() }
}
