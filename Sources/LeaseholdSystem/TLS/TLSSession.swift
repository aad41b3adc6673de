internal import CLeaseholdSystem
internal import CLeaseholdTLS
package import LeaseholdBase

/// One end of a connection that uses TLS. It encrypts and decrypts in memory.
@safe final class TLSSession {
    enum Handshake: Hashable {
        /// More data of the other side is needed.
        case needsInput
        case done
        case failed(TLSFailure)
    }

    /// Why decryption has stopped.
    enum Decryption: Hashable {
        /// All complete records were decrypted.
        case needsInput
        /// The queue is full.
        case needsSpace
        /// The other side has ended the connection.
        case closed
        case failed(TLSFailure)
    }

    let raw: OpaquePointer
    /// Retained, because the session uses the memory of the context.
    private let context: TLSContext
    /// The first byte that the other side has sent.
    private var firstByte: UInt8?
    /// How the connection has ended.
    private var end: Decryption?
    /// Nil after the handshake.
    private var sizeLimit: HandshakeSizeLimit? = HandshakeSizeLimit()

    /// The result of ``identityOfClient()``, which is computed once.
    private(set) lazy var clientIdentity = identityOfClient()

    /// The first byte of a TLS record with a handshake message, and of one with an alert.
    private static let firstBytes: [UInt8] = [0x16, 0x15]
    /// The alert `insufficient_security`. A node without TLS sends it in response to a TLS handshake.
    static let notEnabledAlert: Int32 = 71
    /// The alert `no_application_protocol`.
    private static let wrongPortAlert: Int32 = 120
    /// The OpenSSL verification errors that mean that no trusted CA was found. They include a signature failure, which
    /// another CA with the same name causes.
    private static let unknownIssuerErrors = [7, 18, 19, 20, 21]
    /// OpenSSL's errors for a certificate that is not yet valid, or has expired.
    private static let validityErrors = [9, 10]
    /// The largest plaintext of a record, in bytes.
    private static var maxRecordBytes: Int { 16 << 10 }

    /// Creates a session. Nil if there is no memory.
    init?(_ context: TLSContext) {
        let created = unsafe leasehold_tls_session_create(context.raw) { start, count in
            let message = unsafe UnsafeRawBufferPointer(start: start, count: count)
            return unsafe HandshakeMessage.refusal(of: message.bytes)?.rawValue ?? 0
        }
        guard let created = unsafe created else { return nil }
        unsafe raw = created
        self.context = context
    }

    deinit { unsafe leasehold_tls_session_free(raw) }

    // MARK: Encrypted bytes

    /// Adds encrypted bytes of the other side. Returns false if there is no memory.
    func append(_ bytes: RawSpan) -> Bool {
        guard bytes.byteCount > 0 else { return true }
        guard let destination = unsafe leasehold_tls_input_reserve(raw, bytes.byteCount) else { return false }
        unsafe bytes.withUnsafeBytes { source in
            if let start = source.baseAddress { unsafe destination.copyMemory(from: start, byteCount: source.count) }
        }
        unsafe commit(bytes.byteCount, at: destination)
        return true
    }

    /// Reads once from a socket, at most `limit` bytes.
    func receive(from descriptor: Int32, atMost limit: Int) throws(SystemError) -> IOResult {
        guard let destination = unsafe leasehold_tls_input_reserve(raw, limit) else {
            throw SystemError(call: .read, code: .ioError)
        }
        var count = 0
        defer { unsafe commit(count, at: destination) }
        let outcome = try nonblockingSyscall(.read) { unsafe leasehold_receive(descriptor, destination, limit) }
        if case .transferred(let moved) = outcome { count = moved }
        return outcome
    }

    private func commit(_ count: Int, at start: UnsafeMutableRawPointer) {
        if count > 0, firstByte == nil { firstByte = unsafe start.load(as: UInt8.self) }
        let added = unsafe UnsafeRawBufferPointer(start: start, count: count)
        unsafe sizeLimit?.add(added.bytes)
        unsafe leasehold_tls_input_commit(raw, count)
    }

    /// The number of encrypted bytes for the other side.
    var outputCount: Int {
        var count = 0
        _ = unsafe leasehold_tls_output(raw, &count)
        return count
    }

    /// The memory for encrypted bytes in both directions.
    var allocatedBytes: Int { unsafe leasehold_tls_allocated(raw) }

    /// Writes encrypted bytes once to a socket.
    func send(to descriptor: Int32) throws(SystemError) {
        var count = 0
        guard let bytes = unsafe leasehold_tls_output(raw, &count) else { return }
        let outcome = try nonblockingSyscall(.write) { unsafe leasehold_send(descriptor, bytes, count) }
        if case .transferred(let moved) = outcome { unsafe leasehold_tls_output_consume(raw, moved) }
    }

    /// Removes and returns the encrypted bytes for the other side.
    func takeOutput() -> [UInt8] {
        var count = 0
        guard let bytes = unsafe leasehold_tls_output(raw, &count) else { return [] }
        let output = unsafe Array(UnsafeRawBufferPointer(start: bytes, count: count))
        unsafe leasehold_tls_output_consume(raw, count)
        return output
    }

    // MARK: Plaintext

    /// Continues the handshake. One call takes up to a millisecond of processor time, or several with large keys.
    func continueHandshake() -> Handshake {
        if sizeLimit?.isExceeded == true { return .failed(.violation("the handshake is too large")) }
        switch unsafe leasehold_tls_handshake(raw) {
        case 1:
            sizeLimit = nil
            return .done
        case Int32(leasehold_tls_blocked): return .needsInput
        case Int32(leasehold_tls_closed): return .failed(.refused("it has closed the connection"))
        default: return .failed(failure())
        }
    }

    /// Decrypts what has arrived, as far as the queue has space.
    func decrypt(into queue: inout ByteQueue) -> Decryption {
        if let end { return end }
        while true {
            let available = unsafe leasehold_tls_input_count(raw)
            if available == 0 { return .needsInput }
            let count = min(available, queue.writableCount, Self.maxRecordBytes)
            if count == 0 { return .needsSpace }
            let destination = unsafe queue.reserve(count)
            let result = unsafe leasehold_tls_read(raw, destination, count)
            if result > 0 {
                queue.commit(result)
                continue
            }
            switch Int32(result) {
            case Int32(leasehold_tls_blocked): return .needsInput
            case Int32(leasehold_tls_closed): end = .closed
            default: end = .failed(failure())
            }
            return end ?? .closed
        }
    }

    /// Encrypts all of the bytes. Returns nil, or the reason if that fails.
    func encrypt(_ bytes: RawSpan) -> TLSFailure? {
        let result = unsafe bytes.withUnsafeBytes { source in
            unsafe leasehold_tls_write(raw, source.baseAddress, source.count)
        }
        return result == bytes.byteCount ? nil : failure()
    }

    /// Tells the other side that nothing follows.
    func close() { unsafe leasehold_tls_close(raw) }

    private func failure() -> TLSFailure {
        if let refusal = unsafe MessageRefusal(rawValue: leasehold_tls_refusal(raw)) { return refusal.failure }
        var alert: Int32 = -1
        var isCertificate = false
        let reason = unsafe textFromC { buffer, capacity in
            isCertificate = unsafe leasehold_tls_failure(raw, &alert, buffer, capacity) != 0
        }
        if alert == Self.notEnabledAlert { return .notEnabled }
        if alert == Self.wrongPortAlert { return .wrongPort }
        if let firstByte, !Self.firstBytes.contains(firstByte) { return .notEnabled }
        if isCertificate {
            let error = unsafe leasehold_tls_verification(raw, nil, 0)
            if Self.validityErrors.contains(Int(error)) {
                return .untrusted("\(reason); check this machine's clock, or run leasehold cert renew")
            }
            guard Self.unknownIssuerErrors.contains(Int(error)) else { return .untrusted(reason) }
            return .untrusted(
                "no CA in the ca.crt of this side has signed its certificate (\(reason)), so the address or the "
                    + "certificate directory may belong to another cluster")
        }
        return alert >= 0 ? .refused(reason) : .violation(reason)
    }
}

// MARK: The other side

/// Who is at the other end of a connection, as far as the connection proves it.
package enum TLSIdentity: Hashable, Sendable {
    /// The connection is not encrypted, and proves nothing.
    case unencrypted
    /// The other side has proved that it is this identity.
    case verified(Identity)
    /// The connection is encrypted, but the other side has not proved who it is. Contains the reason.
    case unproved(String)
}

extension TLSSession {
    /// The identity of the other side of an accepted connection, after the handshake.
    func identityOfClient() -> TLSIdentity {
        guard let shown = unsafe leasehold_tls_shown_certificate(raw) else {
            let advice =
                context.protocolName == .http ? "" : "; use --tls DIR, or another certificate of the cluster's CA"
            return .unproved("no certificate was shown" + advice)
        }
        guard let certificate = unsafe Certificate(owning: shown) else {
            return .unproved("the certificate has an invalid time")
        }
        var error = 0
        let description = unsafe textFromC { error = unsafe leasehold_tls_verification(raw, $0, $1) }
        guard error == 0 else { return .unproved(Self.refusal(of: certificate, because: description)) }
        guard unsafe leasehold_tls_has_protocol(raw) != 0 || context.protocolName == .http else {
            return .unproved("the client has named no protocol (ALPN); this port is for leasehold clients or nodes")
        }
        do throws(UnclearIdentity) { return .verified(try verifiedIdentity()) } catch {
            return .unproved("the certificate \(certificate.subject) does not say who its owner is: \(error)")
        }
    }

    private static func refusal(of certificate: Certificate, because reason: String) -> String {
        "the certificate \(certificate.subject) of \(certificate.issuer) is not valid: \(reason) (valid from "
            + "\(calendarTime(certificate.validFrom)) to \(calendarTime(certificate.validUntil)), and this machine's clock says "
            + "\(calendarTime(SystemClocks.wall)) UTC)"
    }

    /// Checks the node that has answered a connection of this side, after the handshake.
    /// - Parameters:
    ///   - node: The node that it must be. Nil: any node.
    ///   - host: The host name or IP address that was dialed.
    /// - Returns: Nil if the node can be trusted, else the reason.
    func refusalOfNode(_ node: ExpectedNode?, at host: String) -> TLSFailure? {
        guard context.trustsLeaseholdAuthority else {
            // OpenSSL compares a last dot like any other character.
            let name = host.canonicalHostName
            let forms: [String] = [name, name + "."]
            for form in forms where unsafe leasehold_tls_is_host(raw, form) != 0 { return nil }
            return .untrusted("it is not for \(host); use a host name of its certificate, or have that name added")
        }
        let identity: Identity
        do throws(UnclearIdentity) { identity = try verifiedIdentity() } catch {
            return .untrusted("\(error)")
        }
        guard identity.kind.isNode else {
            return .untrusted("it belongs to \(identity), which is not a node")
        }
        if let node, !node.isIdentified(by: identity) {
            return .untrusted("it belongs to \(identity), and \(node) was meant")
        }
        return nil
    }

    private func verifiedIdentity() throws(UnclearIdentity) -> Identity {
        try Certificate.identity(ofVerified: verifiedChain(), authorityKeys: context.authorityKeys)
    }

    /// When the first certificate of ``verifiedChain()`` expires. It decodes no names and keys.
    var verifiedUntil: WallTime {
        var end = WallTime.never
        for index in 0...Certificate.maxChainLength {
            guard let certificate = unsafe leasehold_tls_verified_certificate(raw, Int32(index)) else { break }
            defer { unsafe leasehold_certificate_free(certificate) }
            var (from, until): (Int64, Int64) = (0, 0)
            guard unsafe leasehold_certificate_validity(certificate, &from, &until) == 0 else { return .zero }
            end = min(end, Certificate.wallTime(until))
        }
        return end
    }

    /// The certificates from that of the other side to the trusted CA. Empty if they are not valid.
    func verifiedChain() -> [Certificate] { unsafe chain(leasehold_tls_verified_certificate) }

    /// When the verified certificate of the other side is valid. It decodes no names and keys.
    var verifiedValidity: CertificateValidity? {
        guard let certificate = unsafe leasehold_tls_verified_certificate(raw, 0) else { return nil }
        defer { unsafe leasehold_certificate_free(certificate) }
        var (from, until): (Int64, Int64) = (0, 0)
        guard unsafe leasehold_certificate_validity(certificate, &from, &until) == 0 else { return nil }
        return CertificateValidity(from: Certificate.wallTime(from), until: Certificate.wallTime(until))
    }

    /// The owner of the other side's certificate, if that alone has expired. Only for reports, and only for a week: then
    /// the key may be in other hands.
    var expiredIdentity: Identity? {
        let (chain, now) = (unsafe chain(leasehold_tls_expired_certificate), SystemClocks.wall)
        // After an expired CA, the signatures below it were not checked.
        guard let own = chain.first, now - own.validUntil < .seconds(7 * 86_400),
            chain.dropFirst().allSatisfy({ $0.validUntil > now })
        else { return nil }
        return try? Certificate.identity(ofVerified: chain, authorityKeys: context.authorityKeys)
    }

    private func chain(_ certificate: (OpaquePointer?, Int32) -> OpaquePointer?) -> [Certificate] {
        var chain: [Certificate] = []
        while chain.count <= Certificate.maxChainLength, let next = unsafe certificate(raw, Int32(chain.count)),
            let certificate = unsafe Certificate(owning: next)
        {
            chain.append(certificate)
        }
        return chain
    }
}
