/// Connection attempts that processes wait for, by number.
struct PendingDials {
    /// A connection attempt.
    struct Dial {
        var process: Int
        var startCount: Int
        /// The process's identifier of the attempt.
        var tag: UInt64
        var address: String
        var startedAt: UInt64
        /// Whether the process still waits.
        fileprivate(set) var isPending = true
    }

    private var dials: [Dial] = []
    /// Number of the first stored attempt. Earlier ones are finished.
    private var firstNumber = 0
    /// Finished attempts are removed when this many are stored.
    private var compactionCount = 32

    var count: Int { dials.count }
    var totalCount: Int { firstNumber + dials.count }

    /// Adds an attempt and returns its number.
    mutating func add(process: Int, startCount: Int, tag: UInt64, address: String, at now: UInt64) -> Int {
        if dials.count >= compactionCount {
            let settled = dials.prefix { !$0.isPending }.count
            dials.removeFirst(settled)
            firstNumber += settled
            compactionCount = max(32, 2 * dials.count)
        }
        dials.append(Dial(process: process, startCount: startCount, tag: tag, address: address, startedAt: now))
        return firstNumber + dials.count - 1
    }

    /// An attempt that is still pending, or nil.
    subscript(number: Int) -> Dial? {
        guard number >= firstNumber, dials[number - firstNumber].isPending else { return nil }
        return dials[number - firstNumber]
    }

    /// The process no longer waits for the attempt.
    mutating func remove(_ number: Int) {
        if number >= firstNumber { dials[number - firstNumber].isPending = false }
    }

    /// The process no longer waits for any attempt, or for those with `tag`.
    mutating func removeAll(of process: Int, tag: UInt64? = nil) {
        for index in dials.indices where dials[index].process == process {
            if tag == nil || tag == dials[index].tag { dials[index].isPending = false }
        }
    }
}
