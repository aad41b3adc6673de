import Foundation
import LeaseholdBase

@testable import LeaseholdSystem

/// Certificates that exist for one run.
private enum Identities {
    static let authority = issue(.authority, Certificate.authorityURI, by: nil)
    static let company = issue(.authority, nil, by: nil)
    static let client = issue(.client, "leasehold:client/worker", by: authority)
    static let node = issue(.server, "leasehold:node/1", by: authority)

    static let identity = Identity("client/worker")
    static let dialing = context(client, .dialing)
    static let accepting = context(node, .accepting)

    private static func issue(
        _ role: CertificateRequest.Role, _ uri: String?, by issuer: CertificateRequest.Issued?
    ) -> CertificateRequest.Issued {
        let request = CertificateRequest(role: role, uri: uri, commonName: "test", lifetime: .seconds(864_000))
        do { return try request.issue(by: issuer) } catch { fatalError("\(error)") }
    }

    private static func context(_ own: CertificateRequest.Issued, _ side: TLSContext.Side) -> TLSContext {
        let folder = CertificateFolder(
            path: "", authorities: authority.certificate, certificates: own.certificate, key: own.key)
        do { return try TLSContext(folder, side, .client) } catch { fatalError("\(error)") }
    }
}

extension FuzzTarget {
    private static func binary(_ text: [UInt8]) -> [UInt8] {
        let lines = String(decoding: text, as: UTF8.self).split(separator: "\n").filter { !$0.hasPrefix("-") }
        return Array(Data(base64Encoded: lines.joined()) ?? Data())
    }

    private static func text(_ bytes: [UInt8]) -> [UInt8] {
        let lines = Data(bytes).base64EncodedString(options: [.lineLength64Characters, .endLineWithLineFeed])
        return Array("-----BEGIN CERTIFICATE-----\n\(lines)\n-----END CERTIFICATE-----\n".utf8)
    }

    /// Certificates and keys. The first byte says how the rest is used.
    static let certificates = FuzzTarget(
        name: "certificates",
        seeds: {
            let own = [Identities.client, Identities.node, Identities.authority, Identities.company]
            let texts = own.map { [1] + $0.certificate } + [[2] + own[0].certificate, [3] + own[0].key]
            return own.map { [0] + binary($0.certificate) } + texts
        },
        run: { input in
            guard let first = input.first,
                let authorities = try? Certificate.parse(
                    Identities.authority.certificate + Identities.company.certificate, path: "")
            else { return }
            let rest = Array(input.dropFirst())
            let client = Identities.client
            switch first % 4 {
            case 0, 1:
                guard let own = try? Certificate.parse(first % 4 == 0 ? text(rest) : rest, path: "") else { return }
                checkIdentities(own[0], authorities[0], authorities[1])
            case 2:
                let folder = CertificateFolder(
                    path: "", authorities: rest, certificates: client.certificate, key: client.key)
                _ = try? TLSContext(folder, .accepting, .client)
            default:
                _ = Certificate.index(ofKey: rest, in: client.certificate)
                let folder = CertificateFolder(
                    path: "", authorities: Identities.authority.certificate, certificates: client.certificate, key: rest
                )
                _ = try? TLSContext(folder, .dialing, .client)
            }
        })

    /// A message of a handshake. If the check accepts a chain, OpenSSL decodes it, as in a handshake.
    static let handshakeMessages = FuzzTarget(
        name: "handshake-messages",
        seeds: {
            func vector(_ content: [UInt8]) -> [UInt8] {
                [16, 8, 0].map { UInt8(truncatingIfNeeded: content.count >> $0) } + content
            }
            let entries = [Identities.client, Identities.authority].map { vector(binary($0.certificate)) + [0, 0] }
            return [entries[0], entries[0] + entries[1]].map { [11] + vector([0] + vector($0)) } + [
                [1, 0, 0, 0], [2, 0, 0, 0],
            ]
        },
        run: { input in
            var limit = HandshakeSizeLimit()
            limit.add(input.span.bytes)
            // OpenSSL refuses a longer chain by itself. The issued certificate has loaded the library.
            guard HandshakeMessage.refusal(of: input.span.bytes) == nil, input.first == 11, input.count <= 16 << 10,
                input.count > 4, !Identities.client.certificate.isEmpty
            else { return }
            var rest = input.dropFirst(8 + Int(input[4]))
            func vector(_ lengthBytes: Int) -> [UInt8] {
                let count = rest.prefix(lengthBytes).reduce(0) { $0 << 8 | Int($1) }
                defer { rest = rest.dropFirst(lengthBytes + count) }
                return Array(rest.dropFirst(lengthBytes).prefix(count))
            }
            while !rest.isEmpty, (try? Certificate.parse(text(vector(3)), path: "")) != nil { _ = vector(2) }
        })

    /// Only a Leasehold CA makes nodes, administrators and clients.
    private static func checkIdentities(_ own: Certificate, _ authority: Certificate, _ company: Certificate) {
        if let identity = try? Certificate.identity(ofVerified: [own, authority], authorityKeys: [authority.keyHash]) {
            switch identity.kind {
            case .node, .namedNode, .anyNode, .client, .administrator:
                let name = Array("leasehold:".utf8) + identity.bytes
                require(own.uris.count { $0 == name } == 1, "\(identity) is the only name of the certificate")
            case .anonymous, .other: require(false, "a Leasehold CA does not make \(identity)")
            }
        }
        if let identity = try? Certificate.identity(ofVerified: [own, company], authorityKeys: [authority.keyHash]) {
            require(identity.kind == .other, "another CA does not make \(identity)")
        }
    }

    /// A handshake and some data, with damage on the way. The damage to each flight consists of a count of edits, and for
    /// each its kind, its offset and what the kind needs.
    static let tls = FuzzTarget(
        name: "tls",
        seeds: {
            [
                [], [1, 0, 40, 0, 7], [0, 1, 1, 90, 0, 5, 0], [0, 0, 1, 2, 3, 0] + Scenario.field([1, 2, 3]),
                [0, 0, 0, 0, 1, 3, 0, 0], [0, 0, 0, 0, 1, 0, 9, 0, 1],
            ]
        },
        run: { input in
            guard let client = TLSSession(Identities.dialing), let server = TLSSession(Identities.accepting) else {
                return
            }
            var damage = Scenario(input)
            var isOpen = (client: false, server: false)
            for flight in 0..<4 {
                let (from, to) = flight.isMultiple(of: 2) ? (client, server) : (server, client)
                if flight == 0 { _ = client.continueHandshake() }
                var bytes = from.takeOutput()
                edit(&bytes, &damage)
                _ = to.append(bytes.span.bytes)
                let result = to.continueHandshake()
                if case .failed = result { return }
                if flight.isMultiple(of: 2) { isOpen.server = result == .done } else { isOpen.client = result == .done }
            }
            if isOpen.client {
                require(client.refusalOfNode(ExpectedNode(id: NodeID(1)), at: "") == nil, "damage makes no other node")
            }
            guard isOpen.server else { return }
            let identity = server.identityOfClient()
            require(identity == Identities.identity.map { .verified($0) }, "damage makes no other client: \(identity)")
            checkData(from: client, to: server, &damage)
        })

    /// The received data is always a prefix of the sent data.
    private static func checkData(from client: TLSSession, to server: TLSSession, _ damage: inout Scenario) {
        var (sent, received) = ([UInt8](), [UInt8]())
        for round in 0..<4 {
            let data = [UInt8](repeating: UInt8(round), count: 1 + round * 9_000)
            sent += data
            guard client.encrypt(data.span.bytes) == nil else { return }
            var bytes = client.takeOutput()
            edit(&bytes, &damage)
            _ = server.append(bytes.span.bytes)
            var queue = ByteQueue(limit: 5_000)
            var outcome = TLSSession.Decryption.needsSpace
            while outcome == .needsSpace {
                outcome = server.decrypt(into: &queue)
                received.append(bytes: queue.readableBytes)
                queue.consume(queue.count)
            }
            require(sent.starts(with: received), "damaged data is not received")
            guard outcome == .needsInput else { return }
        }
    }

    private static func edit(_ bytes: inout [UInt8], _ damage: inout Scenario) {
        for _ in 0..<damage.byte() % 4 {
            let (kind, offset) = (damage.byte() % 5, min(damage.number(), bytes.count))
            switch kind {
            case 0: if offset < bytes.count { bytes[offset] ^= damage.byte() }
            case 1: bytes.removeSubrange(offset..<min(bytes.count, offset + Int(damage.byte())))
            case 2: bytes.insert(contentsOf: damage.field(), at: offset)
            case 3: bytes.removeSubrange(offset...)
            default: bytes += bytes.dropFirst(offset)
            }
        }
    }
}
