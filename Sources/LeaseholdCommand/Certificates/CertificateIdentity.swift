package import CommandLineToolkit
package import LeaseholdBase
package import LeaseholdSystem

/// An identity for which `leasehold cert` makes certificates.
package struct CertificateIdentity: Hashable, Sendable {
    /// What the identity may do.
    package enum Kind: String, CaseIterable, Sendable {
        case node, client, admin
    }

    /// What the identity may do.
    package let kind: Kind
    /// Its name. That of a node is the host of its peer address, or ``anyNode``.
    package let name: String
    /// The host names and IP addresses of its certificate.
    package let hosts: [String]

    /// The name of the identity that all nodes can share. No host has it.
    package static let anyNode = "*"
    /// The possible lifetimes of a certificate, in days.
    static let lifetimes = 1...3_650

    /// Creates an identity, with checked names.
    package init(_ kind: Kind, _ name: String, hosts: [String] = []) throws(CommandError) {
        let found = Identity("\(kind.rawValue)/\(name)")?.kind
        let isValid =
            kind == .node
            ? name == Self.anyNode || found == .namedNode && CertificateRequest.isHost(name)
            : found != nil && CertificateRequest.isPlainName(name)
        guard isValid else {
            let rule =
                kind == .node
                ? "a node has a name of up to 250 characters such as a.example"
                : "a name consists of letters, digits and . - _ /"
            throw CommandError(.usage, "\(rule), unlike '\(name)'")
        }
        for host in hosts where !CertificateRequest.isHost(host) {
            throw CommandError(.usage, "--host takes host names and IP addresses, not '\(host)'")
        }
        self.kind = kind
        self.name = name
        // Everyone can reach a node of their own machine.
        let local = kind == .node ? ["localhost", "127.0.0.1", "::1"] : []
        self.hosts = ((found == .namedNode ? [name] : []) + hosts).reduce(local) { $0.contains($1) ? $0 : $0 + [$1] }
    }

    /// Reads a node as the command line names it: `any`, or an endpoint.
    package init(node text: String) throws(CommandError) {
        let named = (NodeEndpoint(text) ?? NodeEndpoint("[\(text)]"))?.clientEndpoint.description
        let host = named.flatMap { Identity(nodeAt: $0)?.description.removingPrefix("node/") }
        try self.init(.node, text == "any" ? Self.anyNode : host ?? text)
    }

    /// Returns this identity with more host names and IP addresses.
    package func adding(hosts added: [String]) throws(CommandError) -> CertificateIdentity {
        try CertificateIdentity(kind, name, hosts: hosts + added)
    }

    /// The identity of a certificate, for its renewal.
    init(_ certificate: Certificate, path: String) throws(CommandError) {
        let prefix = "leasehold:"
        let uri = certificate.uris.map { String(decoding: $0, as: UTF8.self) }.first { $0.hasPrefix(prefix) }
        let fullName = uri?.removingPrefix(prefix) ?? ""
        let parts = fullName == "node" ? [fullName, Self.anyNode] : fullName.split(at: "/", maxSplits: 1)
        guard parts.count == 2, Identity(fullName) != nil, let kind = Kind(rawValue: parts[0]) else {
            throw CommandError(.certificateInvalid, "\(path) contains no certificate that leasehold cert has made")
        }
        // Both forms of the loopback address are added again.
        let hosts = certificate.hosts.filter { kind != .node || $0 != "0:0:0:0:0:0:0:1" }
        try self.init(kind, parts[1], hosts: hosts)
    }

    /// The name of the verified identity.
    package var fullName: String { name == Self.anyNode ? "node" : "\(kind.rawValue)/\(name)" }

    /// The name of its folder.
    package var folderName: String {
        "\(kind.rawValue)-" + (name == Self.anyNode ? "any" : name.replacingEach("/", with: "-"))
    }

    /// The lifetime of a new certificate, in days.
    /// - Parameters:
    ///   - days: The lifetime that the user has asked for. Nil: 5 years for nodes, 1 year for others.
    ///   - position: The position of a node among the nodes of its CA.
    func lifetime(requested days: Int?, position: Int) -> Int {
        let days = days ?? (kind == .node ? 5 * 365 : 365)
        return days - stagger(days, position: position)
    }

    /// The certificate to create.
    /// - Parameters:
    ///   - days: The lifetime in days.
    ///   - authorityEnds: How long the CA is still valid.
    package func request(lifetime days: Int, authorityEnds: Nanoseconds) -> CertificateRequest {
        let lifetime = Nanoseconds.seconds(Int64(days) * 86_400)
        var request = CertificateRequest(
            role: kind == .node || !hosts.isEmpty ? .server : .client, uri: "leasehold:\(fullName)",
            commonName: fullName, hosts: hosts, lifetime: min(lifetime, authorityEnds))
        // A renewal copies the length of the period of validity. If the CA cuts its end short, it begins earlier, so
        // that a renewal by the next CA gives the full lifetime again.
        request.age = request.age + (lifetime - request.lifetime)
        return request
    }

    /// How many days earlier than others the certificate of a node expires. The first expiration then costs one node, and
    /// not the cluster.
    private func stagger(_ days: Int, position: Int) -> Int {
        guard kind == .node, name != Self.anyNode else { return 0 }
        return min(30, days / 24) * (position % 12)
    }
}

/// An identity in a folder, with its certificate.
package struct SignedIdentity: Sendable {
    /// The path of its folder.
    package let path: String
    /// The identity.
    package let identity: CertificateIdentity
    /// The certificate.
    package let certificate: Certificate
    /// The files of its folder.
    let files: CertificateFolder

    /// Reads the folder of an identity.
    init(at path: String) throws(CommandError) {
        let file = "\(path)/\(CertificateFolder.certificatesName)"
        do throws(TLSError) {
            try TLSLibrary.load()
            files = try CertificateFolder(path)
            certificate = try Certificate.parse(files.certificates, path: file)[0]
        } catch { throw CommandError(error) }
        self.path = path
        identity = try CertificateIdentity(certificate, path: file)
    }

    /// The lifetime that a renewal keeps, in days. Rounding removes the hour by which a certificate is backdated.
    var lifetime: Int {
        let days = Int((certificate.validity.lifetimeSeconds + 43_200) / 86_400)
        return min(max(days, CertificateIdentity.lifetimes.lowerBound), CertificateIdentity.lifetimes.upperBound)
    }

    /// How long the certificate is still valid. Negative if it has expired.
    func remaining(at now: WallTime) -> Nanoseconds { certificate.validUntil - now }
}
