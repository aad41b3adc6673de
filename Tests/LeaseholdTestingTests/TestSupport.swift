import LeaseholdSystem

@testable import Leasehold

/// Records the events of a client.
final class Events: LeaseClient.EventHandler {
    private let recorded = Monitor<[LeaseClient.Event]>([])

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

extension LeaseClient {
    /// Starts a call, and returns when the client's thread has handled its first command.
    func startCall<Result: Sendable>(_ call: @escaping @Sendable () async throws -> Result) async throws
        -> Task<Result, any Error>
    {
        let callCount = thread.callCount
        let task = Task { try await call() }
        while thread.callCount == callCount { await Task.yield() }
        try await thread.pause(for: .zero)
        return task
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
