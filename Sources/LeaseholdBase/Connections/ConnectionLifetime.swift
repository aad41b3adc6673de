/// When a connection ends because of a certificate, and when it is replaced before that.
///
/// Neither side can tell whether the other has a new certificate. So a connection is replaced in any case, at a random
/// time when a half to an eighth of its lifetime is left. Without a renewal, the next one has the same end, and is
/// replaced sooner. That takes about 15 connections in a year, and also finds a renewal in the last minute.
package struct ConnectionLifetime: Hashable, Sendable {
    package enum Action: Sendable {
        case replace, close
    }

    private var replacesAt = WallTime.never
    private var endsAt = WallTime.never

    /// A connection with less time is not replaced.
    private static var minReplacedLifetime: Nanoseconds { .seconds(2) }

    /// Creates the lifetime of a connection without certificates.
    package init() {}

    /// - Parameters:
    ///   - otherEnd: When the first certificate in the other side's chain expires.
    ///   - ownEnd: The same for this side. The other side enforces it. If it has passed, a credential may still
    ///     identify this side.
    package init(otherEnd: WallTime, ownEnd: WallTime, now: WallTime, _ random: inout RandomSource) {
        endsAt = otherEnd
        let end = ownEnd > now ? min(ownEnd, otherEnd) : otherEnd
        let lifetime = end - now
        guard end != .never, lifetime >= Self.minReplacedLifetime else { return }
        replacesAt = end - random.duration(in: (lifetime / 8)...(lifetime / 2))
    }

    /// When the next action is due.
    package var deadline: WallTime { min(replacesAt, endsAt) }

    /// Returns the action that is due. A replacement is due only once.
    package mutating func takeAction(now: WallTime) -> Action? {
        guard now >= deadline else { return nil }
        replacesAt = .never
        return now >= endsAt ? .close : .replace
    }
}
