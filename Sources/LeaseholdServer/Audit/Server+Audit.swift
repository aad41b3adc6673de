internal import LeaseholdBase
internal import LeaseholdReplica
internal import LeaseholdSystem

/// The audit log. The replica formats its lines, and the server writes them.
extension Server {
    /// Opens the file of `--audit`. It must be a regular file, because a pipe or a device could block the node.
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

    /// Appends the audit lines of this turn to their file. If that fails, the node continues.
    mutating func writeAuditLines() {
        guard let audit, !audit.isOpen || !replica.auditLines.isEmpty, audit.isAttemptDue else { return }
        var failure: SystemError?
        do throws(SystemError) { if try audit.openIfClosed() { replica.auditFileReplaced() } } catch { failure = error }
        if failure == nil {
            let (count, error) = audit.append(replica.auditLines)
            replica.auditLinesWritten(count)
            failure = error
        }
        if let line = audit.recordResult(failure) { log.write(line) }
    }

    /// Opens the audit file again, because it may have been renamed.
    mutating func reopenAuditFile() {
        audit?.close()
        writeAuditLines()
    }

    mutating func auditRefusal(of connection: ConnectionID, _ reason: String) {
        if audit != nil { auditRefusal(of: RefusedCaller(address: loop.remoteAddress(of: connection), reason: reason)) }
    }

    /// Audits that a caller was refused.
    mutating func auditRefusal(of caller: RefusedCaller) {
        replica.auditRefusedConnection(from: caller.host, reason: caller.reason, count: caller.count)
    }
}
