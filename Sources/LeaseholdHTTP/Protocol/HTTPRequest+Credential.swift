internal import LeaseholdBase
internal import LeaseholdWire

extension HTTPRequest {
    /// The secret in `Authorization: Bearer` or `X-Consul-Token`. Nil if the request has neither field.
    /// - Throws: 401 for a value that cannot be a credential, 400 for two different ones.
    package func credential() throws(HTTPError) -> [UInt8]? {
        var secret = value(of: "x-consul-token").map { Array($0.utf8) }
        if let field = value(of: "authorization")?.utf8 {
            let scheme = "bearer ".utf8
            guard field.lazy.map(\.asciiLowercased).starts(with: scheme) else { throw Self.notACredential }
            let credential = Array(field.dropFirst(scheme.count).drop { $0 == UInt8(ascii: " ") })
            guard secret == nil || secret == credential else {
                throw .usage("the request has two different credentials")
            }
            secret = credential
        }
        guard let secret else { return nil }
        guard (1...WireLimits.proofBytes).contains(secret.count), secret.allSatisfy({ $0 > 0x20 && $0 < 0x7F })
        else { throw Self.notACredential }
        return secret
    }

    private static var notACredential: HTTPError {
        .unauthenticated("the header contains no credential: send 'Authorization: Bearer SECRET' once")
    }
}
