internal import LeaseholdBase
internal import LeaseholdReplica
package import LeaseholdSystem
package import LeaseholdWire

extension Server {
    /// Tells the replica the problems that only its driver can see.
    mutating func reportProblems(_ now: TimeReading) {
        var problems =
            FileWatchdog.problems + [disk.syncs.problem(at: now.monotonic), backupProblem?()].compactMap(\.self)
        func add(_ code: ProblemCode, _ cause: String, next: String) {
            problems.append(Problem(code, cause, next: next))
        }
        if let readHTTPLoad { replica.httpLoad = readHTTPLoad() }
        let clientPortProblem = replica.holders.load.problem(at: "client port", now: now.monotonic)
        let httpPortProblem = replica.httpLoad.problem(at: "HTTP port", now: now.monotonic)
        // A problem that names an identity says more than one that does not.
        let prefersHTTP = replica.httpLoad.blamesOneIdentity(now: now.monotonic)
        if let problem = prefersHTTP ? httpPortProblem : clientPortProblem ?? httpPortProblem {
            problems.append(problem)
        }
        if let cause = files.directory.shortage(for: replica.configuration) {
            add(.diskLow, cause, next: "free some space, or delete files of others")
        }
        if let file = files.directory.missingFile {
            add(
                .fileMissing, "\(file) was deleted, so its next start may fail",
                next: "stop it, and start it with an empty data directory")
        }
        if let reason = files.list.rejection {
            add(.configurationInvalid, "its configuration is rejected (\(reason))", next: "correct it before a restart")
        }
        if let error = certificates?.rejection {
            add(
                .certificateInvalid, "it keeps its old certificate: \(error)",
                next: "replace the files before a restart")
        }
        if let certificates, certificates.expiresSoon(at: now.wall) {
            let cause = "its certificate is valid until \(calendarTime(certificates.validUntil)) UTC"
            add(.certificateExpires, cause, next: "renew it")
        }
        if let audit, let error = audit.failure {
            add(.auditFailed, "it cannot write \(audit.worker.path): \(error)", next: "free space, or repair the path")
        }
        replica.driverProblems = problems
    }
}

extension LinkError {
    package init(_ failure: DialFailure) {
        switch failure {
        case .unresolvable: self.init(.unresolvable, "the name does not resolve")
        case .timedOut: self = .noAnswer
        case .failed(let error): self.init(error.code == .connectionRefused ? .notListening : .silent, "\(error.code)")
        case .tls(.untrusted): self.init(.certificate, "\(failure)")
        case .tls: self.init(.refused, "\(failure)")
        }
    }
}
