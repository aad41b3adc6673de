internal import LeaseholdBase

/// The credentials of a client, from a certificate folder. They follow changes of its files.
public struct DialCredentials: Sendable {
    private var folder: CertificateFolder
    private var context: TLSContext
    private var checkedAt = SystemClocks.monotonic
    /// How long the files are not read again. Hundreds of clients may connect at once.
    private static var checkInterval: Nanoseconds { .seconds(1) }

    /// Loads OpenSSL and the folder. The folder of a client without a certificate contains only `ca.crt`.
    public init(folder path: String) throws(TLSError) {
        folder = try CertificateFolder(path, needsCertificate: false)
        context = try TLSContext(folder, .dialing, .client)
    }

    /// Returns the security of the next connection. Reads the files, unless it did in the last second, and loads them if
    /// they have changed. Files that cannot be used are ignored: they may be in the middle of a change.
    /// - Parameter node: The ID of the node that must answer. Nil: any node.
    public mutating func nextConnection(to node: UInt64? = nil) -> DialSecurity {
        let now = SystemClocks.monotonic
        guard now - checkedAt >= Self.checkInterval else { return DialSecurity(context: context, node: node) }
        checkedAt = now
        if let files = try? CertificateFolder(folder.path, needsCertificate: false), files != folder,
            let changed = try? TLSContext(files, .dialing, .client)
        {
            (folder, context) = (files, changed)
        }
        return DialSecurity(context: context, node: node)
    }
}
