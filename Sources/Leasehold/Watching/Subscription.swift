internal import LeaseholdSystem
internal import LeaseholdWire

/// A buffer between the client's thread, which adds the events of a watch, and the task that reads them.
///
/// The buffer is bounded. When it is full, the watch ends at the cluster. It starts again at the same position when
/// half of the events have been read. So a slow reader misses nothing. A reader that stops for too long has to resync,
/// because the cluster has discarded the next events.
final class Subscription: Sendable {
    /// The buffer may grow beyond this by the events of one message.
    static let maxWaitingEvents = 1_024

    /// What the reader does next.
    enum Step {
        case done(Result<WatchEvent?, LeaseholdError>)
        /// Whether any node confirms the state that the events describe. Only if the reader asked for it.
        case staleness(Bool)
        /// Start the watch, and then ask again.
        case start
        /// Wait for the next event.
        case wait
    }

    typealias Waiter = CheckedContinuation<Void, Never>

    private enum End {
        /// The client was stopped.
        case stopped
        case failed(LeaseholdError)
    }

    private struct State {
        var events: [WatchEvent] = []
        var readCount = 0
        /// Where the watch continues; nil for the current events.
        var position: EventPosition?
        /// Whether the client's thread has the watch, or will get it.
        var isWatched = false
        var end: End?
        var waiter: Waiter?
        var isStale = false
        /// The staleness that the reader knows.
        var reportedStaleness = false

        var waitingCount: Int { events.count - readCount }
    }

    let scope: WatchScope
    /// Whether the reader wants to know if its state is stale.
    let reportsStaleness: Bool
    private let state: Monitor<State>

    init(_ scope: WatchScope, after position: WatchPosition?, reportsStaleness: Bool = false) {
        self.scope = scope
        self.reportsStaleness = reportsStaleness
        state = Monitor(State(position: position?.position))
    }

    // MARK: For the reader

    /// Takes the next event, if there is one.
    func next() -> Step {
        state.withLock { state in
            if !state.isWatched, state.end == nil, state.waitingCount <= Self.maxWaitingEvents / 2 {
                state.isWatched = true
                return .start
            }
            if state.waitingCount > 0 {
                let event = state.events[state.readCount]
                state.readCount += 1
                if state.readCount == state.events.count {
                    state.events.removeAll(keepingCapacity: true)
                    state.readCount = 0
                }
                return .done(.success(event))
            }
            switch state.end {
            case nil where state.isStale != state.reportedStaleness:
                state.reportedStaleness = state.isStale
                return .staleness(state.isStale)
            case nil: return .wait
            case .stopped: return .done(.success(nil))
            case .failed(let error): return .done(.failure(error))
            }
        }
    }

    /// Waits until there is an event, or until the task is cancelled.
    func wait() async {
        await withTaskCancellationHandler {
            await withCheckedContinuation { (waiter: Waiter) in
                let isReady = state.withLock { state in
                    guard state.waitingCount == 0, state.end == nil, state.isStale == state.reportedStaleness,
                        !Task.isCancelled
                    else { return true }
                    state.waiter = waiter
                    return false
                }
                if isReady { waiter.resume() }
            }
        } onCancel: {
            wakeReader { _ in }
        }
    }

    // MARK: For the client's thread

    /// The last value of ``setIsStale(_:)``.
    var isStale: Bool { state.withLock { state in state.isStale } }

    /// Records whether any node confirms the state that the events describe.
    func setIsStale(_ isStale: Bool) { wakeReader { state in state.isStale = isStale } }

    /// Where the watch continues.
    var position: EventPosition? { state.withLock { $0.position } }

    /// Adds events. Returns false if the buffer is full, and the watch must end for now.
    func append(_ events: ArraySlice<WatchedEvent>) -> Bool {
        var hasRoom = true
        wakeReader { state in
            state.events.append(contentsOf: events.lazy.map { .changed(LeaseChange(event: $0)) })
            if let last = events.last { state.position = last.position }
            hasRoom = state.waitingCount < Self.maxWaitingEvents
            if !hasRoom { state.isWatched = false }
        }
        return hasRoom
    }

    /// Records where the watch has started.
    /// - Parameter isResync: Earlier events were discarded, which the reader has to know.
    func start(after position: EventPosition, isResync: Bool) {
        wakeReader { state in
            state.position = position
            if isResync { state.events.append(.resyncRequired(after: WatchPosition(position))) }
        }
    }

    /// Ends the events. Without an error, the client was stopped.
    func finish(_ error: LeaseholdError?) {
        wakeReader { state in state.end = state.end ?? error.map(End.failed) ?? .stopped }
    }

    private func wakeReader(_ change: (inout State) -> Void) {
        let waiter = state.withLock { state in
            change(&state)
            return state.waiter.take()
        }
        waiter?.resume()
    }
}
