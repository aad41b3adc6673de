internal import LeaseholdBase

/// Protects a cluster from web pages in the browser of a person who can reach it.
///
/// On loopback a browser needs no login, and it adds client certificates by itself. So any page could send requests in the
/// name of its visitor.
package struct HTTPOriginPolicy: Sendable {
    /// Whether clients connect with TLS. Then the browser has checked the name of the server.
    package let isEncrypted: Bool
    /// The host names of this server, in their canonical form. IP addresses and `localhost` are always known.
    package let knownHosts: [String]
    /// The one other origin whose pages may send requests with a credential, in lower case.
    package let trustedOrigin: String?

    package init(isEncrypted: Bool, knownHosts: [String], trustedOrigin: String? = nil) {
        self.trustedOrigin = trustedOrigin.map(\.asciiLowercased)
        self.isEncrypted = isEncrypted
        self.knownHosts = knownHosts.map(\.canonicalHostName)
    }

    /// The other origin that may read the response to a request (CORS), if any.
    ///
    /// A request needs a credential, because a browser never adds one by itself. Its preflight cannot have one.
    package func allowedOrigin(of request: HTTPRequest) -> String? {
        guard let trustedOrigin, request.value(of: "origin") == trustedOrigin else { return nil }
        return request.method == .options || Self.hasCredential(request) ? trustedOrigin : nil
    }

    private static func hasCredential(_ request: HTTPRequest) -> Bool { (try? request.credential()) != nil }

    /// Returns why a request is refused; nil if it is not.
    package func refusal(of request: HTTPRequest) -> HTTPError? {
        let host = request.value(of: "host").map(\.asciiLowercased)
        if !isEncrypted, let host, !isKnown(host), !Self.hasCredential(request) {
            // A page can point a name of its own at this server, and would then count as the same origin.
            return HTTPError(
                .hostUnknown,
                "this server does not know the host name in the request; use its IP address, or start it with --http-host"
            )
        }
        guard !request.method.isSafe, allowedOrigin(of: request) == nil else { return nil }
        if let site = request.value(of: "sec-fetch-site") {
            return site == "same-origin" || site == "none" ? nil : Self.crossOrigin
        }
        guard let origin = request.value(of: "origin").map(\.asciiLowercased) else { return nil }
        return host != nil && (origin == "http://\(host ?? "")" || origin == "https://\(host ?? "")")
            ? nil : Self.crossOrigin
    }

    private static var crossOrigin: HTTPError {
        HTTPError(.denied, "a page of another site cannot change leases")
    }

    private func isKnown(_ host: String) -> Bool {
        if host.hasPrefix("[") { return true }
        let name = host.prefix(before: ":").canonicalHostName
        return name == "localhost" || knownHosts.contains(name) || Self.isIPv4(name)
    }

    private static func isIPv4(_ name: String) -> Bool {
        let parts = name.split(at: ".", omittingEmptySubsequences: false)
        return parts.count == 4
            && parts.allSatisfy { part in
                part.utf8.allSatisfy { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) } && UInt8(part) != nil
            }
    }
}
