import Foundation
import LeaseholdBase
import TestSupport
import XCTest

@testable import LeaseholdSystem

/// What the other side may send in a handshake.
final class HandshakeMessageTests: XCTestCase {
    private static func der(_ tag: UInt8, _ parts: [UInt8]...) -> [UInt8] {
        let content = Array(parts.joined())
        return [tag] + (content.count < 128 ? vector(1, content) : [0x82] + vector(2, content))
    }

    private static func vector(_ lengthBytes: Int, _ content: [UInt8]) -> [UInt8] {
        (0..<lengthBytes).reversed().map { UInt8(truncatingIfNeeded: content.count >> (8 * $0)) } + content
    }

    private static func repeated(_ bytes: [UInt8], _ count: Int) -> [UInt8] {
        Array(repeatElement(bytes, count: count).joined())
    }

    private static func curveKey(_ parameters: [UInt8], form: UInt8 = 4) -> [UInt8] {
        let algorithm = der(0x30, der(6, [0x2A, 0x86, 0x48, 0xCE, 0x3D, 2, 1]), parameters)
        return der(0x30, algorithm, der(3, [0, form], repeated([7], 96)))
    }

    private static func rsaKey(bits: Int, exponent: [UInt8] = [1, 0, 1]) -> [UInt8] {
        let algorithm = der(0x30, der(6, [0x2A, 0x86, 0x48, 0x86, 0xF7, 0x0D, 1, 1, 1]), [5, 0])
        return der(0x30, algorithm, der(3, [0], der(0x30, der(2, [0], repeated([0xFF], bits / 8)), der(2, exponent))))
    }

    private static let p384 = der(6, [0x2B, 0x81, 4, 0, 0x22])

    private static func certificate(
        key: [UInt8] = curveKey(p384), attributes: Int = 1, distributionPoints: Int = 2
    ) -> [UInt8] {
        let name = der(0x30, repeated(der(0x31, der(0x30, der(6, [0x55, 4, 3]), der(0x0C, [0x61]))), attributes))
        let algorithm = der(0x30, der(6, [0x2A, 0x86, 0x48, 0xCE, 0x3D, 4, 3, 2]))
        let validity = der(0x30, repeated(der(0x17, Array("260101000000Z".utf8)), 2))
        let points = der(0x30, der(6, [0x55, 0x1D, 0x1F]), der(4, der(0x30, repeated([0x30, 0], distributionPoints))))
        let fields = der(
            0x30, der(0xA0, der(2, [2])), der(2, [1]), algorithm, name, validity, name, key,
            der(0xA3, der(0x30, points)))
        return der(0x30, fields, algorithm, der(3, [0]))
    }

    private static func message(_ certificates: [[UInt8]]) -> [UInt8] {
        [11] + vector(3, [0] + vector(3, certificates.flatMap { vector(3, $0) + [0, 0] }))
    }

    private static func refusal(_ message: [UInt8]) -> MessageRefusal? {
        HandshakeMessage.refusal(of: message.span.bytes)
    }

    func testChainsOfCompaniesPass() {
        let edwards = Self.der(0x30, Self.der(0x30, Self.der(6, [0x2B, 0x65, 0x70])), Self.der(3, [0, 1]))
        let keys = [Self.curveKey(Self.p384), edwards] + [2_048, 3_072, 4_096, 8_192].map { Self.rsaKey(bits: $0) }
        XCTAssertNil(Self.refusal(Self.message(keys.map { Self.certificate(key: $0, attributes: 12) })))
        XCTAssertNil(Self.refusal(Self.message([])))
    }

    func testExpensiveKeysAreRefusedAnywhereInTheChain() {
        let keys = [
            Self.curveKey(Self.p384, form: 2), Self.curveKey(Self.der(0x30, Self.der(2, [1]))),
            // P-224, whose square roots are slow.
            Self.curveKey(Self.der(6, [0x2B, 0x81, 4, 0, 0x21])),
            Self.rsaKey(bits: 8_200), Self.rsaKey(bits: 2_048, exponent: [1, 0, 0, 0, 1]),
            // DSA.
            Self.der(0x30, Self.der(0x30, Self.der(6, [0x2A, 0x86, 0x48, 0xCE, 0x38, 4, 1])), Self.der(3, [0, 1])),
        ]
        for key in keys {
            XCTAssertEqual(
                Self.refusal(Self.message([Self.certificate(), Self.certificate(key: key)])), .unsupportedKey)
        }
    }

    func testCountsAreLimited() {
        XCTAssertEqual(Self.refusal(Self.message(Array(repeating: Self.certificate(), count: 7))), .tooManyCertificates)
        XCTAssertEqual(Self.refusal(Self.message([Self.certificate(attributes: 33)])), .oversizedField)
        XCTAssertEqual(Self.refusal(Self.message([Self.certificate(distributionPoints: 9)])), .oversizedField)
        XCTAssertEqual(Self.refusal([25, 0, 0, 1, 0]), .compressedCertificate)
    }

    /// OpenSSL accepts this encoding, so it could hide a key.
    func testIndefiniteLengthIsRefused() {
        let content = Array(Self.certificate().dropFirst(4))
        XCTAssertNil(Self.refusal(Self.message([Self.der(0x30, content)])))
        XCTAssertEqual(Self.refusal(Self.message([[0x30, 0x80] + content + [0, 0]])), .malformed)
    }

    func testNodeCannotAskForAFiniteField() {
        for (group, expected) in [([0, 29], nil), ([1, 4], .finiteFieldGroup)] as [([UInt8], MessageRefusal?)] {
            let body = Self.repeated([3], 34) + [0, 0x13, 1, 0] + Self.vector(2, [0, 51] + Self.vector(2, group))
            XCTAssertEqual(Self.refusal([2] + Self.vector(3, body)), expected)
        }
    }

    func testDamagedMessagesNeverTrap() {
        let whole = Self.message([Self.certificate(), Self.certificate(key: Self.rsaKey(bits: 512))])
        for count in 0..<whole.count { XCTAssertEqual(Self.refusal(Array(whole.prefix(count))), .malformed) }
        for index in whole.indices {
            for byte in [0, 0x80, 0x82, 0xFF] as [UInt8] {
                var damaged = whole
                damaged[index] = byte
                _ = Self.refusal(damaged)
            }
        }
    }

    /// The alert `decode_error` shows that OpenSSL has not decoded the chain, which it would accept.
    func testSessionsRefuseAChainBeforeDecodingIt() {
        forEachCase([TLSContext.Side.accepting, .dialing]) { (side: TLSContext.Side) in
            let authority = try TestAuthority()
            var folders = [try authority.folder("leasehold:client/worker"), try authority.node(1)]
            let index = side == .accepting ? 0 : 1
            let extra = Data(Self.certificate(key: Self.rsaKey(bits: 16_384))).base64EncodedString(
                options: [.lineLength64Characters, .endLineWithLineFeed])
            let text = "-----BEGIN CERTIFICATE-----\n\(extra)\n-----END CERTIFICATE-----\n"
            folders[index] = CertificateFolder(
                path: "test", authorities: folders[index].authorities,
                certificates: folders[index].certificates + Array(text.utf8), key: folders[index].key)
            let pair = try SessionPair(client: folders[0], server: folders[1])
            let (client, server) = pair.handshake()
            XCTAssertEqual((side == .accepting ? server : client), .failed(MessageRefusal.unsupportedKey.failure))
            var queue = ByteQueue(limit: 100)
            if side == .accepting {
                let outcome = pair.client.decrypt(into: &queue)
                XCTAssertEqual(outcome, .failed(.refused("tlsv1 alert decode error")))
            }
        }
    }

    func testAnnouncedSizeOfAHelloIsLimited() {
        for (size, isExceeded) in [(16_384, false), (16_385, true)] {
            // The second hello, with each byte of its header in a record of its own.
            let header: [UInt8] = [1, 0, UInt8(size >> 8), UInt8(size & 0xFF)]
            var bytes: [UInt8] = [0x16, 3, 1, 0, 5, 1, 0, 0, 1, 9, 0x14, 3, 3, 0, 1, 1]
            for byte in header { bytes += [0x16, 3, 3, 0, 1, byte] }
            var limit = HandshakeSizeLimit()
            limit.add(bytes.span.bytes)
            XCTAssertEqual(limit.isExceeded, isExceeded)
        }
    }

    func testEndlessHandshakeFails() throws {
        let session = try XCTUnwrap(TLSSession(try TLSContext(TestAuthority().node(1), .accepting, .client)))
        append(Self.repeated([0x14, 3, 3, 0, 1, 1], 22_000), to: session)
        XCTAssertEqual(session.continueHandshake(), .failed(.violation("the handshake is too large")))
    }
}
