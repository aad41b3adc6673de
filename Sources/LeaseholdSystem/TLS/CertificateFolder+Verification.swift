package import LeaseholdBase

/// Verifies the certificate of a folder before it is used.
///
/// Each check is a handshake in memory, so it cannot differ from what the other side of a real connection does. It takes a
/// few milliseconds. Each returns the validity of the certificate in the chain that expires first.
extension CertificateFolder {
    /// The most CAs that a node or a gateway trusts.
    private static var maxServerAuthorities: Int { 64 }

    /// Verifies that a server can use `ca.crt`. Each CA in it can identify clients, so a system's bundle is a mistake.
    package func verifyAuthorityCount() throws(TLSError) {
        try TLSLibrary.load()
        let count = try Certificate.parse(authorities, path: "\(path)/\(Self.authoritiesName)").count
        guard count > Self.maxServerAuthorities else { return }
        throw error(
            in: Self.authoritiesName,
            "it contains \(count) certificates, and a server accepts at most \(Self.maxServerAuthorities); keep only the "
                + "CAs that sign the certificates of nodes and clients")
    }

    /// Verifies the certificate as other nodes and clients with the same `ca.crt` will, in both directions.
    package func verify(asNode node: ExpectedNode) throws(TLSError) -> CertificateValidity {
        let dialing = try TLSContext(self, .dialing, .peer)
        guard dialing.trustsLeaseholdAuthority else {
            throw error(
                in: Self.authoritiesName,
                "it contains no CA with the URI \(Certificate.authorityURI), which can identify nodes; add the certificate "
                    + "of the CA that signs them, even if it is an intermediate, or use leasehold cert create")
        }
        if let own = dialing.certificate {
            let names = own.uris.compactMap { String(decoding: $0, as: UTF8.self).removingPrefix("leasehold:") }
            let identities = names.compactMap { Identity($0) }
            guard identities.contains(where: node.isIdentified) else {
                let uris = [
                    node.id.map { "node/\($0)" }, node.peerAddress.flatMap { Identity(nodeAt: $0)?.description },
                    "node",
                ]
                throw error(
                    in: Self.certificatesName,
                    "it is the certificate of \(identities.first?.description ?? own.subject), and this is \(node); it needs the URI "
                        + uris.compactMap { $0.map { "leasehold:\($0)" } }.joined(separator: " or "))
            }
        }
        let (client, server) = try handshake(dialing, try TLSContext(self, .accepting, .peer), by: "other nodes")
        guard client.refusalOfNode(node, at: "") == nil else {
            throw refusal(
                by: "other nodes",
                "a CA that is itself in ca.crt, and has the URI \(Certificate.authorityURI), must sign it directly, with "
                    + "exactly one leasehold: URI")
        }
        return try validity(ofClientAt: server, by: "other nodes")
    }

    /// Verifies the certificate of a client as nodes with the same `ca.crt` will.
    package func verifyAsClient() throws(TLSError) -> CertificateValidity {
        // The certificate may not be allowed for servers, so another one plays the node.
        let node = try CertificateRequest(role: .server, uri: nil, commonName: "node", lifetime: .seconds(3_600))
            .issue()
        let folder = CertificateFolder(
            path: path, authorities: authorities, certificates: node.certificate, key: node.key)
        let accepting = try TLSContext(folder, .accepting, .client)
        let dialing = try TLSContext(trusting(node.certificate), .dialing, .client)
        return try validity(ofClientAt: try handshake(dialing, accepting, by: "nodes").server, by: "nodes")
    }

    /// Verifies the certificate as HTTP clients will that trust `ca.crt`. Without that file, they are assumed to trust the
    /// last certificate of the chain. Host names are not checked.
    package func verifyAsHTTPServer() throws(TLSError) -> CertificateValidity {
        try TLSLibrary.load()
        // Without this, the error would name ca.crt.
        _ = try Certificate.parse(certificates, path: "\(path)/\(Self.certificatesName)")
        let trusted = authorities.isEmpty ? Self.lastCertificate(in: certificates) : authorities
        let anonymous = CertificateFolder(path: path, authorities: trusted, certificates: [], key: [])
        let (client, _) = try handshake(
            try TLSContext(anonymous, .dialing, .http), try TLSContext(trusting(trusted), .accepting, .http),
            by: "HTTP clients")
        return try validity(of: client.verifiedChain(), by: "HTTP clients")
    }

    /// Whether a wrong clock can explain a refusal. An old CA may stay in `ca.crt` after its end.
    package func isOutsideValidity(at now: WallTime) -> Bool {
        let chain = (try? Certificate.parse(certificates, path: path)) ?? []
        let trusted = (try? Certificate.parse(authorities, path: path)) ?? []
        return (chain + trusted).contains { $0.validFrom > now } || chain.contains { $0.validUntil <= now }
    }

    private static func lastCertificate(in text: [UInt8]) -> [UInt8] {
        let begin = "-----BEGIN CERTIFICATE-----".utf8
        return Array(text[(text.indices.last { text[$0...].starts(with: begin) } ?? 0)...])
    }

    private func handshake(
        _ dialing: TLSContext, _ accepting: TLSContext, by others: String
    ) throws(TLSError) -> (client: TLSSession, server: TLSSession) {
        guard let client = TLSSession(dialing), let server = TLSSession(accepting) else {
            throw .failed("there is no memory")
        }
        // TLS 1.3 needs two rounds, or three if the server asks for another key.
        for _ in 0..<3 {
            var isDone = true
            for (sender, receiver) in [(client, server), (server, client)] {
                switch sender.continueHandshake() {
                case .done: break
                case .needsInput: isDone = false
                case .failed(.untrusted(let reason)): throw refusal(by: others, reason)
                case .failed(let failure): throw refusal(by: others, "\(failure)")
                }
                let bytes = sender.takeOutput()
                guard unsafe receiver.append(bytes.span.bytes) else { throw .failed("there is no memory") }
            }
            if isDone { return (client, server) }
        }
        throw refusal(by: others, "the handshake does not end")
    }

    private func validity(ofClientAt server: TLSSession, by others: String) throws(TLSError) -> CertificateValidity {
        if case .unproved(let reason) = server.identityOfClient() {
            throw refusal(by: others, "as the certificate of a client (clientAuth): \(reason)")
        }
        return try validity(of: server.verifiedChain(), by: others)
    }

    private func validity(of chain: [Certificate], by others: String) throws(TLSError) -> CertificateValidity {
        guard let first = chain.min(by: { $0.validUntil < $1.validUntil }) else {
            throw refusal(by: others, "its chain is not valid")
        }
        return first.validity
    }

    private func refusal(by others: String, _ reason: String) -> TLSError {
        let now = SystemClocks.wall
        guard let own = try? Certificate.parse(certificates, path: path).first,
            own.validUntil <= now || own.validFrom > now
        else { return error(in: Self.certificatesName, "\(others) would refuse it: \(reason)") }
        return error(
            in: Self.certificatesName,
            "it is valid from \(calendarTime(own.validFrom)) to \(calendarTime(own.validUntil)), and this machine's clock "
                + "says \(calendarTime(now)) UTC; "
                + (own.validFrom > now
                    ? "set the clock"
                    : "if that is right, renew it with leasehold cert renew, and copy the directory here"))
    }
}
