package import LeaseholdBase

/// The certificates of a client, from a certificate folder. They follow changes of its files.
package struct DialCertificates: Sendable {
    /// Nil if the owner replaces the certificates.
    private var folder: CertificateFolder?
    private var context: TLSContext
    /// Why the files could not be used when they were last read.
    package private(set) var problem: TLSError?
    private let reader = BoundedWait<Result<CertificateFolder, TLSError>>()
    private var checkedAt = SystemClocks.monotonic
    /// How long the files are not read again. Hundreds of clients may connect at once.
    private static var checkInterval: Nanoseconds { .seconds(1) }

    /// Loads OpenSSL and the folder. The folder of a client without a certificate contains only `ca.crt`.
    package init(folder path: String) throws(TLSError) {
        let files = try CertificateFolder(path, needsCertificate: false)
        (folder, context) = (files, try TLSContext(files, .dialing, .client))
    }

    /// Creates certificates that never change.
    package init(_ context: TLSContext) { self.context = context }

    /// Whether these are the certificates of a folder, and the next connection would not read its files again.
    package func isFresh(from path: String) -> Bool {
        folder?.path == path && SystemClocks.monotonic - checkedAt < Self.checkInterval
    }

    /// Lets the next connection read the files in any case.
    package mutating func invalidate() { checkedAt = .zero }

    /// Returns the security of the next connection. Reads the files, unless it did in the last second, and loads them if
    /// they have changed. Files that hang or cannot be used are ignored: they may be in the middle of a change.
    /// - Parameter node: The node that must answer. Nil: any node.
    package mutating func nextConnection(to node: ExpectedNode? = nil) -> DialSecurity {
        let now = SystemClocks.monotonic
        guard let folder, now - checkedAt >= Self.checkInterval else {
            return DialSecurity(context: context, node: node)
        }
        checkedAt = now
        let result = reader.run {
            Result { () throws(TLSError) in try CertificateFolder(folder.path, needsCertificate: false) }
        }
        do throws(TLSError) {
            if let files = try result?.get() {
                if files != folder { try replace(folder, with: files) }
                problem = nil
            }
        } catch { problem = error }
        return DialSecurity(context: context, node: node)
    }

    private mutating func replace(_ old: CertificateFolder, with new: CertificateFolder) throws(TLSError) {
        // A certificate that has disappeared is being replaced. Without it, the nodes would refuse the client.
        if new.certificates.isEmpty, !old.certificates.isEmpty {
            throw .invalidFile(path: "\(new.path)/tls.crt", reason: "it is missing or empty")
        }
        context = try TLSContext(new, .dialing, .client)
        folder = new
    }
}

/// The certificates of a process that serves HTTP.
package struct HTTPCertificates: Sendable {
    /// For accepted connections of HTTP clients.
    package var accepting: TLSContext
    /// For connections to the client ports of the nodes.
    package var dialing: TLSContext

    package init(accepting: TLSContext, dialing: TLSContext) { (self.accepting, self.dialing) = (accepting, dialing) }
}
