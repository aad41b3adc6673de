import LeaseholdBase

/// The clocks of a process: a steady clock with its own start and rate, and a wall clock.
///
/// The steady clock is a linear function of true time between changes of its rate.
struct SimulatedClock {
    /// Deviation from true time in parts per million.
    private let ownRate: Int64
    /// The deviation during a fault, or nil.
    private var faultRate: Int64?
    /// Number of active suspensions. The clock stands still during all of them.
    private var suspensionCount = 0
    private var trueBase: UInt64 = 0
    private var ownBase: UInt64
    /// Earlier lines of the clock, in order.
    private var previousLines: [Line] = []
    /// Error of the wall clock in seconds.
    private var wallOffset: Int64 = 0
    /// Limit of the wall clock's error: about 100 years.
    private static let maxWallOffset: Int64 = 4_000_000_000

    fileprivate struct Line {
        var trueBase: UInt64
        var ownBase: UInt64
        var rate: Int64
    }

    /// Creates a clock that shows `shown` at true time zero.
    init(rate: Int64, initialReading shown: UInt64) {
        ownRate = rate
        ownBase = shown
    }

    /// Current deviation in parts per million. −1,000,000 means that it stands still.
    var rate: Int64 { suspensionCount > 0 ? -1_000_000 : faultRate ?? ownRate }

    /// Whether a fault has changed its rate.
    var hasFaultRate: Bool { faultRate != nil }

    /// The readings of both clocks.
    func reading(at now: UInt64) -> TimeReading {
        let wall = Int64(1_700_000_000 + wallOffset) * 1_000_000_000 + Int64(now)
        return TimeReading(monotonic: MonotonicTime(steady(at: now)), wall: WallTime(UInt64(max(0, wall))))
    }

    /// The reading of the steady clock at a present or past time.
    func steady(at time: UInt64) -> UInt64 {
        if time >= trueBase { return Line(trueBase: trueBase, ownBase: ownBase, rate: rate).steady(at: time) }
        return previousLines.last { $0.trueBase <= time }?.steady(at: time) ?? 0
    }

    /// The earliest true time at which the steady clock showed at least this past reading.
    func firstTime(of shown: MonotonicTime, until now: UInt64) -> UInt64 {
        firstTime(until: now) { $0 >= shown.rawValue }
    }

    /// The latest true time at which it showed at most this past reading.
    func lastTime(of shown: MonotonicTime, until now: UInt64) -> UInt64 {
        let next = firstTime(until: now) { $0 > shown.rawValue }
        return next > 0 && steady(at: next) > shown.rawValue ? next - 1 : next
    }

    /// The clock never goes back, so bisection works.
    private func firstTime(until now: UInt64, _ isReached: (UInt64) -> Bool) -> UInt64 {
        var (low, high) = (UInt64(0), now)
        while low < high {
            let middle = low + (high - low) / 2
            if isReached(steady(at: middle)) { high = middle } else { low = middle + 1 }
        }
        return low
    }

    /// The earliest future time at which the steady clock shows a reading, if its rate does not change.
    func trueTime(of shown: MonotonicTime, after now: UInt64) -> UInt64 {
        guard shown != .never else { return .max }
        let own = steady(at: now)
        guard shown.rawValue > own else { return now }
        guard rate > -1_000_000 else { return .max }
        let wait = shown.rawValue - own
        let speed = UInt64(1_000_000 + rate)
        var at = now + wait / speed * 1_000_000 + wait % speed * 1_000_000 / speed
        while steady(at: at) < shown.rawValue { at += 1 }
        return at
    }

    /// Starts a new line at the current reading.
    private mutating func startNewLine(at now: UInt64) {
        previousLines.append(Line(trueBase: trueBase, ownBase: ownBase, rate: rate))
        ownBase = steady(at: now)
        trueBase = now
    }

    /// Changes the rate. Nil restores the clock's own rate.
    mutating func setRate(_ rate: Int64?, from now: UInt64) {
        startNewLine(at: now)
        faultRate = rate.map { max(-900_000, $0) }
    }

    /// Moves the steady clock forward.
    mutating func jump(by time: UInt64, at now: UInt64) {
        startNewLine(at: now)
        ownBase += time
    }

    /// Sets the wall clock to true time.
    mutating func correctWall() { wallOffset = 0 }

    /// Moves the wall clock.
    mutating func jumpWall(by seconds: Int64) {
        wallOffset = max(-Self.maxWallOffset, min(Self.maxWallOffset, wallOffset + seconds))
    }

    /// Suspends the machine with its clock.
    mutating func suspend(at now: UInt64) {
        startNewLine(at: now)
        suspensionCount += 1
    }

    /// Resumes the machine.
    mutating func resume(at now: UInt64) {
        startNewLine(at: now)
        suspensionCount = max(0, suspensionCount - 1)
    }
}

extension SimulatedClock.Line {
    fileprivate func steady(at time: UInt64) -> UInt64 {
        let passed = Int64(time - trueBase)
        let drifted = passed / 1_000_000 * rate + passed % 1_000_000 * rate / 1_000_000
        return ownBase + UInt64(max(0, passed + drifted))
    }
}
