internal import LeaseModel
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem
internal import LeaseholdWire

/// Tells the user at a terminal what a request is waiting for.
///
/// The cluster reports only a position to a queued claim. So while the status line is shown, the lease is read from time
/// to time, to find out whether it is paused. A command without a terminal sends no such reads.
struct WaitReport {
    private static var readInterval: Nanoseconds { .seconds(2) }

    private let request: RequestHandle
    private var read: RequestHandle?
    private var nextRead = MonotonicTime.zero
    private var pause: Pause?

    init(of request: RequestHandle) { self.request = request }

    /// Updates the line if it is due. Call this after each turn of the session.
    mutating func update(_ line: inout StatusLine, _ session: inout ClientSession) {
        if let read, let result = session.result(of: read) {
            self.read = nil
            if case .done(.lease(let response)) = result { announce(response.pauses.endingLast, above: line) }
        }
        let now = SystemClocks.monotonic
        guard now >= line.nextUpdate else { return }
        let core = session.coreIndex
        if read == nil, now >= nextRead, let name = session.loop.cores[core].queuedName(of: request) {
            nextRead = now + Self.readInterval
            read = try? session.loop.cores[core].get(name: name, stale: true, timeout: Self.readInterval, now: now)
            session.loop.scheduleTurn(of: core)
        }
        let status = session.waitStatus(of: request)
        line.update { pause == nil ? status : "paused; \(status)" }
    }

    /// Abandons the read, so that the command does not wait for it at its exit.
    func finish(_ session: inout ClientSession) {
        guard let read else { return }
        session.loop.cores[session.coreIndex].abandon(read, now: SystemClocks.monotonic)
        session.loop.scheduleTurn(of: session.coreIndex)
    }

    /// A new pause gets a line of its own, because a status line that wraps cannot be overwritten.
    private mutating func announce(_ current: Pause?, above line: StatusLine) {
        defer { pause = current }
        guard let current, current.prefix != pause?.prefix || current.note != pause?.note else { return }
        line.clear()
        StandardStream.error.write("leasehold: \(printable(current.summary))\n")
    }
}
