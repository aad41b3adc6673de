/// Tokens are log indices. So that no cluster reuses those of an earlier one, a bootstrap and a restore take the first
/// index from the wall clock (trap 45).
extension LogIndex {
    /// The number of ticks of 2⁻²⁰ seconds since 1970. No cluster commits a million entries per second, so a cluster
    /// that begins at the ticks of its creation always stays behind the ticks of the current time.
    package init(ticksAt time: WallTime) {
        let (seconds, rest) = time.rawValue.quotientAndRemainder(dividingBy: 1_000_000_000)
        self.init(seconds << 20 + (rest << 20) / 1_000_000_000)
    }

    /// The highest index at which a cluster may begin, which the ticks reach in 2106. It leaves 2⁵² entries until a token
    /// no longer fits into a double, as which many programs read numbers in JSON.
    package static var maxFirst: LogIndex { LogIndex(1 << 52) }
}

extension WallTime {
    /// Whether this is before 2020. A clock with such a reading has never been set.
    package var isUnset: Bool { rawValue < 1_577_836_800 * 1_000_000_000 }
}
