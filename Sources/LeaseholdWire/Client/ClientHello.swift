package import LeaseholdBase

package enum AuthenticationMethod: UInt8, Hashable, Sendable {
    /// No credentials. The client's certificate decides, if it has one.
    case none = 0
    /// The credentials are a bearer token. It takes precedence over a certificate.
    case bearerToken = 1
    /// A node of the cluster acts for a principal that it has verified. The credentials are the name of that principal.
    /// Requires the certificate of that node.
    case member = 2
}

/// What identifies a client instead of the certificate of its connection.
package enum ClientCredential: Hashable, Sendable {
    /// The secret of a bearer token.
    case bearerToken([UInt8])
    /// A principal that this node of the cluster has verified.
    case verifiedByMember(Principal)
}

/// A client's first frame. With credentials, the client sends nothing more until it has received the ``ServerHello``.
package struct ClientHello: Hashable, Sendable {
    package var protocols: ProtocolRange
    /// The cluster that the client expects. Uninitialized to accept any.
    package var cluster: ClusterID
    /// Identifies this run of the client.
    package var instance: ClientInstance
    /// The authentication method. Nil if this build does not know it (``ConnectionErrorCode/authentication``).
    package var authentication: AuthenticationMethod?
    /// A secret for the authentication, at most ``WireLimits/credentialBytes``.
    package var credentials: [UInt8]

    package init(
        protocols: ProtocolRange = .current, cluster: ClusterID = .uninitialized,
        instance: ClientInstance, authentication: AuthenticationMethod = .none, credentials: [UInt8] = []
    ) {
        self.protocols = protocols
        self.cluster = cluster
        self.instance = instance
        self.authentication = authentication
        self.credentials = credentials
    }

    /// The hello of a client that identifies itself with a credential, if it has one.
    package init(cluster: ClusterID = .uninitialized, instance: ClientInstance, credential: ClientCredential?) {
        self.init(cluster: cluster, instance: instance)
        switch credential {
        case .bearerToken(let secret): (authentication, credentials) = (.bearerToken, secret)
        case .verifiedByMember(let principal): (authentication, credentials) = (.member, principal.bytes)
        case nil: break
        }
    }

    package func encodeFrame(into bytes: inout [UInt8]) {
        let start = FrameWriter.begin(.clientHello, in: &bytes)
        protocols.encode(into: &bytes)
        bytes.append(cluster: cluster)
        bytes.append(uint64: instance.rawValue)
        bytes.append((authentication ?? .none).rawValue)
        let credentials = credentials.prefix(WireLimits.credentialBytes)
        bytes.append(uint16: UInt16(credentials.count))
        bytes.append(contentsOf: credentials)
        bytes.appendNoOptionalFields()
        FrameWriter.finish(at: start, in: &bytes)
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        protocols = try ProtocolRange(decoding: &reader)
        cluster = try reader.cluster()
        instance = ClientInstance(try reader.uint64())
        authentication = AuthenticationMethod(rawValue: try reader.byte())
        let count = Int(try reader.uint16())
        guard count <= WireLimits.credentialBytes else { throw .invalid }
        credentials = []
        credentials.append(bytes: try reader.slice(count))
        try reader.skipOptionalFields()
        try reader.expectEnd()
    }
}
