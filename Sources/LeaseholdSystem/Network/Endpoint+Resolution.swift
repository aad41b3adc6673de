internal import CLeaseholdSystem
internal import LeaseholdBase

/// A socket address in the form of the kernel.
struct SocketAddress: Sendable {
    var raw: leasehold_address

    /// Such as `10.0.0.1:7401` or `[::1]:7401`. Nil if it is no IP address.
    var text: String? {
        var (address, buffer) = (raw, [CChar](repeating: 0, count: 80))
        return unsafe leasehold_address_text(&address, &buffer, buffer.count) == 0 ? decodeCString(buffer) : nil
    }
}

/// Why an endpoint could not be resolved.
package struct ResolutionError: Error, Hashable, Sendable, CustomStringConvertible {
    package let endpoint: Endpoint
    /// The description by the system's resolver.
    package let reason: String
    /// Whether the name is reported to have no address. Otherwise it may have one.
    package var isNameMissing = false

    /// `db.example:7401: Name or service not known`.
    package var description: String { "\(endpoint): \(reason)" }
    /// A clause for the errors of clients.
    package var message: String { "the name \(printable(endpoint.host)) does not resolve: \(reason)" }
}

extension Endpoint {
    /// The address, if the endpoint needs no name resolution.
    var numericAddress: SocketAddress? {
        var address = leasehold_address()
        let result =
            switch self {
            case .internet(let host, let port): unsafe leasehold_address_numeric(host, port, &address)
            case .unixSocket(let path): unsafe leasehold_address_unix(path, &address)
            }
        return result == 0 ? SocketAddress(raw: address) : nil
    }

    /// Whether the endpoint needs name resolution, and so may have several addresses.
    package var isName: Bool { numericAddress == nil }

    /// Whether other machines can connect to this endpoint. Wildcard addresses (`0.0.0.0`, `[::]`) and port zero are
    /// only valid for listening. Names are not resolved.
    package var isAdvertisable: Bool {
        guard case .internet(_, let port) = self else { return true }
        guard port != 0, var address = numericAddress?.raw else { return port != 0 }
        return unsafe leasehold_address_is_any(&address) == 0
    }

    /// Whether this is a numeric address of this machine. With `ip_nonlocal_bind`, a successful bind does not prove that.
    package var isOwnAddress: Bool {
        guard var raw = numericAddress?.raw else { return false }
        return unsafe leasehold_address_is_local(&raw) == 1 || leasehold_address_is_assigned(&raw) == 1
    }

    /// Asks the name server to confirm a lookup that has found no such name. Blocks.
    ///
    /// A lookup returns the result of the last module in `nsswitch.conf`. With `files dns myhostname`, an outage of the
    /// name server therefore looks like a name that is gone.
    package func isConfirmedMissing() -> Bool { unsafe leasehold_name_is_missing(host) == 1 }

    /// Whether only this machine can connect to the endpoint. Resolves names, which may block.
    package func isLocal() throws(ResolutionError) -> Bool {
        for address in try resolve() {
            var raw = address.raw
            guard unsafe leasehold_address_is_local(&raw) != 0 else { return false }
        }
        return true
    }

    /// Resolves the endpoint. Returns the addresses in the order to try them. This may block for seconds, so never call
    /// it on the thread of an event loop.
    func resolve() throws(ResolutionError) -> [SocketAddress] {
        if let numericAddress { return [numericAddress] }
        guard case .internet(let host, let port) = self else {
            throw ResolutionError(endpoint: self, reason: "the path is not valid for a socket")
        }
        var found = [leasehold_address](repeating: leasehold_address(), count: Int(leasehold_addresses_max))
        var reason = [CChar](repeating: 0, count: 128)
        let count = unsafe leasehold_resolve(host, port, &found, Int32(found.count), &reason, reason.count)
        guard count > 0 else {
            throw ResolutionError(endpoint: self, reason: decodeCString(reason), isNameMissing: count == 0)
        }
        return found.prefix(Int(count)).map { SocketAddress(raw: $0) }
    }
}
