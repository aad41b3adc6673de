internal import LeaseholdBase

/// The parameters in the target of a request.
struct HTTPQuery {
    /// The names and values, in the order of the request.
    let pairs: [(name: String, value: String)]

    /// Decodes the query. Refuses one that contains a secret, because it ends up in logs and in the history of
    /// browsers.
    init(_ request: HTTPRequest) throws(HTTPError) {
        guard let pairs = parseQuery(request.query) else {
            throw .usage("the query cannot be decoded, or has more than \(HTTPLimits.parameters) parameters")
        }
        // An empty value is no secret, and Consul accepts it.
        guard !pairs.contains(where: { ($0.name == "token" || $0.name == "access_token") && !$0.value.isEmpty }) else {
            throw .usage(
                "the URL contains a secret, which may already be in a log: revoke it, and send the next one in the field "
                    + "Authorization")
        }
        self.pairs = pairs
    }

    /// The first value of a parameter.
    subscript(name: String) -> String? { pairs.first { $0.name == name }?.value }

    /// The value of a parameter that takes a number without a sign. Nil if it is missing or empty.
    func number(_ name: String) throws(HTTPError) -> UInt64? {
        guard let text = self[name], !text.isEmpty else { return nil }
        guard let number = UInt64(text) else { throw .usage("'\(name)' takes a whole number, not '\(text)'") }
        return number
    }
}

extension HTTPRequest {
    /// Whether a proxy has marked the request as forwarded. Many proxies do not.
    var isForwarded: Bool {
        ["via", "forwarded", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-real-ip"].contains {
            count(of: $0) > 0
        }
    }

    var hasEscapesInPath: Bool { !pathBytes.allSatisfy { $0 != UInt8(ascii: "%") } }

    /// The decoded parts of the path. No route has more than eight, so the rest is one part.
    func pathComponents() throws(HTTPError) -> [String] {
        guard hasEscapesInPath else { return String(bytes: pathBytes).split(at: "/", maxSplits: 8) }
        var components: [String] = []
        for part in path.split(separator: UInt8(ascii: "/"), maxSplits: 8) {
            guard let text = percentDecode(part) else { throw .usage("the path cannot be decoded") }
            components.append(text)
        }
        return components
    }
}
