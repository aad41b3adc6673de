/// An instant on a clock, in nanoseconds. Each clock has its own type, so instants of different clocks cannot be mixed
/// up.
public protocol ClockInstant: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// Nanoseconds since the epoch of the clock.
    var rawValue: UInt64 { get }
    /// Creates an instant from nanoseconds since the epoch of the clock.
    init(_ rawValue: UInt64)
}

extension ClockInstant {
    /// Whether the left instant is earlier.
    @inlinable public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }

    /// The instant later by a duration, or earlier if that is negative. Saturates.
    @inlinable public static func + (left: Self, right: Nanoseconds) -> Self {
        let magnitude = right.rawValue.magnitude
        if right.rawValue >= 0 {
            let (sum, overflow) = left.rawValue.addingReportingOverflow(magnitude)
            return Self(overflow ? .max : sum)
        }
        return Self(left.rawValue > magnitude ? left.rawValue &- magnitude : 0)
    }

    /// The instant earlier by a duration. Saturates.
    @inlinable public static func - (left: Self, right: Nanoseconds) -> Self {
        left + Nanoseconds(right.rawValue == .min ? .max : -right.rawValue)
    }

    /// The duration from the right instant to the left one. Negative if the left one is earlier. Saturates.
    @inlinable public static func - (left: Self, right: Self) -> Nanoseconds {
        if left.rawValue >= right.rawValue {
            let difference = left.rawValue &- right.rawValue
            return Nanoseconds(difference > UInt64(Int64.max) ? .max : Int64(difference))
        }
        let difference = right.rawValue &- left.rawValue
        return Nanoseconds(difference > UInt64(Int64.max) ? -Int64.max : -Int64(difference))
    }

    /// The raw value in decimal.
    public var description: String { String(rawValue) }
}

/// The clock of the replicated log. Leaders stamp it into entries, so all nodes agree on it. It never decreases along
/// the log.
@frozen public struct LogTime: ClockInstant {
    /// Nanoseconds since the bootstrap of the cluster, without periods in which no leader was active.
    public let rawValue: UInt64
    /// Creates an instance from nanoseconds.
    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    /// The bootstrap of the cluster.
    @inlinable public static var zero: LogTime { LogTime(0) }
    /// An instant that never comes.
    @inlinable public static var never: LogTime { LogTime(.max) }
}

/// The monotonic clock of one process. It advances while the machine is suspended. Values have no meaning in other
/// processes.
@frozen public struct MonotonicTime: ClockInstant {
    /// Nanoseconds since the epoch of the clock.
    public let rawValue: UInt64
    /// Creates an instance from nanoseconds.
    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    /// The epoch of the clock.
    @inlinable public static var zero: MonotonicTime { MonotonicTime(0) }
    /// An instant that never comes.
    @inlinable public static var never: MonotonicTime { MonotonicTime(.max) }
}

/// Wall-clock time. Only the first index of a new or restored cluster, and the expiration of credentials, depend on it.
@frozen public struct WallTime: ClockInstant {
    /// Nanoseconds since 1970-01-01 UTC.
    public let rawValue: UInt64
    /// Creates an instance from nanoseconds.
    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    /// 1970-01-01 UTC.
    @inlinable public static var zero: WallTime { WallTime(0) }
    /// An instant that never comes.
    @inlinable public static var never: WallTime { WallTime(.max) }
}

/// The time of an event. Drivers read it after they have received the event's bytes, and again after anything that
/// blocks.
@frozen public struct TimeReading: Hashable, Sendable {
    /// The clock for all decisions about leases and consensus.
    public var monotonic: MonotonicTime
    /// The clock for display, and for the expiration of credentials.
    public var wall: WallTime

    /// Creates a reading of both clocks.
    @inlinable public init(monotonic: MonotonicTime, wall: WallTime) {
        self.monotonic = monotonic
        self.wall = wall
    }
}
