internal import CLeaseholdSystem
package import LeaseholdBase

/// The clocks of this machine. Drivers pass their readings to the pure code.
package enum SystemClocks {
    /// The clock for decisions. It advances while the machine is suspended (trap 67).
    package static var monotonic: MonotonicTime { MonotonicTime(leasehold_clock_monotonic()) }
    /// The clock for display.
    package static var wall: WallTime { WallTime(leasehold_clock_wall()) }
    /// A reading of both clocks.
    package static var now: TimeReading { TimeReading(monotonic: monotonic, wall: wall) }
    /// The processor time that the calling thread has used.
    static var threadTime: Nanoseconds { Nanoseconds(Int64(leasehold_clock_thread())) }
    /// The processor time that all threads have used.
    static var processTime: Nanoseconds { Nanoseconds(Int64(leasehold_clock_process())) }

    /// Blocks the calling thread. Never call it on the thread of an event loop.
    package static func sleep(_ time: Nanoseconds) {
        if time > .zero { leasehold_sleep(time.rawValue) }
    }
}
