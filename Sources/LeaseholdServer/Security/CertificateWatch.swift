package import LeaseholdBase
package import LeaseholdReplica
package import LeaseholdSystem

/// Decides when the files of one certificate folder are loaded again, and what is logged about them. It reads no files and
/// no clock.
package struct CertificateWatch<Files: Equatable & Sendable>: Sendable {
    /// The files that are in use.
    package private(set) var files: Files
    /// When the certificate in use is valid.
    package private(set) var validity: CertificateValidity
    /// Why the files that are now in the folder are not used. Nil until that was logged.
    package private(set) var rejection: TLSError?
    private let path: String
    /// The last files that could not be used, or why they could not be read.
    private var failed: (files: Result<Files, TLSError>, isLogged: Bool, retryAt: MonotonicTime)?
    private var loggedWarnings = 0

    /// How often rejected files are verified again. A certificate that is not valid yet becomes valid without a change.
    private static var retryInterval: Nanoseconds { .seconds(5) }

    /// Begins with files that were verified.
    package init(_ files: Files, _ validity: CertificateValidity, path: String) {
        (self.files, self.validity, self.path) = (files, validity, path)
    }

    /// Whether files could not be used, and may be in the middle of a change. The next check tells.
    package var needsSecondCheck: Bool { failed?.isLogged == false }

    /// Handles the current contents of the folder. Returns the lines for the log.
    /// - Parameter load: Verifies changed files, and puts them into use. If it throws, the old ones stay in use.
    package mutating func check(
        _ found: Result<Files, TLSError>, now: TimeReading, load: (Files) throws(TLSError) -> CertificateValidity
    ) -> [LogLine] {
        [reload(found, now.monotonic, load), warning(now.wall)].compactMap { $0 }
    }

    private mutating func reload(
        _ found: Result<Files, TLSError>, _ now: MonotonicTime, _ load: (Files) throws(TLSError) -> CertificateValidity
    ) -> LogLine? {
        guard found != .success(files) else {
            (failed, rejection) = (nil, nil)
            return nil
        }
        let earlier = failed?.files == found ? failed : nil
        if let earlier, earlier.isLogged, now < earlier.retryAt { return nil }
        do throws(TLSError) {
            let changed = try found.get()
            validity = try load(changed)
            (files, failed, rejection, loggedWarnings) = (changed, nil, nil, 0)
            return LogLine(
                .info, "certificate_loaded",
                "new connections use the new files in \(path), until \(calendarTime(validity.until)) UTC")
        } catch {
            failed = (found, earlier != nil, now + Self.retryInterval)
            guard earlier?.isLogged == false else { return nil }
            rejection = error
            return LogLine(.error, "certificate_invalid", "\(error); the old certificate stays in use")
        }
    }

    private mutating func warning(_ now: WallTime) -> LogLine? {
        let due = validity.warningsDue(at: now)
        guard due > loggedWarnings else { return nil }
        loggedWarnings = due
        return LogLine(
            .warning, "certificate_expires",
            "the certificate in \(path), or a CA of its chain, expires at \(calendarTime(validity.until)) UTC: renew it with "
                + "leasehold cert renew or the tool that has made it, and copy the files here; no restart is needed")
    }
}
