package import LeaseholdBase

/// Random numbers that depend only on their key.
///
/// The key consists of the seed, the site, the process and a counter. When a plan is shrunk, the remaining faults and
/// processes therefore behave as before.
package struct SeededChoices: Hashable, Sendable {
    /// The purpose of a draw. The numbers are part of the replay format and never change.
    package enum Site: UInt64, CaseIterable, Sendable {
        /// Latency of a packet.
        case latency = 1
        /// Whether a packet is slow, and how slow.
        case tail
        /// Whether a packet is lost.
        case loss
        /// Whether a packet is duplicated.
        case duplication
        /// Whether an old packet is sent again.
        case replay
        /// Whether a packet may overtake others.
        case reordering
        /// Whether and where a packet is corrupted.
        case corruption
        /// Delay before a turn.
        case turn
        /// Interruption of a turn.
        case stumble
        /// Duration of a disk operation.
        case diskTime
        /// Which unsynced writes survive a crash.
        case diskCrash
        /// Where a disk is damaged.
        case diskDamage
        /// Rate and start of a process's clock.
        case clock
        /// The operations of a client.
        case work
        /// Seeds for nodes and clients.
        case seed
        /// The plan.
        case plan
        /// The times of one kind of fault.
        case schedule
        /// Where a packet is split.
        case fragment
        /// When a blocked packet is sent again.
        case retransmission
        /// How much of a failing write or sync is done.
        case diskFailure
        /// Whether a full disk has space for a name.
        case diskSpace
        /// Which reads are short.
        case diskShort
    }

    /// The seed of the run.
    package let seed: UInt64

    /// Creates the random choices of a seed.
    package init(seed: UInt64) { self.seed = seed }

    /// Returns 64 random bits for a site, two numbers that identify the user, and a counter.
    package func bits(_ site: Site, _ first: Int = 0, _ second: Int = 0, _ count: UInt64 = 0) -> UInt64 {
        var bits = mix64(seed &+ site.rawValue &* 0x9E37_79B9_7F4A_7C15)
        bits = mix64(
            bits ^ UInt64(truncatingIfNeeded: first) &* 0xD6E8_FEB8_6659_FD93 ^ UInt64(truncatingIfNeeded: second) << 32
        )
        return mix64(bits ^ count &* 0xA076_1D64_78BD_642F)
    }

    /// A random number below `bound`, which must be positive.
    package func below(_ bound: UInt64, _ site: Site, _ first: Int = 0, _ second: Int = 0, _ count: UInt64 = 0)
        -> UInt64
    {
        bits(site, first, second, count).multipliedFullWidth(by: bound).high
    }

    /// A random source for many draws in sequence.
    package func randomSource(_ site: Site, _ first: Int = 0, _ second: Int = 0, _ count: UInt64 = 0) -> RandomSource {
        RandomSource(seed: bits(site, first, second, count))
    }
}
