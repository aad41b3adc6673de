package import LeaseholdBase

package enum AuthenticationMethod: UInt8, Hashable, Sendable {
    /// No proof. The client's certificate decides, if it has one.
    case none = 0
    /// The proof is a credential. It takes precedence over a certificate.
    case credential = 1
    /// A node of the cluster acts for an identity that it has verified. The proof is the name of that identity.
    /// Requires the certificate of that node.
    case member = 2
}

/// What identifies a client instead of the certificate of its connection.
package enum IdentityProof: Hashable, Sendable {
    /// The secret of a credential.
    case credential([UInt8])
    /// An identity that this node of the cluster has verified.
    case verifiedByMember(Identity)
}

/// A client's first frame. With a proof, the client sends nothing more until it has received the ``ServerHello``.
package struct ClientHello: Hashable, Sendable {
    package var protocols: ProtocolRange
    /// The cluster that the client expects. Uninitialized to accept any.
    package var cluster: ClusterID
    /// Identifies this run of the client.
    package var instance: ClientInstance
    /// The authentication method. Nil if this build does not know it (``ConnectionErrorCode/authentication``).
    package var authentication: AuthenticationMethod?
    /// A secret for the authentication, at most ``WireLimits/proofBytes``.
    package var proofBytes: [UInt8]

    package init(
        protocols: ProtocolRange = .current, cluster: ClusterID = .uninitialized,
        instance: ClientInstance, authentication: AuthenticationMethod = .none, proofBytes: [UInt8] = []
    ) {
        self.protocols = protocols
        self.cluster = cluster
        self.instance = instance
        self.authentication = authentication
        self.proofBytes = proofBytes
    }

    /// The hello of a client that identifies itself with a proof, if it has one.
    package init(cluster: ClusterID = .uninitialized, instance: ClientInstance, proof: IdentityProof?) {
        self.init(cluster: cluster, instance: instance)
        switch proof {
        case .credential(let secret): (authentication, proofBytes) = (.credential, secret)
        case .verifiedByMember(let identity): (authentication, proofBytes) = (.member, identity.bytes)
        case nil: break
        }
    }

    package func encodeFrame(into bytes: inout [UInt8]) {
        let start = FrameWriter.begin(.clientHello, in: &bytes)
        protocols.encode(into: &bytes)
        bytes.append(cluster: cluster)
        bytes.append(uint64: instance.rawValue)
        bytes.append((authentication ?? .none).rawValue)
        let proofBytes = proofBytes.prefix(WireLimits.proofBytes)
        bytes.append(uint16: UInt16(proofBytes.count))
        bytes.append(contentsOf: proofBytes)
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
        guard count <= WireLimits.proofBytes else { throw .invalid }
        proofBytes = []
        proofBytes.append(bytes: try reader.slice(count))
        try reader.skipOptionalFields()
        try reader.expectEnd()
    }
}
