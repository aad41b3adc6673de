import Foundation
import LeaseholdBase
import TestSupport
import XCTest

@testable import LeaseholdSystem

final class TLSSessionTests: XCTestCase {
    func testBothSidesProveWhoTheyAre() throws {
        let authority = try TestAuthority()
        let pair = try SessionPair(client: authority.folder("leasehold:client/worker"), server: authority.node(2))
        assertEqual(pair.handshake(), (.done, .done), by: ==)
        XCTAssertEqual(pair.server.identityOfClient(), .verified(try identity("client/worker")))
        XCTAssertNil(pair.client.refusalOfNode(nil, at: "elsewhere"))
        XCTAssertNil(pair.client.refusalOfNode(ExpectedNode(id: NodeID(2)), at: "elsewhere"))
        XCTAssertNotNil(pair.client.refusalOfNode(ExpectedNode(id: NodeID(1)), at: "elsewhere"))
    }

    /// A node reads `ca.crt` on the thread of consensus, and a company's bundle can have a hundred CAs.
    func testBundleIsParsedInLinearTime() throws {
        let certificate = try TestAuthority().node(1).certificates
        func nanoseconds(_ count: Int) throws -> Int {
            var (start, end) = (timespec(), timespec())
            clock_gettime(CLOCK_THREAD_CPUTIME_ID, &start)
            let parsed = try Certificate.parse(Array(repeatElement(certificate, count: count).joined()), path: "")
            clock_gettime(CLOCK_THREAD_CPUTIME_ID, &end)
            XCTAssertEqual(parsed.count, count)
            return (end.tv_sec - start.tv_sec) * 1_000_000_000 + end.tv_nsec - start.tv_nsec
        }
        // Linear time gives a ratio of 20, quadratic time one of 360.
        XCTAssertLessThan(try nanoseconds(200), try 120 * nanoseconds(10))
    }

    func testDataIsTransferredInBothDirections() throws {
        let authority = try TestAuthority()
        let pair = try SessionPair(client: authority.folder("leasehold:client/worker"), server: authority.node(1))
        assertEqual(pair.handshake(), (.done, .done), by: ==)
        // Several records, and a last one that is not full.
        let bytes = (0..<100_000).map { UInt8(truncatingIfNeeded: $0 &* 31 >> 3) }
        XCTAssertEqual(pair.send(bytes, from: pair.client, to: pair.server), bytes)
        XCTAssertEqual(pair.send(bytes, from: pair.server, to: pair.client), bytes)
        pair.client.close()
        pair.transfer()
        var queue = ByteQueue(limit: 100)
        XCTAssertEqual(pair.server.decrypt(into: &queue), .closed)
        XCTAssertEqual(pair.server.decrypt(into: &queue), .closed)
    }

    func testFullQueueKeepsTheRest() throws {
        let authority = try TestAuthority()
        let pair = try SessionPair(client: authority.folder("leasehold:client/worker"), server: authority.node(1))
        assertEqual(pair.handshake(), (.done, .done), by: ==)
        let bytes = (0..<20_000).map { UInt8(truncatingIfNeeded: $0) }
        encrypt(bytes, by: pair.client)
        pair.transfer()
        var queue = ByteQueue(limit: 7_000)
        var received: [UInt8] = []
        while pair.server.decrypt(into: &queue) == .needsSpace {
            received.append(bytes: queue.readableBytes)
            queue.consume(queue.count)
        }
        received.append(bytes: queue.readableBytes)
        XCTAssertEqual(received, bytes)
    }

    /// The certificate decides, not the handshake. So the node can tell the client what is wrong.
    func testClientWithoutValidCertificateProvesNothing() throws {
        let (authority, other) = (try TestAuthority(), try TestAuthority(name: "other CA"))
        let clients = [
            (authority.anonymous, "no certificate"),
            (try other.folder("leasehold:admin/eve", trusting: authority), "local issuer certificate"),
            (try authority.folder("leasehold:client/old", lifetime: .seconds(-60)), "expired"),
            (try authority.folder("leasehold:client/new", age: .seconds(-3_600)), "not yet valid"),
            (try authority.folder(nil), "has no URI such as"),
        ]
        for (client, reason) in clients {
            let pair = try SessionPair(client: client, server: authority.node(1))
            assertEqual(pair.handshake(), (.done, .done), by: ==)
            guard case .unproved(let text) = pair.server.identityOfClient() else {
                XCTFail("was accepted instead of: \(reason)")
                continue
            }
            assertContains(text, reason, "\(text)")
        }
    }

    func testClientEndsTheHandshakeWithAnUntrustedNode() throws {
        let (authority, other) = (try TestAuthority(), try TestAuthority(name: "other CA"))
        let client = try authority.folder("leasehold:client/worker")
        for node in [
            try other.folder("leasehold:node/1", role: .server, trusting: authority),
            try authority.folder("leasehold:node/1", role: .server, lifetime: .seconds(-60)),
            // Its certificate is not for servers.
            try authority.folder("leasehold:client/eve"),
        ] {
            let pair = try SessionPair(client: client, server: node)
            guard case .failed(.untrusted) = pair.handshake().client else {
                XCTFail("the client trusts \(try Certificate.parse(node.certificates, path: ""))")
                continue
            }
        }
        // This one may accept connections, but it is not a node.
        let poser = try authority.folder("leasehold:client/eve", role: .server)
        let pair = try SessionPair(client: client, server: poser)
        assertEqual(pair.handshake(), (.done, .done), by: ==)
        XCTAssertNotNil(pair.client.refusalOfNode(nil, at: "localhost"))
    }

    func testNodeOfAnotherCAIsRecognizedByItsHostName() throws {
        let company = try TestAuthority(uri: nil)
        let node = try company.folder(nil, role: .server, hosts: ["leases.example.com", "10.0.0.7"])
        let pair = try SessionPair(client: company.folder("spiffe://example.com/worker"), server: node)
        assertEqual(pair.handshake(), (.done, .done), by: ==)
        XCTAssertEqual(pair.server.identityOfClient(), .verified(try identity("spiffe://example.com/worker")))
        XCTAssertNil(pair.client.refusalOfNode(ExpectedNode(id: NodeID(1)), at: "leases.example.com"))
        XCTAssertNil(pair.client.refusalOfNode(ExpectedNode(id: NodeID(1)), at: "10.0.0.7"))
        XCTAssertNotNil(pair.client.refusalOfNode(ExpectedNode(id: NodeID(1)), at: "evil.example.com"))
    }

    /// Otherwise everybody with a certificate of the company could pose as a node.
    func testHostNameProvesNothingBesideALeaseholdAuthority() throws {
        let (authority, company) = (try TestAuthority(), try TestAuthority(uri: nil, name: "company"))
        let own = try authority.folder("leasehold:client/worker")
        let client = CertificateFolder(
            path: "test", authorities: own.authorities + company.issued.certificate, certificates: own.certificates,
            key: own.key)
        let node = try company.folder(nil, role: .server, hosts: ["leases.example.com"])
        let pair = try SessionPair(client: client, server: node)
        XCTAssertEqual(pair.handshake().client, .done)
        XCTAssertNotNil(pair.client.refusalOfNode(nil, at: "leases.example.com"))
    }

    func testClientOfAnotherProtocolIsRefused() throws {
        let authority = try TestAuthority()
        let pair = try SessionPair(
            client: authority.folder("leasehold:client/worker"), server: authority.node(1), clientProtocol: .peer)
        let (client, server) = pair.handshake()
        XCTAssertEqual(client, .failed(.wrongPort), "\(client)")
        guard case .failed = server else { return XCTAssertEqual(server, .needsInput) }
    }

    func testPlaintextIsRecognized() throws {
        let authority = try TestAuthority()
        let client = try XCTUnwrap(TLSSession(try TLSContext(authority.anonymous, .dialing, .client)))
        XCTAssertEqual(client.continueHandshake(), .needsInput)
        append([40, 0, 0, 0, 1, 2, 3, 4, 5], to: client)
        XCTAssertEqual(client.continueHandshake(), .failed(.notEnabled))
    }

    func testDamagedRecordsEndTheSession() throws {
        let authority = try TestAuthority()
        let pair = try SessionPair(client: authority.folder("leasehold:client/worker"), server: authority.node(1))
        assertEqual(pair.handshake(), (.done, .done), by: ==)
        encrypt([1, 2, 3], by: pair.client)
        var record = pair.client.takeOutput()
        record[record.count - 1] ^= 1
        append(record, to: pair.server)
        var queue = ByteQueue(limit: 100)
        guard case .failed(.violation) = pair.server.decrypt(into: &queue) else {
            XCTFail("the damage was not noticed")
            return
        }
    }

    /// A client could otherwise keep a node busy for as long as it likes.
    func testKeyUpdatesAreLimited() {
        let cases: [(count: Int, areAccepted: Bool)] = [(30, true), (40, false)]
        forEachCase(cases) { count, areAccepted in
            let authority = try TestAuthority()
            let pair = try SessionPair(client: authority.folder("leasehold:client/worker"), server: authority.node(1))
            assertEqual(pair.handshake(), (.done, .done), by: ==)
            let library = dlopen("libssl.so.3", RTLD_NOW)
            typealias KeyUpdate = @convention(c) (OpaquePointer, CInt) -> CInt
            let update = unsafeBitCast(try XCTUnwrap(dlsym(library, "SSL_key_update")), to: KeyUpdate.self)
            // The first field of a session is that of OpenSSL.
            let session = UnsafePointer<OpaquePointer>(pair.client.raw).pointee
            for _ in 0..<count {
                XCTAssertEqual(update(session, 0), 1)
                XCTAssertEqual(pair.client.continueHandshake(), .done)
            }
            encrypt([1, 2, 3], by: pair.client)
            pair.transfer()
            var queue = ByteQueue(limit: 100)
            let outcome = pair.server.decrypt(into: &queue)
            XCTAssertEqual(outcome, (areAccepted ? .needsInput : .failed(.violation("too many control messages"))))
            XCTAssertEqual(queue.count, (areAccepted ? 3 : 0))
        }
    }

    /// A record with one byte of text can have 16 KiB.
    func testPaddedRecordsAreDecrypted() throws {
        let authority = try TestAuthority()
        let pair = try SessionPair(client: authority.folder("leasehold:client/worker"), server: authority.node(1))
        assertEqual(pair.handshake(), (.done, .done), by: ==)
        let library = dlopen("libssl.so.3", RTLD_NOW)
        typealias BlockPadding = @convention(c) (OpaquePointer, Int) -> CInt
        let pad = unsafeBitCast(try XCTUnwrap(dlsym(library, "SSL_set_block_padding")), to: BlockPadding.self)
        // The first field of a session is that of OpenSSL.
        XCTAssertEqual(pad(UnsafePointer<OpaquePointer>(pair.client.raw).pointee, 16_384), 1)
        for byte in 0..<100 as Range<UInt8> { encrypt([byte], by: pair.client) }
        XCTAssertGreaterThan(pair.client.outputCount, 100 * 16_000)
        pair.transfer()
        var queue = ByteQueue(limit: 1_000)
        XCTAssertEqual(pair.server.decrypt(into: &queue), .needsInput)
        XCTAssertEqual(queue.count, 100)
    }

    /// Bytes from outside never trap, whatever they contain.
    func testDamagedHandshakesFail() throws {
        let authority = try TestAuthority()
        let (client, server) = (try authority.folder("leasehold:client/worker"), try authority.node(1))
        let contexts = (try TLSContext(client, .dialing, .client), try TLSContext(server, .accepting, .client))
        var (random, failures) = (RandomSource(seed: 1), 0)
        for _ in 0..<300 {
            let near = try XCTUnwrap(TLSSession(contexts.0))
            let far = try XCTUnwrap(TLSSession(contexts.1))
            var results: [TLSSession.Handshake] = []
            // The first, second or third flight is damaged.
            let damagedFlight = random.integer(in: 0...2)
            for (flight, (from, to)) in [(near, far), (far, near), (near, far)].enumerated() {
                _ = from.continueHandshake()
                var bytes = from.takeOutput()
                if flight == damagedFlight, !bytes.isEmpty {
                    for _ in 0..<random.integer(in: 1...4) {
                        bytes[random.integer(in: 0...bytes.count - 1)] = UInt8(random.below(256))
                    }
                    if random.chance(1, in: 2) { bytes.removeLast(random.integer(in: 0...bytes.count - 1)) }
                }
                append(bytes, to: to)
                results.append(to.continueHandshake())
            }
            if results.last != .done { failures += 1 } else { _ = far.identityOfClient() }
        }
        XCTAssertGreaterThan(failures, 200)
    }

    func testDamagedFilesAreReported() throws {
        let authority = try TestAuthority()
        let whole = try authority.node(1)
        var random = RandomSource(seed: 2)
        for _ in 0..<300 {
            var files = [whole.authorities, whole.certificates, whole.key]
            let index = random.integer(in: 0...2)
            files[index][random.integer(in: 0...files[index].count - 1)] = UInt8(random.below(256))
            let folder = CertificateFolder(path: "d", authorities: files[0], certificates: files[1], key: files[2])
            // Some damage has no effect, such as that of a line end.
            _ = try? TLSContext(folder, .accepting, .client)
        }
    }

    func testUnusableFilesAreNamed() throws {
        let authority = try TestAuthority()
        let (one, two) = (try authority.node(1), try authority.node(2))
        let cases: [(CertificateFolder, String)] = [
            (CertificateFolder(path: "d", authorities: [], certificates: one.certificates, key: one.key), "d/ca.crt"),
            (
                CertificateFolder(path: "d", authorities: one.authorities, certificates: Array("x".utf8), key: one.key),
                "d/tls.crt"
            ),
            (
                CertificateFolder(
                    path: "d", authorities: one.authorities, certificates: one.certificates, key: two.key),
                "d/tls.key"
            ),
        ]
        for (folder, path) in cases {
            let error = assertThrows(TLSError.self) { _ = try TLSContext(folder, .accepting, .client) }
            guard case .invalidFile(path, _) = error else {
                XCTFail("\(path): \(String(describing: error))")
                continue
            }
        }
    }
}
