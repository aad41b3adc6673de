import Testing

@testable import Leasehold

/// How events reach their handlers.
struct EventHandlerTests {
    /// Blocks in its first event until the test lets it continue.
    private struct BlockingHandler: LeaseClient.EventHandler {
        let isBlocked = Gate()
        let mayContinue = Gate()
        let recorder = EventRecorder()

        func handle(_ event: LeaseClient.Event) {
            isBlocked.open()
            mayContinue.block()
            recorder.handle(event)
        }
    }

    @Test func everyHandlerGetsAllEventsAlthoughOneBlocks() async throws {
        let (slow, fast) = (BlockingHandler(), EventRecorder())
        let client = try LeaseClient(endpoints: [try SharedNode.endpoint], eventHandlers: [slow, fast])
        try await client.withLease("events/handlers", ttl: .seconds(3_600)) { _ in }
        await fast.wait { events in events.contains { $0.name == "lease_released" } }
        slow.mayContinue.open()
        await slow.recorder.wait { events in events.contains { $0.name == "lease_released" } }
        for recorder in [slow.recorder, fast] {
            #expect(recorder.events.filter { $0.level == .info }.map(\.name) == ["lease_acquired", "lease_released"])
        }
        await client.close()
    }

    @Test func clientReportsConnectionsAndRequests() async throws {
        let (node, recorder) = (try TestNode(), EventRecorder())
        let address = node.endpoint
        let client = try LeaseClient(endpoints: [address], eventHandlers: [recorder])
        _ = try await client.get("events/requests")
        _ = try? await client.acquire("", ttl: .seconds(15))
        node.stop()
        await recorder.wait { events in
            events.contains(.disconnected(address: address)) && events.count { $0.duration != nil } == 2
        }
        #expect(recorder.events.contains(.connected(address: address)))
        let requests = recorder.events.filter { $0.name == "request_completed" }
        #expect(requests.map { $0.metadata["request"] } == ["get", "acquire"])
        #expect(requests.map { $0.metadata["code"] } == ["ok", "name_invalid"])
        #expect(try #require(requests.first?.duration) > .zero)
        await client.close()
    }

    @Test func droppedEventsAreCountedBeforeTheNextOne() async {
        let handler = BlockingHandler()
        let queue = CallbackQueue(eventHandlers: [handler])
        let limit = LeaseClient.Event.maxQueuedEvents
        queue.notify(.connected(address: "first"))
        await handler.isBlocked.wait()
        for _ in 0..<limit + 5 { queue.notify(.connected(address: "many")) }
        handler.mayContinue.open()
        await handler.recorder.wait { events in events.count > limit }
        queue.notify(.connected(address: "last"))
        await handler.recorder.wait { events in events.last == .connected(address: "last") }
        #expect(
            Array(handler.recorder.events.dropFirst(limit + 1)) == [.eventsDropped(5), .connected(address: "last")])
    }
}
