/// When a certificate or a credential is valid.
package struct CertificateValidity: Hashable, Sendable {
    package var from: WallTime
    package var until: WallTime

    package init(from: WallTime, until: WallTime) { (self.from, self.until) = (from, until) }

    /// The length of the period, in seconds.
    package var lifetimeSeconds: Int64 { Self.seconds(until) - Self.seconds(from) }

    /// How many of the three warnings before the expiration are due.
    ///
    /// They are due when a quarter, a twelfth and a 48th of the lifetime are left, but not earlier than 30, 7 and 1 days
    /// before the end. cert-manager and ACME clients renew when a third is left, so a warning means that they have failed.
    package func warningsDue(at now: WallTime) -> Int {
        let limits: [(days: Int64, divisor: Int64)] = [(30, 4), (7, 12), (1, 48)]
        return limits.count { until - now < .seconds(min($0.days * 86_400, lifetimeSeconds / $0.divisor)) }
    }

    /// Whether a warning is due.
    package func isNearEnd(at time: WallTime) -> Bool { until != .never && warningsDue(at: time) > 0 }

    /// The warning for a client that presents this proof at a time, if one is due.
    ///
    /// An older connection is no evidence: its client may have a new proof by now.
    /// - Parameter proof: `certificate` or `credential`.
    package func warning(about proof: String, of identity: Identity, at now: WallTime) -> String? {
        guard isNearEnd(at: now) else { return nil }
        return "the \(proof) of \(identity) expires at \(calendarTime(until)) UTC"
    }

    private static func seconds(_ time: WallTime) -> Int64 { Int64(time.rawValue / 1_000_000_000) }
}
