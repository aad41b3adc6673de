import Leasehold
import Synchronization

/// Records the events of a client.
final class Events: LeaseClient.EventHandler {
    private let recorded = Mutex<[LeaseClient.Event]>([])

    func handle(_ event: LeaseClient.Event) { recorded.withLock { $0.append(event) } }

    var all: [LeaseClient.Event] { recorded.withLock { $0 } }

    /// Waits for an event. The handler has a thread of its own.
    func first(where isWanted: (LeaseClient.Event) -> Bool) async -> LeaseClient.Event? {
        for _ in 0..<20_000 {
            if let event = all.first(where: isWanted) { return event }
            try? await Task.sleep(for: .milliseconds(1))
        }
        return nil
    }
}

/// A value that is set once, and can be awaited.
final class Signal<Value: Sendable>: Sendable {
    private let stream: AsyncStream<Value>
    private let continuation: AsyncStream<Value>.Continuation

    init() { (stream, continuation) = AsyncStream.makeStream() }

    func send(_ value: Value) { continuation.yield(value) }

    /// The next value; nil if the task is cancelled.
    func next() async -> Value? { await stream.first { _ in true } }
}

extension Signal where Value == Void {
    func send() { send(()) }
}
