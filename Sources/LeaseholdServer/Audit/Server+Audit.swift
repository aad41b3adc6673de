internal import LeaseholdBase
internal import LeaseholdReplica
internal import LeaseholdSystem

/// The audit log. The replica formats its lines, and the server writes them.
extension Server {
    /// Opens the file of `--audit`. It must be a regular file, because the node reads where it ends.
    static func auditFile(_ path: String?) throws(ServerError) -> AuditFile? {
        guard let path else { return nil }
        let reason: String
        do throws(SystemError) {
            let kind = try FileSystem.kind(of: path)
            if kind == .missing || kind == .file { return try AuditFile(path) }
            reason = "it is not a regular file"
        } catch { reason = "\(error)" }
        throw .ioError("cannot write the audit log \(path): \(reason)")
    }

    mutating func auditRefusal(of connection: ConnectionID, _ reason: String) {
        if audit != nil { auditRefusal(of: RefusedClient(address: loop.remoteAddress(of: connection), reason: reason)) }
    }

    /// Audits that a caller was refused.
    mutating func auditRefusal(of caller: RefusedClient) {
        replica.auditRefusedConnection(from: caller.host, reason: caller.reason, count: caller.count)
    }
}
