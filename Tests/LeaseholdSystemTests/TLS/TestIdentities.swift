import LeaseholdBase
import XCTest

@testable import LeaseholdSystem

/// A CA in memory, and folders with the identities that it has signed.
struct TestAuthority {
    let issued: CertificateRequest.Issued

    init(uri: String? = Certificate.authorityURI, name: String = "CA") throws {
        issued = try CertificateRequest(role: .authority, uri: uri, commonName: name, lifetime: .seconds(86_400))
            .issue()
    }

    /// A folder that trusts this CA, with a certificate for an owner.
    func folder(
        _ uri: String?, role: CertificateRequest.Role = .client, commonName: String = "test", hosts: [String] = [],
        age: Nanoseconds = .seconds(3_600), lifetime: Nanoseconds = .seconds(86_400),
        trusting other: TestAuthority? = nil
    ) throws -> CertificateFolder {
        var request = CertificateRequest(role: role, uri: uri, commonName: commonName, hosts: hosts, lifetime: lifetime)
        request.age = age
        let own = try request.issue(by: issued)
        return CertificateFolder(
            path: "test", authorities: (other ?? self).issued.certificate, certificates: own.certificate, key: own.key)
    }

    func node(_ id: Int) throws -> CertificateFolder { try folder("leasehold:node/\(id)", role: .server) }

    /// A folder without a certificate.
    var anonymous: CertificateFolder {
        CertificateFolder(path: "test", authorities: issued.certificate, certificates: [], key: [])
    }
}

/// Two ends of a connection in memory.
struct SessionPair {
    let client: TLSSession
    let server: TLSSession

    init(client: CertificateFolder, server: CertificateFolder, clientProtocol: TLSProtocol = .client) throws {
        self.client = try XCTUnwrap(TLSSession(try TLSContext(client, .dialing, clientProtocol)))
        self.server = try XCTUnwrap(TLSSession(try TLSContext(server, .accepting, .client)))
    }

    /// Moves all encrypted bytes.
    func transfer() {
        for (from, to) in [(client, server), (server, client)] {
            let bytes = from.takeOutput()
            append(bytes, to: to)
        }
    }

    /// Runs the handshake until both ends have finished, and returns their results.
    func handshake() -> (client: TLSSession.Handshake, server: TLSSession.Handshake) {
        var (near, far) = (TLSSession.Handshake.needsInput, TLSSession.Handshake.needsInput)
        for _ in 0..<6 where near == .needsInput || far == .needsInput {
            if near == .needsInput { near = client.continueHandshake() }
            transfer()
            if far == .needsInput { far = server.continueHandshake() }
            transfer()
        }
        return (near, far)
    }

    /// Sends bytes from one end, and returns what arrives at the other.
    func send(_ bytes: [UInt8], from sender: TLSSession, to receiver: TLSSession) -> [UInt8] {
        encrypt(bytes, by: sender)
        transfer()
        var queue = ByteQueue(limit: 1 << 20)
        XCTAssertEqual(receiver.decrypt(into: &queue), .needsInput)
        var received: [UInt8] = []
        received.append(bytes: queue.readableBytes)
        return received
    }
}

/// Adds encrypted bytes to a session. (Expectations cannot contain spans.)
func append(_ bytes: [UInt8], to session: TLSSession) {
    let hasMemory = session.append(bytes.span.bytes)
    XCTAssertTrue(hasMemory)
}

/// Encrypts bytes.
func encrypt(_ bytes: [UInt8], by session: TLSSession) {
    let failure = session.encrypt(bytes.span.bytes)
    XCTAssertNil(failure)
}

func identity(_ name: String) throws -> Identity { try XCTUnwrap(Identity(name)) }
