internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore

/// A client that acquires one new lease after another, and lets each expire.
///
/// With a lone endpoint, each acquire comes from a new process, which has yet to find a node that works.
final class AcquiringClient: CoreProcess {
    private var pause: Nanoseconds { .milliseconds(loneEndpoint == nil ? 100 : 500) }

    private(set) var grantCount = 0
    private var requestCount = 0
    private var nextRequest = MonotonicTime.zero
    /// The true times of the grants that were not measured yet, after that of the last one that was.
    private var grantTimes: [UInt64] = [0]

    override var deadline: MonotonicTime { min(nextRequest, core.deadline) }

    override func beginTurn(_ world: World) {
        let earlierGrants = grantCount
        super.beginTurn(world)
        if loneEndpoint != nil, grantCount > earlierGrants { restart(world) }
    }

    override func submitRequests(_ now: MonotonicTime, _ world: World) throws(SubmissionError) {
        guard now >= nextRequest else { return }
        (nextRequest, requestCount) = (.never, requestCount + 1)
        _ = try core.acquire(
            Acquire(name: "new/\(processIndex)/\(requestCount)", holder: label, ttl: .seconds(2)), isManaged: false,
            now: now)
    }

    override func handleEffect(_ effect: ClientEffect, _ now: MonotonicTime, _ world: World) {
        guard case .completed(_, let result) = effect else { return }
        nextRequest = now + pause
        guard case .done(.acquired) = result else { return }
        grantCount += 1
        grantTimes.append(world.now)
    }

    /// The longest time without a grant since the last call, in true nanoseconds. Time before `start` does not count.
    func takeWaits(since start: UInt64, now: UInt64) -> UInt64 {
        let times = (grantTimes + [now]).map { max($0, start) }
        grantTimes.removeFirst(grantTimes.count - 1)
        return zip(times, times.dropFirst()).map { $1 - $0 }.max() ?? 0
    }
}
