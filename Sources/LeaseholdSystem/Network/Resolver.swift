/// Resolves names on separate threads, so that an unresponsive name server cannot delay heartbeats.
///
/// Names are resolved in parallel, so that a slow one does not delay the others. A thread ends
/// when nothing is left to resolve.
final class Resolver: Sendable {
    struct Answer: Sendable {
        let endpoint: Endpoint
        let result: Result<[SocketAddress], ResolutionError>
    }

    private struct State: Sendable {
        var queue: [Endpoint] = []
        var answers: [Answer] = []
        var threadCount = 0
        var isStopping = false
    }

    private static var maxQueued: Int { 256 }
    private static var maxThreads: Int { 16 }
    private let state = Monitor(State())
    let wakeUp: WakeUp

    init() throws(SystemError) { wakeUp = try WakeUp() }

    deinit { state.withLock { $0.isStopping = true } }

    /// Queues a lookup. Returns false if the queue is full, or if the system provides no thread.
    func enqueue(_ endpoint: Endpoint) -> Bool {
        let (isQueued, mustStart) = state.withLock { state in
            guard state.queue.count < Self.maxQueued else { return (false, false) }
            state.queue.append(endpoint)
            guard state.threadCount < Self.maxThreads else { return (true, false) }
            state.threadCount += 1
            return (true, true)
        }
        guard mustStart else { return isQueued }
        do throws(SystemError) {
            // The thread is never joined, because a lookup may take arbitrarily long. It only retains the state that it
            // needs.
            _ = try SystemThread(name: "resolver") { [state, wakeUp] in Self.runLookups(state, wakeUp) }
            return true
        } catch {
            return state.withLock { state in
                state.threadCount -= 1
                // Another thread may resolve the name later.
                guard state.threadCount == 0 else { return true }
                state.queue.removeAll { $0 == endpoint }
                return false
            }
        }
    }

    func takeAnswers() -> [Answer] {
        wakeUp.clear()
        return state.withLock { state in
            defer { state.answers = [] }
            return state.answers
        }
    }

    private static func runLookups(_ state: Monitor<State>, _ wakeUp: WakeUp) {
        while true {
            let next = state.withLock { state -> Endpoint? in
                guard !state.isStopping, !state.queue.isEmpty else {
                    state.threadCount -= 1
                    return nil
                }
                return state.queue.removeFirst()
            }
            guard let next else { return }
            let result: Result<[SocketAddress], ResolutionError>
            do { result = .success(try next.resolve()) } catch { result = .failure(error) }
            state.withLock { $0.answers.append(Answer(endpoint: next, result: result)) }
            wakeUp.signal()
        }
    }
}
